/* place.h: which tree of keys a URI names, and whether two trees overlap. */
#ifndef KV_STORE_PLACE_H
#define KV_STORE_PLACE_H

#include "store/base/slice.h"
#include "store/base/status.h"

struct store;
struct store_registry;

/* ---- one tree ------------------------------------------------------------ */

/* Creates a store object without opening it. Use it only with store_overlap(),
 * store_same_tree() and store_uri(), then free it with store_forget(). On
 * KV_BAD_ARGUMENT, KV_BACKEND_NOT_SUPPORTED and KV_NO_MEMORY, *out is NULL. */
int store_name(const struct store_registry *r, const char *uri,
	       struct store **out, struct kv_err *err) KV_MUSTCHECK;
/* Frees an object from store_name(). NULL is allowed. */
void store_forget(struct store *st);

/* Does `uri` name the same tree as this store? */
bool store_is_named(const struct store *st, const char *uri);

/* Is this URI option part of the tree's identity, like the servers and the
 * prefix? Other options control how the store is reached or read, and may
 * change from one start to the next. False for an unknown scheme. */
bool store_option_names_tree(const struct store_registry *r, const char *scheme,
			     const char *option);
/* The same question for the backend of an open store. */
bool store_is_named_by(const struct store *st, const char *option);

/* Is the store a folder in which a file at this path would be a key? The file
 * need not exist. */
bool store_has_file(const struct store *st, const char *path);
/* Is "host:port" one of the servers in the store's URI? */
bool store_has_server(const struct store *st, const char *endpoint);
/* The bytes that all stored keys of the tree begin with, such as "/app/".
 * Returns *n bytes for kv_free(), or NULL if memory is out. */
char *store_tree_prefix(const struct store *st, size_t *n);

/* ---- comparing trees ----------------------------------------------------- */

/* Could the two stores contain the same keys? True if both have the same kind
 * of backend and a common endpoint or file, and one prefix is at or below the
 * other. If in doubt: true. */
bool store_overlap(const struct store *a, const struct store *b);
/* Do both use the same server or file, whatever their prefixes are? */
bool store_same_place(const struct store *a, const struct store *b);
/* Are the two stores the same tree: the same place, and the same prefix? If in
 * doubt: false. */
bool store_same_tree(const struct store *a, const struct store *b);

/* For two stores that overlap, returns the prefix of the inner tree's keys as
 * seen from the outer tree, for example "/app/", or "/" if both are the same
 * tree. The result has *n bytes; free it with kv_free(). Returns NULL if out of
 * memory, or if the prefix is unknown. */
char *store_inner_tree(const struct store *a, const struct store *b, size_t *n);

/* Calls `add` with each key under which an index should list the URI's tree.
 * Two trees can overlap only if a key of one begins with a key of the other,
 * and at most one of these two keys is weak. A URI that is not valid has no
 * keys. False: memory is out, or `add` has returned false. */
typedef bool (*store_key_fn)(void *ctx, struct slice key, bool weak);
bool store_index_keys(const struct store_registry *r, const char *uri,
		      store_key_fn add, void *ctx) KV_MUSTCHECK;

#endif /* KV_STORE_PLACE_H */
