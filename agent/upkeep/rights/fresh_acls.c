/* fresh_acls.c: looks again at the znodes that were created open. */
#include "agent/upkeep/rights/fresh_acls.h"

#include "agent/write/reread.h"

#define SOON_MS 2000
#define LATER_MS 60000

/* Returns the batch, which is made for the first key. */
static struct batch *add_reread(struct route_env *env, struct batch *b,
				struct slice key)
{
	if (b == nullptr) {
		b = batch_new(sched_now(env->sched));
	}
	reread_add(b, key, key, 0);
	return b;
}

static void compare_stamps(struct fresh_look *look)
{
	struct batch *changed = nullptr;

	for (size_t i = 0; i < look->due.n; i++) {
		const struct store_parent *was = &look->due.items[i];
		const struct store_pair *now =
		    named_find(&look->read, was->key);

		if (now != nullptr && now->acl_stamp != was->acl_stamp) {
			changed = add_reread(look->u->env, changed, was->key);
		} else if (now != nullptr && look->next != nullptr &&
			   look->next->list.n < ENV_FRESH_MAX) {
			parent_set_add(look->next, was);
		}
	}
	(void)reread_hand_over(look->u->env, changed);
}

static void read_cb(struct named *read)
{
	struct fresh_look *look = read->data;

	if (scope_end(&look->reading) && read->page != nullptr) {
		compare_stamps(look);
	}
	named_free(read);
	store_parents_free(&look->due);
	scope_wake(look->u->run);
}

static void cancel_read(void *ctx)
{
	named_cancel(ctx);
}

static void begin_read(void *ctx)
{
	struct fresh_look *look = ctx;

	look->read = (struct named){.store = look->u->env->source,
				    .names_only = true,
				    .cb = read_cb,
				    .data = look};
	for (size_t i = 0; i < look->due.n; i++) {
		named_add(&look->read, look->due.items[i].key);
	}
	scope_begin(look->u->run, &look->reading, cancel_read, &look->read);
	named_start(&look->read);
}

static void step_look(struct fresh_look *look)
{
	if (!upkeep_may_work(look->u) || scope_is_pending(&look->reading) ||
	    scope_timer_running(&look->timer)) {
		return;
	}
	if (look->due.n == 0 && look->waiting->list.n > 0) {
		look->due = parent_set_take(look->waiting);
	}
	if (look->due.n > 0) {
		scope_timer_start(look->u->run, &look->timer, look->delay_ms,
				  begin_read, look);
	}
}

void fresh_acls_step(struct fresh_acls *f)
{
	step_look(&f->soon);
	step_look(&f->later);
}

void fresh_acls_init(struct fresh_acls *f, struct upkeep *u)
{
	f->soon = (struct fresh_look){.u = u,
				      .delay_ms = SOON_MS,
				      .waiting = &u->env->fresh,
				      .next = &f->seen_once};
	f->later = (struct fresh_look){
	    .u = u, .delay_ms = LATER_MS, .waiting = &f->seen_once};
}

void fresh_acls_clear(struct fresh_acls *f)
{
	store_parents_free(&f->soon.due);
	store_parents_free(&f->later.due);
	parent_set_clear(&f->seen_once);
}
