/* mirror.h: what a mirror asks about its two stores. The STORE_ flags are those
 * of store_open() in store.h. */
#ifndef KV_STORE_MIRROR_H
#define KV_STORE_MIRROR_H

#include "store/base/status.h"

struct store;
struct store_registry;

/* ---- before they are opened ---------------------------------------------- */

/* Decides whether a mirror between two stores copies attrs. Sets *flag to
 * STORE_ATTRS if both URIs name the same kind of backend and it has attrs, else
 * to 0. Open both ends with that flag.
 *
 * KV_BAD_ARGUMENT: a URI is wrong, or the two URIs have different values for an
 * option that chooses what attrs contain. KV_NO_MEMORY. */
int store_attrs_flag(const struct store_registry *r, const char *uri_a,
		     const char *uri_b, unsigned *flag,
		     struct kv_err *err) KV_MUSTCHECK;

/* Checks whether a mirror can copy leased keys as leased keys: the source must
 * report which keys are leased, and the target must have leases. If KV_OK, open
 * both with STORE_LEASES. KV_BAD_ARGUMENT: a URI is wrong, or one end cannot do
 * this (the text says which). KV_NO_MEMORY. */
int store_leases_check(const struct store_registry *r, const char *source,
		       const char *target, struct kv_err *err) KV_MUSTCHECK;

/* ---- an open store ------------------------------------------------------- */

/* Was the store opened with STORE_ATTRS, and does its backend have attrs? */
bool store_carries_attrs(const struct store *st);
/* Was it opened with STORE_PREFIX_VALUE, and can it have that key? */
bool store_carries_prefix_value(const struct store *st);
/* The options that choose which keys the store shows, if they differ from the
 * defaults, in a fixed order: "data=leaves&digest=env:ZK". The values are as
 * written in the URI, so they contain no secret. Returns a new string (free it
 * with kv_free), or NULL if out of memory. */
char *store_view(const struct store *st) KV_MUSTCHECK;
/* The number of requests that have ended, with or without success. While it
 * grows, the store is responding. */
uint64_t store_answers(const struct store *st);

#endif /* KV_STORE_MIRROR_H */
