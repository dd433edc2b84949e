/* saved.c: the status of routes from a state file. It may be read while an
 * agent writes to it.
 */
#include <time.h>

#include "agent/context/keys/contested.h"
#include "agent/report/advice.h"
#include "agent/report/report_int.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/rules/advice/ways_out.h"
#include "agent/rules/switch/doubt.h"
#include "agent/upkeep/left_out.h"
#include "store/internal/folder.h"

/* The route's last switch; all zeros: it has had none. */
static const struct state_cut *cut_of(const struct report_file *f,
				      const char *name)
{
	static const struct state_cut none;

	for (size_t i = 0; i < f->n_cuts; i++) {
		if (strcmp(f->cuts[i].name, name) == 0) {
			return &f->cuts[i];
		}
	}
	return &none;
}

static const char *phase_of(const struct report_file *f,
			    const struct state_summary *r, bool removed)
{
	if (!removed && cut_of(f, r->name)->cut_ms != 0) {
		return route_phase_name(ROUTE_CUT);
	}
	if (removed) {
		return "UNCONFIGURED";
	}
	if (!f->in_use) {
		return "STOPPED";
	}
	if (f->trouble != KV_OK) {
		return kv_status_class(f->trouble) == KV_CLASS_FATAL
			   ? "FAILED"
			   : "BACKOFF";
	}
	return r->live.phase[0] == '\0' ? "INIT" : r->live.phase;
}

/* The last error of a route. An agent that cannot write to the state file
 * cannot save the reason there either: it follows from the lock file. */
static const char *error_of(const struct report_file *f,
			    const struct state_summary *r)
{
	switch (f->trouble) {
	case KV_OK:
		return r->live.error;
	case KV_BROKEN:
		return "the agent has lost this file: the file or one of its "
		       "companion files was removed or replaced while the "
		       "agent was running; nothing more is written: put it "
		       "back, or restart the agent";
	case KV_NO_SPACE:
		return "the agent cannot save its state: the disk is full; "
		       "free some space";
	case KV_DENIED:
		return "the agent cannot save its state: the file is not "
		       "writable; check its file system and permissions";
	default:
		return "the agent cannot save its state; see its log";
	}
}

/* An agent saves `live.applied` from time to time. After it ended, only the
 * checkpoint is known, which is applied in any case. */
static uint64_t applied_of(const struct state_summary *r)
{
	return KV_MAX(r->live.applied, r->checkpoint.index);
}

/* A running agent saves the lag again before it has grown much. Without one it
 * grows with the time. A finished single pass saves 0. */
static uint64_t lag_of(const struct report_file *f,
		       const struct state_summary *r)
{
	uint64_t lag = r->live.lag_ms, saved_ms = r->live.wall_ms;

	return f->in_use || lag == 0 || saved_ms > f->opened_ms
		   ? lag
		   : lag + f->opened_ms - saved_ms;
}

/* Was the last run a `sync` that has reached its end? */
static bool has_finished(const struct state_summary *r)
{
	return r->checkpoint.complete &&
	       strcmp(r->live.phase, route_phase_name(ROUTE_DONE)) == 0;
}

/* The file has the reason only in words, but its lists show which it is. */
static enum wait_reason held_for(const struct state_summary *r)
{
	if (r->checkpoint.doubt.hold != 0) {
		return wait_reason_of_doubt(&r->checkpoint.doubt);
	}
	if (r->live.held[0] == '\0') {
		return WAIT_NONE;
	}
	if (r->held > 0 || r->checkpoint.hold.cause != STATE_HOLD_NONE) {
		return wait_reason_of_deletes(&r->checkpoint.hold);
	}
	return WAIT_CONFLICT;
}

static void fill(const struct report_file *f, const struct state_summary *r,
		 bool removed, struct report_status *out)
{
	struct route_status *st = &out->route;

	out->phase = phase_of(f, r, removed);
	out->updated_ms = r->live.wall_ms;
	out->state = f->path;
	st->name = r->name;
	st->seen = KV_MAX(r->live.seen, applied_of(r));
	st->applied = applied_of(r);
	st->saved = r->checkpoint.index;
	st->lag_ms = lag_of(f, r);
	st->keys = r->keys;
	st->leased = r->leased;
	st->quarantine = r->quarantine;
	st->foreign = r->foreign;
	st->held_keys = r->held;
	st->held = r->live.held[0] == '\0' ? NULL : r->live.held;
	st->held_for = held_for(r);
	if (r->held > 0) {
		st->hold_began_ms = r->checkpoint.hold.began_ms;
		st->hold_saved = r->checkpoint.hold.saved;
	}
	st->hold = r->hold;
	st->seeded = r->checkpoint.complete;
	st->intents = r->intents;
	st->written = st->written_bytes = REPORT_UNKNOWN;
	st->counters = r->checkpoint.counters;
	st->replaced = r->checkpoint.replaced;
	st->doubt = r->checkpoint.doubt;
	st->doubts_first_copy = doubt_is_of_first_copy(&r->checkpoint);
	out->done = !f->in_use && !removed && has_finished(r);
	st->stopped = !f->in_use && !out->done;
	(void)snprintf(st->error.text, sizeof st->error.text, "%s",
		       error_of(f, r));
	st->error.tags = f->trouble == KV_OK ? r->live.error_side : 0;
	route_orders_status(&r->orders, f->opened_ms, st);
}

/* What the file has of comparisons beside the stream. */
static int load_verify(struct report_file *f, int64_t route,
		       struct verify_status *out, struct kv_err *err)
{
	struct state_difference *first = NULL;
	struct state_verify v;
	int status = state_verify_load(f->state, route, &f->arena, &v, err);

	if (status == KV_OK) {
		status = state_difference_page(
		    f->state, route, slice_of(NULL, 0), VERIFY_FIRST, &f->arena,
		    &first, &out->n_first, err);
	}
	if (status == KV_OK) {
		*out = verify_status_of(&v, first, out->n_first);
	}
	return status;
}

/* The agent may drop the route's ledger at any time, as a switch does. Then the
 * lists are empty, and the file is not damaged. */
static int load_lists(struct report_file *f, const struct state_summary *r,
		      struct state_list_counts *counts,
		      struct verify_status *verify, struct kv_err *err)
{
	int status = state_count_lists(f->state, r->route, counts, err);
	struct kv_err ignored = {0};
	int64_t now = 0;

	if (status == KV_OK) {
		status = load_verify(f, r->route, verify, err);
	}
	if (status == KV_BROKEN &&
	    state_route_find(f->state, r->name, &now, &ignored) == KV_OK &&
	    now != r->route) {
		*counts = (struct state_list_counts){0};
		kv_err_clear(err);
		return KV_OK;
	}
	return status;
}

/* When an agent cannot open the stores of a route, it saves the reason by the
 * route's name. The newer one of both states counts, except that a standby
 * has the leader's. */
static int load_trouble(struct report_file *f, struct state_summary *r,
			bool *standby, struct kv_err *err)
{
	struct state_live live;
	int status =
	    state_live_load(f->state, state_live_number(r->name), &live, err);

	*standby = status == KV_OK && live.wall_ms >= f->since_ms &&
		   f->trouble == KV_OK &&
		   strcmp(live.phase, route_phase_name(ROUTE_STANDBY)) == 0;
	if (status == KV_OK && !*standby && live.wall_ms > r->live.wall_ms) {
		r->live = live;
	}
	return status;
}

struct route_health report_health(const struct report_status *s,
				  uint64_t now_ms)
{
	struct route_status st = s->route;

	for (enum route_phase p = ROUTE_INIT; p <= ROUTE_DONE; p++) {
		if (strcmp(s->phase, route_phase_name(p)) == 0) {
			st.phase = p;
		}
	}
	if (st.phase_since_ms == 0) {
		st.phase_since_ms = s->updated_ms;
	}
	return route_health(&st, now_ms);
}

/* What is known of the leader without asking the standby that has the file. */
static const struct report_view file_view = {
    .proof.why = "a standby's state file cannot tell; ask a running agent"};

/* The stores of a route that has saved values. Only the configuration has their
 * options. `saved` is the route's fingerprint, or NULL. */
static struct bring_back stores_of(const struct report_file *f,
				   const struct report_status *s,
				   const char *saved)
{
	const char *name = s->route.name;

	for (size_t i = 0; f->conf != NULL && i < f->conf->n_routes; i++) {
		const struct conf_route *route = &f->conf->routes[i];
		struct bring_back stores = bring_back_of(f->registry, route);
		size_t n = strlen(route->name);

		if (strcmp(name, route->name) == 0) {
			return stores;
		}
		if (strncmp(name, route->name, n) == 0 &&
		    strcmp(name + n, "-back") == 0) {
			stores.source = route->target;
			stores.target = route->source;
			return stores;
		}
	}
	return (struct bring_back){
	    .source = s->source,
	    .target = s->target,
	    .source_is_folder = store_uri_is_folder(f->registry, s->source),
	    .escapes = saved != NULL && fingerprint_escapes(saved),
	    .is_once = s->done && strcmp(name, "sync") == 0};
}

static bool has_team(const struct report_file *f)
{
	return f->conf != NULL && f->conf->n_routes > 0 &&
	       f->conf->routes[0].ha_ttl_ms != 0;
}

/* A cut route keeps its state for --forget, but holds and retries nothing. */
static void hide_former_trouble(struct state_summary *r)
{
	r->held = 0;
	r->hold = 0;
	r->checkpoint.doubt = (struct state_doubt){0};
	r->live.held[0] = '\0';
	r->live.error[0] = '\0';
	r->live.error_side = 0;
}

/* The last --forget of the route, or of one that shares its target. */
static uint64_t last_forget(const struct report_file *f,
			    const struct state_summary *r)
{
	uint64_t last = r->checkpoint.doubt.forgotten;

	if (r->filters == NULL || fingerprint_sharers(r->filters).n == 0) {
		return last;
	}
	for (size_t i = 0; i < f->n; i++) {
		const struct state_summary *other = &f->routes[i];
		uint64_t theirs = other->checkpoint.doubt.forgotten;

		if (theirs > last && fingerprint_names_sharer(
					 r->filters, slice_str(other->name))) {
			last = theirs;
		}
	}
	return last;
}

int report_saved(struct report_file *f, const struct state_summary *r,
		 bool removed, json_t **out, struct kv_err *err)
{
	const struct state_cut *cut = cut_of(f, r->name);
	const char *stores =
	    r->stores != NULL && r->stores[0] != '\0' ? r->stores : cut->stores;
	struct primary_status primary;
	struct state_summary now = *r;
	struct state_list_counts counts = {0};
	struct report_status s = {0};
	struct route_status *st = &s.route;
	char *source, *target;
	bool standby = f->view != NULL;
	size_t n_contested = 0;
	int status = KV_OK;

	*out = NULL;
	if (f->in_use && !removed && !standby) {
		status = load_trouble(f, &now, &standby, err);
	}
	if (!standby && now.live.wall_ms < f->since_ms) {
		/* An agent that was killed has saved it, and the one that
		 * starts has not removed it yet. */
		now.live.phase[0] = now.live.held[0] = now.live.error[0] = '\0';
	}
	if (cut->cut_ms != 0) {
		hide_former_trouble(&now);
	}
	if (status == KV_OK && r->route != 0) {
		status = load_lists(f, r, &counts, &st->verify, err);
	}
	if (status == KV_OK) {
		status = contested_count(f->state, r->route, &counts,
					 &n_contested, err);
	}
	if (status != KV_OK) {
		return status;
	}
	/* A route that never ran or switched has no saved stores. */
	source = stores == NULL ? NULL : fingerprint_uri(stores, "source");
	target = stores == NULL ? NULL : fingerprint_uri(stores, "target");
	fill(f, &now, removed, &s);
	st->left_out = r->live.left_out;
	memcpy(st->left_out_text, r->live.left_out_text,
	       sizeof st->left_out_text);
	if (cut->cut_ms != 0) {
		st->left_out = 0;
		st->phase_since_ms = cut->cut_ms;
		st->lag_ms = cut->waiting ? f->opened_ms - KV_MIN(cut->cut_ms,
								  f->opened_ms)
					  : 0;
	}
	s.primary = primary_status_of(cut, &primary) ? &primary : NULL;
	st->awaits_rejoin = cut->waiting;
	st->conflicts_open = counts.yielded;
	st->overridden = counts.overridden;
	st->left_alone = counts.left;
	st->refused = lists_lack_room(&counts, n_contested);
	s.source = source;
	s.target = target;
	s.stores = stores_of(f, &s, stores);
	st->forgotten = s.stores.is_once ? 0 : last_forget(f, r);
	st->dropped = r->checkpoint.dropped;
	if (removed) { /* it is not expected to work */
		st->health.since_ms = s.updated_ms;
	} else if (standby && cut->cut_ms == 0) {
		report_as_standby(&s, &now.live,
				  f->view != NULL ? f->view : &file_view,
				  f->opened_ms);
	} else {
		st->health = report_health(&s, f->opened_ms);
		if (s.done && cut->cut_ms == 0) {
			st->reconciled_ms = s.updated_ms;
			/* The copy ages, but that is no fault of a sync. */
			st->lag_ms =
			    f->opened_ms - KV_MIN(s.updated_ms, f->opened_ms);
		}
		if (st->stopped && has_team(f) && cut->cut_ms == 0) {
			(void)snprintf(st->health.reason,
				       sizeof st->health.reason,
				       "no agent is running on this host; "
				       "another one may lead the route");
		}
	}
	*out = status_json(&s);
	advice_from_file(*out, f);
	kv_free(source);
	kv_free(target);
	return KV_OK;
}

json_t *report_leader(const struct store_registry *registry, struct state *st,
		      const char *name, uint64_t now_ms,
		      struct report_view *view)
{
	struct report_file f = {.registry = registry,
				.state = st,
				.in_use = true,
				.opened_ms = now_ms,
				.view = view};
	struct state_summary none = {.name = (char *)name}, *r = NULL;
	struct kv_err err = {0};
	json_t *object = NULL;

	if (state_summary_of(st, name, &f.arena, &r, &err) != KV_OK ||
	    report_saved(&f, r == NULL ? &none : r, false, &object, &err) !=
		KV_OK) {
		struct report_status s = {
		    .route = {.name = name, .seeded = true}, .phase = ""};

		view->unread = err;
		report_as_standby(&s, &none.live, view, now_ms);
		object = status_json(&s);
	}
	arena_free(&f.arena);
	return object;
}

bool report_has_idle_route(struct report_file *f)
{
	struct state_live live = {0};

	for (size_t i = 0; i < f->n && live.wall_ms == 0; i++) {
		if (state_live_load(f->state,
				    state_live_number(f->routes[i].name), &live,
				    NULL) != KV_OK) {
			return false;
		}
	}
	return live.wall_ms != 0;
}

/* ---- the file ---------------------------------------------------------- */

/* The error for a state file that does not exist. When an agent still holds its
 * lock, somebody removed the file under that agent. */
static int missing_file(const char *path, struct kv_err *err)
{
	bool in_use = false;

	if (state_is_in_use(path, &in_use, NULL) != KV_OK || !in_use) {
		return err->status;
	}
	return kv_fail(err, KV_BROKEN,
		       "state file %s was removed while an agent is using it "
		       "(its process ID is in %s-lock); its routes write "
		       "nothing more: put it back, or restart the agent",
		       path, path);
}

/* A cut route may have no ledger. Adds the routes of which only the cut
 * row of their switch is left, keeping the order. */
static void add_cut_routes(struct report_file *f)
{
	struct state_summary *all =
	    arena_alloc(&f->arena, (f->n + f->n_cuts + 1) * sizeof *all);

	for (size_t i = 0; i < f->n; i++) {
		all[i] = f->routes[i];
	}
	f->routes = all;
	for (size_t i = 0; i < f->n_cuts; i++) {
		const char *name = f->cuts[i].name;
		size_t at = 0;

		while (at < f->n && strcmp(all[at].name, name) < 0) {
			at++;
		}
		if (f->cuts[i].cut_ms != 0 &&
		    (at == f->n || strcmp(all[at].name, name) != 0)) {
			memmove(all + at + 1, all + at,
				(f->n - at) * sizeof *all);
			all[at] = (struct state_summary){.name = (char *)name};
			f->n++;
		}
	}
}

int report_file_open(struct report_file *f,
		     const struct store_registry *registry, const char *path,
		     struct kv_err *err)
{
	struct timespec now;
	int status;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	*f = (struct report_file){.registry = registry,
				  .path = path,
				  .opened_ms = (uint64_t)now.tv_sec * 1000 +
					       (uint64_t)now.tv_nsec / 1000000};
	status = state_open(path, STATE_READ, &f->state, err);
	if (status != KV_OK) {
		return status == KV_KEY_NOT_FOUND ? missing_file(path, err)
						  : status;
	}
	arena_init(&f->arena);
	status = state_is_in_use(path, &f->in_use, err);
	f->trouble = f->in_use ? state_holder_trouble(path) : KV_OK;
	f->since_ms = f->in_use ? state_holder_since(path) : 0;
	if (status == KV_OK) {
		status = state_summaries(f->state, &f->arena, &f->routes, &f->n,
					 err);
	}
	if (status == KV_OK) {
		status = state_cuts_load(f->state, &f->arena, &f->cuts,
					 &f->n_cuts, err);
	}
	if (status == KV_OK) {
		add_cut_routes(f);
	} else {
		report_file_close(f);
	}
	return status;
}

void report_file_close(struct report_file *f)
{
	arena_free(&f->arena);
	state_close(f->state);
}

const struct state_cut *report_file_switch_of(const struct report_file *f,
					      const char *route)
{
	for (size_t i = 0; i < f->n_cuts; i++) {
		const char *name = f->cuts[i].name;
		size_t n = strlen(name);

		if (strncmp(route, name, n) == 0 &&
		    (route[n] == '\0' || strcmp(route + n, "-back") == 0)) {
			return &f->cuts[i];
		}
	}
	return NULL;
}
