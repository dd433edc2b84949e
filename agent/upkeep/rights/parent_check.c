/* parent_check.c: finds parents whose ACL is open or outdated. */
#include "agent/upkeep/rights/parent_check.h"

#include <inttypes.h>
#include <stdio.h>

#include "agent/context/key_table.h"
#include "agent/context/text/command_text.h"
#include "conf/glob.h"
#include "store/base/text/shown.h"

#define PAGE_ROWS 5000
/* So many paths are named in the warning's text. */
#define WARNING_PATHS 3

struct parent_search {
	struct parent_check *owner;
	const struct route_env *env;
	struct scope *scope;
	void (*done)(void *ctx, const struct kv_err *err);
	void *ctx;
	/* Where the ACLs may be wrong, and what they are compared with */
	enum count_side copy, original;

	/* The job may outlive `env`, so it has its own copy of these two. */
	struct state *state;
	int64_t ledger;
	struct scope_job job;
	struct kv_err err;
	struct slice after; /* the last key of the ledger so far; in `place` */
	struct arena place;
	bool is_last_page;

	struct store_peek file;	      /* if the original is a backup */
	struct store_parents parents; /* of the present page */
	struct store_backup req;
	struct scope_work asking;
	struct key_table counted;
	struct parent_findings found;
};

static bool copies_acls(const struct store *st)
{
	return strcmp(store_backend(st), "zookeeper") == 0 &&
	       command_option_is(store_uri(st), "acls", "copy");
}

bool parent_check_applies(const struct route_env *env)
{
	if (store_keeps_backups(env->source)) {
		return store_kept(env->target) == STORE_KEPT_ACLS;
	}
	return copies_acls(env->source) && copies_acls(env->target);
}

static struct store *store_at(const struct route_env *env, enum count_side side)
{
	return side == COUNT_SOURCE ? env->source : env->target;
}

static const char *name_of(const struct route_env *env, enum count_side side)
{
	if (env->conf->way_back) {
		return side == COUNT_SOURCE ? "primary" : "old store";
	}
	return side == COUNT_SOURCE ? "source" : "target";
}

/* ---- the result ---- */

static void clear_finding(struct parent_finding *found)
{
	for (size_t i = 0; i < found->n_paths; i++) {
		kv_free(found->paths[i]);
	}
	kv_free(found->paths);
	kv_free(found->warning);
	*found = (struct parent_finding){0};
}

static void clear_result(struct parent_findings *found)
{
	clear_finding(&found->open);
	clear_finding(&found->outdated);
}

void parent_check_clear(struct parent_check *p)
{
	PRE(p->search == NULL);
	clear_result(&p->found);
	store_parents_free(&p->source_prefix);
}

static void count_parent(struct parent_search *s, struct parent_finding *found,
			 struct slice key)
{
	const struct uri *uri = store_uri(store_at(s->env, s->copy));
	bool is_only_prefix = key.n == 1 && uri->prefix_n > 0;

	if (key_table_has(&s->counted, key)) {
		return;
	}
	(void)key_table_add(&s->counted, key);
	if (found->n++ == 0) {
		found->paths = kv_calloc(PARENTS_NAMED, sizeof *found->paths);
	}
	if (found->n_paths < PARENTS_NAMED) {
		found->paths[found->n_paths++] = kv_asprintf(
		    "%.*s%.*s", (int)uri->prefix_n, uri->prefix,
		    is_only_prefix ? 0 : (int)key.n, (const char *)key.p);
	}
}

static void add_warning(const struct parent_search *s,
			struct parent_finding *found, const char *fault,
			const char *danger, const char *doubt)
{
	const char *original = name_of(s->env, s->original);
	const char *copy = name_of(s->env, s->copy);
	char names[WARNING_PATHS * (SLICE_PRINT_MAX + 2)];
	char path[SLICE_PRINT_MAX];
	size_t used = 0;

	if (found->n_paths == 0) {
		return;
	}
	for (size_t i = 0; i < found->n_paths && i < WARNING_PATHS; i++) {
		used += (size_t)snprintf(
		    names + used, sizeof names - used, "%s%s",
		    i == 0 ? "" : ", ",
		    slice_print(slice_str(found->paths[i]), path, sizeof path));
	}
	found->warning = kv_asprintf(
	    "at the %s, %" PRIu64 " %s %s (%s%s), so %s: in zkCli.sh, read the "
	    "%s's ACL with getAcl, and set it at the %s with setAcl, including "
	    "cdrwa for kvmirror%s",
	    copy, found->n, plural(found->n, "parent has", "parents have"),
	    fault, names,
	    found->n > WARNING_PATHS ? ", ...; `ctl verify --wait` lists more"
				     : "",
	    danger, original, copy, doubt);
}

static void end_search(struct parent_search *s)
{
	struct parent_check *p = s->owner;

	p->search = NULL;
	p->checked = 0;
	if (s->err.status == KV_OK && !s->scope->canceled) {
		clear_result(&p->found);
		p->found = s->found;
		add_warning(s, &p->found.open,
			    "the open ACL instead of the protected original's",
			    "everybody can delete and replace the znodes there",
			    "");
		add_warning(
		    s, &p->found.outdated, "an outdated or incomplete ACL",
		    "applications may be locked out, and revoked "
		    "logins let in",
		    ". But first check which of the two has the current "
		    "logins: after a restore or a switch, it can be "
		    "either");
	} else {
		clear_result(&s->found);
	}
	if (!s->scope->canceled) {
		s->done(s->ctx, &s->err);
	}
	store_peek_free(&s->file);
	key_table_clear(&s->counted);
	store_parents_free(&s->parents);
	arena_free(&s->place);
	kv_free(s);
}

/* ---- which parents ---- */

static void add_parent(struct parent_search *s, struct slice key)
{
	(void)!store_parents_add(&s->parents,
				 (struct store_parent){.key = key});
}

/* Adds the parents of the key that the key before it does not have. */
static void add_parents_of(struct parent_search *s, struct slice key,
			   struct slice before)
{
	for (size_t n = 2; n < key.n; n++) {
		if (key.p[n] == '/' &&
		    !slice_starts(before, slice_of(key.p, n + 1))) {
			add_parent(s, slice_of(key.p, n));
		}
	}
}

/* The ledger has no key below the parent of a queue that has long been empty.
 * So this adds the parents that come before a pattern's first wildcard. */
static void add_parents_of_pattern(struct parent_search *s, const char *glob)
{
	uint8_t *bytes = kv_malloc(strlen(glob) + 1);
	struct glob_token token;
	size_t n = 0;

	for (glob = glob_token(glob, &token); token.kind == GLOB_BYTE;
	     glob = glob_token(glob, &token)) {
		bytes[n++] = token.byte;
	}
	add_parents_of(s, slice_of(bytes, n), slice_str(""));
	kv_free(bytes);
}

/* The ACL of a mirrored key is compared with its value. */
static int drop_mirrored(struct parent_search *s, struct arena *arena)
{
	struct store_parents *list = &s->parents;
	size_t n = list->n;
	struct slice *keys = arena_alloc(arena, n * sizeof *keys);
	struct state_row *rows = arena_alloc(arena, n * sizeof *rows);
	int status;

	for (size_t i = 0; i < n; i++) {
		keys[i] = list->items[i].key;
	}
	status = state_ledger_get(s->state, s->ledger, keys, n, rows, &s->err);
	list->n = 0;
	for (size_t i = 0; status == KV_OK && i < n; i++) {
		if (rows[i].kind != STATE_ROW_OWNED) {
			list->items[list->n++] = list->items[i];
		}
	}
	return status;
}

static void page_work(void *ctx)
{
	struct parent_search *s = ctx;
	struct arena arena = {0};
	struct state_row *rows;
	size_t n;
	int status = state_ledger_page(s->state, s->ledger, s->after, PAGE_ROWS,
				       &arena, &rows, &n, &s->err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		add_parents_of(s, rows[i].key,
			       i == 0 ? s->after : rows[i - 1].key);
	}
	s->is_last_page = n < PAGE_ROWS;
	if (status == KV_OK && !s->is_last_page) {
		arena_reset(&s->place);
		s->after = slice_dup(&s->place, rows[n - 1].key);
	}
	if (status == KV_OK && s->parents.n > 0) {
		status = drop_mirrored(s, &arena);
	}
	s->err.status = status;
	arena_free(&arena);
}

/* ---- the stores ---- */

static void read_page(struct parent_search *s);

static void ask(struct parent_search *s, enum count_side side,
		void (*cb)(struct store_backup *req))
{
	s->req = (struct store_backup){.action = side == s->copy
						     ? STORE_COMPARE_PARENTS
						     : STORE_READ_PARENTS,
				       .parents = &s->parents,
				       .cb = cb,
				       .data = s};
	s->req.compares_logins =
	    s->env->conf->way_back && s->copy == COUNT_TARGET;
	if (store_backup(store_at(s->env, side), &s->req) == KV_OK) {
		scope_begin(s->scope, &s->asking, upkeep_cancel_request,
			    &s->req.req);
	} else {
		s->err = s->req.err;
		end_search(s);
	}
}

/* False: the search has ended too. */
static bool end_request(struct parent_search *s, enum count_side side)
{
	s->err = s->req.err;
	blame_store(&s->err, side);
	if (!scope_end(&s->asking) || s->err.status != KV_OK) {
		end_search(s);
		return false;
	}
	return true;
}

/* NULL unless the present page has the source's prefix, as the first one does.
 */
static struct store_parent *prefix_of_source(const struct parent_search *s)
{
	struct store_parent *first = s->parents.items;
	bool has_it = s->parents.n > 0 && first->key.n == 1;

	return has_it && s->original == COUNT_SOURCE ? first : NULL;
}

/* A prefix that has become open or is gone may have been wiped, so what was
 * known of it stays. */
static void remember_prefix(struct parent_check *p, struct store_parent prefix)
{
	bool is_open = prefix.attrs.n == 0 && !prefix.hides_acl;
	struct store_parents before = p->source_prefix;

	if (prefix.is_gone || (before.n > 0 && is_open)) {
		return;
	}
	/* While the copy is outdated, the ACL that it still has counts. */
	if (prefix.fit != STORE_ACL_DIFFERS) {
		prefix.former_attrs = prefix.attrs;
	}
	p->source_prefix = (struct store_parents){0};
	(void)!store_parents_add(&p->source_prefix, prefix);
	store_parents_free(&before);
}

static void copy_cb(struct store_backup *req)
{
	struct parent_search *s = req->data;

	if (!end_request(s, s->copy)) {
		return;
	}
	for (size_t i = 0; i < s->parents.n; i++) {
		const struct store_parent *parent = &s->parents.items[i];

		if (parent->fit == STORE_ACL_OPEN) {
			count_parent(s, &s->found.open, parent->key);
		} else if (parent->fit == STORE_ACL_DIFFERS) {
			count_parent(s, &s->found.outdated, parent->key);
		}
	}
	if (prefix_of_source(s) != NULL) {
		remember_prefix(s->owner, *prefix_of_source(s));
	}
	s->owner->checked += s->parents.n;
	store_parents_free(&s->parents);
	if (s->is_last_page) {
		end_search(s);
	} else {
		read_page(s);
	}
}

static void original_cb(struct store_backup *req)
{
	struct parent_search *s = req->data;
	struct store_parent *prefix = prefix_of_source(s);

	if (!end_request(s, s->original)) {
		return;
	}
	if (prefix != NULL && s->owner->source_prefix.n > 0) {
		prefix->former_attrs =
		    s->owner->source_prefix.items->former_attrs;
	}
	ask(s, s->copy, copy_cb);
}

/* NULL: the file lacks it, or the restore is going to protect it. */
static const struct store_parent *find_saved(const struct parent_search *s,
					     struct slice key)
{
	const struct store_parent *saved;

	if (s->owner->restored == NULL) {
		return store_parents_find(&s->file.parents, key);
	}
	saved = store_parents_find(s->owner->restored, key);
	return saved != NULL && saved->is_optional ? saved : NULL;
}

/* STORE_READ_PARENTS for a backup. Its parents are read only once. */
static int read_from_file(struct parent_search *s, const struct store *file)
{
	if (!s->file.with_parents && s->owner->restored == NULL) {
		s->file.with_parents = true;
		if (store_peek(file, &s->file, &s->err) != KV_OK) {
			return s->err.status;
		}
	}
	for (size_t i = 0; i < s->parents.n; i++) {
		struct store_parent *parent = &s->parents.items[i];
		const struct store_parent *saved = find_saved(s, parent->key);

		if (saved != NULL) {
			parent->attrs = saved->attrs;
		} else {
			parent->is_gone = true;
		}
	}
	return KV_OK;
}

static void page_done(void *ctx)
{
	struct parent_search *s = ctx;
	const struct store *original;

	if (s->scope->canceled || s->err.status != KV_OK) {
		end_search(s);
		return;
	}
	original = store_at(s->env, s->original);
	if (!store_keeps_backups(original)) {
		ask(s, s->original, original_cb);
	} else if (read_from_file(s, original) == KV_OK) {
		ask(s, s->copy, copy_cb);
	} else {
		end_search(s);
	}
}

static void read_page(struct parent_search *s)
{
	scope_submit(s->scope, &s->job, s->env->worker, page_work, page_done,
		     s);
}

void parent_check_begin(struct parent_check *p, const struct route_env *env,
			enum count_side side, struct scope *scope,
			void (*done)(void *ctx, const struct kv_err *err),
			void *ctx)
{
	struct parent_search *s = kv_malloc(sizeof *s);

	PRE(p->search == NULL && parent_check_applies(env));
	*s = (struct parent_search){.owner = p,
				    .env = env,
				    .scope = scope,
				    .done = done,
				    .ctx = ctx,
				    .state = env->state,
				    .ledger = env->route,
				    .after = slice_str("")};
	s->copy = side;
	s->original = side == COUNT_TARGET ? COUNT_SOURCE : COUNT_TARGET;
	p->search = s;
	p->side = side;
	add_parent(s, slice_str("/"));
	for (size_t i = 0; i < env->conf->n_include; i++) {
		add_parents_of_pattern(s, env->conf->include[i]);
	}
	read_page(s);
}
