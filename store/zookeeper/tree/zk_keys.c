/* zk_keys.c: which znodes are keys, and how paths and keys correspond.
 *
 *   key /x/y, prefix /app <--> znode /app/x/y
 *   znode with data, or a leaf --> key      null data and children --> none
 */
#include "store/base/text/utf8.h"
#include "store/internal/znode_name.h"
#include "store/zookeeper/tree/zk_impl.h"

struct slice zk_path(const struct store *st, struct arena *a, struct slice key)
{
	if (st->uri->prefix_n == 0 && key.n == 0) {
		return slice_dup(a, slice_str("/"));
	}
	return store_stored_key(st, a, key);
}

struct slice zk_key(const struct store *st, struct slice path)
{
	struct slice key = store_relative_key(st, path);

	/* The znode "/" is no key. */
	return key.n == 1 && st->uri->prefix_n == 0 ? slice_of(NULL, 0) : key;
}

struct slice zk_parent_of(struct slice path)
{
	PRE(path.n > 1);
	do {
		path.n--;
	} while (path.n > 1 && path.p[path.n] != '/');
	return path;
}

void zk_name_key(const struct store *st, struct kv_err *err)
{
	static const char start[] = ZK_FAIL_START;
	const struct kv_err old = *err;
	const char *path = old.text + strlen(start);
	char prefix[SLICE_PRINT_MAX];
	size_t n;

	if (strncmp(old.text, start, strlen(start)) != 0) {
		return;
	}
	(void)slice_print(slice_of(st->uri->prefix, st->uri->prefix_n), prefix,
			  sizeof prefix);
	n = strlen(prefix);
	if (strncmp(path, prefix, n) == 0 && path[n] == '/' &&
	    path[n + 1] != ':') {
		(void)kv_fail_tagged(err, old.status,
				     old.tags | KV_TAG_NAMES_KEY,
				     "zookeeper: key %s", path + n);
	} else {
		(void)kv_fail_tagged(err, old.status, old.tags, "zookeeper: %s",
				     old.text);
	}
}

void zk_advise_on_prefix(const struct zk *zk, struct kv_err *err)
{
	if (zk->copy_acls && zk->original.store != NULL) {
		kv_append(err, "; grant this URI's login cdrwa there. A new "
			       "prefix gets the source's ACL, "
			       "so create shared prefixes first, with an ACL "
			       "for all their logins");
		err->tags |= KV_TAG_REMEDY;
	}
}

static bool is_key_with_children(const struct zk *zk, const struct zk_data *d)
{
	return !d->null || zk->all_dirs;
}

static bool is_key(const struct zk *zk, enum zk_data_mode data,
		   bool skip_ephemerals, const struct zk_data *d)
{
	if (skip_ephemerals && d->stat.ephemeral_owner != 0) {
		return false;
	}
	switch (data) {
	case ZK_DATA_LEAVES:
		return d->stat.num_children == 0;
	case ZK_DATA_NONEMPTY:
		return d->data.n > 0 || d->stat.data_length > 0;
	case ZK_DATA_ALL:
		break;
	}
	return d->stat.num_children == 0 || is_key_with_children(zk, d);
}

static bool is_kept_dir(const struct zk *zk, const struct zk_data *d)
{
	return zk->keeps_dirs && d->null && d->stat.num_children > 0 &&
	       !zk_is_made_here(&d->stat) && !zk_is_left_for_children(&d->stat);
}

bool zk_is_key(const struct zk *zk, const struct zk_data *d)
{
	return is_key(zk, zk->data, zk->skip_ephemerals, d) ||
	       is_kept_dir(zk, d);
}

bool zk_is_hidden(const struct zk *zk, const struct zk_data *d)
{
	return !is_key(zk, zk->uri_data, zk->uri_skips_ephemerals, d);
}

bool zk_is_key_at(const struct zk *zk, struct slice path,
		  const struct zk_data *d)
{
	return slice_eq(path, slice_str(zk->root)) ? !d->null
						   : zk_is_key(zk, d);
}

bool zk_is_key_by_children(const struct zk *zk, const struct zk_data *d)
{
	return zk->data == ZK_DATA_LEAVES || !is_key_with_children(zk, d);
}

uint64_t zk_index(const struct zk *zk, const struct zk_data *d)
{
	if (zk_is_key_by_children(zk, d)) {
		return (uint64_t)KV_MAX(d->stat.mzxid, d->stat.pzxid);
	}
	return (uint64_t)d->stat.mzxid;
}

/* The server does not say whether the data of an unreadable znode is null. An
 * empty znode without children may be a key only because of that, so its pzxid
 * counts. */
uint64_t zk_unreadable_index(const struct zk_stat *s)
{
	if (s->data_length == 0 && s->num_children == 0) {
		return (uint64_t)KV_MAX(s->mzxid, s->pzxid);
	}
	return (uint64_t)s->mzxid;
}

struct store_version zk_version(const struct zk_stat *s)
{
	struct store_version v = {.a = (uint64_t)(uint32_t)s->version + 1,
				  .b = (uint64_t)s->czxid};

	return v;
}

uint64_t zk_least_counter(const struct zk_stat *s)
{
	/* The server's numbers wrap round at 32 bits. */
	return ((uint32_t)s->cversion + (uint32_t)s->num_children) / 2;
}

/* The cversion of a znode that was converted from ZooKeeper for ClickHouse
 * Keeper lacks the deletes from before. Nothing shows which znodes those are.
 */
uint64_t zk_counter(const struct zk *zk, const struct zk_stat *s)
{
	if (zk->session->is_clickhouse && s->cversion > 0) {
		return (uint64_t)s->cversion;
	}
	return zk_least_counter(s);
}

struct store_node zk_node_from(const struct zk *zk, struct slice key,
			       const struct zk_stat *s)
{
	return (struct store_node){.key = key,
				   .counter = zk_counter(zk, s),
				   .children = (uint64_t)s->num_children,
				   .created = (uint64_t)s->czxid,
				   .index = (uint64_t)s->pzxid,
				   .acl_stamp = zk_acl_stamp(s)};
}

/* ---- names --------------------------------------------------------------- */

/* Why a name cannot contain the character; NULL: it can. */
static const char *char_fault(uint32_t c)
{
	if (znode_name_allows(c)) {
		return NULL;
	}
	if (c <= 0x9f) {
		return c == 0 ? "a NUL" : "a control character";
	}
	return "a character that ZooKeeper refuses (private use, special, or "
	       "beyond U+FFFF)";
}

static const char *segment_fault(struct slice s)
{
	const char *fault = NULL;
	size_t i, n;

	if (s.n == 0) {
		return "an empty segment";
	}
	if (slice_eq(s, slice_str(".")) || slice_eq(s, slice_str(".."))) {
		return "a segment . or ..";
	}
	for (i = 0; i < s.n && fault == NULL; i += n) {
		uint32_t c;

		n = utf8_decode(slice_of(s.p + i, s.n - i), &c);
		if (n == 0) {
			return "bytes that are not UTF-8";
		}
		fault = char_fault(c);
	}
	return fault;
}

const char *zk_path_fault(struct slice path)
{
	const char *fault = NULL;
	size_t from = 1, to;

	if (path.n == 0 || path.p[0] != '/') {
		return "no leading slash";
	}
	if (path.n == 1) {
		return NULL;
	}
	while (from <= path.n && fault == NULL) {
		for (to = from; to < path.n && path.p[to] != '/'; to++) {
		}
		fault = segment_fault(slice_of(path.p + from, to - from));
		from = to + 1;
	}
	return fault;
}

bool zk_is_system(struct slice path)
{
	struct slice system = slice_str("/zookeeper");

	return slice_within(path, system);
}

int zk_check_key(const struct store *st, struct slice key, struct kv_err *err)
{
	const char *fault =
	    key.n == 1 ? "an empty segment" : zk_path_fault(key);
	char text[SLICE_PRINT_MAX];

	if (fault == NULL && st->uri->prefix_n == 0 && zk_is_system(key)) {
		fault = "a name that ZooKeeper reserves";
	}
	if (fault == NULL) {
		return KV_OK;
	}
	return kv_fail_tagged(err, KV_INVALID_KEY, KV_TAG_NAMES_KEY,
			      "zookeeper: key %s cannot be a znode: it has %s",
			      slice_print(key, text, sizeof text), fault);
}

/* ---- attrs --------------------------------------------------------------- */

int zk_attrs_of(struct arena *a, bool null, struct slice acl, struct slice *out,
		struct kv_err *err)
{
	struct zk_attrs attrs = {.null = null};
	struct jute_in in = {.p = acl.p, .n = acl.n};
	size_t i, n = acl.n == 0 ? 0 : jute_get_count(&in, ZK_ACL_LEAST);
	int rv = KV_OK;

	if (n > 0) {
		attrs.acls = arena_alloc(a, n * sizeof *attrs.acls);
		rv = attrs.acls == NULL ? KV_NO_MEMORY : KV_OK;
	}
	for (i = 0; i < n && rv == KV_OK; i++) {
		zk_get_acl(&in, &attrs.acls[attrs.n++]);
	}
	if (in.failed) {
		return kv_fail(err, KV_BROKEN,
			       "zookeeper: an ACL was not understood");
	}
	if (rv == KV_OK) {
		rv = zk_attrs_encode(a, &attrs, out);
	}
	return rv == KV_OK ? KV_OK
			   : kv_fail(err, rv, "zookeeper: no memory for attrs");
}
