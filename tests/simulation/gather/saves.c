/* saves.c: stands in for the files of saved values. A save takes time, and is
 * lost if the agent crashes meanwhile. */
#include "gather.h"

#define SAVE_MAX_MS 10

struct pending_save {
	struct sim_event event;
	struct replaced_request *request;
};

static void finish_save(struct sim_event *e)
{
	struct pending_save *save =
	    kv_container_of(e, struct pending_save, event);
	struct replaced_request *q = save->request;
	struct target_key *keys = the_gather.keys;

	kv_free(save);
	for (size_t i = 0; i < q->n; i++) {
		size_t k = key_number(q->pairs[i].key);
		struct slice value = {}, attrs;

		if (k < KEYS) {
			fake_split(keys[k].value, &value, &attrs);
		}
		if (k < KEYS && slice_eq(value, q->pairs[i].value)) {
			trace("saved: %s = %.*s", key_names[k],
			      VALUE_ARGS(keys[k].value));
			keys[k].is_saved = true;
		}
	}
	q->done(q);
}

bool __wrap_replaced_is_on(const struct replaced *r);

bool __wrap_replaced_is_on(const struct replaced *r KV_UNUSED)
{
	return true;
}

void __wrap_replaced_save(struct replaced *r, struct replaced_request *q);

void __wrap_replaced_save(struct replaced *r KV_UNUSED,
			  struct replaced_request *q)
{
	struct gather *g = &the_gather;
	struct pending_save *save = kv_calloc(1, sizeof *save);

	save->event.fire = finish_save;
	save->event.what = "save";
	save->request = q;
	sim_event_start(&g->sched, &save->event, true,
			sim_below(&g->rand, SAVE_MAX_MS));
}
