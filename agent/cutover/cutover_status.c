/* cutover_status.c: finds a route's cutover. Nothing here changes anything. */
#include "agent/cutover/cutover_int.h"

const char *cutover_step_name(enum cutover_step step)
{
	static const char *const names[] = {"look", "freeze", "drain", "verify",
					    "switch"};

	PRE((size_t)step < KV_COUNT(names));
	return names[step];
}

const char *cutover_end_name(enum cutover_end end)
{
	static const char *const names[] = {"running", "looked", "done",
					    "aborted", "failed"};

	PRE((size_t)end < KV_COUNT(names));
	return names[end];
}

const char *cutover_kind_name(enum cutover_kind kind)
{
	static const char *const names[] = {"cutover", "failover", "rejoin",
					    "forget"};

	PRE((size_t)kind < KV_COUNT(names));
	return names[kind];
}

const char *cutover_log_name(const struct cutover_order *o)
{
	static const char *const dry_runs[] = {
	    [CUTOVER_PLANNED] = "dry run of a cutover",
	    [CUTOVER_FAILOVER] = "dry run of a failover",
	    [CUTOVER_REJOIN] = "dry run of a rejoin",
	    [CUTOVER_FORGET] = "dry run of --forget"};

	PRE((size_t)o->kind < KV_COUNT(dry_runs));
	return o->dry_run ? dry_runs[o->kind] : cutover_kind_name(o->kind);
}

bool cutover_leads_to_source(const struct cutover_status *st)
{
	return st->order.back || st->order.kind == CUTOVER_FORGET;
}

const char *cutover_new_label(const struct cutover_status *st)
{
	return st
	    ->labels[cutover_leads_to_source(st) ? AGENT_SOURCE : AGENT_TARGET];
}

const char *cutover_old_label(const struct cutover_status *st)
{
	return st
	    ->labels[cutover_leads_to_source(st) ? AGENT_TARGET : AGENT_SOURCE];
}

struct cutover *cutover_next(struct agent *a, const struct cutover *c)
{
	struct list *l = c == NULL ? a->cutovers.next : c->link.next;

	return l == &a->cutovers ? NULL
				 : kv_container_of(l, struct cutover, link);
}

struct cutover *cutover_named(struct agent *a, const char *name)
{
	struct cutover *c = cutover_next(a, NULL);

	while (c != NULL && strcmp(c->name, name) != 0) {
		c = cutover_next(a, c);
	}
	return c;
}

const struct cutover_status *cutover_status(struct agent *a, const char *name)
{
	const struct cutover *c = cutover_named(a, name);

	return c == NULL ? NULL : &c->st;
}

const struct cutover_status *
cutover_next_status(struct agent *a, const struct cutover_status *st)
{
	const struct cutover *c = cutover_next(
	    a, st == NULL ? NULL : kv_container_of(st, struct cutover, st));

	return c == NULL ? NULL : &c->st;
}

const char *cutover_retrying(struct agent *a, const char *name)
{
	const struct cutover *c = cutover_named(a, name);

	if (c == NULL || c->st.end != CUTOVER_RUNS ||
	    c->keeper.ask.retrying[0] == '\0') {
		return NULL;
	}
	return c->keeper.ask.retrying;
}

/* A ledger is half made until the keeper is about to write the mark. */
bool cutover_died_unsent(struct agent *a, const char *name)
{
	const struct agent_cut *cut = agent_find_cut_row(a, name);

	return cut != NULL && cut->was_interrupted;
}

const struct cutover_status *cutover_in_progress(struct agent *a,
						 const char *name)
{
	const struct cutover *c = cutover_named(a, name);

	return c != NULL && c->st.end == CUTOVER_RUNS && !c->st.order.dry_run
		   ? &c->st
		   : NULL;
}

bool failover_forces_too(const struct cutover *c,
			 const struct agent_route *other)
{
	const struct cutover *theirs;

	if (!c->st.order.force || c->failover.set == 0) {
		return false;
	}
	theirs = cutover_named(c->agent, other->conf.name);
	return theirs != NULL && theirs->failover.set == c->failover.set;
}
