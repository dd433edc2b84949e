/* key.c: explains one key: from its row in the ledger, the lists that it is in,
 * the list of past deletes, and what the filters say.
 */
#include "agent/report/report_int.h"
#include "agent/rules/filter.h"

/* What the state file has about the key. */
struct known {
	const struct report_key *asked;
	struct arena arena;
	struct state_row row;
	struct state_quarantined *quarantined; /* NULL: it is not */
	bool foreign;
	bool held;    /* its delete waits for a person */
	bool deleted; /* kvmirror deleted it at the target, as `last` says */
	struct state_deleted last;
	bool differs; /* when verify last read it, as `difference` says */
	struct state_difference difference;
	struct state_checkpoint checkpoint;
	const struct state_cut *cut; /* NULL: the route is not cut */
};

static int read_cut(struct state *st, struct known *k, struct kv_err *err)
{
	struct state_cut *cuts;
	size_t n;
	int status = state_cuts_load(st, &k->arena, &cuts, &n, err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		if (cuts[i].cut_ms != 0 &&
		    strcmp(cuts[i].name, k->asked->name) == 0) {
			k->cut = &cuts[i];
		}
	}
	return status;
}

static int read_known(struct state *st, struct known *k, struct kv_err *err)
{
	int64_t route = k->asked->route;
	struct slice key = k->asked->key;
	int status = state_ledger_get(st, route, &key, 1, &k->row, err);

	if (status == KV_OK) {
		status = state_quarantine_get(st, route, key, &k->arena,
					      &k->quarantined, err);
	}
	if (status == KV_OK) {
		status = state_foreign_has(st, route, key, &k->foreign, err);
	}
	if (status == KV_OK) {
		status = state_held_has(st, route, key, &k->held, err);
	}
	if (status == KV_OK) {
		status = state_deleted_get(st, route, key, &k->arena, &k->last,
					   &k->deleted, err);
	}
	if (status == KV_OK) {
		status = state_difference_get(st, route, key, &k->difference,
					      &k->differs, err);
	}
	if (status == KV_OK && route != 0) {
		status = state_checkpoint_load(st, route, &k->checkpoint, err);
	}
	if (status == KV_OK) {
		status = read_cut(st, k, err);
	}
	return status;
}

static const char *row_text(enum state_row_kind kind)
{
	switch (kind) {
	case STATE_ROW_OWNED:
		return "owned";
	case STATE_ROW_GONE:
		return "gone";
	case STATE_ROW_YIELDED:
		return "yielded";
	case STATE_ROW_STALE:
		return "stale";
	case STATE_ROW_LEFT:
		return "left";
	default:
		return "none";
	}
}

/* Was a delete by kvmirror the last thing that happened to the key? */
static bool is_deleted(const struct known *k)
{
	bool in_ledger =
	    k->row.kind != STATE_ROW_NONE && k->row.kind != STATE_ROW_GONE;

	return k->deleted && !k->foreign && k->quarantined == NULL &&
	       !k->held && !in_ledger;
}

/* Why the target's value stays although the source has another. */
static const char *explain_yielded(const struct known *k)
{
	static const struct kv_hash none;

	if (k->foreign) {
		return "attached to another client's lease or session at the "
		       "target; left alone";
	}
	if (k->row.kind == STATE_ROW_OVERRIDDEN) {
		return "not mirrored: another route writes it, and comes first "
		       "in the configuration";
	}
	/* Version 0.4 saved the same row in both of these cases. */
	return kv_hash_eq(&k->row.hash, &none)
		   ? "not mirrored: another route writes it, or another client "
		     "deleted it at the target"
		   : "the target differs and is left as it is, because of "
		     "conflict: target-wins or drift: keep";
}

/* A key that should be the same at both sides. */
static const char *explain_mirrored(const struct known *k)
{
	if (!k->differs) {
		return "mirrored";
	}
	switch (k->difference.kind) {
	case STATE_MISSING:
		return "mirrored, but missing at the target when verify last "
		       "read it";
	case STATE_EXTRA:
		return "mirrored, but missing at the source when verify last "
		       "read it";
	default:
		return "mirrored, but changed at the target when verify last "
		       "read it";
	}
}

/* A copy that is out of date, although it is neither quarantined nor held. */
static const char *explain_stale(const struct known *k)
{
	/* A reconcile empties both lists, and fills them again. */
	if (!k->checkpoint.complete || k->row.kind == STATE_ROW_CLAIM) {
		return "copied earlier, and has yet to be compared with the "
		       "source";
	}
	return "deleted at the source, but kept at the target because of "
	       "delete: never";
}

/* The first reason that applies. A key can be in a list and have a row in the
 * ledger: the list then says more. */
static const char *explain(const struct known *k)
{
	if (is_deleted(k)) {
		return "deleted at the target";
	}
	if (k->row.kind == STATE_ROW_REVIVED) {
		return "only the restored store of the pair has it: it is "
		       "neither copied nor deleted until you decide";
	}
	if (k->held) {
		return "missing at the source, along with too many other keys: "
		       "its delete is held until you release it";
	}
	if (k->quarantined != NULL &&
	    (k->quarantined->cause == STATE_CAUSE_STRANDED ||
	     k->quarantined->cause == STATE_CAUSE_OMITTED)) {
		return "left out, and listed until you decide";
	}
	if (k->quarantined != NULL) {
		return "cannot be copied; tried again whenever it changes";
	}
	if (k->asked->filter == REPORT_EXCLUDED) {
		return "filtered out by include or exclude";
	}
	switch (state_row_base_kind(&k->row)) {
	case STATE_ROW_OWNED:
		return explain_mirrored(k);
	case STATE_ROW_YIELDED:
		return explain_yielded(k);
	case STATE_ROW_GONE:
		return "deleted at the source, and at the target";
	case STATE_ROW_STALE:
		return explain_stale(k);
	case STATE_ROW_LEFT:
		return "source and target differed at a cutover, when a filter "
		       "was widened after it, or when the "
		       "source had only a directory; left alone until it "
		       "changes at the source";
	default:
		break;
	}
	return k->foreign ? "only the target has it and kvmirror did not write "
			    "it; left alone"
			  : "not known: neither mirrored nor listed";
}

/* The ledger of a cut route says nothing about the present. */
static void add_explanation(json_t *object, const struct known *k)
{
	char *text;

	if (k->cut == NULL) {
		text = kv_strdup(explain(k));
	} else if (state_cut_runs_back(k->cut)) {
		text =
		    kv_asprintf("the route was cut over; name the reverse "
				"route %s-back instead. Before the switch: %s",
				k->asked->name, explain(k));
	} else {
		text = kv_asprintf(
		    "the route copies nothing. Before the switch: %s",
		    explain(k));
	}
	json_add_text(object, "explanation", text);
	kv_free(text);
}

static void add_row(json_t *object, const struct state_row *row)
{
	json_t *part = json_add_object(object, "row");

	json_add_uint(part, "source_index", row->source_index);
	json_add_uint(part, "version",
		      row->kind == STATE_ROW_REVIVED ? row->revived_index
						     : row->version_a);
	if (row->version_b != 0) {
		json_add_uint(part, "version_b", row->version_b);
	}
	json_add_hash(part, "hash", &row->hash);
	json_add_bool(part, "leased", row->leased);
}

static void add_deleted(json_t *object, const struct state_deleted *d)
{
	json_t *part = json_add_object(object, "deleted");

	json_add_uint(part, "time_ms", d->wall_ms);
	json_add_uint(part, "source_index", d->source_index);
	json_add_text(part, "why", d->why);
}

static json_t *known_json(const struct known *k)
{
	json_t *object = json_object();

	json_add_text(object, "route", k->asked->name);
	json_add_key(object, "key", k->asked->key);
	add_explanation(object, k);
	json_add_text(object, "ledger", row_text(state_row_base_kind(&k->row)));
	if (k->row.kind != STATE_ROW_NONE) {
		add_row(object, &k->row);
	}
	if (is_deleted(k)) {
		add_deleted(object, &k->last);
	}
	json_add_text(object, "quarantine",
		      k->quarantined == NULL ? NULL : k->quarantined->reason);
	json_add_bool(object, "foreign", k->foreign);
	json_add_bool(object, "held", k->held);
	json_add_text(object, "difference",
		      k->differs ? report_difference_kind(k->difference.kind)
				 : NULL);
	if (k->asked->filter != REPORT_NO_FILTER) {
		json_add_bool(object, "included",
			      k->asked->filter == REPORT_INCLUDED);
	}
	return object;
}

enum report_filter report_filter_key(const struct conf_route *conf,
				     struct slice key)
{
	if (conf == NULL) {
		return REPORT_NO_FILTER;
	}
	return filter_pass(conf, key) ? REPORT_INCLUDED : REPORT_EXCLUDED;
}

int report_key(struct state *st, const struct report_key *asked, json_t **out,
	       struct kv_err *err)
{
	struct known k = {.asked = asked};
	int status = read_known(st, &k, err);

	*out = status == KV_OK ? known_json(&k) : NULL;
	arena_free(&k.arena);
	return status;
}
