/* env_counters.h: what a route learns about the counters of sequential names at
 * its source. agent/upkeep/parents/counters.h raises the target's.
 *
 *   a listing of the source --> parents whose copy may be behind
 *   a listing, or the watch --> witnesses
 *
 * A copy's counter grows with each child that the route creates. So it can only
 * be behind if the original has lost children, or the route leaves some out.
 *
 * The witnesses are the parents whose children have changed last. They are in
 * the checkpoint. If one has a lower counter than before, the source was
 * restored, even if all of its keys are the same. */
#ifndef KV_ENV_COUNTERS_H
#define KV_ENV_COUNTERS_H

#include "agent/context/keys/parent_set.h"
#include "conf/conf.h"
#include "state/state.h"

struct route_env;

struct env_counters {
	struct parent_set found;
	struct parent_set created;  /* outside of a listing */
	uint64_t first_at, last_at; /* the source's index during that listing */
	bool is_complete;	    /* a listing of the whole tree has ended */
	/* Regular listings skip the parents that have not changed since. */
	uint64_t checked_to;
	/* The witnesses from before the present watch or listing began. */
	struct state_witness earlier[STATE_WITNESSES];
	char went_back[SLICE_PRINT_MAX]; /* the key of such a parent, or "" */
};

/* Does a route with this setting raise counters to those of its source? */
bool counters_are_kept(const struct conf_route *conf,
		       const struct store *source, const struct store *target);
bool env_keeps_counters(const struct route_env *env);

/* Notes a parent whose children have changed. */
void env_add_witness(struct route_env *env, const struct store_parent *parent);
/* Call this when the source may have been restored unseen. */
void env_recall_witnesses(struct route_env *env);
/* The source has another history, and a person or a setting has accepted it. */
void env_forget_witnesses(struct route_env *env);

/* See env_note_parents(). */
void env_note_counters(struct route_env *env, const struct store_page *page);
/* A listing of the target shows this copy of the source's key. */
void env_note_copy(struct route_env *env, struct slice source_key,
		   const struct store_pair *copy);
/* The route has created the copy of a key whose counter it has read, or 0. */
void env_note_new_parent(struct route_env *env, struct slice source_key,
			 uint64_t counter);
/* Notes a parent that the watch has reported. False: its copy cannot be behind.
 * It sets parent->is_bare if no key would create that copy. */
bool env_may_be_behind(struct route_env *env, struct store_parent *parent);

/* Does the option `data` make some parents no keys? */
bool env_hides_empty_znodes(const struct route_env *env);
/* Returns the key of a sequential child, to ask the filters. Free it. */
char *counters_example_child(struct slice key);
/* Might the route copy a child of this parent? */
bool counters_may_matter(const struct conf_route *conf, struct slice key);

#endif /* KV_ENV_COUNTERS_H */
