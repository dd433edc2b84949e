/* zkbare.c: what a ZooKeeper server takes at most from one client: multis of
 * creates, so many in flight, by libzookeeper alone. A directory is made by the
 * multi that holds its first key.
 *
 *   next keys --> slot (multi) --> zoo_amulti --> slot free --> next keys
 */
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/bench/client/bench.h"
#include "tests/fixtures/zk_hand.h"

struct zkbare;

struct multi {
	struct zkbare *z;
	zoo_op_t *ops;
	zoo_op_result_t *results;
	uint8_t *values;
	char (*paths)[96];
	size_t keys; /* in it */
};

/* All of it is the library's thread's once the first answer has come. */
struct zkbare {
	const struct bench_args *a;
	zhandle_t *zh;
	struct multi *slots;
	uint64_t next;
	uint64_t done;
	atomic_bool all;
};

static void go_on(struct multi *m);

static void on_multi(int rc, const void *data)
{
	struct multi *m = (struct multi *)(uintptr_t)data;
	struct zkbare *z = m->z;

	if (rc != ZOK) {
		bench_die("multi: %s", zerror(rc));
	}
	z->done += m->keys;
	if (z->done == z->a->keys) {
		atomic_store(&z->all, true);
	}
	go_on(m);
}

static void add(struct multi *m, int *n, const char *value, int size)
{
	zoo_create_op_init(&m->ops[*n], m->paths[*n], value, size,
			   &ZOO_OPEN_ACL_UNSAFE, 0, NULL, 0);
	++*n;
}

static void go_on(struct multi *m)
{
	struct zkbare *z = m->z;
	const struct bench_args *a = z->a;
	const char *root = a->words[1];
	int n = 0;

	for (m->keys = 0; (uint64_t)n + 2 <= a->ops && z->next < a->keys;
	     m->keys++) {
		uint64_t i = z->next++;
		uint8_t *value = m->values + m->keys * a->size;
		char key[24];
		struct slice s = bench_fan_key(key, a, i);

		if (a->fan > 0 && i % a->fan == 0) {
			(void)snprintf(m->paths[n], sizeof m->paths[n],
				       "%s%.*s", root, (int)s.n - 9, key);
			add(m, &n, NULL, -1);
		}
		bench_value(value, (size_t)a->size, i);
		(void)snprintf(m->paths[n], sizeof m->paths[n], "%s%.*s", root,
			       (int)s.n, key);
		add(m, &n, (const char *)value, (int)a->size);
	}
	if (n > 0 &&
	    zoo_amulti(z->zh, n, m->ops, m->results, on_multi, m) != ZOK) {
		bench_die("multi: not connected");
	}
}

static void on_root(int rc, const char *path, const void *data)
{
	struct zkbare *z = (struct zkbare *)(uintptr_t)data;

	(void)path;
	if (rc != ZOK) {
		bench_die("create %s: %s", z->a->words[1], zerror(rc));
	}
	for (uint64_t i = 0; i < z->a->window; i++) {
		go_on(&z->slots[i]);
	}
}

static void slot_open(struct multi *m, struct zkbare *z)
{
	size_t n = (size_t)z->a->ops;

	m->z = z;
	m->ops = calloc(n, sizeof *m->ops);
	m->results = calloc(n, sizeof *m->results);
	m->values = calloc(n, (size_t)z->a->size + 1);
	m->paths = calloc(n, sizeof *m->paths);
	if (m->ops == NULL || m->results == NULL || m->values == NULL ||
	    m->paths == NULL) {
		bench_die("no memory");
	}
}

static void slot_close(struct multi *m)
{
	free(m->ops);
	free(m->results);
	free(m->values);
	free(m->paths);
}

int bench_zkbare(const struct bench_args *a)
{
	struct zkbare z = {.a = a};
	uint64_t begin;
	double wall;

	z.slots = calloc((size_t)a->window, sizeof *z.slots);
	if (z.slots == NULL || a->window == 0 || a->ops < 2) {
		bench_die("no slots");
	}
	for (uint64_t i = 0; i < a->window; i++) {
		slot_open(&z.slots[i], &z);
	}
	z.zh = zk_hand_open(a->words[0], 30000);
	begin = bench_now_us();
	if (zoo_acreate(z.zh, a->words[1], NULL, -1, &ZOO_OPEN_ACL_UNSAFE, 0,
			on_root, &z) != ZOK) {
		bench_die("not connected");
	}
	while (!atomic_load(&z.all)) {
		(void)usleep(1000);
	}
	wall = (double)(bench_now_us() - begin) / 1e6;
	(void)printf("keys=%llu seconds=%.3f rate=%.0f\n",
		     (unsigned long long)a->keys, wall, (double)a->keys / wall);
	zk_hand_close(z.zh);
	for (uint64_t i = 0; i < a->window; i++) {
		slot_close(&z.slots[i]);
	}
	free(z.slots);
	return 0;
}
