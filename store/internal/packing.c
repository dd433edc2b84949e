/* packing.c: decides whether operations may share a write. */
#include "store/internal/packing.h"

bool store_may_pack(const struct store *st, size_t n_ops, size_t bytes)
{
	return n_ops <= 1 || !store_capabilities(st)->retains_writes ||
	       bytes + n_ops * store_uri(st)->prefix_n <= STORE_PACKED_BYTES;
}

/* With its guards, such a write stays below the 1 MiB that nginx allows. */
#define LONE_REQUEST_BYTES ((size_t)1000 * 1000)

bool store_may_pack_alone(const struct store *st, size_t n_ops, size_t bytes,
			  size_t key_bytes)
{
	size_t prefixes = n_ops * store_uri(st)->prefix_n;
	size_t guards = n_ops * STORE_GUARD_BYTES + 2 * (key_bytes + prefixes);

	return store_capabilities(st)->bears_lone_writes &&
	       bytes + prefixes <= STORE_LONE_BYTES &&
	       bytes + prefixes + guards <= LONE_REQUEST_BYTES;
}
