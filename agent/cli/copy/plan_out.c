/* plan_out.c: prints the plan of a dry run. A delete is kept as two lines: one
 * for the case that it is carried out, one for the case that it is held. At the
 * end one of them is printed. */
#include "agent/cli/copy/plan_out.h"

#include <errno.h>

#include "agent/cli/errors.h"
#include "agent/cli/summary.h"
#include "agent/context/deletes.h"
#include "agent/context/text/size_text.h"

/* The first byte of each line in the temporary file: when to print it. */
enum {
	FOR_ALL = 'a',	 /* always */
	FOR_GOING = 'g', /* if deletes are carried out */
	FOR_HELD = 'h'	 /* if deletes are held */
};

void plan_out_init(struct plan_out *o, struct out *out, bool json,
		   const char *route)
{
	*o = (struct plan_out){.out = out, .json = json, .route = route};
}

/* ---- lines --------------------------------------------------------------*/

static void print_json(struct out *out, const char *route,
		       const struct route_plan *p)
{
	json_t *object = json_object();

	json_add_text(object, "action", reconcile_verdict_name(p->verdict));
	json_add_key(object, "key", p->key);
	if (p->source_key.n > 0 && !slice_eq(p->source_key, p->key)) {
		json_add_key(object, "source_key", p->source_key);
	}
	if (p->conflict) {
		json_add_bool(object, "conflict", true);
	}
	if (p->reason != NULL) {
		json_add_text(object, "reason", p->reason);
	}
	if (route != NULL) {
		json_add_text(object, "route", route);
	}
	out_json(out, object);
}

static void print_route(struct out *out, const char *route)
{
	if (route != NULL) {
		out_text(out, "%s\t", route);
	}
}

static void print_text(struct out *out, const char *route,
		       const struct route_plan *p)
{
	print_route(out, route);
	out_text(out, "%s ", reconcile_verdict_name(p->verdict));
	out_key(out, p->key);
	if (p->conflict) {
		out_text(out, "\tconflict");
	}
	if (p->reason != NULL) {
		out_text(out, "\t%s", p->reason);
	}
	out_text(out, "\n");
}

static void print(const struct plan_out *o, struct out *out,
		  const struct route_plan *p)
{
	struct route_plan line = *p;

	line.reason = p->spared ? RECONCILE_SPARED : p->reason;
	if (o->json) {
		print_json(out, o->route, &line);
	} else {
		print_text(out, o->route, &line);
	}
}

/* ---- lines that wait for the end ----------------------------------------*/

static void open_later(struct plan_out *o)
{
	errno = 0;
	o->later.f = tmpfile();
	o->later.terminal = o->out->terminal;
	if (o->later.f == NULL) {
		o->out->error = errno == 0 ? EIO : errno;
		(void)cli_complain(CLI_FAILED,
				   "sync: a plan with deletes needs a "
				   "temporary file: %s",
				   strerror(o->out->error));
	}
}

static void keep(struct plan_out *o, int whom, const struct route_plan *p)
{
	out_text(&o->later, "%c", whom);
	print(o, &o->later, p);
	if (!out_ok(&o->later) && out_ok(o->out)) {
		o->out->error = o->later.error;
	}
}

static void keep_delete(struct plan_out *o, const struct route_plan *p)
{
	struct route_plan held = *p;

	keep(o, FOR_GOING, p);
	held.verdict = RECONCILE_STOP;
	held.conflict = false;
	held.reason = delete_why_text(DELETE_DOUBTED);
	keep(o, FOR_HELD, &held);
}

void plan_out_line(struct plan_out *o, const struct route_plan *p)
{
	PRE(p->verdict < PLAN_VERDICTS);
	o->n[p->verdict]++;
	o->conflicts += p->conflict ? 1 : 0;
	if (p->verdict == RECONCILE_PUT) {
		o->bytes += p->bytes;
		o->value_bytes += p->value_bytes;
	}
	/* These change only the ledger: they are counted, not listed. */
	if (p->verdict == RECONCILE_ADOPT || p->verdict == RECONCILE_FORGET) {
		return;
	}
	if (p->verdict == RECONCILE_DELETE && o->later.f == NULL) {
		open_later(o);
	}
	if (!out_ok(o->out)) {
		return;
	}
	if (o->later.f == NULL) {
		print(o, o->out, p);
	} else if (p->verdict == RECONCILE_DELETE) {
		keep_delete(o, p);
	} else {
		keep(o, FOR_ALL, p);
	}
}

/* Prints the lines that were kept, except those that begin with `other`. */
static void copy_lines(struct plan_out *o, int other)
{
	bool begins = true;
	bool prints = false;
	int c;

	/* This writes the last lines, which fails on a full disk. */
	if (fseek(o->later.f, 0, SEEK_SET) != 0 && out_ok(o->out)) {
		o->out->error = errno;
		return;
	}
	while ((c = getc(o->later.f)) != EOF) {
		uint8_t byte = (uint8_t)c;

		if (begins) {
			prints = c != other;
		} else if (prints) {
			out_bytes(o->out, slice_of(&byte, 1));
		}
		begins = !begins && c == '\n';
	}
	if (ferror(o->later.f) != 0 && out_ok(o->out)) {
		o->out->error = EIO;
	}
}

void plan_out_end(struct plan_out *o, bool held)
{
	if (held) {
		o->n[RECONCILE_STOP] += o->n[RECONCILE_DELETE];
		o->n[RECONCILE_DELETE] = 0;
	}
	if (o->later.f != NULL) {
		copy_lines(o, held ? FOR_GOING : FOR_HELD);
	}
}

void plan_out_free(struct plan_out *o)
{
	if (o->later.f != NULL) {
		(void)fclose(o->later.f);
		o->later.f = NULL;
	}
}

/* ---- the sum ------------------------------------------------------------*/

void plan_out_sum_json(const struct plan_out *o, json_t *object)
{
	json_t *counts = json_add_object(object, "plan");

	for (unsigned v = RECONCILE_NOTHING + 1; v < PLAN_VERDICTS; v++) {
		json_add_uint(counts, reconcile_verdict_name(v), o->n[v]);
	}
	json_add_uint(counts, "conflicts", o->conflicts);
	json_add_uint(object, "would_write_bytes", o->bytes);
}

void plan_out_sum(const struct plan_out *o)
{
	static const char *const fates[PLAN_VERDICTS] = {
	    [RECONCILE_PUT] = "to copy",
	    [RECONCILE_DELETE] = "to delete",
	    [RECONCILE_ADOPT] = "already equal",
	    [RECONCILE_FORGET] = "to stop tracking",
	    [RECONCILE_YIELD] = "where the target wins",
	    [RECONCILE_KEEP] = "kept at the target",
	    [RECONCILE_FOREIGN] = "of other clients left alone",
	    [RECONCILE_QUARANTINE] = "that cannot be copied",
	    [RECONCILE_STOP] = "awaiting your decision",
	};
	const char *comma = "";
	char part[64];

	print_route(o->out, o->route);
	out_text(o->out, "plan:");
	for (unsigned v = RECONCILE_NOTHING + 1; v < PLAN_VERDICTS; v++) {
		if (o->n[v] == 0) {
			continue;
		}
		out_text(
		    o->out, "%s %s %s", comma,
		    summary_count(part, sizeof part, o->n[v], "key", "keys"),
		    fates[v]);
		if (v == RECONCILE_PUT) {
			out_text(o->out, " (%s)",
				 size_text(part, sizeof part, o->value_bytes));
		}
		comma = ",";
	}
	if (o->conflicts > 0) {
		out_text(o->out, "; %s",
			 summary_count(part, sizeof part, o->conflicts,
				       "conflict", "conflicts"));
	}
	out_text(o->out, "%s\n", comma[0] == '\0' ? " nothing to do" : "");
}
