/* walk_members.c: stores with three servers, one of which comes back as an
 * empty store of its own, and is repaired later. */
#include <stdio.h>

#include "walk.h"

const char *members_list(const struct walk_node *n, enum site_world side,
			 char list[WALK_SERVERS])
{
	const char *name = n->w->site.worlds[side].name;
	unsigned port = n->setup.ports[side];

	if (n->w->members.are_listed) {
		(void)snprintf(list, WALK_SERVERS, "%s:%u,%s-b:%u,%s-c:%u",
			       name, port, name, port, name, port);
	} else {
		(void)snprintf(list, WALK_SERVERS, "%s:%u", name, port);
	}
	return list;
}

static void written_to_stray(struct fake_world *world KV_UNUSED,
			     struct fake_key *key,
			     const struct store_op *op KV_UNUSED, void *ctx)
{
	if (key == NULL) {
		return; /* the end of a write */
	}
	walk_fail(ctx, 2, "%.*s was written to a stray server", (int)key->key.n,
		  (const char *)key->key.p);
}

void members_repair(struct walk *w)
{
	struct walk_members *m = &w->members;
	struct fake_world *world = &w->site.worlds[m->side];

	if (m->stray_until_ms == 0) {
		return;
	}
	trace("%s: server %zu is repaired", world->name, m->stray);
	sim_event_stop(&m->repair);
	m->stray_until_ms = 0;
	w->trouble_ms = walk_now(w);
	fake_set_member(world, m->stray, (struct fake_member){0});
}

static void repair_fire(struct sim_event *e)
{
	members_repair(kv_container_of(e, struct walk, members.repair));
}

void members_split(struct walk *w, enum site_world side, uint64_t until_ms)
{
	struct walk_members *m = &w->members;
	struct fake_world *world = &w->site.worlds[side];
	struct fake_world *stray = &w->site.worlds[SITE_STRAY];

	if (!m->are_listed || m->stray_until_ms != 0) {
		return;
	}
	m->side = side;
	m->stray = walk_pick(w, FAKE_MEMBERS);
	m->stray_until_ms = until_ms;
	trace("%s: server %zu is a store of its own until %llu ms", world->name,
	      m->stray, (unsigned long long)until_ms);
	w->counts->stray_servers++;
	stray->kind = world->kind;
	(void)snprintf(stray->identity, sizeof stray->identity, "%s",
		       world->identity[0] == '\0' ? "" : "stray");
	stray->applied = written_to_stray;
	stray->ctx = w;
	fake_set_member(world, m->stray, (struct fake_member){.stray = stray});
	m->repair = (struct sim_event){.fire = repair_fire, .what = "repair"};
	list_init(&m->repair.link);
	sim_event_start(&w->site.clock, &m->repair, false,
			until_ms - walk_now(w));
}
