/* mark_scan.c: lets the scans of a directory share its requests.
 *
 *   mark_scan_start --> waiting --(a refresh begins)--> served --> cb
 */
#include "agent/write/marks/mark_scan.h"

#include <stdio.h>

#include "agent/write/marks/mark_listing.h"

/* Routes that are woken together begin their scans within this time. */
#define GATHER_MS 1

struct mark_dir {
	struct list link; /* in the process's list, as long as it has users */
	unsigned users;
	struct mark_listing listing;
	bool is_refreshing;
	struct list waiting, served; /* of struct mark_scan */
	struct sched_timer next;     /* begins a refresh */
};

const char *mark_meta(const char *setting)
{
	return setting == NULL ? CONF_META_DEFAULT : setting;
}

const char *mark_meta_leaf(const char *setting)
{
	return strrchr(mark_meta(setting), '/');
}

const char *mark_directory(enum mark_kind kind)
{
	return kind == MARK_PRIMARY ? "primary" : "notices";
}

/* ---- the refresh ---- */

static void begin_refresh(struct sched_timer *t)
{
	struct mark_dir *d = kv_container_of(t, struct mark_dir, next);

	PRE(!d->is_refreshing && !list_empty(&d->waiting));
	list_splice_back(&d->served, &d->waiting);
	d->is_refreshing = true;
	mark_listing_refresh(&d->listing);
}

/* Does what follows from the present scans and users. It may free `d`. */
static void step(struct mark_dir *d)
{
	if (d->is_refreshing) {
		if (list_empty(&d->served)) {
			mark_listing_cancel(&d->listing);
		}
	} else if (d->users == 0) {
		PRE(!sched_timer_running(&d->next));
		mark_listing_clear(&d->listing);
		kv_free(d);
	} else if (list_empty(&d->waiting)) {
		sched_timer_stop(&d->next);
	} else if (!sched_timer_running(&d->next)) {
		sched_timer_start(store_sched(d->listing.store), &d->next,
				  GATHER_MS);
	}
}

static void answer(struct mark_scan *s, const struct mark_listing *l)
{
	s->err = l->err;
	s->denied = l->denied;
	s->origin = l->origin;
	for (size_t i = 0; i < l->n; i++) {
		s->each(s, &l->marks[i]);
	}
	s->busy = false;
	s->cb(s);
}

static void refreshed_cb(struct mark_listing *l)
{
	struct mark_dir *d = kv_container_of(l, struct mark_dir, listing);
	struct list *first;

	while ((first = list_pop_front(&d->served)) != NULL) {
		answer(kv_container_of(first, struct mark_scan, link), l);
	}
	d->is_refreshing = false;
	step(d);
}

/* ---- directories ---- */

struct mark_dir *mark_dir_get(struct list *all, struct store *store,
			      const char *meta, enum mark_kind kind)
{
	char name[MARK_KEY_MAX];
	struct mark_dir *d;

	(void)snprintf(name, sizeof name, "%s/%s", mark_meta_leaf(meta),
		       mark_directory(kind));
	for (struct list *l = all->next; l != all; l = l->next) {
		d = kv_container_of(l, struct mark_dir, link);
		if (d->listing.store == store &&
		    strcmp(d->listing.dir, name) == 0) {
			d->users++;
			return d;
		}
	}
	d = kv_malloc(sizeof *d);
	*d = (struct mark_dir){
	    .users = 1,
	    .listing = {.store = store, .kind = kind, .cb = refreshed_cb},
	    .next.fire = begin_refresh};
	memcpy(d->listing.dir, name, sizeof name);
	list_init(&d->waiting);
	list_init(&d->served);
	list_init(&d->link);
	list_push_back(all, &d->link);
	return d;
}

void mark_dir_put(struct mark_dir *d)
{
	if (d != NULL && --d->users == 0) {
		PRE(list_empty(&d->waiting) && list_empty(&d->served));
		list_remove(&d->link);
		step(d);
	}
}

/* ---- scans ---- */

void mark_scan_start(struct mark_scan *s)
{
	s->kind = s->dir->listing.kind;
	s->busy = true;
	list_init(&s->link);
	list_push_back(&s->dir->waiting, &s->link);
	step(s->dir);
}

static void canceled_cb(struct sched_task *task)
{
	struct mark_scan *s = kv_container_of(task, struct mark_scan, canceled);

	(void)kv_fail(&s->err, KV_CANCELED, "canceled");
	s->busy = false;
	s->cb(s);
}

void mark_scan_cancel(struct mark_scan *s)
{
	if (s->busy) {
		list_remove(&s->link);
		s->canceled.run = canceled_cb;
		sched_post(store_sched(s->dir->listing.store), &s->canceled);
		step(s->dir);
	}
}
