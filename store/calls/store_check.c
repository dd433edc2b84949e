/* store_check.c: checks requests before a backend gets them, and the pages that
 * it returns. No I/O.
 *
 *   request --> check_scan, check_write --> backend --> check_page --> user
 */
#include <stdlib.h>

#include "store/calls/store_impl.h"
#include "store/internal/leases.h"
#include "store/internal/limits.h"
#include "store/internal/prefix_key.h"

#define ANY_ATTRS (STORE_ATTRS | STORE_SHOWS_ACLS)

struct slice check_strip_dir(struct slice dir)
{
	if (dir.n > 0 && dir.p[dir.n - 1] == '/') {
		dir.n--;
	}
	return dir;
}

int check_dir(struct slice dir, struct kv_err *err)
{
	char text[SLICE_PRINT_MAX];

	if (dir.n > 0 && dir.p[0] != '/') {
		return kv_fail(err, KV_INVALID_KEY,
			       "directory %s does not begin with '/'",
			       slice_print(dir, text, sizeof text));
	}
	return KV_OK;
}

bool store_has_prefix_key(const struct store *st)
{
	return st->uri->prefix_n > 0 || st->ops->has_prefix_slot;
}

int check_key(const struct store *st, struct slice key, struct kv_err *err)
{
	char text[SLICE_PRINT_MAX];

	if (store_is_prefix_key(key)) {
		return store_has_prefix_key(st)
			   ? KV_OK
			   : kv_fail_tagged(
				 err, KV_INVALID_KEY, KV_TAG_NAMES_KEY,
				 "key %s refers to the prefix itself, but "
				 "the URI has no prefix",
				 STORE_PREFIX_KEY);
	}
	if (key.n == 0 || key.p[0] != '/') {
		return kv_fail(err, KV_INVALID_KEY,
			       "key '%s' does not begin with '/'",
			       slice_print(key, text, sizeof text));
	}
	return st->ops->check_key == NULL ? KV_OK
					  : st->ops->check_key(st, key, err);
}

/* What is left of a limit, where 0 means no limit. */
static size_t less(size_t limit, size_t room)
{
	return limit == 0 ? 0 : limit - KV_MIN(limit - 1, room);
}

/* A backend may learn its limits at any time, so those that are left beside a
 * fence are computed on each call. */
const struct store_caps *store_capabilities(const struct store *st)
{
	struct store_fence *f = st->fence;
	struct store_caps *caps;
	size_t bytes, most;

	if (f == NULL) {
		return &st->caps;
	}
	/* The check may name its key three times. */
	bytes = 3 * f->record.n + f->tree.n + 256;
	caps = &f->caps;
	*caps = st->caps;
	caps->max_ops = (uint32_t)less(caps->max_ops, FENCE_OPS);
	caps->max_loose = (uint32_t)less(caps->max_loose, FENCE_OPS);
	caps->max_bytes = less(caps->max_bytes, bytes);
	caps->max_alone =
	    st->ops->alone_is_bare ? 0 : less(caps->max_alone, bytes);
	most = less(KV_MAX(caps->max_bytes, caps->max_alone), STORE_NOTE_ROOM);
	if (most > 0 && (caps->max_value == 0 || most < caps->max_value)) {
		caps->max_value = most;
	}
	return caps;
}

/* A limit of 0 means no limit. */
static bool is_over(size_t size, size_t limit)
{
	return limit > 0 && size > limit;
}

static int fail_size(struct slice key, const char *what, size_t size,
		     size_t limit, struct kv_err *err)
{
	char text[SLICE_PRINT_MAX];

	return kv_fail_tagged(
	    err, KV_TOO_LARGE, KV_TAG_NAMES_KEY,
	    "key %s: its %s of %zu bytes is over the limit of %zu",
	    slice_print(key, text, sizeof text), what, size, limit);
}

/* Does an operation of `whole` bytes fit into a transaction with its note? */
static int check_fenced(const struct store *st, struct slice key, size_t whole,
			struct kv_err *err)
{
	const struct store_caps *caps = store_capabilities(st);
	size_t most = less(KV_MAX(caps->max_bytes, caps->max_alone),
			   STORE_NOTE_ROOM + key.n);
	char text[SLICE_PRINT_MAX];

	if (!is_over(whole, most)) {
		return KV_OK;
	}
	return kv_fail_tagged(
	    err, KV_TOO_LARGE, KV_TAG_NAMES_KEY,
	    "key %s: its write of %zu bytes is over the limit of "
	    "%zu for a transaction that also checks a lock",
	    slice_print(key, text, sizeof text), whole, most);
}

int store_check(const struct store *st, struct slice key, size_t value_size,
		struct kv_err *err)
{
	return store_check_attrs(st, key, value_size, 0, err);
}

int store_check_attrs(const struct store *st, struct slice key,
		      size_t value_size, size_t attrs_size, struct kv_err *err)
{
	size_t whole = key.n + value_size + attrs_size;
	const struct store_caps *caps = &st->caps;
	size_t stored = st->uri->prefix_n + key.n;
	int rv = check_key(st, key, err);

	if (rv != KV_OK) {
		return rv;
	}
	if (is_over(stored, caps->max_key)) {
		return fail_size(key, "name", stored, caps->max_key, err);
	}
	if (is_over(value_size, caps->max_value)) {
		return fail_size(key, "value", value_size, caps->max_value,
				 err);
	}
	if (is_over(whole, caps->max_bytes) && whole > caps->max_alone) {
		return fail_size(key, "write", whole,
				 KV_MAX(caps->max_bytes, caps->max_alone), err);
	}
	return st->fence == NULL ? KV_OK : check_fenced(st, key, whole, err);
}

bool store_limits_matter(const struct store *st, size_t value_size)
{
	return (st->flags & STORE_PREDICTS_WRITES) != 0 &&
	       value_size > STORE_SMALL_VALUE;
}

void store_want_limits(struct store *st)
{
	st->wants_limits = true;
}

/* ---- requests ------------------------------------------------------------ */

static int check_named(const struct store *st, const struct store_scan *req,
		       struct kv_err *err)
{
	size_t i;
	int rv;

	if (req->n_keys == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT, "scan: no keys are named");
	}
	if (is_over(req->n_keys, st->caps.max_ops)) {
		return kv_fail(err, KV_TOO_LARGE,
			       "scan: %zu named keys are over the limit of %u",
			       req->n_keys, st->caps.max_ops);
	}
	for (i = 0; i < req->n_keys; i++) {
		rv = check_key(st, req->keys[i], err);
		if (rv != KV_OK) {
			return rv;
		}
		if (i > 0 && slice_cmp(req->keys[i - 1], req->keys[i]) >= 0) {
			return kv_fail(
			    err, KV_BAD_ARGUMENT,
			    "scan: the named keys are not sorted and "
			    "distinct");
		}
	}
	return KV_OK;
}

/* Does the error speak of a key? KV_DENIED may also mean the user, the token or
 * a certificate. */
static bool is_about_key(const struct kv_err *err)
{
	return err->status == KV_DENIED
		   ? kv_err_has(err, KV_TAG_RIGHTS)
		   : kv_status_class(err->status) == KV_CLASS_KEY;
}

void name_key(const struct store *st, const char *what, struct slice key,
	      struct kv_err *err)
{
	const struct kv_err old = *err;
	const char *name = st->ops->name, *text = old.text;
	char shown[SLICE_PRINT_MAX];

	if (key.n == 0 || !is_about_key(err) ||
	    kv_err_has(err, KV_TAG_NAMES_KEY)) {
		return;
	}
	if (strncmp(text, name, strlen(name)) == 0 &&
	    strncmp(text + strlen(name), ": ", 2) == 0) {
		text += strlen(name) + 2;
	}
	(void)kv_fail_tagged(err, old.status, old.tags | KV_TAG_NAMES_KEY,
			     "%s: %s %s: %s", name, what,
			     slice_print(key, shown, sizeof shown), text);
}

int check_scan(const struct store *st, const struct store_scan *req,
	       struct kv_err *err)
{
	return req->keys != NULL ? check_named(st, req, err)
				 : check_dir(req->dir, err);
}

static bool is_ascending(const struct store_write *req)
{
	size_t i;

	for (i = 1; i < req->n_ops; i++) {
		if (slice_cmp(req->ops[i - 1].key, req->ops[i].key) >= 0) {
			return false;
		}
	}
	return true;
}

static int fail_twice(struct slice key, struct kv_err *err)
{
	char text[SLICE_PRINT_MAX];

	return kv_fail(err, KV_BAD_ARGUMENT,
		       "write: key %s occurs more than once",
		       slice_print(key, text, sizeof text));
}

static int check_distinct(const struct store_write *req, struct kv_err *err)
{
	struct slice *keys;
	size_t i;
	int rv = KV_OK;

	if (is_ascending(req)) {
		return KV_OK;
	}
	keys = kv_calloc(req->n_ops, sizeof *keys);
	if (keys == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "write: out of memory");
	}
	for (i = 0; i < req->n_ops; i++) {
		keys[i] = req->ops[i].key;
	}
	qsort(keys, req->n_ops, sizeof *keys, slice_order);
	for (i = 1; i < req->n_ops && rv == KV_OK; i++) {
		if (slice_eq(keys[i - 1], keys[i])) {
			rv = fail_twice(keys[i], err);
		}
	}
	kv_free(keys);
	return rv;
}

static bool has_lease(const struct store *st)
{
	return st->lease != NULL && !st->lease->ending;
}

static int check_op(const struct store *st, const struct store_op *op,
		    size_t *bytes, struct kv_err *err)
{
	char text[SLICE_PRINT_MAX];
	bool put = op->kind == STORE_OP_PUT;
	size_t value = put ? op->value.n : 0;
	size_t attrs = put ? op->attrs.n : 0;

	if (attrs > 0 && (st->flags & ANY_ATTRS) == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "write: key %s has attrs, and this %s store was "
			       "not opened for them",
			       slice_print(op->key, text, sizeof text),
			       st->ops->name);
	}
	if (put && store_op_needs_own_lease(st, op) && !st->caps.leases) {
		return kv_fail(err, KV_CALL_NOT_SUPPORTED,
			       "write: key %s is to be leased, and this %s "
			       "store has no leases",
			       slice_print(op->key, text, sizeof text),
			       st->ops->name);
	}
	if (put && store_op_needs_own_lease(st, op) && !has_lease(st)) {
		return kv_fail(err, KV_CANNOT_LOCK,
			       "write: key %s is to be leased, and the store's "
			       "lease is gone",
			       slice_print(op->key, text, sizeof text));
	}
	*bytes += op->key.n + value + attrs;
	return store_check_attrs(st, op->key, value, attrs, err);
}

static int check_ops(const struct store *st, struct store_write *req,
		     struct kv_err *err)
{
	const struct store_caps *caps = store_capabilities(st);
	size_t i, bytes = req->note_key.n + req->note_value.n;
	size_t most = req->n_ops > 1 ? caps->max_bytes
				     : KV_MAX(caps->max_bytes, caps->max_alone);
	int rv;

	for (i = 0; i < req->n_ops; i++) {
		struct store_op *op = &req->ops[i];

		rv = check_op(st, op, &bytes, err);
		if (rv != KV_OK) {
			op->status = rv;
			return rv;
		}
	}
	if (caps->max_bytes > 0 && bytes > most) {
		return kv_fail(err, KV_TOO_LARGE,
			       "write: %zu bytes are over the limit of %zu",
			       bytes, most);
	}
	return KV_OK;
}

uint32_t check_most_ops(const struct store *st, const struct store_write *req)
{
	const struct store_caps *caps = store_capabilities(st);

	return req->loose && caps->max_loose > 0 ? caps->max_loose
						 : caps->max_ops;
}

int check_write(const struct store *st, struct store_write *req,
		struct kv_err *err)
{
	size_t i;
	int rv;

	for (i = 0; i < req->n_ops; i++) {
		req->ops[i].status = KV_CANCELED;
		req->ops[i].version = (struct store_version){0};
		req->ops[i].index = 0;
	}
	if (req->n_ops == 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "write: there are no operations");
	}
	if (is_over(req->n_ops, check_most_ops(st, req))) {
		return kv_fail(err, KV_TOO_LARGE,
			       "write: %zu operations are over the limit of %u",
			       req->n_ops, check_most_ops(st, req));
	}
	rv = check_ops(st, req, err);
	return rv == KV_OK ? check_distinct(req, err) : rv;
}

/* ---- answers ------------------------------------------------------------- */

static bool is_asked_for(const struct store_scan *req, struct slice key)
{
	if (req->keys == NULL) {
		return key.n > 0 && key.p[0] == '/' &&
		       slice_below(key, req->dir) &&
		       slice_cmp(key, req->after) > 0;
	}
	return bsearch(&key, req->keys, req->n_keys, sizeof key, slice_order) !=
	       NULL;
}

static int fail_page(const char *what, struct slice key, struct kv_err *err)
{
	char text[SLICE_PRINT_MAX];

	return kv_fail(err, KV_BROKEN, "scan: the answer %s (at key %s)", what,
		       slice_print(key, text, sizeof text));
}

int check_page(const struct store_scan *req, struct kv_err *err)
{
	const struct store *st = req->req.store;
	const struct store_page *page = req->page;
	const struct store_pair *pairs = page->pairs;
	size_t i;

	if (req->unslashed) {
		return KV_OK;
	}
	for (i = 0; i < page->n; i++) {
		if (pairs[i].attrs.n > 0 &&
		    (req->names_only || (st->flags & ANY_ATTRS) == 0)) {
			return fail_page("has attrs that were not requested",
					 pairs[i].key, err);
		}
		if ((pairs[i].leased && (st->flags & STORE_LEASES) == 0) ||
		    (pairs[i].own_lease && !pairs[i].leased)) {
			return fail_page("has leases that were not requested",
					 pairs[i].key, err);
		}
		if (!is_asked_for(req, pairs[i].key)) {
			return fail_page("has a key that was not requested",
					 pairs[i].key, err);
		}
		if (i > 0 && slice_cmp(pairs[i - 1].key, pairs[i].key) >= 0) {
			return fail_page("is not in ascending order",
					 pairs[i].key, err);
		}
	}
	if (page->more && (page->n == 0 || req->keys != NULL)) {
		return fail_page(
		    "promises more keys, but has none to continue after",
		    req->after, err);
	}
	return KV_OK;
}
