/* fuzz_snapshot.c: etcd's database out of any pages.
 *
 *   input: {length of a page's start} {those bytes}, and so on
 *
 * The file gets a valid header and page numbers, which a fuzzer would not find.
 * A walk must end, with ascending changes that can be read again.
 */
#include <sys/mman.h>
#include <unistd.h>

#include "store/file/snapshot/database.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/bolt_meta.h"

#define PAGE_BYTES 512
#define PAGES_MAX 16

struct seen {
	struct database *d;
	struct record_place first, last;
	size_t n;
};

static bool is_before(struct record_place a, struct record_place b)
{
	if (a.revision != b.revision) {
		return a.revision < b.revision;
	}
	return a.number != b.number ? a.number < b.number
				    : !a.is_delete && b.is_delete;
}

static int see(void *ctx, const struct change *c, struct kv_err *err)
{
	struct seen *s = ctx;
	struct record again;
	uint8_t *buf = malloc(c->size + 1);

	FUZZ_CHECK(buf != NULL && (s->n == 0 || is_before(s->last, c->place)));
	if (c->record.revision != 0) {
		FUZZ_CHECK(database_read(s->d, c->offset, buf, c->size, &again,
					 err) == KV_OK);
		FUZZ_CHECK(slice_eq(again.value, c->record.value));
	}
	free(buf);
	s->first = s->n++ == 0 ? c->place : s->first;
	s->last = c->place;
	return KV_OK;
}

static void read_file(int fd)
{
	struct database d = {0};
	struct seen all = {.d = &d}, rest = {.d = &d};
	struct kv_err err = {0};

	if (database_open(&d, fd, &err) != KV_OK ||
	    database_walk(&d, NULL, see, &all, &err) != KV_OK) {
		FUZZ_CHECK(err.status == KV_BROKEN);
	} else if (all.n > 0) {
		FUZZ_CHECK(database_walk(&d, &all.first, see, &rest, &err) ==
			   KV_OK);
		FUZZ_CHECK(
		    IN(1, all.n - rest.n, 2)); /* a put, and its delete */
	}
}

int LLVMFuzzerTestOneInput(const uint8_t *p, size_t n)
{
	static size_t most = 2 * (size_t)PAGES_MAX * PAGE_BYTES;
	uint8_t file[PAGES_MAX][PAGE_BYTES] = {0};
	struct slice in = slice_of(p, n);
	int fd = memfd_create("snapshot", MFD_CLOEXEC);
	size_t pages = BOLT_ROOT_PAGE;

	for (; in.n > 0 && pages < PAGES_MAX; pages++) {
		struct slice start = fuzz_bytes(&in, fuzz_byte(&in));

		bolt_put(file[pages], pages, 8);
		memcpy(file[pages] + 8, start.p, start.n);
	}
	bolt_put_meta(file[0], PAGE_BYTES, pages);
	FUZZ_CHECK(write(fd, file, pages * PAGE_BYTES) ==
		   (ssize_t)(pages * PAGE_BYTES));
	fuzz_guard_memory(&most);
	read_file(fd);
	kv_mem_set_hooks(NULL);
	(void)close(fd);
	return 0;
}
