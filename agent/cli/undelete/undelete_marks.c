/* undelete_marks.c: asks the stores whether the route has switched without the
 * knowledge of its state file, as when the other site has failed over, and
 * whether another route has moved the tree to a third store. */
#include "agent/cli/undelete/undelete.h"
#include "agent/process/loop.h"
#include "agent/write/marks/marks.h"

/* The store that is not primary may be dead. */
#define PATIENCE_MS 5000

struct look {
	const struct store_registry *registry;
	struct loop loop;
	struct list dirs;
	struct marks marks;
	struct mark_read reads[2]; /* by mark_side */
	size_t pending;
	struct sched_timer timer;
	struct latest_switch latest;
};

static int open_marks(struct marks *m, enum mark_side side, struct kv_err *err)
{
	struct look *l = kv_container_of(m, struct look, marks);
	char *uri = marks_uri(m->tree[side], m->meta);
	int status = store_open(l->registry, m->sched, uri, STORE_FOR_RECORDS,
				&m->store[side], err);

	kv_free(uri);
	return status;
}

static void weigh(struct latest_switch *latest, const struct mark *mark,
		  enum mark_side primary)
{
	if (mark->there && mark->way != MARK_PENDING &&
	    mark->generation > latest->generation) {
		latest->generation = mark->generation;
		latest->is_target_primary =
		    primary == MARK_TARGET && mark->way != MARK_FORGOTTEN;
	}
}

static void read_cb(struct mark_read *r)
{
	struct look *l = r->data;

	weigh(&l->latest, &r->found.mark, r->side);
	weigh(&l->latest, &r->found.notice, mark_other(r->side));
	l->pending--;
}

static void give_up(struct sched_timer *timer)
{
	struct look *l = kv_container_of(timer, struct look, timer);

	mark_read_cancel(&l->reads[MARK_SOURCE]);
	mark_read_cancel(&l->reads[MARK_TARGET]);
}

static void read_both(struct look *l)
{
	for (enum mark_side side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		l->reads[side] = (struct mark_read){
		    .marks = &l->marks, .side = side, .cb = read_cb, .data = l};
		/* Files and folders have no marks. */
		if (!store_capabilities(l->marks.tree[side])->local_indexes &&
		    mark_read_start(&l->reads[side])) {
			l->pending++;
		}
	}
	l->timer.fire = give_up;
	sched_timer_start(l->loop.sched, &l->timer, PATIENCE_MS);
	while (l->pending > 0) {
		loop_turn(&l->loop);
	}
	sched_timer_stop(&l->timer);
	l->latest.handover =
	    l->reads[l->latest.is_target_primary ? MARK_TARGET : MARK_SOURCE]
		.found.handover;
	marks_release(&l->marks);
	for (enum mark_side side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		if (l->marks.store[side] != NULL) {
			store_close(l->marks.store[side], NULL, NULL);
		}
	}
}

struct latest_switch undelete_read_marks(const struct undelete *u,
					 const char *meta,
					 struct latest_switch saved)
{
	struct look l = {.registry = u->cli->registry, .latest = saved};
	char *globs[] = {u->globs[0], u->globs[1]};
	struct conf_route tree = {.include = globs,
				  .n_include = u->tree[0] == '/' ? 2 : 0};
	struct store *source = NULL, *target = NULL;

	if (store_name(l.registry, u->source, &source, NULL) == KV_OK &&
	    store_name(l.registry, u->target, &target, NULL) == KV_OK &&
	    loop_open(&l.loop, NULL) == KV_OK) {
		list_init(&l.dirs);
		l.marks = (struct marks){.route = u->route,
					 .meta = meta,
					 .conf = &tree,
					 .sched = l.loop.sched,
					 .all_dirs = &l.dirs,
					 .tree = {source, target},
					 .open = open_marks};
		read_both(&l);
		loop_close(&l.loop);
	}
	store_forget(source);
	store_forget(target);
	return l.latest;
}
