/* key_count.c: finds out whether a route's target has at least a given
 * number of keys. */
#include "agent/cutover/key_count.h"

#include "agent/process/agent_int.h"
#include "agent/route/route_lease.h"
#include "agent/rules/filter.h"
#include "store/internal/paging.h"
#include "store/store_ops.h"

/* How long the store may take to answer one request. */
#define PATIENCE_MS 20000

static void end(struct key_count *k)
{
	scope_timer_stop(&k->patience);
	if (k->store != NULL) {
		sources_put(&k->agent->sources, k->store, NULL, NULL);
	}
	conf_route_clear(&k->conf);
	arena_free(&k->after);
	(void)scope_end(&k->counting);
}

static void cancel_scan(void *ctx)
{
	struct key_count *k = ctx;

	store_cancel(&k->scan.req);
}

static void scan_cb(struct store_scan *scan);

static void read_page(struct key_count *k, struct slice after)
{
	k->scan = (struct store_scan){
	    .after = after, .names_only = true, .cb = scan_cb};
	if (store_scan(k->store, &k->scan) != KV_OK) {
		k->err = k->scan.err;
		end(k);
		return;
	}
	scope_timer_start(k->scope, &k->patience, PATIENCE_MS, cancel_scan, k);
}

/* Returns the key after which the count goes on; empty: it is done. */
static struct slice count_page(struct key_count *k,
			       const struct store_page *page)
{
	for (size_t i = 0; i < page->n; i++) {
		struct slice key = page->pairs[i].key;

		if (!store_is_prefix_key(key) && filter_pass(&k->conf, key)) {
			k->keys++;
		}
	}
	if (k->keys >= k->enough || !paging_has_next(page)) {
		return slice_str("");
	}
	return paging_copy_after(page, &k->after);
}

static void scan_cb(struct store_scan *scan)
{
	struct key_count *k = kv_container_of(scan, struct key_count, scan);
	struct slice after = slice_str("");

	if (scan->err.status == KV_CANCELED || k->scope->canceled) {
		(void)kv_fail(&k->err, KV_TIMED_OUT, "timed out");
	} else if (scan->page == NULL) {
		k->err = scan->err;
	} else {
		after = count_page(k, scan->page);
	}
	store_page_free(scan->page);
	if (after.n > 0) {
		read_page(k, after);
	} else {
		end(k);
	}
}

void key_count_begin(struct key_count *k, struct agent_route *r,
		     uint64_t enough, struct scope *scope)
{
	struct agent *a = r->agent;
	struct leases_flags flags;

	*k = (struct key_count){.enough = enough, .agent = a, .scope = scope};
	conf_route_reverse(&r->conf, &k->conf);
	scope_begin(scope, &k->counting, cancel_scan, k);
	if (leases_open_flags(a->p.registry, &k->conf, &flags, &k->err) !=
		KV_OK ||
	    sources_get(&a->sources, a->p.registry, agent_sched(a),
			k->conf.source, flags.source, &k->store,
			&k->err) != KV_OK) {
		end(k);
		return;
	}
	read_page(k, slice_str(""));
}
