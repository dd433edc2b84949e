/* failover_leases.c: deletes the copies of locks and registrations at the new
 * primary, so that the applications get their locks at once.
 *
 *   etcd               revoke the leases of short keys; data keeps its own
 *   ZooKeeper, Consul  save the data on the route's session --> end that
 *
 * It ends them after the switch, when the route no longer renews them. It never
 * fails a failover, because what is left runs out by itself. */
#include "agent/cutover/cutover_int.h"
#include "agent/upkeep/upkeep.h"
#include "state/ledger/leased.h"
#include "store/base/files/path.h"

#define PAGE 1000
#define READ_KEYS ((size_t)64)

/* ---- what the ledger has ---- */

void failover_note_primary(struct cutover *c)
{
	const struct agent_route *r = agent_find(c->agent, c->name);
	const struct store_caps *caps;
	struct kv_err err = {};

	PRE(c->source == NULL);
	/* A later stage reports why the store cannot be opened. */
	if (r == NULL || r->conf.leases != CONF_LEASES_KEEP ||
	    failover_open_primary(c, &r->conf, &err) != KV_OK) {
		return;
	}
	caps = store_capabilities(c->source);
	c->release.has_leases = caps->named_leases;
	c->release.has_session = caps->leases && !caps->named_leases;
	sources_put(&c->agent->sources, c->source, NULL, NULL);
	c->source = NULL;
}

void failover_count_leased(const struct cutover_release *r,
			   const struct state_row *row, bool is_present,
			   struct failover_count *found)
{
	bool is_data = !lease_is_short(lease_of_row(row));

	if (!is_present) {
		if (!lease_is_short(row->lease) && !state_row_is_stale(row)) {
			cutover_add_key(&found->expired, row->key, NULL);
		}
	} else if (r->has_session || (r->has_leases && !is_data)) {
		cutover_add_key(&found->expiring, row->key, NULL);
		found->expiring_data += is_data ? 1 : 0;
	}
}

static int list_data(struct cutover *c)
{
	struct cutover_release *r = &c->release;
	struct slice after = slice_str("");
	struct arena pages[2] = {};
	size_t n = PAGE;
	int status = KV_OK;

	for (size_t at = 0; status == KV_OK && n == PAGE; at = 1 - at) {
		struct state_row *rows;

		arena_reset(&pages[at]); /* `after` is in the other one */
		status = state_leased_page(c->agent->state, c->failover.ledger,
					   after, PAGE, &pages[at], &rows, &n,
					   &r->err);
		for (size_t i = 0; status == KV_OK && i < n; i++) {
			after = rows[i].key;
			if (!lease_is_short(lease_of_row(&rows[i]))) {
				mem_grow((void **)&r->data, &r->cap_data,
					 r->n_data + 1, sizeof *r->data);
				r->data[r->n_data] = rows[i];
				r->data[r->n_data++].key =
				    slice_dup(&r->arena, after);
			}
		}
	}
	arena_free(&pages[0]);
	arena_free(&pages[1]);
	return status;
}

static int list_short_leases(struct cutover *c)
{
	struct cutover_release *r = &c->release;
	struct state_lease_use *uses;
	size_t n;

	if (state_leases_in_use(c->agent->state, c->failover.ledger, &r->arena,
				&uses, &n, &r->err) != KV_OK) {
		return r->err.status;
	}
	r->leases = arena_alloc(&r->arena, (n + 1) * sizeof *r->leases);
	for (size_t i = 0; i < n; i++) {
		if (lease_is_short(uses[i].lease)) {
			r->leases[r->n_leases++] =
			    (struct store_named_lease){.id = uses[i].lease.id};
		}
	}
	return KV_OK;
}

static void list_work(void *ctx)
{
	struct cutover *c = ctx;
	struct cutover_release *r = &c->release;
	struct state *st = c->agent->state;
	struct state_details details;

	if (r->has_leases) {
		r->err.status = list_short_leases(c);
		return;
	}
	r->err.status =
	    state_details(st, c->failover.ledger, &details, &r->err);
	if (r->err.status == KV_OK && details.leased + details.intents > 0) {
		r->err.status = state_lease_load(st, c->failover.ledger,
						 &r->session, &r->err);
	}
	if (r->err.status == KV_OK) {
		r->err.status = list_data(c);
	}
}

static void begin_listing(struct cutover *c)
{
	if (c->failover.ledger != 0 &&
	    (c->release.has_session || c->release.has_leases)) {
		cutover_begin_job(c, list_work);
	}
}

void failover_begin_listing_back(struct cutover *c)
{
	if (c->st.order.back) {
		begin_listing(c);
	}
}

void failover_begin_listing(struct cutover *c)
{
	if (!c->st.order.back) {
		begin_listing(c);
	}
}

/* ---- saving the data ---- */

static void rescue_moved(void *ctx)
{
	scope_wake(&((struct cutover *)ctx)->scope);
}

static int open_file(struct cutover *c, struct kv_err *err)
{
	struct agent *a = c->agent;
	char *name = kv_asprintf("%s-leased", c->name);
	char *path = rescue_path(a->p.state_path, name,
				 sched_wall(agent_sched(a)) / 1000);

	c->st.saved_file = path_absolute(path);
	kv_free(path);
	kv_free(name);
	return rescue_open(a->p.registry, c->source, c->st.saved_file,
			   rescue_moved, c, &c->rescue, err);
}

enum cutover_result failover_check_listing(struct cutover *c)
{
	const struct agent_route *route = agent_find(c->agent, c->name);
	struct cutover_release *r = &c->release;

	if (r->err.status != KV_OK || r->n_leases + r->n_data == 0) {
		return CUTOVER_PROCEED;
	}
	r->err.status =
	    route == NULL
		? kv_fail(&r->err, KV_CANCELED, "the route was removed")
		: failover_open_primary(c, &route->conf, &r->err);
	if (r->err.status == KV_OK && r->n_data > 0) {
		r->err.status = open_file(c, &r->err);
	}
	return CUTOVER_PROCEED;
}

static void read_cb(struct named *read)
{
	struct cutover *c = read->data;

	(void)scope_end(&c->release.busy);
	c->release.err = read->err;
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

static void read_next(struct cutover *c)
{
	struct cutover_release *r = &c->release;
	size_t n = KV_MIN(r->n_data - r->n_read, READ_KEYS);

	r->read = (struct named){
	    .store = c->source, .with_acls = true, .cb = read_cb, .data = c};
	for (size_t i = 0; i < n; i++) {
		named_add(&r->read, r->data[r->n_read + i].key);
	}
	scope_begin(&c->scope, &r->busy, cancel_read, &r->read);
	named_start(&r->read);
}

/* Data is saved without its lease, because no single `sync` can put it on a
 * session. A key that may be a lock must not come back in that way. */
static void save_value(struct cutover *c, const struct state_row *row,
		       struct store_pair copy)
{
	copy.lease.ttl_s = lease_of_row(row).ttl_s;
	copy.leased = copy.lease.ttl_s == KEY_LEASE_UNKNOWN;
	rescue_add(c->rescue, copy.key, &copy);
}

/* Passes on what was read. False: the file has to catch up first. */
static bool add_read_values(struct cutover *c)
{
	struct cutover_release *r = &c->release;

	while (r->read.page != NULL && r->n_read < r->n_data &&
	       named_has(&r->read, r->data[r->n_read].key)) {
		const struct store_pair *pair =
		    named_find(&r->read, r->data[r->n_read].key);

		if (rescue_is_full(c->rescue)) {
			return false;
		}
		if (pair != NULL && pair->leased && !pair->unreadable) {
			save_value(c, &r->data[r->n_read], *pair);
		}
		r->n_read++;
	}
	named_free(&r->read);
	return true;
}

enum cutover_result failover_save_data(struct cutover *c)
{
	struct cutover_release *r = &c->release;
	const struct rescue_result *saved;

	if (scope_is_pending(&r->busy)) {
		return CUTOVER_WAIT;
	}
	if (c->rescue == NULL || r->err.status != KV_OK) {
		return CUTOVER_PROCEED;
	}
	saved = rescue_result(c->rescue);
	if (saved->err.status != KV_OK || saved->finished) {
		r->err = saved->err;
		c->st.is_saved = saved->finished && saved->keys > 0;
		c->st.saved = saved->keys;
		return CUTOVER_PROCEED;
	}
	if (!add_read_values(c)) {
		return CUTOVER_WAIT;
	}
	if (r->n_read < r->n_data) {
		read_next(c);
	} else {
		rescue_finish(c->rescue);
	}
	return CUTOVER_WAIT;
}

/* ---- ending the leases ---- */

static void revoked_cb(struct store_leases *req)
{
	struct cutover *c = req->data;

	(void)scope_end(&c->release.busy);
	c->release.err = req->err;
}

static void revoke_leases(struct cutover *c)
{
	struct cutover_release *r = &c->release;

	r->revoke = (struct store_leases){.action = STORE_REVOKE_LEASES,
					  .leases = r->leases,
					  .n = r->n_leases,
					  .cb = revoked_cb,
					  .data = c};
	scope_begin(&c->scope, &r->busy, upkeep_cancel_request, &r->revoke.req);
	if (store_leases(c->source, &r->revoke) != KV_OK) {
		revoked_cb(&r->revoke);
	}
}

static void take_session(struct cutover *c, const struct conf_route *conf)
{
	struct cutover_release *r = &c->release;
	struct session_trial *t = &r->trial;

	t->session = r->session.id;
	t->ttl_ms = (uint32_t)r->session.ttl_ms;
	if (store_open(c->agent->p.registry, agent_sched(c->agent),
		       c->st.order.back ? conf->source : conf->target, 0,
		       &t->store, &t->err) == KV_OK) {
		session_trial_start(t, &c->scope);
	}
}

void failover_begin_release(struct cutover *c)
{
	const struct agent_route *route = agent_find(c->agent, c->name);
	const struct cutover_release *r = &c->release;

	if (r->err.status != KV_OK || route == NULL) {
		return;
	}
	if (r->n_leases > 0) {
		revoke_leases(c);
	} else if (r->session.id[0] != '\0') {
		take_session(c, &route->conf);
	}
}

enum cutover_result failover_await_release(struct cutover *c)
{
	struct cutover_release *r = &c->release;
	const struct kv_err *err =
	    r->err.status != KV_OK ? &r->err : &r->trial.err;

	session_trial_end(&r->trial);
	if (scope_is_pending(&r->busy) || session_trial_is_running(&r->trial)) {
		return CUTOVER_WAIT;
	}
	if (err->status != KV_OK) {
		cutover_find(c, FINDING_LEASES, 1,
			     "the copies of locks were not deleted%s (%s); the "
			     "applications get their locks when lease_ttl has "
			     "passed",
			     r->n_data > 0 && !c->st.is_saved
				 ? ", and other leased keys were not saved"
				 : "",
			     err->text);
	}
	return CUTOVER_PROCEED;
}
