/* cutover_leases.c: waits for the leases and sessions of the source's clients
 * to end. It reads only the keys that the comparison has found on leases, in
 * rounds, and forgets those that are gone or free.
 *
 * It decides nothing: however the wait ends, both sides are compared again. */
#include "agent/cutover/cutover_int.h"

/* The pause between two rounds if the source has changed, and if it has not.
 * The time that the last round took is added. */
#define PAUSE_MS 100
#define IDLE_PAUSE_MS 2000
/* The most keys in one request. */
#define READ_KEYS ((size_t)128)

bool cutover_carries_data(const struct cutover *c)
{
	return c->st.order.kind == CUTOVER_PLANNED &&
	       route_env_of(c->live->route)->leases.policy.holder ==
		   HOLDER_NAMED_LEASE;
}

static void end_round(struct cutover *c)
{
	struct cutover_leases *l = &c->leases;
	struct adopt_leased *leased = &c->adopt->leased;

	leased->n = l->kept;
	l->read = l->kept = 0;
	l->ended_ms = cutover_now(c);
	cutover_clear_keys(&c->st.staying);
	for (size_t i = 0; i < leased->n; i++) {
		cutover_add_key(&c->st.staying, leased->keys[i], NULL);
	}
	c->st.awaits_leases = leased->n > 0;
}

/* Moves the keys that are still leased to the front of the list. */
static void take_page(struct cutover *c, const struct store_page *page)
{
	struct cutover_leases *l = &c->leases;
	struct adopt_leased *leased = &c->adopt->leased;
	size_t at = 0;

	if (l->scan.lease_left) {
		c->st.lease_left_ms = page->lease_left_ms;
	}
	for (size_t i = 0; i < l->scan.n_keys && at < page->n; i++) {
		const struct store_pair *pair = &page->pairs[at];
		struct slice key = l->scan.keys[i];

		if (!slice_eq(pair->key, key)) {
			continue;
		}
		if (pair->leased || pair->other_lease) {
			leased->keys[l->kept++] = key;
		}
		at++;
	}
	l->read += l->scan.n_keys;
	if (l->read == leased->n) {
		end_round(c);
	}
}

static void scan_cb(struct store_scan *scan)
{
	struct cutover *c = kv_container_of(scan, struct cutover, leases.scan);

	if (scope_end(&c->leases.reading) && scan->page != NULL) {
		take_page(c, scan->page);
	}
	store_page_free(scan->page);
}

static void cancel_request(void *req)
{
	store_cancel(req);
}

/* Only the first keys of a round are asked how long their leases have left,
 * which takes a request for each lease. */
static void read_next(struct cutover *c)
{
	struct cutover_leases *l = &c->leases;
	const struct adopt_leased *leased = &c->adopt->leased;
	size_t max_ops = store_capabilities(c->source)->max_ops;
	size_t n = KV_MIN(leased->n - l->read, READ_KEYS);

	if (max_ops > 0) {
		n = KV_MIN(n, max_ops);
	}
	if (l->read == 0) {
		n = KV_MIN(n, (size_t)CUTOVER_LISTED);
		l->began_ms = cutover_now(c);
	}
	l->scan = (struct store_scan){.keys = &leased->keys[l->read],
				      .n_keys = n,
				      .lease_left = l->read == 0,
				      .cb = scan_cb};
	if (store_scan(c->source, &l->scan) == KV_OK) {
		scope_begin(&c->scope, &l->reading, cancel_request,
			    &l->scan.req);
	}
}

static bool is_read_due(const struct cutover *c)
{
	const struct cutover_leases *l = &c->leases;
	bool has_changed = c->quiet.changed_ms >= l->began_ms;
	uint64_t pause_ms = has_changed ? PAUSE_MS : IDLE_PAUSE_MS;

	if (l->read > 0 || l->ended_ms == 0) {
		return true;
	}
	pause_ms += l->ended_ms - l->began_ms;
	return cutover_now(c) - l->ended_ms >= pause_ms;
}

static bool is_wait_over(const struct cutover *c)
{
	return c->adopt->leased.n == 0 || c->leases.scan.err.status != KV_OK ||
	       cutover_now(c) - c->quiet.freeze_ms >= c->st.order.timeout_ms;
}

void cutover_begin_expiry(struct cutover *c)
{
	PRE(!scope_is_pending(&c->leases.reading));
	c->leases = (struct cutover_leases){0};
	if (c->adopt->clients.n > 0 && c->quiet.before_leases_ms == 0) {
		c->quiet.before_leases_ms = c->quiet.heard_ms;
	}
}

enum cutover_result cutover_check_expiry(struct cutover *c)
{
	if (c->adopt->clients.n == 0) {
		return CUTOVER_PROCEED;
	}
	if (scope_is_pending(&c->leases.reading)) {
		return CUTOVER_WAIT;
	}
	if (is_wait_over(c)) {
		c->st.awaits_leases = false;
		c->quiet.heard_ms = cutover_now(c);
		return CUTOVER_REPEAT;
	}
	if (is_read_due(c)) {
		read_next(c);
	}
	return CUTOVER_WAIT;
}
