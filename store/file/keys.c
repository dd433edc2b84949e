/* keys.c: the keys that a URI selects from a document. A "name" is what the
 * document has, and a "key" is what the store shows: with the prefix /app,
 * Consul's name app/x is the key /x. */
#include "store/file/keys.h"

#include "store/base/files/input.h"
#include "store/base/hash.h"
#include "store/base/log.h"
#include "store/internal/znode_acl.h"

#define FLAGS_SIZE 8

static int no_memory(struct kv_err *err)
{
	return kv_fail(err, KV_NO_MEMORY, "no memory for the keys of a file");
}

static struct slice skip(struct slice s, size_t n)
{
	return slice_of(s.p + n, s.n - n);
}

/* p is NULL if memory is out. */
static struct slice join(struct arena *a, struct slice head, struct slice tail)
{
	uint8_t *p = arena_alloc(a, head.n + tail.n + 1);

	if (p != NULL) {
		memcpy(p, head.p, head.n);
		memcpy(p + head.n, tail.p, tail.n);
	}
	return slice_of(p, head.n + tail.n);
}

/* What the names of the tree begin with. */
static struct slice tree_of(const struct file_keys *k)
{
	struct slice tree = slice_of(k->tree, k->tree_n);

	return document_is_from_consul(k->format) && !k->is_raw ? skip(tree, 1)
								: tree;
}

/* The pair exactly at the prefix, or NULL. */
static const struct document_pair *prefix_pair(const struct file_keys *k)
{
	struct slice tree = tree_of(k);

	if (k->store->uri->prefix_n == 0) {
		return k->format == DOCUMENT_KVMIRROR && !k->is_raw
			   ? document_find(&k->document,
					   slice_str(STORE_PREFIX_KEY))
			   : NULL;
	}
	return document_find(&k->document, slice_of(tree.p, tree.n - 1));
}

static bool lacks_only_slash(const struct file_keys *k, struct slice name)
{
	if (k->is_raw || document_is_from_consul(k->format) ||
	    (k->format == DOCUMENT_KVMIRROR && store_is_prefix_key(name))) {
		return false;
	}
	return !slice_starts(name, slice_str("/")) &&
	       slice_starts(name, skip(tree_of(k), 1));
}

static void warn_if_none_matches(const struct file_keys *k)
{
	const struct document *d = &k->document;

	for (size_t i = 0; i < d->n; i++) {
		if (slice_starts(d->pairs[i].key, tree_of(k)) ||
		    lacks_only_slash(k, d->pairs[i].key)) {
			return;
		}
	}
	if (d->n > 0 && prefix_pair(k) == NULL) {
		LOG_WARN("no key of the file is below the prefix",
			 LOG_S("file", input_name(k->store->uri->path)),
			 LOG_B("prefix", tree_of(k)),
			 LOG_B("first_key", d->pairs[0].key));
	}
}

/* kvmirror's export does not name its backend, but the size of attrs shows it:
 * ZooKeeper's are shorter than Flags for null data, and longer with an ACL. */
static uint64_t flags_of(const struct document_pair *p)
{
	uint64_t flags = 0;

	if (p->attrs.n != FLAGS_SIZE) {
		return p->flags;
	}
	for (size_t i = 0; i < FLAGS_SIZE; i++) {
		flags = flags << 8 | p->attrs.p[i];
	}
	return flags;
}

static enum export_share share_of(const struct export_keys *keys,
				  const char *start, bool is_raw)
{
	const struct file_keys *k = keys->ctx;
	struct slice other = slice_str(start);
	size_t selected = 0, below = 0;

	if (document_is_from_consul(k->format) && !is_raw) {
		other = skip(other, 1);
	}
	for (size_t i = 0; i < k->document.n; i++) {
		struct slice name = k->document.pairs[i].key;
		bool is_prefix =
		    name.n + 1 == other.n && slice_starts(other, name);

		selected += slice_starts(name, tree_of(k)) && !is_prefix;
		below += slice_starts(name, other);
	}
	if (below == 0) {
		return EXPORT_NO_KEY;
	}
	return below >= selected ? EXPORT_ALL_KEYS : EXPORT_SOME_KEYS;
}

static int check_export(struct file_keys *k, struct kv_err *err)
{
	struct export_keys keys = {k->store->uri, share_of, k};

	if (k->check == NULL || !document_is_export(k->format) ||
	    k->check(&keys, k->target, err) == KV_OK) {
		return KV_OK;
	}
	document_free(&k->document);
	return err->status;
}

int file_keys_parse(struct file_keys *k, struct slice text, struct kv_err *err)
{
	const char *path = k->store->uri->path;
	int rv = KV_OK;

	document_free(&k->document);
	if (!k->has_format) {
		rv = document_guess(path, k->lists, text, &k->format, err);
	}
	if (rv == KV_OK) {
		rv = document_parse(k->format, k->lists, DOCUMENT_NAMES_FULL,
				    text, &k->document, err);
	}
	if (rv == KV_OK && k->document.n > 0 &&
	    k->document.pairs[0].key.n == 0) {
		rv = kv_fail(err, KV_BAD_ARGUMENT,
			     "line %u: this value has no name, so it cannot "
			     "be a key",
			     (unsigned)k->document.pairs[0].line);
		document_free(&k->document);
	}
	if (rv == KV_OK && check_export(k, err) != KV_OK) {
		return err->status;
	}
	if (rv == KV_OK) {
		warn_if_none_matches(k);
		document_warn(&k->document, input_name(path), tree_of(k));
		return KV_OK;
	}
	if (rv == KV_BAD_ARGUMENT) {
		err->status = KV_BROKEN;
		err->tags |= KV_TAG_DOCUMENT | KV_TAG_SYNTAX;
	}
	return kv_wrap(err, "%s", input_name(path));
}

static struct store_version version_of(const struct document_pair *p)
{
	struct kv_hash hash = kv_hash(p->value);
	uint64_t parts[4] = {0, 0, flags_of(p), p->leased};

	if (p->unreadable) {
		return (struct store_version){0};
	}
	if (p->attrs.n > FLAGS_SIZE) {
		memcpy(&parts[2], kv_hash(p->attrs).b, sizeof parts[2]);
	}
	memcpy(parts, &hash, sizeof hash);
	hash = kv_hash(slice_of(parts, sizeof parts));
	memcpy(parts, &hash, sizeof hash);
	/* JSON and the state file have signed numbers. */
	return (struct store_version){parts[0] >> 1 | 1, parts[1] >> 1};
}

/* Does the document say that the whole tree could not be read? */
static bool hides_tree(const struct file_keys *k, const struct document_pair *p)
{
	return p->unreadable && slice_below(tree_of(k), p->key);
}

int file_keys_list(const struct file_keys *k, struct relist_listing *out,
		   struct kv_err *err)
{
	const struct document_pair *at_prefix = prefix_pair(k);
	struct slice tree = tree_of(k);
	struct arena scratch = {0};
	int rv = KV_OK;

	for (size_t i = 0; rv == KV_OK && i < k->document.n; i++) {
		const struct document_pair *p = &k->document.pairs[i];
		struct slice key = slice_str(STORE_PREFIX_KEY);

		if (hides_tree(k, p)) {
			rv = kv_fail_tagged(
			    err, KV_BROKEN, KV_TAG_DOCUMENT,
			    "%s: line %u: the prefix was unreadable when this "
			    "export was made",
			    input_name(k->store->uri->path), (unsigned)p->line);
			break;
		}
		if (slice_starts(p->key, tree)) {
			arena_reset(&scratch);
			key = join(&scratch, slice_str("/"),
				   skip(p->key, tree.n));
		} else if (p != at_prefix) {
			continue;
		}
		if (key.p == NULL || !relist_add(out, key, version_of(p))) {
			rv = no_memory(err);
		}
	}
	arena_free(&scratch);
	return rv;
}

static bool is_below_unreadable(const struct document *d, struct slice name)
{
	while (name.n-- > 1) {
		const struct document_pair *p =
		    name.p[name.n] == '/' ? document_find(d, name) : NULL;

		if (p != NULL && p->unreadable) {
			return true;
		}
	}
	return false;
}

/* Encodes Flags as the Consul backend does. False: memory is out. */
static bool set_flags(struct store_pair *pair, uint64_t flags, struct arena *a)
{
	uint8_t bytes[FLAGS_SIZE];

	for (size_t i = 0; i < sizeof bytes; i++) {
		bytes[i] = (uint8_t)(flags >> (56 - 8 * i));
	}
	return flags == 0 ||
	       store_attrs_set(a, &pair->attrs, slice_of(bytes, sizeof bytes));
}

static bool set_attrs(const struct file_keys *k, struct store_pair *pair,
		      const struct document_pair *p, struct arena *a)
{
	if (p->attrs.n <= FLAGS_SIZE ||
	    (k->store->flags & STORE_SHOWS_ACLS) == 0) {
		return set_flags(pair, flags_of(p), a);
	}
	pair->attrs = znode_acl_replace(a, slice_of(NULL, 0), p->attrs);
	return pair->attrs.n == 0 || pair->attrs.p != NULL;
}

int file_keys_read(const struct file_keys *k, struct store_pair *pair,
		   bool names_only, struct arena *a, struct kv_err *err)
{
	struct slice name = join(a, tree_of(k), skip(pair->key, 1));
	const struct document_pair *p;

	if (name.p == NULL) {
		return no_memory(err);
	}
	p = store_is_prefix_key(pair->key) ? prefix_pair(k)
					   : document_find(&k->document, name);
	if (p == NULL && !is_below_unreadable(&k->document, name)) {
		return KV_KEY_NOT_FOUND;
	}
	if (p == NULL || p->unreadable) {
		pair->unreadable = true;
		return KV_OK;
	}
	pair->version = version_of(p);
	pair->other_lease = p->leased;
	pair->leased = p->leased && store_tells_leases(k->store);
	pair->lease.ttl_s = pair->leased ? KEY_LEASE_UNKNOWN : 0;
	if (names_only) {
		return KV_OK;
	}
	pair->value = slice_dup(a, p->value);
	if (pair->value.p == NULL || !set_attrs(k, pair, p, a)) {
		return no_memory(err);
	}
	return KV_OK;
}

struct store_page *file_keys_unslashed(const struct file_keys *k)
{
	struct store_page *page = store_page_new();
	size_t cap = 0;

	for (size_t i = 0; page != NULL && i < k->document.n; i++) {
		struct slice name = k->document.pairs[i].key;

		if (!lacks_only_slash(k, name)) {
			continue;
		}
		page->total++;
		if (page->n == 0 &&
		    store_page_add(page, &cap, name, slice_str("")) == NULL) {
			store_page_free(page);
			return NULL;
		}
	}
	return page;
}
