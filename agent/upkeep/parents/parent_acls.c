/* parent_acls.c: gives their ACLs to the parents that are no keys. */
#include "agent/upkeep/parents/parent_acls.h"

#include <stdlib.h>

#include "agent/rules/filter.h"
#include "conf/glob.h"
#include "store/internal/znode_acl.h"

#define PAGE_ROWS 5000

struct search {
	struct parent_acls_params p;
	struct route_env *env;
	struct acl_policy policy;
	struct parent_acls_result result;
	struct store_peek file; /* if the source is a backup */

	struct key_table named; /* the parents that the first page has anyway */
	struct scope_job job;
	struct slice after; /* the last key of the ledger so far; in `place` */
	struct arena place;
	bool is_last_page;

	/* The parents of the present page, in the same order in both lists.
	 * Each stage drops those that need nothing more. */
	struct store_parents originals, copies;
	struct store_parents changes;
	struct store_backup req;
	struct scope_work asking;
	void (*next)(struct search *s);
	enum count_side side; /* of the request */
};

static bool is_prefix(const struct store_parent *parent)
{
	return parent->key.n == 1;
}

static void end_search(struct search *s)
{
	if (s->p.u->run->canceled) {
		(void)kv_fail(&s->result.err, KV_CANCELED,
			      "the route has restarted");
	}
	s->p.done(s->p.ctx, &s->result);
	store_parents_free(&s->result.listed);
	store_parents_free(&s->originals);
	store_parents_free(&s->copies);
	store_parents_free(&s->changes);
	store_peek_free(&s->file);
	key_table_clear(&s->named);
	arena_free(&s->place);
	kv_free(s);
}

/* ---- requests and jobs ---- */

static void continue_search(void *ctx)
{
	struct search *s = ctx;

	if (s->p.u->run->canceled || s->result.err.status != KV_OK) {
		end_search(s);
	} else {
		s->next(s);
	}
}

static void answered_cb(struct store_backup *req)
{
	struct search *s = req->data;

	if (scope_is_pending(&s->asking)) {
		(void)scope_end(&s->asking);
	}
	s->result.err = req->err;
	blame_store(&s->result.err, s->side);
	continue_search(s);
}

static void ask(struct search *s, enum count_side side, struct store_backup req,
		void (*next)(struct search *s))
{
	struct store *st =
	    side == COUNT_SOURCE ? s->env->source : s->env->target;

	s->req = req;
	s->req.cb = answered_cb;
	s->req.data = s;
	s->side = side;
	s->next = next;
	if (req.parents->n > 0 && store_backup(st, &s->req) == KV_OK) {
		upkeep_request(s->p.u, &s->asking, &s->req.req);
	} else {
		answered_cb(&s->req);
	}
}

static void submit(struct search *s, void (*work)(void *ctx),
		   void (*next)(struct search *s))
{
	s->next = next;
	scope_submit(s->p.u->run, &s->job, s->env->worker, work,
		     continue_search, s);
}

/* ---- which parents; this runs on the worker ---- */

static void add_parent(struct search *s, struct slice key)
{
	if (!key_table_has(&s->named, key)) {
		(void)!store_parents_add(&s->originals,
					 (struct store_parent){.key = key});
	}
}

/* Adds the parents of the key that the key before it does not have. */
static void add_parents_of(struct search *s, struct slice key,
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
static void add_parents_of_pattern(struct search *s, const char *glob)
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

/* A mirrored key gets its ACL with its value. */
static int drop_mirrored(struct search *s, struct arena *arena)
{
	struct store_parents *list = &s->originals;
	size_t n = list->n;
	struct slice *keys = arena_alloc(arena, n * sizeof *keys);
	struct state_row *rows = arena_alloc(arena, n * sizeof *rows);
	int status;

	for (size_t i = 0; i < n; i++) {
		keys[i] = list->items[i].key;
	}
	status = state_ledger_get(s->env->state, s->env->route, keys, n, rows,
				  &s->result.err);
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
	struct search *s = ctx;
	struct arena arena = {0};
	struct state_row *rows;
	size_t n;
	int status =
	    state_ledger_page(s->env->state, s->env->route, s->after, PAGE_ROWS,
			      &arena, &rows, &n, &s->result.err);

	for (size_t i = 0; status == KV_OK && i < n; i++) {
		add_parents_of(s, rows[i].key,
			       i == 0 ? s->after : rows[i - 1].key);
	}
	s->is_last_page = n < PAGE_ROWS;
	if (status == KV_OK && !s->is_last_page) {
		arena_reset(&s->place);
		s->after = slice_dup(&s->place, rows[n - 1].key);
	}
	if (status == KV_OK && s->originals.n > 0) {
		status = drop_mirrored(s, &arena);
	}
	s->result.err.status = status;
	arena_free(&arena);
}

static void no_work(void *ctx KV_UNUSED)
{
}

/* ---- setting ACLs ---- */

static void read_page(struct search *s);

static const struct state_acl *record_of(const struct search *s,
					 const struct store_parent *parent)
{
	return is_prefix(parent) ? &s->env->pos.cp.acls.prefix : NULL;
}

static void keep_record(struct search *s, const struct store_parent *parent,
			struct state_acl record)
{
	if (is_prefix(parent)) {
		s->result.record = record;
	}
}

static void list_parent(struct search *s, const struct store_parent *parent,
			const char *why)
{
	(void)!store_parents_add(
	    &s->result.listed,
	    (struct store_parent){.key = parent->key, .refusal = why});
}

/* The copy keeps its ACL. `refused` is NULL if that is for its children. */
static void leave_alone(struct search *s, size_t i, const char *refused)
{
	const struct store_parent *original = &s->originals.items[i];
	struct acl_decision d = acl_decide_shared(original, &s->copies.items[i],
						  record_of(s, original));
	char *why = NULL;

	keep_record(s, original, d.record);
	if (d.verdict != ACL_REFUSE) {
		return;
	}
	if (refused != NULL &&
	    store_why_acl_is_unfit(s->env->target, original->attrs) == NULL) {
		why = kv_asprintf(
		    "this parent cannot get the source's ACL (%s); grant "
		    "kvmirror cdrwa there, or set the ACL with setAcl",
		    refused);
		refused = why;
	}
	list_parent(s, original, refused != NULL ? refused : d.refused);
	s->result.is_prefix_open |=
	    is_prefix(original) && !state_acl_is_set(d.record);
	kv_free(why);
}

static void end_page(struct search *s)
{
	for (size_t i = 0; i < s->changes.n; i++) {
		const struct store_parent *change = &s->changes.items[i];

		if (change->refusal != NULL) {
			leave_alone(s, i, change->refusal);
		} else if (is_prefix(change)) {
			s->result.record.target = change->acl_stamp;
			s->result.closes_prefix = s->p.u->dry_run;
		}
	}
	store_parents_free(&s->originals);
	store_parents_free(&s->copies);
	store_parents_free(&s->changes);
	if (s->is_last_page) {
		end_search(s);
	} else {
		read_page(s);
	}
}

static void keep_parent(struct search *s, size_t i, size_t *n)
{
	s->originals.items[*n] = s->originals.items[i];
	s->copies.items[(*n)++] = s->copies.items[i];
}

static void set_acls(struct search *s)
{
	size_t n = 0;

	for (size_t i = 0; i < s->copies.n; i++) {
		const struct store_parent *copy = &s->copies.items[i];
		struct slice attrs = s->originals.items[i].attrs;

		if (copy->n_children > 0 || copy->hides_acl) {
			leave_alone(s, i, NULL);
			continue;
		}
		(void)!store_parents_add(
		    &s->changes,
		    (struct store_parent){.key = copy->key,
					  .attrs = attrs,
					  .acl_stamp = copy->acl_stamp,
					  .refusal = store_why_acl_is_unfit(
					      s->env->target, attrs)});
		keep_parent(s, i, &n);
	}
	if (s->p.u->dry_run) {
		end_page(s);
	} else {
		ask(s, COUNT_TARGET,
		    (struct store_backup){.action = STORE_SET_ACLS,
					  .parents = &s->changes},
		    end_page);
	}
}

/* ---- children that are another's ---- */

static struct slice child_key(const struct store_parent *parent,
			      struct slice name, struct arena *arena)
{
	size_t n = is_prefix(parent) ? 0 : parent->key.n;
	uint8_t *bytes = arena_alloc(arena, n + 1 + name.n);

	memcpy(bytes, parent->key.p, n);
	bytes[n] = '/';
	memcpy(bytes + n + 1, name.p, name.n);
	return slice_of(bytes, n + 1 + name.n);
}

static struct slice *find_child(const struct store_parent *parent,
				struct slice name)
{
	return parent->n_children == 0
		   ? NULL
		   : bsearch(&name, parent->children, parent->n_children,
			     sizeof name, slice_order);
}

static bool is_servers_or_ours(const struct search *s, struct slice key)
{
	bool is_root = store_uri(s->env->target)->prefix_n == 0;

	return filter_is_meta(s->env->conf, key) ||
	       (is_root && slice_eq(key, slice_str("/zookeeper")));
}

/* A child that the ledger knows is a copy whose delete is still to come. */
static int is_in_ledger(struct search *s, struct slice key, bool *is_known)
{
	struct state_row row = {0};
	int status = s->env->route == 0
			 ? KV_OK
			 : state_ledger_get(s->env->state, s->env->route, &key,
					    1, &row, &s->result.err);

	*is_known = state_row_is_ours(&row) || row.kind == STATE_ROW_GONE;
	return status;
}

/* Leaves each copy with one child that is another's, or with none. */
static void others_work(void *ctx)
{
	struct search *s = ctx;
	struct arena arena = {0};

	for (size_t i = 0; i < s->copies.n; i++) {
		struct store_parent *copy = &s->copies.items[i];
		bool is_known = true;

		for (size_t k = 0; is_known && k < copy->n_children; k++) {
			struct slice name = copy->children[k];
			struct slice key = child_key(copy, name, &arena);

			if (find_child(&s->originals.items[i], name) == NULL &&
			    !is_servers_or_ours(s, key)) {
				s->result.err.status =
				    is_in_ledger(s, key, &is_known);
			}
			arena_reset(&arena);
		}
		copy->n_children = is_known ? 0 : 1;
		if (s->result.err.status != KV_OK) {
			break;
		}
	}
	arena_free(&arena);
}

static void find_others(struct search *s)
{
	submit(s, others_work, set_acls);
}

/* Gives the originals those children of their copies that the file has. */
static void see_key(void *ctx, struct slice key, struct slice acl KV_UNUSED)
{
	struct search *s = ctx;

	for (size_t i = 0; i < s->copies.n; i++) {
		const struct store_parent *copy = &s->copies.items[i];
		struct store_parent *original = &s->originals.items[i];
		size_t at = is_prefix(copy) ? 1 : copy->key.n + 1, end = at;
		const struct slice *name;

		if (key.n <= at ||
		    (!is_prefix(copy) && !slice_below(key, copy->key))) {
			continue;
		}
		while (end < key.n && key.p[end] != '/') {
			end++;
		}
		name = find_child(copy, slice_of(key.p + at, end - at));
		if (name != NULL) {
			original->children[name - copy->children] = *name;
		}
	}
}

static void read_children_in_file(struct search *s)
{
	struct store_peek peek = {.see_key = see_key, .ctx = s};

	for (size_t i = 0; i < s->copies.n; i++) {
		size_t size =
		    (s->copies.items[i].n_children + 1) * sizeof(struct slice);

		s->originals.items[i].children =
		    memset(arena_alloc(&s->originals.arena, size), 0, size);
	}
	s->result.err.status =
	    store_peek(s->env->source, &peek, &s->result.err);
	store_peek_free(&peek);
	for (size_t i = 0; i < s->copies.n; i++) {
		struct store_parent *original = &s->originals.items[i];

		original->n_children = s->copies.items[i].n_children;
		qsort(original->children, original->n_children,
		      sizeof(struct slice), slice_order);
	}
	s->next = find_others;
	continue_search(s);
}

/* After those of the copies, so that a new child is seen at both. */
static void read_children_of_originals(struct search *s)
{
	if (store_keeps_backups(s->env->source)) {
		read_children_in_file(s);
		return;
	}
	ask(s, COUNT_SOURCE,
	    (struct store_backup){.action = STORE_READ_PARENTS,
				  .parents = &s->originals,
				  .with_children = true},
	    find_others);
}

/* ---- comparing ---- */

static bool needs_acl(struct search *s, const struct store_parent *original,
		      const struct store_parent *copy)
{
	struct acl_decision d;

	if (original->is_gone || original->hides_acl || copy->hides_acl) {
		return false;
	}
	if (copy->is_gone) {
		keep_record(s, original, (struct state_acl){0});
		return false;
	}
	d = acl_decide_parent(&s->policy, original, copy,
			      record_of(s, original));
	s->result.shows_lack |= d.shows_lack;
	s->result.has_lost_login |=
	    is_prefix(copy) && d.verdict != ACL_WRITE &&
	    !znode_acl_has_logins(copy->attrs, original->attrs);
	if (d.verdict == ACL_REFUSE) {
		list_parent(s, original, d.refused);
	}
	if (d.verdict == ACL_WRITE && original->index >= s->p.opens_before &&
	    znode_acl_opens(copy->attrs, original->attrs)) {
		s->result.postponed = original->index + 1;
		return false;
	}
	keep_record(s, original, d.record);
	return d.verdict == ACL_WRITE;
}

static void compare(struct search *s)
{
	size_t n = 0;

	for (size_t i = 0; i < s->copies.n; i++) {
		if (needs_acl(s, &s->originals.items[i], &s->copies.items[i])) {
			keep_parent(s, i, &n);
		}
	}
	s->originals.n = s->copies.n = n;
	if (n == 0) {
		end_page(s);
		return;
	}
	ask(s, COUNT_TARGET,
	    (struct store_backup){.action = STORE_READ_PARENTS,
				  .parents = &s->copies,
				  .with_children = true},
	    read_children_of_originals);
}

static void read_copies(struct search *s)
{
	for (size_t i = 0; i < s->originals.n; i++) {
		const struct store_parent *original = &s->originals.items[i];

		(void)!store_parents_add(
		    &s->copies,
		    (struct store_parent){.key = original->key,
					  .is_gone = original->is_gone});
	}
	ask(s, COUNT_TARGET,
	    (struct store_backup){.action = STORE_READ_PARENTS,
				  .parents = &s->copies},
	    compare);
}

/* STORE_READ_PARENTS for a backup. Its parents are read only once. */
static void read_from_file(struct search *s)
{
	const struct store_parents *all =
	    s->p.restored != NULL ? s->p.restored : &s->file.parents;

	if (s->p.restored == NULL && !s->file.with_parents) {
		s->file.with_parents = true;
		s->result.err.status =
		    store_peek(s->env->source, &s->file, &s->result.err);
	}
	for (size_t i = 0; i < s->originals.n; i++) {
		struct store_parent *parent = &s->originals.items[i];
		const struct store_parent *saved =
		    store_parents_find(all, parent->key);

		parent->is_gone = saved == NULL;
		parent->attrs = saved == NULL ? parent->attrs : saved->attrs;
	}
	s->next = read_copies;
	continue_search(s);
}

static void read_originals(struct search *s)
{
	if (store_keeps_backups(s->env->source)) {
		read_from_file(s);
		return;
	}
	ask(s, COUNT_SOURCE,
	    (struct store_backup){.action = STORE_READ_PARENTS,
				  .parents = &s->originals},
	    read_copies);
}

static void read_page(struct search *s)
{
	submit(s, s->is_last_page ? no_work : page_work, read_originals);
}

void parent_acls_begin(const struct parent_acls_params *p)
{
	struct search *s = kv_malloc(sizeof *s);
	struct route_env *env = p->u->env;

	*s = (struct search){.p = *p,
			     .env = env,
			     .policy = env_acl_policy(env),
			     .result.record = env->pos.cp.acls.prefix,
			     .after = slice_str(""),
			     .is_last_page = p->only_prefix};
	add_parent(s, slice_str("/"));
	(void)key_table_add(&s->named, slice_str("/"));
	for (size_t i = 0; i < p->also->n; i++) {
		add_parent(s, p->also->items[i].key);
		(void)key_table_add(&s->named, p->also->items[i].key);
	}
	for (size_t i = 0; !p->only_prefix && i < env->conf->n_include; i++) {
		add_parents_of_pattern(s, env->conf->include[i]);
	}
	read_page(s);
}
