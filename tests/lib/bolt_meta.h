/* bolt_meta.h: writes the header of a bbolt file, for tests that make up its
 * pages. */
#ifndef KV_TEST_BOLT_META_H
#define KV_TEST_BOLT_META_H

#include <stddef.h>
#include <stdint.h>

#define BOLT_ROOT_PAGE 2

static inline void bolt_put(uint8_t *p, uint64_t value, size_t bytes)
{
	for (size_t i = 0; i < bytes; i++) {
		p[i] = (uint8_t)(value >> 8 * i);
	}
}

/* `page` is filled with zeros. */
static inline void bolt_put_meta(uint8_t *page, size_t page_size, size_t pages)
{
	uint8_t *meta = page + 16;
	uint64_t checksum = 0xcbf29ce484222325U;

	bolt_put(meta, 0xED0CDAEDU, 4);
	bolt_put(meta + 4, 2, 4);
	bolt_put(meta + 8, page_size, 4);
	bolt_put(meta + 16, BOLT_ROOT_PAGE, 8);
	bolt_put(meta + 40, pages, 8);
	for (size_t i = 0; i < 56; i++) {
		checksum = (checksum ^ meta[i]) * 0x100000001b3U;
	}
	bolt_put(meta + 56, checksum, 8);
}

#endif /* KV_TEST_BOLT_META_H */
