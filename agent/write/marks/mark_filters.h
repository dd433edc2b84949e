/* mark_filters.h: the filters that a switch was made with. Keys that they left
 * out have not moved, whatever the route's name and filters are today. */
#ifndef KV_MARK_FILTERS_H
#define KV_MARK_FILTERS_H

#include <jansson.h>

#include "agent/rules/switch/mark.h"

/* Those of the last mark that a store has shown. All zero: there was none. */
struct mark_filters {
	uint64_t generation, time_ms, index; /* of that mark */
	struct conf_route conf;		     /* has no other settings */
	struct arena arena;
};

/* Takes them from the stored value of `mark`. */
void mark_filters_take(struct mark_filters *f, const struct mark *mark,
		       struct slice value);
void mark_filters_clear(struct mark_filters *f);

/* The member "filters" for `mark`, or NULL if it needs none. A mark that
 * repeats the switch of `f` keeps its filters; any other gets those of `conf`,
 * which may be NULL. `other` is of the other store. */
json_t *mark_filters_format(const struct mark_filters *f,
			    const struct mark_filters *other,
			    const struct mark *mark,
			    const struct conf_route *conf);

#endif /* KV_MARK_FILTERS_H */
