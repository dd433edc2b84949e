/* summary.c: what a copy has done, or how far it is, as text for people. */
#include "agent/cli/summary.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "agent/context/text/size_text.h"
#include "store/base/text/duration.h"
#include "store/base/text/shown.h"

/* A part of a text: a number with its unit. */
#define PART_MAX 80

static void KV_PRINTF(3, 4)
    add_text(char *buf, size_t cap, const char *fmt, ...)
{
	size_t n = strlen(buf);
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(buf + n, cap - n, fmt, args);
	va_end(args);
}

/* Writes the number with a comma before each three digits. */
static void add_number(char *buf, size_t cap, uint64_t n)
{
	if (n >= 1000) {
		add_number(buf, cap, n / 1000);
		add_text(buf, cap, ",%03u", (unsigned)(n % 1000));
	} else {
		add_text(buf, cap, "%u", (unsigned)n);
	}
}

char *summary_count(char *buf, size_t cap, uint64_t n, const char *one,
		    const char *many)
{
	buf[0] = '\0';
	add_number(buf, cap, n);
	add_text(buf, cap, " %s", n == 1 ? one : many);
	return buf;
}

void summary_progress(const struct copy_progress *p, char *buf, size_t cap)
{
	char part[PART_MAX];

	buf[0] = '\0';
	if (p->total > p->keys) {
		add_number(buf, cap, p->keys);
		add_text(
		    buf, cap, " of about %s",
		    summary_count(part, sizeof part, p->total, "key", "keys"));
	} else {
		(void)summary_count(buf, cap, p->keys, "key", "keys");
	}
	add_text(buf, cap, ", ");
	add_number(buf, cap, p->keys_per_s);
	add_text(buf, cap, " %s/s", plural(p->keys_per_s, "key", "keys"));
	if (p->bytes > 0) {
		add_text(buf, cap, ", %s",
			 size_text(part, sizeof part, p->bytes));
	}
	if (p->left_s > 0) {
		add_text(buf, cap, ", %s left",
			 duration_about(part, sizeof part, p->left_s * 1000));
	}
}

/* What there is to say when nothing was written. */
static void say_nothing_copied(const struct copy_result *c, char *buf,
			       size_t cap)
{
	char keys[PART_MAX], took[PART_MAX];

	(void)summary_count(keys, sizeof keys,
			    c->keys > 0 ? c->keys : c->filtered, "key", "keys");
	(void)duration_about(took, sizeof took, c->took_ms);
	if (c->refused + c->conflicts > 0) {
		add_text(buf, cap, "Copied 0 of %s in %s", keys, took);
	} else if (c->keys > 0) {
		add_text(buf, cap, "Nothing to copy: compared %s in %s", keys,
			 took);
	} else if (c->filtered > 0) {
		add_text(buf, cap,
			 "No key matches the filters: the source has %s; "
			 "include and exclude globs are relative to its prefix",
			 keys);
	} else {
		add_text(buf, cap, "Nothing to copy: the source has no keys");
	}
}

void summary_copy(const struct copy_result *c, char *buf, size_t cap)
{
	char part[PART_MAX];

	buf[0] = '\0';
	if (c->put == 0 && c->deleted == 0) {
		say_nothing_copied(c, buf, cap);
		return;
	}
	if (c->put > 0 && c->put < c->keys && c->refused > 0) {
		add_text(buf, cap, "Copied ");
		add_number(buf, cap, c->put);
		add_text(
		    buf, cap, " of %s",
		    summary_count(part, sizeof part, c->keys, "key", "keys"));
	} else if (c->put > 0) {
		add_text(
		    buf, cap, "Copied %s",
		    summary_count(part, sizeof part, c->put, "key", "keys"));
	}
	if (c->put > 0) {
		add_text(buf, cap, " (%s)",
			 size_text(part, sizeof part, c->bytes));
	}
	if (c->deleted > 0) {
		add_text(buf, cap, "%s %s",
			 c->put > 0 ? " and deleted" : "Deleted",
			 summary_count(part, sizeof part, c->deleted, "key",
				       "keys"));
	}
	add_text(buf, cap, " in %s",
		 duration_about(part, sizeof part, c->took_ms));
	if (c->put > 0 && c->equal > 0) {
		add_text(
		    buf, cap, "; %s already equal",
		    summary_count(part, sizeof part, c->equal, "was", "were"));
	}
}

const char *summary_rest(const struct route_status *st, bool quarantine,
			 char *buf, size_t cap)
{
	const struct {
		uint64_t n;
		const char *one, *many, *list;
	} parts[] = {
	    {quarantine ? st->quarantine : 0, "key could not be copied",
	     "keys could not be copied", "quarantine"},
	    {st->copied.conflicts, "conflict", "conflicts", "conflicts"},
	    {st->foreign, "key exists only at the target, and was kept",
	     "keys exist only at the target, and were kept", "foreign"},
	};
	const char *list = NULL;
	char part[PART_MAX];

	buf[0] = '\0';
	for (size_t i = 0; i < KV_COUNT(parts); i++) {
		if (parts[i].n == 0) {
			continue;
		}
		add_text(buf, cap, "%s%s", list == NULL ? "" : "; ",
			 summary_count(part, sizeof part, parts[i].n,
				       parts[i].one, parts[i].many));
		list = list == NULL ? parts[i].list : list;
	}
	return list;
}
