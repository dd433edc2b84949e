/* walk_plan.c: what kind of walk a seed is: its servers, its machines, and
 * their configurations. */
#include <stdio.h>

#include "walk.h"

#define HOUR_MS 3600000

/* ---- servers ---- */

/* Like etcd, ZooKeeper or Consul, with small limits, so that a few keys take
 * several pages and writes. */
static void draw_kind(struct walk *w, struct fake_world *world)
{
	static const uint32_t write_timeouts[] = {0, 200, 3000};
	struct fake_kind *k = &world->kind;
	struct store_caps *c = &k->caps;

	c->told_deletes = !walk_one_in(w, 3);
	c->leases = true;
	c->named_leases = c->told_deletes;
	c->max_ops = 4 + (uint32_t)walk_pick(w, 12);
	c->scan_page = 2 + (uint32_t)walk_pick(w, 20);
	c->write_timeout_ms = write_timeouts[walk_pick(w, 3)];
	k->at = c->told_deletes;
	k->czxid = !c->told_deletes && walk_one_in(w, 2);
	k->keeps_equal = !c->told_deletes && !k->czxid;
	c->resumable = !k->keeps_equal;
	k->only_newer = true;
	k->watch_buffers = walk_one_in(w, 2);
	k->silent = true;
	k->latency = (unsigned)walk_pick(w, walk_one_in(w, 2) ? 5 : 60);
	if (k->keeps_equal) {
		world->identity[0] = '\0'; /* Consul has none */
	}
}

static const char *name_of_kind(const struct fake_kind *k)
{
	if (k->at) {
		return "etcd";
	}
	return k->czxid ? "ZooKeeper" : "Consul";
}

static void draw_server(struct walk *w, struct fake_world *world)
{
	draw_kind(w, world);
	world->silence_ms = walk_one_in(w, 3) ? 1000 + walk_pick(w, 30000) : 0;
	if (walk_one_in(w, 3)) {
		world->faults.cut = (unsigned)walk_pick(w, 4);
		world->faults.unreachable = (unsigned)walk_pick(w, 8);
		world->faults.lost_write = (unsigned)walk_pick(w, 200);
		world->faults.timed_out = (unsigned)walk_pick(w, 8);
		world->piece_most = 600;
	}
	world->applied = check_each_write;
	world->ctx = w;
	trace("%s: like %s, identity '%s', late writes %u ms, silence %llu "
	      "ms, %u in 1000 writes lost",
	      world->name, name_of_kind(&world->kind), world->identity,
	      world->kind.caps.write_timeout_ms,
	      (unsigned long long)world->silence_ms, world->faults.lost_write);
}

/* ---- configurations ---- */

const char *plan_draw_settings(struct walk *w)
{
	static const char *const usual[] = {"",
					    "",
					    ", max_delete: 1",
					    ", delete: all",
					    ", rollback: hold",
					    ", rollback: hold, delete: all"};
	static const char *const odd[] = {", conflict: target-wins",
					  ", conflict: stop", ", drift: keep",
					  ", delete: never"};

	if (w->has_sessions && walk_one_in(w, 3)) {
		return walk_one_in(w, 2) ? ", leases: drop" : ", leases: skip";
	}
	if (!walk_one_in(w, 6)) {
		return usual[walk_pick(w, KV_COUNT(usual))];
	}
	return odd[walk_pick(w, KV_COUNT(odd))];
}

const char *node_route_name(const struct walk_node *n,
			    const struct walk_tree *t, char name[WALK_WORD])
{
	unsigned number = n->setup.names[t - n->w->trees];

	/* The number 0 is not printed. */
	(void)snprintf(name, WALK_WORD, "%s%.0u", t->name, number);
	return name;
}

void node_write_conf(struct walk_node *n)
{
	const struct walk *w = n->w;
	const struct setup *s = &n->setup;
	char text[1024], name[WALK_WORD], east[WALK_SERVERS],
	    west[WALK_SERVERS];
	/* Following a restored source can lose more, so most walks do that. */
	bool holds = strstr(s->settings, "rollback: hold") != NULL;
	int at = 0;

	if (w->has_ha) {
		at = snprintf(text, sizeof text,
			      "ha: {ttl: 10s, priority: %u}\n", n->priority);
	}
	at += snprintf(text + at, sizeof text - (size_t)at, "routes:\n");
	for (size_t i = 0; i < w->n_trees; i++) {
		const struct walk_tree *t = &w->trees[i];

		at += snprintf(text + at, sizeof text - (size_t)at,
			       "- {name: %s, source: 'fake://%s/%s', "
			       "target: 'fake://%s/%s'%s%s}\n",
			       node_route_name(n, t, name),
			       members_list(n, SITE_EAST, east), t->name,
			       members_list(n, SITE_WEST, west), t->name,
			       s->settings, holds ? "" : ", rollback: follow");
	}
	trace("%s: the configuration is\n%s", n->machine->name, text);
	machine_write_conf(n->machine, text);
}

/* ---- machines ---- */

static int64_t draw_clock(struct walk *w)
{
	int64_t most = walk_one_in(w, 2) ? 2000 : HOUR_MS;

	if (walk_one_in(w, 2)) {
		return 0;
	}
	return (int64_t)walk_pick(w, (size_t)(2 * most)) - most;
}

static void draw_nodes(struct walk *w)
{
	const char *settings = plan_draw_settings(w);

	for (size_t i = 0; i < w->n_nodes; i++) {
		struct walk_node *n = &w->nodes[i];

		n->w = w;
		n->machine = &w->site.machines[i];
		n->machine->clock_ahead_ms = draw_clock(w);
		n->priority = w->has_ha && walk_one_in(w, 3);
		n->setup =
		    (struct setup){.ports = {1, 1}, .settings = settings};
		list_init(&n->restart.link);
		trace("%s: its clock is %lld ms ahead", n->machine->name,
		      (long long)n->machine->clock_ahead_ms);
		node_write_conf(n);
		if (i == 0 || w->has_ha) {
			node_start(n, i * walk_pick(w, 2000));
		}
	}
}

/* Usually they are more than the newest keys that a route checks. */
static void draw_heartbeats(struct walk *w)
{
	w->n_heartbeats =
	    walk_one_in(w, 4) ? 1 : WALK_HEARTBEATS - walk_pick(w, 3);
	w->n_constant = walk_pick(w, w->n_heartbeats + 1);
	w->n_keys += w->n_heartbeats;
}

void plan_draw(struct walk *w)
{
	static const char *const names[WALK_TREES] = {"app", "cfg"};
	static const unsigned fault_percents[] = {5, 20, 35};

	w->n_trees = walk_one_in(w, 3) ? 2 : 1;
	w->n_keys =
	    2 + walk_pick(w, walk_one_in(w, 2) ? 3 : WALK_PLAIN_KEYS - 1);
	if (walk_one_in(w, 2)) {
		draw_heartbeats(w);
	}
	w->n_nodes = 1 + walk_pick(w, SITE_MACHINES);
	w->has_ha = walk_one_in(w, 3);
	w->has_sessions = walk_one_in(w, 2);
	w->members.are_listed = walk_one_in(w, 4);
	w->renames = walk_one_in(w, w->n_trees == 1 ? 2 : 5);
	w->fault_percent = fault_percents[walk_pick(w, 3)];
	w->site.clock.fifo = walk_one_in(w, 2);
	draw_server(w, &w->site.worlds[SITE_EAST]);
	draw_server(w, &w->site.worlds[SITE_WEST]);
	list_init(&w->next_write.link);
	for (size_t i = 0; i < WALK_TREES; i++) {
		w->trees[i].name = names[i];
	}
	for (size_t i = 0; i < w->n_trees; i++) {
		for (size_t key = 0; key < w->n_keys; key++) {
			apps_write(w, &w->trees[i], key, false);
		}
	}
	draw_nodes(w);
	walk_wait(w, walk_pick(w, 4000));
}
