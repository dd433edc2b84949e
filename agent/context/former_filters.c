/* former_filters.c: which keys a reverse route has left out until now. */
#include "agent/context/former_filters.h"

#include "agent/rules/filter.h"
#include "store/store_ops.h"

void former_filters_begin(struct former_filters *f, uint64_t source_index)
{
	if (f->widened_at == 0) {
		f->widened_at = source_index;
	}
}

bool former_filters_left_out(const struct former_filters *f,
			     const struct store_pair *source,
			     bool has_new_store)
{
	if (!filter_pass(&f->conf, source->key)) {
		return has_new_store || f->widened_at == 0 ||
		       source->index <= f->widened_at;
	}
	/* A restore also brings back old keys whose rows are gone. And no
	 * filter applies to the prefix's own value. */
	if (has_new_store || store_is_prefix_key(source->key)) {
		return false;
	}
	return f->passed_index != 0 && source->index <= f->passed_index;
}

void former_filters_clear(struct former_filters *f)
{
	conf_route_clear(&f->conf);
	f->widened_at = 0;
	f->passed_index = 0;
}
