/* etcd_near.c: guesses how far a page of a scan will reach. An example, with
 * pages of 100 keys:
 *
 *   page      /a/0500 ... /a/0599    100 keys, at a distance of 1
 *   end       /a/075                 1.5 pages further
 *   page      /a/0600 ... /a/0649    no more keys up to /a/075: a gap
 *   end       /c                     all of the next directory, as /a and /b
 *                                    were such neighbours, too
 */
#include "store/etcd/client/etcd_near.h"

/* Numbers stay below this. */
#define NUMBER_MAX (UINT64_C(1) << 56)
#define DIGITS_MAX 24
/* The number begins so many bytes before the first one that differs within a
 * page, so that it can grow. */
#define SPARE_DIGITS ((size_t)3)
/* About so many keys of a page show which bytes occur. */
#define SAMPLES 64
/* After so many ends that were too near, all of the directory is read. */
#define TRIES_MAX 4

static void add_byte(uint64_t set[4], uint8_t b)
{
	set[b / 64] |= UINT64_C(1) << b % 64;
}

static bool has_byte(const uint64_t set[4], unsigned b)
{
	return (set[b / 64] >> b % 64 & 1) != 0;
}

/* The digit that a byte stands for: how many bytes of the set are not larger.
 */
static unsigned digit_of(const uint64_t set[4], uint8_t b)
{
	int n = __builtin_popcountll(set[b / 64] & UINT64_MAX >> (63 - b % 64));

	for (unsigned i = 0; i < b / 64; i++) {
		n += __builtin_popcountll(set[i]);
	}
	return (unsigned)n;
}

static size_t common_bytes(struct slice a, struct slice b)
{
	size_t n = 0;

	while (n < a.n && n < b.n && a.p[n] == b.p[n]) {
		n++;
	}
	return n;
}

static uint64_t number_of(const struct etcd_near *near, struct slice key)
{
	uint64_t v = 0;

	for (size_t i = near->at; i < near->at + near->n_digits; i++) {
		v = v * near->base +
		    (i < key.n ? digit_of(near->digits, key.p[i]) : 0);
	}
	return v;
}

static struct slice key_of(const Etcdserverpb__KeyValue *kv)
{
	return slice_of(kv->key.data, kv->key.len);
}

/* Finds out which bytes are digits, if the keys of a page differ from byte
 * `common` on. */
static void learn_digits(struct etcd_near *near, size_t common,
			 const Etcdserverpb__RangeResponse *page)
{
	memset(near->digits, 0, sizeof near->digits);
	for (size_t i = 0; i < page->n_kvs; i += page->n_kvs / SAMPLES + 1) {
		struct slice key = key_of(page->kvs[page->n_kvs - 1 - i]);

		for (size_t k = 0; k < key.n; k++) {
			add_byte(near->in_names, key.p[k]);
			if (k >= common) {
				add_byte(near->digits, key.p[k]);
			}
		}
	}
	near->common = common;
	near->at = common - KV_MIN(common, SPARE_DIGITS);
	near->base = digit_of(near->digits, UINT8_MAX) + 1;
	near->n_digits = 0;
	near->most = 1;
	while (near->n_digits < DIGITS_MAX &&
	       near->most < NUMBER_MAX / near->base) {
		near->most *= near->base;
		near->n_digits++;
	}
}

void etcd_near_learn(struct etcd_near *near, struct slice after, unsigned tries,
		     const Etcdserverpb__RangeResponse *page)
{
	struct slice first, last;

	if (page->n_kvs == 0) {
		return;
	}
	first = key_of(page->kvs[0]);
	last = key_of(page->kvs[page->n_kvs - 1]);
	if (tries > 0 || near->ended) {
		near->gap = common_bytes(after, first);
	}
	if (tries > 0 && near->gap < near->at) {
		near->wide_gap = near->gap;
	}
	if (page->n_kvs == 1) {
		first = after;
	}
	near->last = kv_hash(last);
	near->ended = !page->more;
	learn_digits(near, common_bytes(first, last), page);
	near->step =
	    (number_of(near, last) - number_of(near, first)) / page->n_kvs + 1;
}

/* The key with the number v, which is larger than that of `last`. */
static struct slice key_at(const struct etcd_near *near, struct arena *a,
			   struct slice last, uint64_t v)
{
	uint64_t old = number_of(near, last);
	size_t n = near->at + near->n_digits;
	uint8_t *p = arena_alloc(a, n);

	for (size_t i = n; p != NULL && i-- > 0;) {
		uint64_t digit = KV_MAX(v % near->base, 1);
		unsigned b = 0;

		if (v == old && i < last.n) {
			memcpy(p, last.p, i + 1);
			break;
		}
		while (digit_of(near->digits, (uint8_t)b) < digit) {
			b++;
		}
		p[i] = (uint8_t)b;
		v /= near->base;
		old /= near->base;
	}
	return slice_of(p, n);
}

/* The byte that probably follows b where names are counted up: the next one,
 * but after the last digit or letter the next larger byte that occurs in names.
 * UINT8_MAX: there is none. */
static unsigned next_byte(const struct etcd_near *near, uint8_t b)
{
	unsigned next = b + 1U;

	if (b != '9' && b != 'Z' && b != 'z' && b < UINT8_MAX) {
		return next;
	}
	while (next < UINT8_MAX && !has_byte(near->in_names, next)) {
		next++;
	}
	return KV_MIN(next, (unsigned)UINT8_MAX);
}

/* The end of all keys that begin as `last` does up to byte `at`, and have the
 * next byte there. If there is none, the same for the byte before it, and so
 * on. Empty: there is no such end. */
static struct slice end_of_next(const struct etcd_near *near, struct arena *a,
				struct slice last, size_t at)
{
	for (size_t i = KV_MIN(at + 1, last.n); i-- > 0;) {
		unsigned next = next_byte(near, last.p[i]);
		uint8_t *p;

		if (next == UINT8_MAX || last.p[i] == '/') {
			continue;
		}
		p = arena_alloc(a, i + 1);
		if (p != NULL) {
			memcpy(p, last.p, i);
			p[i] = (uint8_t)(next + 1);
		}
		return slice_of(p, i + 1);
	}
	return slice_of("", 0);
}

/* If the names of the last page were counted up to a 9, as from /d0295/x to
 * /d0299/x: the position of the digit that grows next. Else 0. */
static size_t carry_at(const struct etcd_near *near, struct slice last)
{
	size_t i = near->common;

	if (i >= last.n || last.p[i] != '9') {
		return 0;
	}
	while (i > 0 && last.p[i] == '9') {
		i--;
	}
	return IN('0', last.p[i], '8') ? i : 0;
}

/* The first byte in which the next key may differ from `last`, where the last
 * gap does not tell. The likely places are tried first, and then half of the
 * way to the directory's name each time. */
static size_t guess_gap(const struct etcd_near *near, struct slice last,
			size_t dir, unsigned tries)
{
	size_t likely[] = {carry_at(near, last),
			   near->wide_gap < near->at ? near->wide_gap : 0};

	for (size_t i = 0; i < KV_COUNT(likely); i++) {
		if (likely[i] > dir && tries <= 1) {
			return likely[i];
		}
		tries -= likely[i] > dir ? 1 : 0;
	}
	return dir + ((KV_MAX(near->at, dir) - dir) >> tries);
}

struct slice etcd_near_end(const struct etcd_near *near, struct arena *a,
			   struct slice last, struct slice all, uint64_t want,
			   unsigned tries)
{
	size_t dir = common_bytes(last, all); /* names differ from here on */
	bool knows_gap = near->gap > dir && near->gap < near->at;
	bool has_end = all.n != 1 || all.p[0] != 0;
	struct slice end;
	uint64_t v;

	if (near->most == 0 || tries > TRIES_MAX) {
		return all;
	}
	if (near->ended && knows_gap) {
		tries++; /* a gap is here: the first guess would be in it */
	}
	v = number_of(near, last);
	if (tries == 0 && near->step < (near->most - v) / want) {
		end = key_at(near, a, last, v + near->step * want);
	} else if (knows_gap) {
		/* As far as the last gap, then one byte earlier each time. */
		size_t up = tries > 1 ? tries - 1 : 0;

		end = end_of_next(near, a, last,
				  near->gap - KV_MIN(up, near->gap - dir));
	} else {
		end = end_of_next(near, a, last,
				  guess_gap(near, last, dir, tries));
	}
	if (end.p != NULL &&
	    (end.n == 0 || (has_end && slice_cmp(end, all) >= 0))) {
		return all;
	}
	return end;
}

const struct etcd_near *etcd_scans_find(const struct etcd_scans *s,
					struct slice last)
{
	struct kv_hash hash = kv_hash(last);

	for (size_t i = 0; i < KV_COUNT(s->all); i++) {
		if (s->all[i].most > 0 && kv_hash_eq(&s->all[i].last, &hash)) {
			return &s->all[i];
		}
	}
	return NULL;
}

void etcd_scans_keep(struct etcd_scans *s, const struct etcd_near *near)
{
	s->all[s->next++ % KV_COUNT(s->all)] = *near;
}
