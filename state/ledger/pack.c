/* pack.c: numbers and bytes in one blob, and checksums of rows.
 *
 * SQLite's pages have no checksum. A flipped bit in a checkpoint could skip
 * changes, and one in a ledger row could make a foreign key look like ours. So
 * every row that a decision relies on has a checksum of its own. */
#include <endian.h>
#include <xxhash.h>

#include "state/state_int.h"

void pack_u32(struct pack *b, uint32_t v)
{
	v = htole32(v);
	pack_bytes(b, &v, sizeof v);
}

void pack_u64(struct pack *b, uint64_t v)
{
	v = htole64(v);
	pack_bytes(b, &v, sizeof v);
}

void pack_bytes(struct pack *b, const void *p, size_t n)
{
	if (n > 0) {
		memcpy(b->p + b->n, p, n);
		b->n += n;
	}
}

struct slice unpack_bytes(struct unpack *b, size_t n)
{
	struct slice s = slice_of(b->p, n);

	if (b->bad || n > b->n) {
		b->bad = true;
		return slice_of(NULL, 0);
	}
	b->p += n;
	b->n -= n;
	return s;
}

static uint64_t unpack_number(struct unpack *b, size_t width)
{
	struct slice s = unpack_bytes(b, width);
	uint64_t v = 0;

	for (size_t i = s.n; i > 0; i--) {
		v = v << 8 | s.p[i - 1];
	}
	return v;
}

uint32_t unpack_u32(struct unpack *b)
{
	return (uint32_t)unpack_number(b, 4);
}

uint64_t unpack_u64(struct unpack *b)
{
	return unpack_number(b, 8);
}

uint64_t sum_part(struct slice bytes)
{
	return XXH3_64bits(bytes.n == 0 ? (const void *)"" : bytes.p, bytes.n);
}

int64_t sum_of(struct slice bytes)
{
	return (int64_t)(sum_part(bytes) >> 32);
}

int64_t sum_of_numbers(const uint64_t *numbers, size_t n)
{
	uint8_t bytes[24 * sizeof *numbers];
	struct pack b = {.p = bytes};

	PRE(n * sizeof *numbers <= sizeof bytes);
	for (size_t i = 0; i < n; i++) {
		pack_u64(&b, numbers[i]);
	}
	return sum_of(slice_of(b.p, b.n));
}

void *arena_room(struct arena *a, void **items, size_t *cap, size_t n,
		 size_t size)
{
	if (n >= *cap) {
		void *old = *items;

		*cap = *cap == 0 ? 1 : *cap * 2;
		*items = arena_alloc(a, *cap * size);
		if (n > 0) {
			memcpy(*items, old, n * size);
		}
	}
	return memset((uint8_t *)*items + n * size, 0, size);
}
