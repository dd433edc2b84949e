/* consulbare.c: what a Consul server takes at most from one client:
 * transactions of creates, so many in flight. Of the program's own it uses what
 * carries HTTP, and nothing of the store.
 *
 *   next keys --> slot: body of /v1/txn --> HTTP --> 200 --> next keys
 */
#include <stdio.h>
#include <stdlib.h>

#include "store/consul/client/consul_http.h"
#include "store/consul/client/consul_txn.h"
#include "tests/bench/client/bench.h"

struct bare;

struct txn {
	struct bare *z;
	struct http_call call;
	size_t keys; /* in it */
};

struct bare {
	const struct bench_args *a;
	struct http_client http;
	uint8_t *value;
	uint64_t next;
	uint64_t done;
	bool all;
};

static void go_on(struct txn *t);

static void on_answer(struct http_call *call)
{
	struct txn *t = call->ctx;
	struct bare *z = t->z;

	if (http_check(call, false) != KV_OK) {
		bench_die("txn: %s", call->err.text);
	}
	http_call_reset(call);
	z->done += t->keys;
	z->all = z->done == z->a->keys;
	go_on(t);
}

static void go_on(struct txn *t)
{
	struct bare *z = t->z;
	const struct bench_args *a = z->a;

	if (z->next == a->keys) {
		return;
	}
	txn_begin(&t->call.body);
	for (t->keys = 0; t->keys < a->ops && z->next < a->keys; t->keys++) {
		uint64_t i = z->next++;
		char name[128];
		char key[24];
		struct slice s = bench_key(key, "", i);

		bench_value(z->value, (size_t)a->size, i);
		(void)snprintf(name, sizeof name, "%s%.*s", a->words[1],
			       (int)s.n, key);
		txn_add(&t->call.body,
			&(struct txn_op){
			    .verb = "cas",
			    .key = slice_str(name),
			    .has_value = true,
			    .value = slice_of(z->value, (size_t)a->size),
			    .has_index = true});
	}
	txn_end(&t->call.body);
	buf_str(&t->call.path, "/v1/txn");
	t->call.mutates = true;
	t->call.done = on_answer;
	t->call.ctx = t;
	http_start(&z->http, &t->call);
}

int bench_consulbare(struct bench *b, const struct bench_args *a)
{
	struct bare z = {.a = a};
	struct txn *slots = calloc((size_t)a->window, sizeof *slots);
	uint64_t begin;
	double wall;

	z.value = malloc((size_t)a->size + 1);
	if (slots == NULL || z.value == NULL || a->window == 0) {
		bench_die("no slots");
	}
	bench_http_open(&z.http, b, a->words[0]);
	begin = bench_now_us();
	for (uint64_t i = 0; i < a->window; i++) {
		slots[i].z = &z;
		go_on(&slots[i]);
	}
	bench_until(b, &z.all, 600);
	wall = (double)(bench_now_us() - begin) / 1e6;
	(void)printf("keys=%llu seconds=%.3f rate=%.0f\n",
		     (unsigned long long)a->keys, wall, (double)a->keys / wall);
	bench_http_close(&z.http, b);
	free(slots);
	free(z.value);
	return 0;
}
