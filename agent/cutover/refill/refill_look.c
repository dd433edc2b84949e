/* refill_look.c: opens the stores of a refill, and reads what it needs to know
 * before it compares them. */
#include <stdio.h>
#include <stdlib.h>

#include "agent/context/deletes.h"
#include "agent/context/text/command_text.h"
#include "agent/cutover/refill/refill_int.h"
#include "agent/route/route_lease.h"
#include "agent/rules/switch/doubt.h"
#include "state/commit.h"
#include "state/saved_files.h"
#include "store/internal/source.h"

/* ---- the stores ---- */

/* Does the target have the source's ACLs or Flags? */
static bool has_copied_attrs(const struct store *source)
{
	return store_takes_option(source, "inherit_acls")
		   ? store_copies_acls(source)
		   : store_carries_attrs(source);
}

static void note_counters(struct refill *f)
{
	bool is_backup = f->has_znodes && store_keeps_backups(f->target) &&
			 store_kept_has_parents(store_kept(f->target));
	struct route_status route;

	f->st.has_counters = is_backup || refill_keeps_counters(f);
	agent_status(f->live, &route);
	if (route.counters_behind != NULL) {
		(void)snprintf(f->st.counters_behind,
			       sizeof f->st.counters_behind, "%s",
			       route.counters_behind);
	}
}

/* Both get the route's own flags, so that keys read as the ledger knows them.
 */
int refill_open_stores(struct refill *f, struct kv_err *err)
{
	const struct store_registry *registry = f->agent->p.registry;
	const struct store *source = f->live->source;
	struct sched *sched = agent_sched(f->agent);
	struct leases_flags flags;
	bool skips_ephemerals =
	    f->conf.leases == CONF_LEASES_SKIP ||
	    command_option_is(store_uri(source), "ephemerals", "skip");
	int status = leases_open_flags(registry, &f->conf, &flags, err);
	char *uri;

	if (status != KV_OK) {
		return status;
	}
	f->policy.loses_directories =
	    skips_ephemerals && (flags.source & STORE_DIRECTORIES) == 0;
	f->st.lacks_acls = f->has_znodes && !has_copied_attrs(source) &&
			   store_has_login(source);
	if (!has_copied_attrs(source) &&
	    !command_option_is(store_uri(source), "acls", "open")) {
		flags.source |= STORE_LEAVES_ATTRS;
	}
	flags.source |= STORE_HIDDEN | STORE_SHOWS_ACLS;
	uri = f->st.lacks_acls
		  ? command_with_option(f->conf.source, "inherit_acls", "yes")
		  : kv_strdup(f->conf.source);
	status =
	    store_open(registry, sched, uri, flags.source, &f->source, err);
	kv_free(uri);
	if (status == KV_OK) {
		status = store_open(registry, sched, f->conf.target,
				    flags.target, &f->target, err);
	}
	if (status == KV_OK) {
		f->policy.grants_leases =
		    store_capabilities(f->source)->named_leases;
		note_counters(f);
		refill_limit_acls(f);
		store_take_acls_from(
		    f->source, (struct store_original){
				   .store = f->target,
				   .restored = store_keeps_backups(f->target)
						   ? &f->restore.file.parents
						   : NULL});
	}
	if (status == KV_OK && f->st.saved_file != NULL) {
		status = saving_open(registry, f->source, f->st.saved_file,
				     &f->file, err);
	}
	return status;
}

void refill_close_stores(struct refill *f)
{
	struct store **stores[] = {&f->source, &f->target, &f->file};

	for (size_t i = 0; i < KV_COUNT(stores); i++) {
		if (*stores[i] != NULL) {
			store_close(*stores[i], NULL, NULL);
			*stores[i] = NULL;
		}
	}
}

static bool continues(const struct store_origin *before,
		      const struct store_origin *now)
{
	return before->epoch == 0 ||
	       (now->epoch == before->epoch && now->index >= before->index);
}

static void source_cb(struct store_scan *scan)
{
	struct refill *f = scan->data;
	bool goes_on = scope_end(&f->asking);

	if (scan->page != NULL && !continues(&f->origin, &scan->page->origin)) {
		(void)kv_fail(&scan->err, KV_NOT_REACHABLE,
			      "the connection was interrupted");
	}
	if (scan->page == NULL || scan->err.status != KV_OK) {
		refill_fail_at_source(f, scan->err);
	} else if (goes_on) {
		f->origin = scan->page->origin;
		kv_err_clear(&f->st.err);
	}
	store_page_free(scan->page);
}

void refill_ask_source(struct refill *f)
{
	f->ask = (struct store_scan){.names_only = true,
				     .limit = 1,
				     .origin_only = true,
				     .cb = source_cb,
				     .data = f};
	if (store_scan(f->source, &f->ask) == KV_OK) {
		scope_begin(&f->scope, &f->asking, upkeep_cancel_request,
			    &f->ask.req);
	} else {
		refill_fail_at_source(f, f->ask.err);
	}
}

/* ---- the list of deletes ---- */

/* The reverse route of a pair lists the keys under our source's names. */
static int load_deletes(struct refill *f, int64_t ledger,
			enum mapping_mode mapping)
{
	struct refill_known *known = &f->known;
	struct state_deleted *rows = NULL;
	struct arena arena = {0};
	size_t n = 0;
	int status = state_deleted_all(agent_state(f->agent), ledger, &arena,
				       &rows, &n, &known->err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		struct slice key;

		if (mapping_to_target(mapping, rows[i].key, &arena, &key,
				      NULL) == KV_OK) {
			*(bool *)key_table_add(&known->deleted, key) =
			    rows[i].kind != STATE_DELETION_OF_COPY;
		}
	}
	if (status == KV_OK && n >= STATE_DELETED_MAX) {
		known->deletes_since_ms =
		    KV_MAX(known->deletes_since_ms, rows[0].wall_ms);
	}
	arena_free(&arena);
	return status;
}

bool refill_was_deleted(const struct refill *f, struct slice key)
{
	const bool *by_application = key_table_find(&f->known.deleted, key);

	return by_application != NULL && *by_application;
}

/* ---- open intents ---- */

static int by_key(const void *x, const void *y)
{
	const struct state_intent *a = x, *b = y;

	return slice_cmp(a->key, b->key);
}

static int load_intents(struct refill *f)
{
	struct refill_known *known = &f->known;
	int64_t *ids;
	int status = state_intents_load(agent_state(f->agent), f->ledger,
					&known->arena, &known->intents, &ids,
					&known->n_intents, &known->err);

	if (status == KV_OK && known->n_intents > 0) {
		qsort(known->intents, known->n_intents, sizeof *known->intents,
		      by_key);
	}
	return status;
}

static bool is_result(const struct state_intent *intent,
		      const struct store_pair *target)
{
	struct kv_hash hash;

	if (intent->to_reread || intent->is_delete != (target == NULL)) {
		return false;
	}
	if (target == NULL) {
		return true;
	}
	hash = content_hash(content_of_pair(target));
	return kv_hash_eq(&hash, &intent->hash);
}

bool refill_shows_open_write(const struct refill *f, struct slice key,
			     const struct store_pair *target)
{
	const struct state_intent *all = f->known.intents, *at;
	const struct state_intent wanted = {.key = key};
	size_t n = f->known.n_intents;

	at = n == 0 ? NULL : bsearch(&wanted, all, n, sizeof *all, by_key);
	if (at == NULL) {
		return false;
	}
	while (at > all && slice_eq(at[-1].key, key)) {
		at--;
	}
	for (; at < all + n && slice_eq(at->key, key); at++) {
		if (is_result(at, target)) {
			return true;
		}
	}
	return false;
}

/* ---- the job ---- */

/* A backup of ZooKeeper has counters and directories beside its keys. */
static int load_parents(struct refill *f)
{
	struct conf_route restore = f->conf;

	if (!store_kept_has_parents(store_kept(f->target)) ||
	    !store_keeps_backups(f->target)) {
		f->restore.result.lacks_counters = !refill_keeps_counters(f);
		return KV_OK;
	}
	restore.is_once = true;
	restore.delete_policy = CONF_DELETE_NEVER;
	return restore_open(&f->restore, &restore, f->target, f->source,
			    &f->known.err);
}

static int save_beginning(struct refill *f)
{
	struct state *state = agent_state(f->agent);
	struct state_checkpoint cp;
	struct state_commit c = {.route = f->ledger, .checkpoint = &cp};
	int status =
	    state_checkpoint_load(state, f->ledger, &cp, &f->known.err);

	if (status != KV_OK || !doubt_is_of_source(&cp.doubt)) {
		return status;
	}
	doubt_begin_refill(&cp.doubt);
	return state_commit(state, &c, &f->known.err);
}

static void load_work(void *ctx)
{
	struct refill *f = ctx;
	int status = state_count_lists(agent_state(f->agent), f->ledger,
				       &f->known.counts, &f->known.err);

	if (status == KV_OK && f->reverse_ledger != 0) {
		status = load_deletes(f, f->reverse_ledger, f->mapping);
	}
	if (status == KV_OK) {
		status = load_deletes(f, f->ledger, MAPPING_NONE);
	}
	if (status == KV_OK) {
		status = load_intents(f);
	}
	if (status == KV_OK) {
		status = load_parents(f);
	}
	if (status == KV_OK && refill_saves_beginning(f)) {
		status = save_beginning(f);
	}
	/* An interrupted command may have begun the file. */
	if (f->st.saved_file != NULL) {
		f->known.saved = saved_file_count(f->st.saved_file);
	}
	f->known.err.status = status;
}

static void load_done(void *ctx)
{
	struct refill *f = ctx;
	const struct agent_cut *cut = agent_find_cut_row(
	    f->agent, agent_base_name(f->agent, f->conf.name));

	if (f->known.err.status != KV_OK) {
		refill_fail(f, &f->known.err);
		return;
	}
	f->st.saved = KV_MAX(f->st.saved, f->known.saved);
	f->st.parents = f->restore.result;
	/* A switch begins a new ledger, with an empty list. */
	f->st.deletes_since_ms =
	    KV_MAX(f->known.deletes_since_ms,
		   cut == NULL ? 0 : agent_cut_mark(cut).time_ms);
}

void refill_load(struct refill *f)
{
	scope_submit(&f->scope, &f->job, f->agent->worker, load_work, load_done,
		     f);
}

void refill_unload(struct refill *f)
{
	key_table_clear(&f->known.deleted);
	arena_free(&f->known.arena);
	restore_clear(&f->restore);
	f->known = (struct refill_known){0};
	f->restore = (struct restore){0};
	store_parents_free(&f->acls.parents);
}
