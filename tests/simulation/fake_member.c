/* fake_member.c: the servers of a world, and which of them a store uses. Like
 * a real backend, it asks the roster before each connection. */
#include "fake_impl.h"

#include <stdio.h>

/* How often a request that waits for the roster looks at it. */
#define POLL_MS 10

static const struct fake_member *member_at(const struct fake_store *fs,
					   size_t server)
{
	const struct uri *u = fs->st->uri;
	const char *dash =
	    u->n_endpoints == 0 ? NULL : strchr(u->endpoints[server], '-');
	size_t number = dash == NULL ? 0 : (size_t)(dash[1] - 'a');

	PRE(number < FAKE_MEMBERS);
	return &fs->home->members[number];
}

const struct fake_member *fake_member_of(const struct fake_store *fs)
{
	return member_at(fs, fs->server);
}

static void roster_cb(struct sched_task *task)
{
	struct fake_store *fs =
	    kv_container_of(task, struct fake_store, roster.task);

	if (fs->chosen_epoch == fs->epoch &&
	    roster_standing(fs->st->roster, fs->server) == ROSTER_SHUNNED) {
		fake_break(fs);
	}
}

void fake_member_open(struct fake_store *fs)
{
	fs->home = fs->w;
	fs->roster.task.run = roster_cb;
	roster_watch_start(fs->st->roster, &fs->roster);
}

/* Moves on to an admitted server, if possible to one that is up. */
static bool choose_server(struct fake_store *fs)
{
	size_t n = KV_MAX(fs->st->uri->n_endpoints, (size_t)1);
	size_t first = fs->server;
	bool is_found = false;

	for (size_t i = 0; i < n; i++) {
		size_t server = (first + i) % n;

		if (roster_standing(fs->st->roster, server) !=
		    ROSTER_ADMITTED) {
			continue;
		}
		fs->server = server;
		is_found = true;
		if (!member_at(fs, server)->is_down) {
			break;
		}
	}
	return is_found;
}

static void refuse(struct fake_req *fr, int status, const char *why)
{
	if (fr->req->kind == STORE_REQ_WRITE) {
		fake_write_refuse(fr, status, why);
	} else if (fr->req->kind == STORE_REQ_NEXT) {
		fake_watch_end(fr, status, why);
	} else {
		fake_fail(fr, status, why);
	}
}

/* False: the store's requests have failed, as they were for another world. */
static bool enter_world(struct fake_store *fs)
{
	struct fake_world *stray = fake_member_of(fs)->stray;
	struct fake_world *w = stray != NULL ? stray : fs->home;
	bool breaks = w != fs->w && fs->chosen_epoch == fs->epoch;

	if (breaks) {
		fake_break(fs);
	}
	if (w != fs->w) {
		fs->w = w;
		list_remove(&fs->link);
		list_push_back(&w->stores, &fs->link);
	}
	fs->chosen_epoch = fs->epoch;
	return !breaks;
}

bool fake_connect(struct fake_req *fr)
{
	struct fake_store *fs = fr->fs;
	struct roster *roster = fs->st->roster;

	if (fs->chosen_epoch == fs->epoch && !fs->was_down) {
		fs->was_down = fake_is_down(fs);
		return true;
	}
	if (!roster_is_ready(roster)) {
		if (fr->is_canceled) {
			refuse(fr, KV_CANCELED, "canceled");
		} else {
			fake_req_after(fr, POLL_MS);
		}
		return false;
	}
	if (!choose_server(fs)) {
		refuse(fr, KV_NOT_REACHABLE, roster->verdict.refusal.text);
		return false;
	}
	fs->was_down = fake_is_down(fs);
	return enter_world(fs);
}

static void break_connections(struct fake_world *w,
			      const struct fake_member *member)
{
	for (struct list *l = w->stores.next; l != &w->stores; l = l->next) {
		struct fake_store *fs =
		    kv_container_of(l, struct fake_store, link);

		if (fake_member_of(fs) == member) {
			fake_break(fs);
		}
	}
}

void fake_set_member(struct fake_world *w, size_t member, struct fake_member to)
{
	struct fake_member *m = &w->members[member];

	PRE(member < FAKE_MEMBERS);
	break_connections(m->stray != NULL ? m->stray : w, m);
	*m = to;
}

void fake_redirect(struct fake_world *w, struct fake_world *to)
{
	struct list *l;

	w->members[0].stray = to;
	while ((l = list_pop_front(&w->stores)) != NULL) {
		kv_container_of(l, struct fake_store, link)->w = to;
		list_push_back(&to->stores, l);
	}
}

/* A world without an identity names its cluster, as Consul does its leader. */
int fake_identify(struct store *st, struct store_identify *req)
{
	const struct fake_store *fs = st->impl;

	if (fs->w->identity[0] != '\0') {
		req->index = req->origin.index;
	} else if (!fake_member_of(fs)->hides_cluster) {
		(void)snprintf(req->cluster, sizeof req->cluster, "%s",
			       fs->w->name);
	}
	store_done(&req->req);
	return KV_OK;
}
