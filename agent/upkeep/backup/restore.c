/* restore.c: checks a restore against the file's manifests, and restores
 * parent znodes. */
#include "agent/upkeep/backup/restore.h"

#include <inttypes.h>

#include "agent/context/env_counters.h"
#include "agent/rules/filter.h"
#include "agent/upkeep/backup/restore_dirs.h"
#include "state/saved_files.h"
#include "store/history.h"

/* A running backup is confirmed at least this often. */
#define CONFIRMED_MS 3500U

/* ---- what the file has ---- */

static bool is_replaced(const struct store_peek *file, size_t i)
{
	for (size_t later = i + 1; later < file->n_manifests; later++) {
		if (coverage_replaces(&file->manifests[later],
				      &file->manifests[i])) {
			return true;
		}
	}
	return false;
}

static void drop_replaced_manifests(struct store_peek *file)
{
	size_t n = 0;

	for (size_t i = 0; i < file->n_manifests; i++) {
		if (!is_replaced(file, i)) {
			file->manifests[n++] = file->manifests[i];
		}
	}
	file->n_manifests = n;
}

struct key_check {
	struct restore *restore;
	const struct conf_route *conf;
	struct restore_dirs dirs;
	struct coverage former;
	enum store_kept kept;
	bool has_match;
	char unknown[SLICE_PRINT_MAX]; /* see has_unknown_attrs(); "": no key */
};

/* A key without attrs gets the open ACL, or no Flags. That is right only if the
 * last route that copied it has kept them. */
static bool has_unknown_attrs(const struct key_check *c, struct slice key)
{
	if (c->kept != STORE_KEPT_ACLS && c->kept != STORE_KEPT_FLAGS) {
		return false;
	}
	return !coverage_has_kept(&c->former, key, c->kept);
}

static void see_key(void *ctx, struct slice key, struct slice acl)
{
	struct key_check *c = ctx;

	if (!filter_pass(c->conf, key)) {
		return;
	}
	c->has_match = true;
	restore_dirs_add_key(&c->dirs, key, acl);
	if (!coverage_has(&c->restore->coverage, key)) {
		c->restore->result.uncovered++;
	}
	if (c->unknown[0] == '\0' && has_unknown_attrs(c, key)) {
		(void)slice_print(key, c->unknown, sizeof c->unknown);
	}
}

static bool restores(const struct restore *r, const struct conf_route *conf,
		     struct slice key)
{
	return coverage_has(&r->coverage, key) && filter_pass(conf, key);
}

static bool may_lack_empty_znodes(const struct store_peek *file)
{
	for (size_t i = 0; i < file->n_manifests; i++) {
		if (coverage_setting(&file->manifests[i], "data")[0] != '\0') {
			return true;
		}
	}
	return false;
}

/* Finds the parents that no key restores, although their sequential children
 * would be keys. */
static void mark_bare_parents(struct restore *r, const struct conf_route *conf)
{
	bool lacks_empty = may_lack_empty_znodes(&r->file);

	for (size_t i = 0; i < r->file.parents.n; i++) {
		struct store_parent *parent = &r->file.parents.items[i];
		char *child = counters_example_child(parent->key);
		bool is_key = !lacks_empty && restores(r, conf, parent->key);

		parent->is_bare = parent->counter > 0 && !is_key &&
				  restores(r, conf, slice_str(child));
		kv_free(child);
	}
}

/* Compares the keys to restore with the file's manifests and parents. */
static int check_keys(struct restore *r, const struct conf_route *conf,
		      const struct store *source, struct kv_err *err)
{
	enum store_kept kept = store_kept(source);
	struct key_check check = {
	    .restore = r,
	    .conf = conf,
	    .dirs = {.saved = &r->file.parents,
		     .with_acls = kept == STORE_KEPT_ACLS,
		     .needs_root =
			 r->file.manifests[0].tree.n <= r->coverage.prefix.n},
	    .former = {.prefix = r->coverage.prefix,
		       .manifests = r->file.former,
		       .n = r->file.n_former},
	    .kept = kept};
	struct store_peek peek = {.see_key = see_key, .ctx = &check};
	int rv = store_peek(source, &peek, err);

	store_peek_free(&peek);
	r->misses_tree = r->file.undoes_after != 0 && conf->n_include > 0 &&
			 !check.has_match;
	restore_dirs_finish(&check.dirs, conf, &r->result);
	mark_bare_parents(r, conf);
	if (rv != KV_OK || check.unknown[0] == '\0') {
		return rv;
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "the file has the %s of some keys, but not of others, "
		       "such as %s; --exclude those, and restore them "
		       "separately with attributes=drop in the file's URI",
		       kept == STORE_KEPT_ACLS ? "ACLs" : "Flags",
		       check.unknown);
}

/* The manifest does not name the keys that were quarantined, or that the option
 * `data` has hidden. */
static int check_delete_all(const struct restore *r, const struct store *target,
			    struct kv_err *err)
{
	const char *has = coverage_data_option(store_uri(target));

	if (r->result.is_partial) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "the backup had not finished its first copy, "
			       "and --delete all would delete the keys that it "
			       "lacks; restore without that option");
	}
	if (r->result.uncopied > 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "the backup could not copy %" PRIu64
			       " of its source's keys, and --delete all would "
			       "delete them; restore without that option",
			       r->result.uncopied);
	}
	if (!store_takes_option(target, "data")) {
		return KV_OK;
	}
	for (size_t i = 0; i < r->file.n_manifests; i++) {
		const char *had =
		    coverage_setting(&r->file.manifests[i], "data");

		if (had[0] != '\0' && strcmp(had, has) != 0) {
			return kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "the backup was made with data=%s, and --delete "
			    "all would delete the znodes that it has left out; "
			    "add data=%s to the target's URI",
			    had, had);
		}
	}
	return KV_OK;
}

static void describe_file(struct restore *r, const struct store *target)
{
	const struct store_peek *file = &r->file;

	r->result = (struct restore_result){
	    .is_on = true,
	    .has_file = true,
	    .is_backup = file->has_history || file->n_manifests > 0,
	    .followed_ms = file->n_manifests > 0 ? UINT64_MAX : 0,
	    .written_ms = file->written_ms,
	    .asked_ms = file->asked_ms,
	    .revision_ms = file->revision_ms,
	    .is_by_revision = file->revision_ms != 0 && file->asked_ms == 0 &&
			      file->undoes_after == 0,
	    .undoes_after = file->undoes_after};
	if (store_has_counters(target, target)) {
		r->result.lacks_counters =
		    store_kept(target) == STORE_KEPT_NONE;
		r->result.has_counters = !r->result.lacks_counters;
	} else {
		r->result.lacks_flags = store_leaves_attrs(target);
	}
	for (size_t i = 0; i < file->n_manifests; i++) {
		r->result.followed_ms = KV_MIN(r->result.followed_ms,
					       file->manifests[i].followed_ms);
		r->result.uncopied += file->manifests[i].uncopied;
		if (coverage_setting(&file->manifests[i], "foreign")[0] !=
		    '\0') {
			r->result.has_foreign = true;
		}
		if (coverage_setting(&file->manifests[i], "copying")[0] !=
		    '\0') {
			r->result.is_partial = true;
		}
	}
	if (r->result.followed_ms >
	    sched_wall(store_sched(target)) + CONFIRMED_MS) {
		r->result.followed_ms = 0; /* the clock was ahead */
	}
	if (file->asks_for_now &&
	    r->result.followed_ms + CONFIRMED_MS >= file->asked_ms) {
		r->result.asked_ms = 0;
	}
}

int restore_open(struct restore *r, const struct conf_route *conf,
		 const struct store *source, const struct store *target,
		 struct kv_err *err)
{
	const struct uri *u = store_uri(source);
	int rv;

	if (!conf->is_once || !store_keeps_backups(source)) {
		r->result.is_on = store_is_past(source);
		return KV_OK;
	}
	r->file.with_parents = store_kept_has_parents(store_kept(source));
	rv = store_peek(source, &r->file, err);
	if (u->path != NULL && saved_file_has_name(u->path)) {
		r->has_saved_acls =
		    r->file.n_manifests > 0 &&
		    r->file.manifests[0].kept == STORE_KEPT_ACLS;
		r->file.n_manifests = 0; /* it only names the kind of attrs */
	}
	drop_replaced_manifests(&r->file);
	r->coverage =
	    (struct coverage){.prefix = slice_of(u->prefix, u->prefix_n),
			      .manifests = r->file.manifests,
			      .n = r->file.n_manifests};
	describe_file(r, target);
	if (rv == KV_OK && conf->delete_policy == CONF_DELETE_ALL) {
		rv = check_delete_all(r, target, err);
	}
	if (rv == KV_OK && r->coverage.n > 0) {
		rv = check_keys(r, conf, source, err);
	}
	if (rv != KV_OK) {
		restore_clear(r);
	}
	return rv;
}

struct restore_result restore_result(const struct restore *r)
{
	struct restore_result result = r->result;

	if (!r->misses_tree) {
		result.matches += seed_source_count(r->seed);
	}
	return result;
}

void restore_clear(struct restore *r)
{
	store_peek_free(&r->file);
}

/* ---- the stage RESTORE ---- */

bool restore_has_parents(const struct restore *r)
{
	const struct store *target = r->u->env->target;

	return r->result.has_file && store_has_counters(target, target) &&
	       (r->file.parents.n > 0 || r->seed->has_numbered_key);
}

static void end_job(struct restore *r, const struct kv_err *err)
{
	r->job.done(r->job.ctx, err);
}

static void await_request(struct restore *r, struct store_req *req)
{
	scope_begin(r->job.scope, &r->asking, upkeep_cancel_request, req);
}

/* Ends a request. False: so does the job. */
static bool end_request(struct restore *r, const struct kv_err *err)
{
	if (!scope_end(&r->asking)) {
		return false;
	}
	if (err->status != KV_OK) {
		end_job(r, err);
	}
	return err->status == KV_OK;
}

static void note_unfinished(struct restore *r, uint64_t n,
			    const struct kv_err *why)
{
	if (r->result.unfinished == 0) {
		r->result.why = *why;
	}
	r->result.unfinished += n;
}

static void change_parents(struct restore *r, enum store_backup_action action,
			   void (*cb)(struct store_backup *req))
{
	r->req = (struct store_backup){
	    .action = action, .parents = &r->file.parents, .cb = cb, .data = r};
	if (store_backup(r->job.store, &r->req) == KV_OK) {
		await_request(r, &r->req.req);
	} else {
		end_job(r, &r->req.err);
	}
}

static void protected_cb(struct store_backup *req)
{
	struct restore *r = req->data;

	r->result.closed += req->changed;
	note_unfinished(r, req->refused, &req->refusal);
	if (end_request(r, &req->err)) {
		end_job(r, &req->err);
	}
}

static void note_behind(struct restore *r, const struct store_counters *req)
{
	const struct store_behind *first = req->behind;
	char *text =
	    raising_explain(first->wanted - first->next, first->refused);
	char key[SLICE_PRINT_MAX];
	struct kv_err why = {0};

	(void)kv_fail(&why, KV_DENIED, "%s: %s",
		      slice_print(first->key, key, sizeof key), text);
	note_unfinished(r, req->n_behind, &why);
	kv_free(text);
}

static void raised_cb(struct store_counters *req)
{
	struct restore *r = req->data;

	r->result.raised += req->raised;
	if (req->n_behind > 0 && r->job.conf->counters != CONF_COUNTERS_DROP) {
		note_behind(r, req);
	}
	if (end_request(r, &req->err)) {
		change_parents(r, STORE_PROTECT_PARENTS, protected_cb);
	}
}

static bool carries(void *ctx, struct slice key)
{
	const struct restore *r = ctx;

	return filter_pass(r->job.conf, key);
}

static uint64_t saved_counter(void *ctx, struct slice key)
{
	const struct restore *r = ctx;
	bool is_prefix = slice_eq(key, slice_str(STORE_PREFIX_KEY));
	const struct store_parent *parent = store_parents_find(
	    &r->file.parents, is_prefix ? slice_str("/") : key);

	return parent == NULL ? 0 : parent->counter;
}

/* The names count too, as they may be newer than the saved counters. But if
 * there are saved ones, a name far above them is not a sequential one. */
static void raise_counters(struct restore *r)
{
	r->counters = (struct store_counters){
	    .from = r->job.original,
	    .raising = raising_for_gaps(&r->raising, r->raisers, r->job.conf,
					r->job.store, NULL),
	    .names = true,
	    .since = r->result.lacks_counters ? 0 : UINT64_MAX,
	    .carries = carries,
	    .least = saved_counter,
	    .ctx = r,
	    .cb = raised_cb,
	    .data = r};
	if (store_raise_counters(r->job.store, &r->counters) == KV_OK) {
		await_request(r, &r->counters.req);
	} else {
		end_job(r, &r->counters.err);
	}
}

static void created_cb(struct store_backup *req)
{
	struct restore *r = req->data;

	r->result.created += req->changed;
	note_unfinished(r, req->refused, &req->refusal);
	if (end_request(r, &req->err)) {
		raise_counters(r);
	}
}

void restore_begin_parents(struct restore *r, const struct restore_job *job)
{
	r->job = *job;
	r->result.unfinished = 0;
	change_parents(r, STORE_CREATE_PARENTS, created_cb);
}

static void end_stage(void *upkeep, const struct kv_err *err)
{
	struct kv_err blamed = *err;

	blame_store(&blamed, COUNT_TARGET);
	upkeep_end_stage(upkeep, &blamed);
}

void restore_parents(struct restore *r)
{
	const struct route_env *env = r->u->env;

	restore_begin_parents(r, &(struct restore_job){.conf = env->conf,
						       .store = env->target,
						       .original = env->target,
						       .scope = r->u->run,
						       .done = end_stage,
						       .ctx = r->u});
}
