/* packing.c: decides whether operations may share a write. */
#include "store/internal/packing.h"

bool store_may_pack(const struct store *st, size_t n_ops, size_t bytes)
{
	return n_ops <= 1 || !store_retains_writes(st) ||
	       bytes + n_ops * st->uri->prefix_n <= STORE_PACKED_BYTES;
}
