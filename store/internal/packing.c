/* packing.c: decides whether operations may share a write. */
#include "store/internal/packing.h"

bool store_may_pack(const struct store *st, size_t n_ops, size_t bytes)
{
	return n_ops <= 1 || !store_capabilities(st)->retains_writes ||
	       bytes + n_ops * store_uri(st)->prefix_n <= STORE_PACKED_BYTES;
}

bool store_may_pack_alone(const struct store *st, size_t n_ops, size_t bytes)
{
	return store_capabilities(st)->bears_lone_writes &&
	       bytes + n_ops * store_uri(st)->prefix_n <= STORE_LONE_BYTES;
}
