/* test_consul_world.h: what tests of the Consul backend against a real server
 * share, on top of test_etcd_world.h: a server, stores below its prefix "t". */
#ifndef KV_TEST_CONSUL_WORLD_H
#define KV_TEST_CONSUL_WORLD_H

#include "store/consul/client/consul_impl.h"
#include "store/consul/consul.h"
#include "tests/fixtures/consul_server.h"
#include "tests/lib/integration/test_etcd_world.h"

struct world {
	struct ew e;
	struct consul_server *server;
};

static inline void world_open(struct world *w, const struct consul_options *o)
{
	memset(w, 0, sizeof *w);
	test_loop_open(&w->e.loop);
	CHECK(store_register(&w->e.registry, &store_consul_ops, NULL) == KV_OK);
	w->server = consul_server_start(o);
}

static inline void world_close(struct world *w)
{
	test_loop_close(&w->e.loop);
	store_registry_free(&w->e.registry);
	consul_server_free(w->server);
}

static inline struct store *open_store(struct world *w, const char *tail,
				       unsigned flags)
{
	struct kv_err err = {0};
	struct store *st = NULL;
	char uri[256];

	(void)snprintf(uri, sizeof uri, "consul://127.0.0.1:%d/t%s",
		       consul_server_port(w->server), tail);
	if (store_open(&w->e.registry, w->e.loop.sched, uri, flags, &st,
		       &err) != KV_OK) {
		fprintf(stderr, "%s: %s\n", uri, err.text);
		abort();
	}
	return st;
}

#endif /* KV_TEST_CONSUL_WORLD_H */
