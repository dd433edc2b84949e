/* fitness_stores.c: are the stores of an agent that does not lead those of the
 * route's journal? The journal has come from the target, so only the prefixes
 * and the source are in question. A round has up to three steps:
 *
 *   read the journal --> look at the state file --> recognize the source
 *
 * The first is needed only at the start: after that, the lead keeps the file up
 * to date. The last is needed only if the source has another address.
 *
 * The ledger may be older than every key of a busy source, and then proves
 * nothing. So a source that was recognized stays so while the journal names the
 * same stores, and one that was not gets another try with each newer ledger. */
#include "agent/context/env.h"
#include "agent/context/text/topic.h"
#include "agent/process/ha/fitness_int.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/route/identity/recognize.h"
#include "state/record/records.h"
#include "store/base/log.h"
#include "store/base/scope.h"

/* How often it looks whether there is something new to judge. */
#define TICK_MS 500

struct fitness_judge {
	struct agent_route *r; /* NULL: closed, and freed when it is idle */
	struct lead *lead;
	struct scope scope;
	struct sched_task task;
	struct scope_timer timer;
	char *name;
	char *ours, *filters;	/* texts of route/identity/fingerprint.h */
	bool has_other_filters; /* than the journal at the last look */
	/* Those of the journal that `finding` is about; "": it names none.
	 * NULL before the first look. */
	char *theirs;
	struct fitness_finding finding;
	struct store *alias; /* the last source that was recognized, or NULL */
	uint64_t reads;	     /* lead_status.reads at the last look */
	uint64_t retry_ms; /* when to look again even without a newer ledger */

	/* Of one round. */
	struct scope_work request;
	struct lead_read read;
	struct scope_job job;
	struct state *state;
	struct arena arena;
	struct state_summary *saved; /* NULL: the file has no journal's rows */
	bool needs_proof;
	struct recognize source;
	struct kv_err err;
};

/* ---- the verdict ---- */

static void conclude(struct fitness_judge *j, const struct kv_err *err)
{
	struct sched *sched = j->scope.sched;

	j->retry_ms =
	    sched_now(sched) + j->r->conf.ha_ttl_ms / FITNESS_CHECKS_PER_TTL;
	team_wake(j->r->agent->team);
	if (!finding_set(&j->finding, err, sched)) {
		return;
	}
	if (err->status != KV_OK) {
		LOG_WARN("the stores may not be the journal's",
			 LOG_S("route", j->name), LOG_S("reason", err->text));
	} else {
		LOG_INFO("the stores are the journal's",
			 LOG_S("route", j->name));
		topic_say("%s: the stores match the journal.", j->name);
	}
}

static void conclude_same(struct fitness_judge *j)
{
	conclude(j, &(struct kv_err){0});
}

static void conclude_other_trees(struct fitness_judge *j)
{
	char *source = fingerprint_uri(j->theirs, "source");
	char *target = fingerprint_uri(j->theirs, "target");
	struct kv_err err = {0};

	(void)kv_fail(&err, KV_CANNOT_LOCK,
		      "this agent's stores, prefixes or escape differ from the "
		      "journal's (%s to %s); give all agents the same route",
		      source == NULL ? "?" : source,
		      target == NULL ? "?" : target);
	kv_free(source);
	kv_free(target);
	conclude(j, &err);
}

static void conclude_other_source(struct fitness_judge *j, const char *why)
{
	char *source = fingerprint_uri(j->theirs, "source");
	struct kv_err err = {0};

	(void)kv_fail(&err, KV_CANNOT_LOCK,
		      "this agent cannot show that its source is the journal's "
		      "(%s); give all agents the same source URI: %s",
		      source == NULL ? "?" : source, why);
	kv_free(source);
	conclude(j, &err);
}

/* ---- the source ---- */

static void note_alias(struct fitness_judge *j)
{
	char *uri = fingerprint_uri(j->theirs, "source");
	struct kv_err err = {0};
	struct store *alias;

	if (store_name(j->r->agent->p.registry, uri, &alias, &err) == KV_OK) {
		store_forget(j->alias);
		j->alias = alias;
	}
	kv_free(uri);
}

static void recognized_cb(struct recognize *x)
{
	struct fitness_judge *j =
	    kv_container_of(x, struct fitness_judge, source);

	if (!scope_end(&j->request)) {
		return;
	}
	if (x->err.status != KV_OK) {
		conclude_other_source(j, x->err.text);
	} else if (sameness_is_proven(&x->evidence)) {
		note_alias(j);
		conclude_same(j);
	} else if (x->evidence.asked == 0) {
		conclude_other_source(j, "no key has been copied to tell by");
	} else {
		conclude_other_source(j, "its identity or keys do not match");
	}
	/* An answer seldom changes before the ledger does. */
	if (x->err.status == KV_OK) {
		j->retry_ms = sched_now(j->scope.sched) + j->r->conf.ha_ttl_ms;
	}
}

static void cancel_recognize(void *x)
{
	recognize_cancel(x);
}

static void recognize_source(struct fitness_judge *j)
{
	struct recognize *x = &j->source;

	x->store = j->r->source;
	x->side = MARK_SOURCE;
	x->mapping = route_env_of(j->r->route)->mapping;
	x->cp = &j->saved->checkpoint;
	x->done = recognized_cb;
	scope_begin(&j->scope, &j->request, cancel_recognize, x);
	recognize_start(x);
}

/* ---- the state file ---- */

static bool is_judged(const struct fitness_judge *j, const char *stores)
{
	return j->finding.is_known && strcmp(j->theirs, stores) == 0;
}

static bool is_accepted(const struct fitness_judge *j, const char *stores)
{
	return is_judged(j, stores) && j->finding.trouble.status == KV_OK;
}

static bool has_same_trees(const struct fitness_judge *j, const char *stores)
{
	return stores[0] == '\0' ||
	       fingerprint_same_trees(slice_str(stores), slice_str(j->ours));
}

static bool needs_proof(const struct fitness_judge *j, const char *stores)
{
	if (stores[0] == '\0' || !has_same_trees(j, stores)) {
		return false;
	}
	return !is_accepted(j, stores) &&
	       !fingerprint_same_side(slice_str(stores), slice_str(j->ours),
				      "source");
}

/* While this runs, the loop changes nothing that it reads. */
static void look_work(void *ctx)
{
	struct fitness_judge *j = ctx;
	struct state_stamp stamp;
	int status = state_stamp_load(j->state, j->name, &stamp, &j->err);

	if (status == KV_OK && stamp.journal != 0) {
		status = state_summary_of(j->state, j->name, &j->arena,
					  &j->saved, &j->err);
	}
	j->needs_proof = status == KV_OK && j->saved != NULL &&
			 needs_proof(j, j->saved->stores);
	if (j->needs_proof) {
		j->source.has_left_old_path = recognize_has_left_old_path(
		    j->saved->stores, j->ours, MARK_SOURCE);
		status =
		    recognize_take_sample(j->state, j->saved->route, &j->arena,
					  &j->source.sample, &j->err);
	}
	j->err.status = status;
}

static void look_done(void *ctx)
{
	struct fitness_judge *j = ctx;
	const char *stores = j->saved == NULL ? "" : j->saved->stores;

	if (j->scope.canceled) {
		return;
	}
	if (j->err.status != KV_OK) {
		j->reads = 0;
		return;
	}
	j->has_other_filters =
	    stores[0] != '\0' && strcmp(j->saved->filters, j->filters) != 0;
	if (!is_judged(j, stores)) {
		kv_free(j->theirs);
		j->theirs = kv_strdup(stores);
		j->finding = (struct fitness_finding){0};
	}
	if (j->needs_proof) {
		recognize_source(j);
	} else if (has_same_trees(j, stores)) {
		conclude_same(j);
	} else {
		conclude_other_trees(j);
	}
}

static void look(struct fitness_judge *j)
{
	j->reads = lead_status(j->lead).reads;
	arena_reset(&j->arena);
	kv_err_clear(&j->err);
	j->saved = NULL;
	j->source = (struct recognize){0};
	scope_submit(&j->scope, &j->job, j->r->agent->worker, look_work,
		     look_done, j);
}

/* ---- rounds ---- */

static void read_cb(struct lead_read *q)
{
	struct fitness_judge *j =
	    kv_container_of(q, struct fitness_judge, read);

	if (scope_end(&j->request) && q->err.status == KV_OK) {
		look(j);
	}
}

static bool is_retry_due(const struct fitness_judge *j)
{
	return j->finding.trouble.status != KV_OK &&
	       sched_now(j->scope.sched) >= j->retry_ms;
}

static void maybe_begin_round(struct fitness_judge *j)
{
	if (!scope_is_empty(&j->scope) || fitness_judge_leads(j)) {
		return;
	}
	if (j->theirs == NULL) {
		j->read = (struct lead_read){.done = read_cb};
		scope_begin(&j->scope, &j->request, NULL, NULL);
		lead_read(j->lead, &j->read);
	} else if (lead_status(j->lead).reads != j->reads || is_retry_due(j)) {
		look(j);
	}
}

static void tick(void *ctx)
{
	struct fitness_judge *j = ctx;

	maybe_begin_round(j);
	if (!fitness_judge_leads(j)) {
		scope_timer_start(&j->scope, &j->timer, TICK_MS, tick, j);
	}
}

/* ---- from outside ---- */

static void maybe_free(struct sched_task *task)
{
	struct fitness_judge *j =
	    kv_container_of(task, struct fitness_judge, task);

	if (j->r == NULL && scope_is_empty(&j->scope)) {
		arena_free(&j->arena);
		store_forget(j->alias);
		kv_free(j->name);
		kv_free(j->ours);
		kv_free(j->filters);
		kv_free(j->theirs);
		kv_free(j);
	}
}

struct fitness_judge *fitness_judge_open(struct agent_route *r,
					 struct lead *lead)
{
	struct fitness_judge *j = kv_calloc(1, sizeof *j);

	PRE(lead != NULL);
	j->lead = lead;
	j->r = r;
	j->name = kv_strdup(r->conf.name);
	j->state = r->agent->state;
	route_fingerprint(&r->conf, r->source, r->target, &j->ours,
			  &j->filters);
	j->task.run = maybe_free;
	scope_init(&j->scope, r->agent->p.sched, &j->task);
	tick(j);
	return j;
}

void fitness_judge_close(struct fitness_judge *j)
{
	j->r = NULL;
	scope_cancel(&j->scope);
	scope_wake(&j->scope);
}

bool fitness_judge_leads(const struct fitness_judge *j)
{
	return lead_status(j->lead).role == LEAD_LEADER;
}

const struct fitness_finding *
fitness_judge_finding(const struct fitness_judge *j)
{
	return &j->finding;
}

bool fitness_judge_has_other_filters(const struct fitness_judge *j)
{
	return j->has_other_filters;
}

const struct store *fitness_judge_alias(const struct fitness_judge *j)
{
	return j->alias;
}

const char *fitness_judge_doubt(struct fitness_judge *j, const char *stores)
{
	if (has_same_trees(j, stores) && !needs_proof(j, stores)) {
		return NULL;
	}
	maybe_begin_round(j);
	if (is_judged(j, stores)) {
		return j->finding.trouble.text;
	}
	return "this agent is comparing its stores with the journal's";
}
