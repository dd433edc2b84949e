/* agent_lead.c: starts a route with `ha` when this agent gets its lead
 * (agent/journal/lead.h), and makes it a standby again when the lead is lost.
 */
#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

#include "agent/context/text/topic.h"
#include "agent/process/agent_int.h"
#include "agent/process/ha/fitness.h"
#include "agent/process/ha/leader_progress.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/route/login_hint.h"
#include "state/record/records.h"
#include "store/base/log.h"

/* How long a route that runs once tries to get the lead. */
#define ONCE_MS 30000

int agent_load_journaled(struct agent *a, struct kv_err *err)
{
	struct arena arena = {0};
	struct slice *names;
	size_t n;
	int status = state_stamped(a->state, &arena, &names, &n, err);

	for (size_t i = 0; i < n; i++) {
		bool *is_journaled = key_table_add(&a->journaled, names[i]);

		*is_journaled = true;
	}
	arena_free(&arena);
	return status;
}

static void set_journaled(struct agent_route *r, bool is)
{
	bool *is_journaled =
	    key_table_add(&r->agent->journaled, slice_str(r->conf.name));

	*is_journaled = is;
}

static bool runs_once(const struct agent_route *r)
{
	return !r->agent->p.follow || r->pass.ended != NULL;
}

/* ---- what the lead reports ---- */

/* The route that replaces another one, once that is closed. */
struct again {
	struct agent *agent;
	char name[];
};

static void start_again(void *ctx)
{
	struct again *again = ctx;
	struct agent_route *r = agent_find(again->agent, again->name);

	if (r != NULL && !again->agent->stopping) {
		agent_start(r);
	}
	kv_free(again);
}

/* All that the route has in memory is out of date, so a new one replaces it. */
void agent_reopen(struct agent_route *r)
{
	size_t n = strlen(r->conf.name) + 1;
	struct again *again = kv_malloc(sizeof *again + n);
	struct agent_route *next;
	struct conf_route conf = {0};
	struct lead_sharing sharing = {0};
	bool has_had_role = false;

	PRE(r->pass.ended == NULL);
	if (r->lead != NULL) {
		sharing = lead_sharing(r->lead->lead);
		has_had_role = r->lead->has_had_role;
	}
	again->agent = r->agent;
	memcpy(again->name, r->conf.name, n);
	conf_route_copy(&r->conf, &conf);
	agent_remove(r, start_again, again);
	next = agent_add_anyway(r, &conf);
	(void)conf_route_take_live(&next->file, &next->file, &r->file);
	agent_rank(next, r->rank);
	if (next->lead != NULL) {
		lead_continue_sharing(next->lead->lead, sharing);
		next->lead->has_had_role = has_had_role;
	}
}

/* A route that runs once cannot stand by. */
static void maybe_give_up(struct agent_lead *l, bool late)
{
	struct lead_status s = lead_status(l->lead);
	struct kv_err err = s.error;

	if (l->route->removed) {
		return;
	}
	if (s.role == LEAD_STANDBY || s.role == LEAD_LOST) {
		(void)kv_fail(&err, KV_CANNOT_LOCK,
			      "another agent leads route %s; stop it, or send "
			      "the command to it",
			      l->route->conf.name);
	} else if (err.status == KV_OK ||
		   (!late && kv_status_class(err.status) != KV_CLASS_FATAL)) {
		return;
	}
	l->runs = true; /* it must not start any more */
	route_give_up(l->route->route, &err);
}

static void limit_fire(struct sched_timer *t)
{
	struct agent_lead *l = kv_container_of(t, struct agent_lead, limit);

	sched_timer_start(l->agent->p.sched, t, ONCE_MS);
	maybe_give_up(l, true);
}

static void changed_cb(void *ctx)
{
	struct agent_lead *l = ctx;
	struct agent_route *r = l->route;
	struct lead_status s = lead_status(l->lead);

	if (r->removed || r->agent->stopping) {
		return;
	}
	if (s.error.status != KV_OK) {
		login_hint_add_restart(&s.error, r->conf.target);
		LOG_TOPIC(TOPIC_RETRY, LOG_LEVEL_WARN, "trouble",
			  LOG_S("route", r->conf.name), LOG_S("side", "target"),
			  LOG_S("error", kv_status_text(s.error.status)),
			  LOG_S("reason", s.error.text));
		blame_store(&s.error, COUNT_TARGET);
		count_error(&r->failures, &s.error,
			    sched_wall(r->agent->p.sched));
		if (l->has_had_role) {
			route_note_outage(r->route);
		}
	} else if (s.role == LEAD_STANDBY) {
		LOG_INFO("standing by", LOG_S("route", r->conf.name));
		topic_say("%s: this agent stands by.", r->conf.name);
	} else if (s.role == LEAD_LEADER && !l->runs) {
		topic_say("%s: this agent leads.", r->conf.name);
	}
	if (s.role == LEAD_LEADER || s.role == LEAD_STANDBY) {
		l->has_had_role = true;
	}
	if ((s.role == LEAD_LEADER || s.role == LEAD_OFF) && !l->runs) {
		l->runs = true;
		set_journaled(r, s.role == LEAD_LEADER);
		leader_progress_close(r);
		if (agent_fitness(r).has_lost_source) {
			route_note_outage(r->route);
		}
		if (r->pass.ended == NULL) {
			r->agent->p.hooks->starting(r);
		}
		route_start(r->route);
	}
	team_wake(r->agent->team);
	if (runs_once(r)) {
		maybe_give_up(l, false);
		return;
	}
	agent_save_trouble(r);
	/* The last leader may have gone because it switched the route. */
	r->agent->p.hooks->check_marks(r);
	if (s.role == LEAD_LOST) {
		agent_reopen(r);
	} else if (r->agent->p.changed != NULL) {
		r->agent->p.changed(r, r->agent->p.ctx);
	}
}

static void lost_records_cb(void *ctx)
{
	const struct agent_lead *l = ctx;

	if (!l->route->removed && !runs_once(l->route)) {
		route_doubt_target(l->route->route);
	}
}

static enum lead_choice choose_cb(void *ctx, bool was_seized)
{
	const struct agent_lead *l = ctx;
	const struct agent_route *r = l->route;

	if (r->removed) {
		return LEAD_ABSTAIN;
	}
	return r->seat == NULL ? LEAD_KEEP : seat_choose(r->seat, was_seized);
}

static bool is_barred_cb(void *ctx)
{
	const struct agent_lead *l = ctx;
	struct kv_err why = {0};

	return l->route->removed || agent_check_bar(l->route, &why) != KV_OK;
}

/* ---- opening and closing ---- */

static bool needs_lead(const struct agent_route *r)
{
	const struct agent *a = r->agent;
	const bool *is_journaled =
	    key_table_find(&a->journaled, slice_str(r->conf.name));

	if (a->p.dry_run || (a->p.state_flags & STATE_READ) != 0) {
		return false;
	}
	return r->conf.ha_ttl_ms != 0 ||
	       (is_journaled != NULL && *is_journaled && r->pass.ended == NULL);
}

void agent_own_name(char *name, size_t cap)
{
	char host[72] = "";

	(void)gethostname(host, sizeof host - 1);
	for (char *c = host; *c != '\0'; c++) {
		*c = isascii(*c) && isgraph(*c) ? *c : '_';
	}
	(void)snprintf(name, cap, "%s/%ld", host, (long)getpid());
}

int agent_open_lead(struct agent_route *r, struct journal **journal,
		    struct kv_err *err)
{
	struct agent *a = r->agent;
	struct lead_params p = {.target = r->target,
				.ttl_ms = r->conf.ha_ttl_ms,
				.compare_stores = fingerprint_compare_ledgers,
				.changed = changed_cb,
				.lost_records = lost_records_cb,
				.choose = choose_cb,
				.is_barred = is_barred_cb};
	struct agent_lead *l;
	struct store *store;
	char *uri;
	int status;

	PRE(r->lead == NULL && r->target != NULL);
	if (!needs_lead(r)) {
		return KV_OK;
	}
	uri = marks_uri(r->target, r->conf.meta_prefix);
	status = sources_get(&a->sources, a->p.registry, a->p.sched, uri,
			     STORE_FOR_RECORDS, &store, err);
	kv_free(uri);
	if (status != KV_OK) {
		blame_store(err, COUNT_TARGET);
		return err->status;
	}
	r->lead = p.ctx = l = kv_calloc(1, sizeof *l);
	l->agent = a;
	l->route = r;
	l->store = store;
	l->dir = journal_dir(r->conf.meta_prefix, r->conf.name, r->target);
	l->limit.fire = limit_fire;
	agent_own_name(l->me, sizeof l->me);
	p.place = (struct journal_place){a->p.sched,   a->worker, a->state,
					 r->conf.name, store,	  l->dir};
	p.me = l->me;
	p.mode = r->pass.ended != NULL ? LEAD_REPLACE : LEAD_WAIT;
	if (p.ttl_ms == 0) {
		p.mode = LEAD_END;
		p.ttl_ms = CONF_HA_TTL_MS;
	}
	l->lead = lead_open(&p);
	*journal = p.mode == LEAD_END ? NULL : lead_journal(l->lead);
	return KV_OK;
}

void agent_start_lead(struct agent_route *r)
{
	PRE(r->lead != NULL);
	set_journaled(r, true);
	if (runs_once(r)) {
		sched_timer_start(r->agent->p.sched, &r->lead->limit, ONCE_MS);
	}
	lead_start(r->lead->lead);
	if (r->seat != NULL) {
		(void)seat_stand_aside(r->seat);
	}
}

static void closed_cb(void *ctx)
{
	struct agent_lead *l = ctx;
	struct agent_route *r = l->route;
	void (*closed)(void *r) = l->closed;

	sources_put(&l->agent->sources, l->store, NULL, NULL);
	kv_free(l->dir);
	kv_free(l);
	if (closed != NULL) {
		closed(r);
	}
}

void agent_close_lead(struct agent_route *r, void (*closed)(void *r))
{
	struct agent_lead *l = r->lead;

	if (l != NULL) {
		r->lead = NULL;
		l->closed = closed;
		sched_timer_stop(&l->limit);
		lead_close(l->lead, closed_cb, l);
	} else if (closed != NULL) {
		closed(r);
	}
}
