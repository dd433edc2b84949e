/* route_recognize.c: the stage RECOGNIZE finds out whether a store at a new
 * address is the one that the ledger was made with
 * (agent/rules/identity/sameness.h).
 *
 *   LOAD       finds a ledger whose stores differ only in their addresses. It
 *              changes nothing in the state, and takes a sample of the rows
 *   RECOGNIZE  reads these keys at each new address (identity/recognize.h)
 *   LOAD       keeps the ledger under the new addresses, or starts a new one
 *
 * With `rollback: hold`, a source that was rebuilt on other servers also keeps
 * the ledger, and counts as replaced. Without the ledger, an empty source would
 * seem to threaten no key, and the route would not wait.
 *
 * A way back keeps its ledger for a source that has the mark of its switch,
 * with either value of `rollback`. Without the ledger, it would take its own
 * earlier writes for those of other clients.
 *
 * If `dc` or another selector was added or removed, the ledger stays only with
 * proof. Without it, the URI names another tree, and no rebuilt source. */
#include "agent/route/identity/fingerprint.h"
#include "agent/route/route_int.h"
#include "agent/write/new_mark.h"
#include "store/base/log.h"

static const char *const side_names[] = {[MARK_SOURCE] = "source",
					 [MARK_TARGET] = "target"};

bool route_has_same_store(const struct route *a, const struct route *b,
			  const char *side)
{
	return fingerprint_same_side(slice_str(a->load.stores),
				     slice_str(b->load.stores), side);
}

/* ---- in the job of LOAD ---- */

static enum sameness first_impression(const struct route_load *l,
				      struct slice saved, enum ledger_fit fit,
				      enum mark_side side)
{
	struct slice ours = slice_str(l->stores);

	if (fingerprint_same_side(saved, ours, side_names[side])) {
		return SAMENESS_UNCHANGED;
	}
	if (fit == LEDGER_DOES_NOT_FIT) {
		return SAMENESS_NEW;
	}
	/* The ledger has come from that very store. */
	if (side == MARK_TARGET && l->is_from_journal &&
	    !l->needs_proof[side]) {
		return SAMENESS_SAME;
	}
	return SAMENESS_UNKNOWN;
}

int route_compare_addresses(struct state *st, struct route_load *l,
			    const struct state_summary *saved)
{
	struct slice text = slice_str(saved->stores);
	struct slice ours = slice_str(l->stores);
	enum ledger_fit fit = fingerprint_ledger_fit(saved->stores, l->stores);

	if (fit == LEDGER_FITS) {
		return KV_OK;
	}
	for (enum mark_side s = MARK_SOURCE; s <= MARK_TARGET; s++) {
		l->needs_proof[s] =
		    fingerprint_change_of(text, ours, side_names[s]) ==
		    FINGERPRINT_SELECTOR;
		if (l->sameness[s] == SAMENESS_UNCHANGED) {
			l->sameness[s] = first_impression(l, text, fit, s);
		}
		if (l->sameness[s] == SAMENESS_UNKNOWN) {
			l->has_left_old_path[s] = recognize_has_left_old_path(
			    saved->stores, l->stores, s);
		}
	}
	if (!sameness_of_either(l->sameness, SAMENESS_UNKNOWN)) {
		return KV_OK;
	}
	l->route = saved->route;
	return recognize_take_sample(st, l->route, &l->arena, &l->sample,
				     &l->err);
}

/* ---- the stage ---- */

static void end(struct route *r, struct kv_err *err)
{
	if (scope_end(&r->recognition.work)) {
		route_end_work(r, err);
	}
}

static void ask_next_store(struct route *r);

static bool is_another_store(enum sameness s)
{
	return s == SAMENESS_NEW || s == SAMENESS_REBUILT;
}

/* May the store that was recognized have been made from a snapshot? A
 * comparison acts on what clients have changed at the target, so a target gets
 * one only if something suggests that. */
static bool may_be_snapshot(const struct route *r, enum mark_side side)
{
	return side == MARK_SOURCE || r->load.needs_proof[side] ||
	       r->recognition.store.lacks_newest_key;
}

static void conclude(struct route *r, enum sameness verdict)
{
	enum mark_side side = r->recognition.store.side;
	struct route_load *l = &r->load;

	l->sameness[side] = verdict;
	if (verdict == SAMENESS_SAME) {
		l->may_be_snapshot[side] = may_be_snapshot(r, side);
		LOG_INFO("the same store has a new address",
			 LOG_S("route", r->p.conf->name),
			 LOG_S("side", side_names[side]));
	} else if (side == MARK_TARGET &&
		   is_another_store(l->sameness[MARK_SOURCE])) {
		/* The ledger describes neither store. */
		l->sameness[MARK_SOURCE] = SAMENESS_NEW;
		l->sameness[MARK_TARGET] = SAMENESS_NEW;
	}
	ask_next_store(r);
}

/* If the target has become primary, its keys are no longer the route's. */
static void marks_checked(struct marks_check *m)
{
	struct route *r = kv_container_of(m, struct route, recognition.marks);

	if (m->err.status != KV_OK) {
		end(r, &m->err);
	} else if (doubt_is_new_mark(&r->load.cp.doubt,
				     env_stranger(&r->env))) {
		conclude(r, SAMENESS_NEW);
	} else {
		conclude(r, SAMENESS_REBUILT);
	}
}

static void check_marks(struct route *r)
{
	const struct recognize *x = &r->recognition.store;
	struct marks_check *m = &r->recognition.marks;

	*m = (struct marks_check){.marks = r->env.marks, .cb = marks_checked};
	if (m->marks == NULL) {
		conclude(r, SAMENESS_REBUILT);
		return;
	}
	memcpy(m->marks->identity[x->side], x->identity, STORE_IDENTITY_MAX);
	if (!marks_check_start(m)) {
		marks_checked(m);
	}
}

/* A rejoin gives the mark a new generation, but keeps its time. */
static bool is_same_switch(const struct mark *mark, const struct mark *cut_row)
{
	return mark->there && mark->time_ms == cut_row->time_ms;
}

/* Is this store the primary, or made from a snapshot taken since the switch? If
 * the old store has moved too, the mark looks like a stranger's. */
static bool has_primary_mark(const struct mark_read *read)
{
	const struct mark *cut_row = &read->marks->cut_row[read->side];

	return is_same_switch(&read->found.mark, cut_row) ||
	       is_same_switch(&read->found.stranger, cut_row);
}

static void primary_mark_read(struct mark_read *read)
{
	struct route *r = read->data;

	if (read->err.status != KV_OK) {
		blame_store(&read->err, COUNT_SOURCE);
		end(r, &read->err);
	} else if (!has_primary_mark(read)) {
		conclude(r, SAMENESS_NEW);
	} else if (sameness_is_disproven(&r->recognition.store.evidence)) {
		conclude(r, SAMENESS_REBUILT);
	} else {
		conclude(r, SAMENESS_SAME);
	}
}

static void read_primary_mark(struct route *r)
{
	struct mark_read *read = &r->recognition.primary;

	*read = (struct mark_read){.marks = r->env.marks,
				   .side = MARK_SOURCE,
				   .cb = primary_mark_read,
				   .data = r};
	if (!mark_read_start(read)) {
		primary_mark_read(read);
	}
}

static bool is_primary_of_way_back(const struct route *r, enum mark_side side)
{
	return side == MARK_SOURCE && r->env.marks != NULL &&
	       r->env.marks->is_way_back;
}

/* `r` may be NULL. */
static bool waits_for_rebuilt_source(const struct route *r)
{
	if (r == NULL || !conf_holds_rollback(r->p.conf)) {
		return false;
	}
	/* `sync` refuses other stores, and a switch has rules of its own. */
	if (r->p.keep_others || r->p.adopt != NULL || r->p.rejoins) {
		return false;
	}
	return store_uri(r->env.source)->path == NULL;
}

static void recognized_cb(struct recognize *x)
{
	struct route *r = kv_container_of(x, struct route, recognition.store);
	/* The two ledgers of a pair stay or go together. */
	const struct route *reader =
	    x->side == MARK_SOURCE ? r : route_reverse(r);

	if (x->err.status != KV_OK) {
		end(r, &x->err);
		return;
	}
	memcpy(r->load.identity[x->side], x->identity, STORE_IDENTITY_MAX);
	if (r->load.needs_proof[x->side]) {
		conclude(r, sameness_is_proven(&x->evidence) ? SAMENESS_SAME
							     : SAMENESS_NEW);
	} else if (sameness_judge(&x->evidence) == SAMENESS_SAME) {
		conclude(r, SAMENESS_SAME);
	} else if (is_primary_of_way_back(r, x->side)) {
		read_primary_mark(r);
	} else if (waits_for_rebuilt_source(reader) &&
		   sameness_is_disproven(&x->evidence)) {
		check_marks(r);
	} else {
		conclude(r, SAMENESS_NEW);
	}
}

static void ask_store(struct route *r, enum mark_side side)
{
	r->recognition.store = (struct recognize){
	    .store = side == MARK_SOURCE ? r->env.source : r->env.target,
	    .side = side,
	    .mapping = r->env.mapping,
	    .cp = &r->load.cp,
	    .sample = r->load.sample,
	    .has_left_old_path = r->load.has_left_old_path[side],
	    .done = recognized_cb};
	recognize_start(&r->recognition.store);
}

static void ask_next_store(struct route *r)
{
	struct kv_err none = {0};

	for (enum mark_side s = MARK_SOURCE; s <= MARK_TARGET; s++) {
		if (r->load.sameness[s] == SAMENESS_UNKNOWN &&
		    !r->run.canceled) {
			ask_store(r, s);
			return;
		}
	}
	end(r, &none);
}

static void cancel(void *ctx)
{
	struct route_recognition *recognition = ctx;

	recognize_cancel(&recognition->store);
	marks_check_cancel(&recognition->marks);
	mark_read_cancel(&recognition->primary);
}

void route_begin_recognize(struct route *r)
{
	scope_begin(&r->run, &r->recognition.work, cancel, &r->recognition);
	ask_next_store(r);
}

/* ---- after the last LOAD ---- */

void route_prove_cut_row(struct route *r, struct kv_err *err)
{
	struct marks *marks = r->env.marks;

	if (marks == NULL || !marks->cut_row_needs_proof) {
		return;
	}
	/* A way back that has never run has nothing to recognize them by. */
	marks->proof =
	    state_has_run(&r->env.pos.cp) ? SAMENESS_SAME : SAMENESS_NEW;
	marks->found_news(marks);
	if (marks->proof == SAMENESS_NEW) {
		/* Its keeper is about to remove a route that follows. */
		(void)kv_fail(
		    err, r->p.follow ? KV_NOT_REACHABLE : KV_BAD_ARGUMENT,
		    "one of the stores was replaced after the cutover");
	}
}
