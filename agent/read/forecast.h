/* forecast.h: turns what a command reads into findings (rules/findings.h).
 *
 *   pages of the source ---> forecast_add_page --.
 *   keys of both stores ---> forecast_add_item --+--> forecast_finish
 *   settings, and what the state has saved ------'
 *
 * A cutover gives it no items, as its route already knows what has arrived. A
 * failover has pages only if the old store still works. */
#ifndef KV_FORECAST_H
#define KV_FORECAST_H

#include "agent/read/merge/merge.h"
#include "agent/rules/findings.h"
#include "agent/rules/inventory.h"
#include "agent/rules/pattern_use.h"

enum forecast_purpose { FORECAST_COPY, FORECAST_CUTOVER, FORECAST_FAILOVER };

/* What a route also keeps in its state. */
struct forecast_saved {
	struct state_dropped dropped;
	uint64_t left_out; /* see left_out.h */
	char left_out_text[KV_ERR_TEXT_MAX];
};

struct forecast_entry {
	enum finding_kind kind;
	bool fails; /* keys would not arrive, though no setting leaves them out
		     */
	struct finding finding;
};

struct forecast {
	const struct conf_route *conf;
	const struct store *source;
	const struct store *target; /* NULL: only the source is described */
	enum forecast_purpose purpose;
	/* The owner may set these. */
	struct inventory *inventory;
	struct forecast_saved saved;
	char space_warning[KV_ERR_TEXT_MAX]; /* see space_judge() */
	bool has_all_pages; /* of a failover: it has read the whole source */
	bool is_kubernetes; /* the tree is that of an API server */

	/* Counts and examples. Some have the store's reason as their text. */
	struct finding seen[FINDING_KINDS];
	uint64_t keys; /* that pass the filters */
	uint64_t at_target,
	    equal; /* keys there, and those with the source's value */
	uint64_t
	    space; /* about how many bytes a copy would add to the target */
	uint64_t highest_counter;
	struct pattern_use patterns;
	struct outline outline;
	struct arena scratch;
	/* The last ephemeral znode of the target. */
	struct slice ephemeral;
	struct arena ephemeral_arena;

	/* The result. Entries of one kind are adjacent. */
	struct forecast_entry *entries;
	size_t n_entries, cap_entries;
};

/* The arguments must last until forecast_finish(). For a failover, the stores
 * may be those of store_name(). */
struct forecast *forecast_new(const struct conf_route *conf,
			      const struct store *source,
			      const struct store *target,
			      enum forecast_purpose purpose) KV_MUSTCHECK;
/* NULL is allowed. */
void forecast_free(struct forecast *f);

/* The pages must be read with values, and for an inventory with ACLs. */
void forecast_add_page(struct forecast *f, const struct store_page *page);
void forecast_add_item(struct forecast *f, const struct merge_item *item);
bool forecast_source_is_empty(const struct forecast *f);
/* Fills `entries`. */
void forecast_finish(struct forecast *f);
bool forecast_fails(const struct forecast *f);

/* Is the znode outside of the filters, but hides keys that they ask for? */
bool forecast_is_unlisted(const struct conf_route *conf,
			  const struct store_node *node);
/* Does the source hide keys without naming them (store_why_hiding), and does
 * the route want every key that could be among them? */
bool forecast_hides_wanted_keys(const struct conf_route *conf,
				const struct store *source);
bool forecast_is_kubernetes(const struct store_pair *pair);
/* Sets the finding about clients that move between the stores, and remember an
 * etcd revision or a zxid. The indexes are those of the stores; 0: unknown. */
void forecast_revision(const struct forecast *f, uint64_t old_index,
		       uint64_t new_index, struct finding *out);

#endif /* KV_FORECAST_H */
