/* former_filters.c: which keys a reverse route has left out until now. */
#include "agent/context/former_filters.h"

#include "agent/context/position.h"
#include "agent/rules/filter.h"

struct conf_route *former_filters_add(struct former_filters *f)
{
	mem_grow((void **)&f->confs, &f->cap, f->n + 1, sizeof *f->confs);
	f->confs[f->n] = (struct conf_route){0};
	return &f->confs[f->n++];
}

void former_filters_begin(struct route_env *env, uint64_t source_index)
{
	const struct former_filters *f = &env->former_filters;

	if ((f->n > 0 || f->is_first) && env->pos.cp.widened_at == 0) {
		position_set_widened_at(env, source_index);
	}
}

bool former_filters_left_out(const struct route_env *env,
			     const struct store_pair *source,
			     struct key_past past, bool has_new_store)
{
	const struct former_filters *f = &env->former_filters;
	uint64_t widened_at = env->pos.cp.widened_at;

	if (!has_new_store && widened_at != 0 && source->index > widened_at) {
		return false;
	}
	if (past.has_copy) {
		return past.has_stayed && past.copy_predates_switch;
	}
	for (size_t i = 0; i < f->n; i++) {
		if (!filter_pass(&f->confs[i], source->key)) {
			return past.has_stayed || env->conf->way_back;
		}
	}
	return past.has_stayed && f->is_first;
}

void former_filters_clear(struct former_filters *f)
{
	for (size_t i = 0; i < f->n; i++) {
		conf_route_clear(&f->confs[i]);
	}
	kv_free(f->confs);
	*f = (struct former_filters){0};
}
