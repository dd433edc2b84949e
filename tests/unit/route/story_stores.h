/* story_stores.h: the words of a story that follow `source` or `target`. */
#ifndef KV_TEST_STORY_STORES_H
#define KV_TEST_STORY_STORES_H

#include <ctype.h>
#include <inttypes.h>

#include "tests/unit/route/story.h"

/* "/k08..11" stands for /k08, /k09, /k10 and /k11. */
struct range {
	int prefix, digits; /* lengths */
	uint64_t first, last;
};

static struct range range_of(const char *text)
{
	const char *dots = strstr(text, "..");
	const char *first = dots;
	struct range r = {.prefix = (int)strlen(text)};

	if (dots == NULL) {
		return r;
	}
	while (first > text && isdigit((unsigned char)first[-1])) {
		first--;
	}
	r.prefix = (int)(first - text);
	r.digits = (int)(dots - first);
	r.first = strtoull(first, NULL, 10);
	r.last = number(dots + 2);
	if (r.digits == 0 || r.last < r.first) {
		script_fail("'%s' is not a range", text);
	}
	return r;
}

static void key_in_range(char key[MAX_WIDTH], const char *keys, uint64_t i)
{
	struct range r = range_of(keys);
	/* For a single key this prints a 0 with no digits: nothing. */
	int n = snprintf(key, MAX_WIDTH, "%.*s%.*" PRIu64, r.prefix, keys,
			 r.digits, i);

	assert_in_range(n, 1, MAX_WIDTH - 1);
}

/* The keys vanish, and no watch reports it. */
static void forget_keys(struct fake_world *f, const char *keys)
{
	struct range r = range_of(keys);

	for (uint64_t i = r.first; i <= r.last; i++) {
		char key[MAX_WIDTH];
		struct fake_key *k;

		key_in_range(key, keys, i);
		k = fake_find(f, slice_str(key));
		if (k == NULL) {
			script_fail("there is no key %s", key);
		}
		k->revs[k->n - 1].present = false;
	}
}

/* Puts the keys, or deletes them if the value is NULL. */
static void write_keys(struct fake_world *f, const char *keys,
		       const char *value)
{
	enum fake_writer writer = FAKE_FOREIGN;
	struct range r = range_of(keys);

	if (f == PART(source)) {
		writer = FAKE_OWNER;
	}
	for (uint64_t i = r.first; i <= r.last; i++) {
		char key[MAX_WIDTH];

		key_in_range(key, keys, i);
		if (story.in_transaction != f) {
			fake_begin(f);
		}
		if (value != NULL) {
			fake_put(f, slice_str(key), slice_str(value), writer);
		} else {
			fake_delete(f, slice_str(key), writer);
		}
		if (story.in_transaction != f) {
			fake_end(f);
		}
	}
}

#define SETTING(word, place, type)             \
	if (is(name, word)) {                  \
		(place) = (type)number(value); \
		return;                        \
	}

static void set_store(struct fake_world *f, const char *name, const char *value)
{
	SETTING("runs", f->kind.runs, bool)
	SETTING("czxid", f->kind.czxid, bool)
	SETTING("atomic", f->kind.caps.atomic, bool)
	SETTING("resumable", f->kind.caps.resumable, bool)
	SETTING("told_deletes", f->kind.caps.told_deletes, bool)
	SETTING("denies_keys", f->kind.caps.denies_keys, bool)
	SETTING("named_leases", f->kind.caps.named_leases, bool)
	SETTING("lets_read", f->lets_read, bool)
	SETTING("only_newer", f->kind.only_newer, bool)
	SETTING("silent", f->kind.silent, bool)
	SETTING("loses_history", f->kind.loses_history, bool)
	SETTING("is_rewritten", f->kind.is_rewritten, bool)
	SETTING("keeps_equal", f->kind.keeps_equal, bool)
	SETTING("latency", f->kind.latency, unsigned)
	SETTING("session_limit", f->kind.session_limit, uint32_t)
	SETTING("shuffle", f->shuffle, bool)
	SETTING("holds_writes", f->holds_writes, bool)
	SETTING("refused", f->faults.refused, unsigned)
	SETTING("lost_write", f->faults.lost_write, unsigned)
	SETTING("max_ops", f->kind.caps.max_ops, uint32_t)
	SETTING("write_timeout", f->kind.caps.write_timeout_ms, uint32_t)
	SETTING("down_until", f->outage_until_ms, uint64_t)
	SETTING("full_until", f->no_space_until_ms, uint64_t)
	SETTING("denied_until", f->denied_until_ms, uint64_t)
	if (is(name, "identity")) {
		assert_true(strlen(value) < sizeof f->identity);
		memcpy(f->identity, value, strlen(value) + 1);
	} else if (is(name, "fate") && is(value, "never")) {
		f->fate = FATE_NEVER;
	} else if (is(name, "fate") && is(value, "done")) {
		f->fate = FATE_DONE;
	} else if (is(name, "fate") && is(value, "later")) {
		f->fate = FATE_LATER;
	} else {
		script_fail("unknown setting '%s %s'", name, value);
	}
}

static void do_store(struct fake_world *f, struct statement *st)
{
	drop_word(st);
	if (says(st, "put", 2)) {
		write_keys(f, st->word[1], st->word[2]);
	} else if (says(st, "delete", 1)) {
		write_keys(f, st->word[1], NULL);
	} else if (says(st, "forget", 1)) {
		forget_keys(f, st->word[1]);
	} else if (says(st, "end_lease", 0)) {
		assert_non_null(f->leases);
		fake_lease_end(f->leases);
	} else if (says(st, "deny", 1)) {
		fake_close(f, slice_str(st->word[1]));
	} else if (says(st, "hide", 1)) {
		f->hidden = region_dup(f->region, slice_str(st->word[1]));
	} else if (says(st, "show", 0)) {
		f->hidden = slice_of(NULL, 0);
	} else if (says(st, "contest", 1)) {
		fake_contest_begin(f, slice_str(st->word[1]), 300);
	} else if (says(st, "relent", 0)) {
		fake_contest_end(f);
	} else if (says(st, "begin", 0)) {
		fake_begin(f);
		story.in_transaction = f;
	} else if (says(st, "commit", 0)) {
		fake_end(f);
		story.in_transaction = NULL;
	} else if (says(st, "disconnect", 0)) {
		fake_cut(f);
	} else if (says(st, "compact", 0)) {
		fake_compact(f, f->index);
	} else if (says(st, "compact", 1)) {
		fake_compact(f, number(st->word[1]));
	} else if (says(st, "restore", 1)) {
		fake_restore(f, number(st->word[1]), false);
	} else if (says(st, "rewind", 1)) {
		fake_rewind(f, number(st->word[1]));
	} else if (says(st, "replace", 0)) {
		fake_restore(f, 0, true);
	} else if (says(st, "set", 2)) {
		set_store(f, st->word[1], st->word[2]);
	} else {
		script_fail("unknown word '%s', or wrong number of arguments",
			    st->word[0]);
	}
}

#endif /* KV_TEST_STORY_STORES_H */
