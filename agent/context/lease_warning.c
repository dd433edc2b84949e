/* lease_warning.c: warns of locks that would outlive a failover. */
#include "agent/context/lease_warning.h"

#include "agent/context/env.h"
#include "agent/rules/filter.h"
#include "store/base/log.h"

/* How many keys a look reads, without and with their values. */
#define LOOK_NAMES 256
#define LOOK_VALUES 32

static bool is_server(const struct store *st)
{
	return store_uri(st)->path == NULL;
}

/* A pair has no choice: it needs `leases: drop`. */
static bool must_choose(const struct route_env *env)
{
	if (env == NULL || !env->conf->omits_leases || env->pair.active) {
		return false;
	}
	return is_server(env->source) && store_has_leases(env->source) &&
	       is_server(env->target);
}

static bool is_searching(const struct lease_warning *w)
{
	return w->text == NULL && must_choose(w->env);
}

static void note_leased(struct lease_warning *w, struct slice key)
{
	char name[SLICE_PRINT_MAX];

	if (!is_searching(w) || !filter_pass(w->env->conf, key)) {
		return;
	}
	w->text = kv_asprintf(
	    "leased keys such as %s are copied without their leases, so after "
	    "a failover, a lock that was held would never be released; add "
	    "`leases: skip` to the route, or `leases: drop` to accept that",
	    slice_print(key, name, sizeof name));
	LOG_WARN("leased keys would outlive a failover",
		 LOG_S("route", w->env->conf->name), LOG_S("reason", w->text));
}

void lease_warning_note_page(struct lease_warning *w,
			     const struct store_page *page)
{
	for (size_t i = 0; i < page->n; i++) {
		if (page->pairs[i].other_lease) {
			note_leased(w, page->pairs[i].key);
		}
	}
}

void lease_warning_note_batch(struct lease_warning *w,
			      const struct store_batch *b)
{
	for (size_t i = 0; i < b->n; i++) {
		if (b->changes[i].any_lease) {
			note_leased(w, b->changes[i].key);
		}
	}
}

/* ---- the newest keys ---- */

/* Consul reports a key's session only with its value. */
static bool needs_values(const struct route_env *env)
{
	return strcmp(store_backend(env->source), "consul") == 0;
}

/* Errors are left to the route, which reads the same store and state file. */
static void read_cb(struct named *read)
{
	struct lease_warning *w = read->data;

	if (scope_end(&w->reading) && read->page != NULL) {
		w->has_looked = true;
		lease_warning_note_page(w, read->page);
	}
	named_free(read);
	arena_free(&w->arena);
}

static void cancel_read(void *read)
{
	named_cancel(read);
}

static void load_work(void *ctx)
{
	struct lease_warning *w = ctx;
	struct kv_err err = {0};

	if (state_ledger_newest(w->env->state, w->env->route,
				needs_values(w->env) ? LOOK_VALUES : LOOK_NAMES,
				&w->arena, &w->rows, &w->n, &err) != KV_OK) {
		w->n = 0;
	}
}

static void load_done(void *ctx)
{
	struct lease_warning *w = ctx;
	struct slice key;

	if (w->scope->canceled) {
		arena_free(&w->arena);
		return;
	}
	w->read = (struct named){.store = w->env->source,
				 .names_only = !needs_values(w->env),
				 .cb = read_cb,
				 .data = w};
	for (size_t i = 0; i < w->n; i++) {
		if (mapping_to_source(w->env->mapping, w->rows[i].key,
				      &w->arena, &key, NULL) == KV_OK) {
			named_add(&w->read, key);
		}
	}
	scope_begin(w->scope, &w->reading, cancel_read, &w->read);
	named_start(&w->read);
}

void lease_warning_look(struct lease_warning *w)
{
	bool is_under_way =
	    scope_job_is_pending(&w->job) || scope_is_pending(&w->reading);

	if (is_searching(w) && !w->has_looked && !is_under_way) {
		scope_submit(w->scope, &w->job, w->env->worker, load_work,
			     load_done, w);
	}
}

/* ---- the result ---- */

const char *lease_warning_text(const struct lease_warning *w)
{
	return w->text != NULL && must_choose(w->env) ? w->text : NULL;
}

void lease_warning_clear(struct lease_warning *w)
{
	kv_free(w->text);
	w->text = NULL;
}
