/* forecast.c: counts the keys that a copy would lose or change. forecast_text.c
 * puts the counts into words. */
#include "agent/read/forecast.h"

#include <stdio.h>

#include "agent/read/prefix/slashes.h"
#include "agent/rules/content.h"
#include "agent/rules/filter.h"
#include "store/internal/backup.h"
#include "store/internal/page_nodes.h"
#include "store/internal/prefix_key.h"
#include "store/internal/unreadable.h"

/* Where an API server keeps its objects by default. */
#define KUBERNETES_PREFIX "/registry"

static void closed_cb(void *ctx, struct slice path,
		      const struct outline_node *node)
{
	struct forecast *f = ctx;
	struct finding *counters = &f->seen[FINDING_COUNTERS_LOST];

	if (f->inventory != NULL) {
		inventory_add_node(f->inventory, path, node);
	}
	if (!outline_is_numbering(node)) {
		return;
	}
	counters->n++;
	if (node->counter > f->highest_counter) {
		f->highest_counter = node->counter;
		(void)slice_print(path, counters->example,
				  sizeof counters->example);
	}
}

struct forecast *forecast_new(const struct conf_route *conf,
			      const struct store *source,
			      const struct store *target,
			      enum forecast_purpose purpose)
{
	struct forecast *f = kv_calloc(1, sizeof *f);

	f->conf = conf;
	f->source = source;
	f->target = target;
	f->purpose = purpose;
	f->is_kubernetes =
	    strcmp(store_uri(source)->prefix, KUBERNETES_PREFIX) == 0;
	f->outline = (struct outline){.closed = closed_cb, .ctx = f};
	pattern_use_init(&f->patterns, conf);
	return f;
}

void forecast_free(struct forecast *f)
{
	if (f == NULL) {
		return;
	}
	pattern_use_free(&f->patterns);
	outline_free(&f->outline);
	arena_free(&f->scratch);
	arena_free(&f->ephemeral_arena);
	kv_free(f->entries);
	kv_free(f);
}

/* ---- the source ---- */

static void add_attribute(struct forecast *f, struct slice key, bool is_acl)
{
	if (f->inventory != NULL) {
		inventory_add(f->inventory,
			      is_acl ? INVENTORY_ACLS : INVENTORY_FLAGS, key, 0,
			      0);
	}
}

static void add_to_inventory(struct forecast *f, const struct store_pair *p)
{
	const struct store_caps *caps = store_capabilities(f->source);

	inventory_add(f->inventory, INVENTORY_VALUES, p->key, p->value.n, 0);
	inventory_add(f->inventory, INVENTORY_NAMES, p->key, p->key.n, 0);
	if (p->attrs.n > 0 && !slice_eq(p->attrs, caps->null_attrs) &&
	    !store_keeps_backups(f->source)) {
		add_attribute(f, p->key, caps->hierarchical);
	}
}

static bool is_renamed(struct forecast *f, struct slice key)
{
	enum mapping_mode mode;
	struct slice name;

	if (f->target == NULL || f->conf->escape != CONF_ESCAPE_PERCENT) {
		return false;
	}
	mode = mapping_choose(true, store_capabilities(f->source)->hierarchical,
			      store_capabilities(f->target)->hierarchical);
	arena_reset(&f->scratch);
	return mapping_to_target(mode, key, &f->scratch, &name, NULL) ==
		   KV_OK &&
	       !slice_eq(name, key);
}

bool forecast_is_unlisted(const struct conf_route *conf,
			  const struct store_node *node)
{
	return node->is_closed && !filter_pass(conf, node->key) &&
	       filter_wants_below(conf, node->key);
}

bool forecast_hides_wanted_keys(const struct conf_route *conf,
				const struct store *source)
{
	return conf->n_include == 0 && conf->n_exclude == 0 &&
	       store_why_hiding(source) != NULL;
}

bool forecast_is_kubernetes(const struct store_pair *pair)
{
	static const char magic[] = "k8s"; /* with its NUL */

	return slice_below(pair->key, slice_str(KUBERNETES_PREFIX)) ||
	       slice_starts(pair->value, slice_of(magic, sizeof magic));
}

static void add_pair(struct forecast *f, const struct store_pair *p)
{
	bool is_leased = p->leased || p->other_lease;

	pattern_use_add(&f->patterns, p->key, p->value);
	if (!filter_pass(f->conf, p->key)) {
		if (!filter_is_meta(f->conf, p->key)) {
			finding_add_key(&f->seen[FINDING_EXCLUDED], p->key);
		}
		return;
	}
	f->keys++;
	if (forecast_is_kubernetes(p)) {
		f->is_kubernetes = true;
	}
	outline_add_key(&f->outline, p->key, p->value.n, is_leased);
	if (f->inventory != NULL) {
		add_to_inventory(f, p);
	}
	if (is_leased) {
		finding_add_key(&f->seen[FINDING_LEASES], p->key);
	}
	if (!filter_skips(f->conf, p->leased) && is_renamed(f, p->key)) {
		finding_add_key(&f->seen[FINDING_RENAMED], p->key);
	}
	if (f->target != NULL && !f->conf->way_back &&
	    slashes_are_doubled(f->source, f->target, p->key)) {
		finding_add_key(&f->seen[FINDING_DOUBLED], p->key);
	}
}

static void add_node(struct forecast *f, const struct store_node *node)
{
	bool passes = filter_pass(f->conf, node->key);

	if (forecast_is_unlisted(f->conf, node)) {
		finding_add_key(&f->seen[FINDING_UNLISTED], node->key);
	}
	if (node->is_protected && passes) {
		add_attribute(f, node->key, true);
	}
	if (node->is_hidden && passes) {
		finding_add_key(&f->seen[FINDING_HIDDEN], node->key);
	}
	if (node->counter > 0 &&
	    (passes || filter_wants_below(f->conf, node->key))) {
		outline_add_counter(&f->outline, node->key, node->counter,
				    node->children);
	}
}

static void add_dropped(struct forecast *f, const struct store_dropped *k)
{
	struct state_dropped *dropped = &f->saved.dropped;

	if (!filter_pass(f->conf, k->key)) {
		return;
	}
	add_attribute(f, k->key, false);
	if (!filter_skips(f->conf, k->leased) && dropped->n++ == 0) {
		dropped->attr = k->attr;
		(void)slice_print(k->key, dropped->key, sizeof dropped->key);
	}
}

void forecast_add_page(struct forecast *f, const struct store_page *page)
{
	size_t i = 0;

	for (const struct store_node *node = page->nodes; node != NULL;
	     node = node->next) {
		while (i < page->n &&
		       slice_cmp(page->pairs[i].key, node->key) < 0) {
			add_pair(f, &page->pairs[i++]);
		}
		add_node(f, node);
	}
	while (i < page->n) {
		add_pair(f, &page->pairs[i++]);
	}
	for (const struct store_dropped *k = page->dropped; k != NULL;
	     k = k->next) {
		add_dropped(f, k);
	}
}

bool forecast_source_is_empty(const struct forecast *f)
{
	return f->keys + f->seen[FINDING_EXCLUDED].n == 0;
}

/* ---- both stores ---- */

/* Has the target no place for the value at the prefix, or does it hide that? */
static bool lacks_prefix_key(const struct forecast *f,
			     const struct merge_item *item)
{
	if (f->target == NULL ||
	    !slice_eq(item->key, slice_str(STORE_PREFIX_KEY))) {
		return false;
	}
	return item->cause == STATE_CAUSE_TARGET_HIDDEN ||
	       !store_holds_prefix_value(f->target);
}

static enum finding_kind kind_of_refusal(const struct forecast *f,
					 const struct merge_item *item)
{
	if (item->cause == STATE_CAUSE_OMITTED) {
		return FINDING_OMITTED;
	}
	if (lacks_prefix_key(f, item)) {
		return FINDING_PREFIX_VALUE;
	}
	if (item->cause != STATE_CAUSE_UNFIT) {
		return FINDING_UNREADABLE;
	}
	if (mapping_is_nameless(item->item_key) ||
	    store_check(f->target, item->key, 0, NULL) != KV_OK) {
		return FINDING_BAD_NAME;
	}
	return FINDING_TOO_LARGE;
}

static void add_refused(struct forecast *f, const struct merge_item *item)
{
	struct finding *found = &f->seen[kind_of_refusal(f, item)];

	finding_add_key(found, item->source_key);
	if (found->n == 1) {
		(void)snprintf(found->text, sizeof found->text, "%s",
			       item->refused);
	}
}

/* Would the key be the child of an ephemeral znode? */
static bool is_below_ephemeral(struct forecast *f,
			       const struct merge_item *item)
{
	if (item->target != NULL && item->target->other_lease &&
	    store_capabilities(f->target)->hierarchical) {
		arena_reset(&f->ephemeral_arena);
		f->ephemeral = slice_dup(&f->ephemeral_arena, item->key);
	}
	return f->ephemeral.n > 0 && slice_below(item->key, f->ephemeral);
}

static enum finding_kind kind_of_difference(const struct forecast *f,
					    const struct store_pair *target)
{
	bool is_spared = target->other_lease && !store_has_leases(f->source) &&
			 f->conf->conflict == CONF_SOURCE_WINS;

	return is_spared ? FINDING_OCCUPIED : FINDING_CONFLICT;
}

static bool is_at_target(const struct store_pair *source,
			 const struct store_pair *target)
{
	if (source == NULL || target == NULL) {
		return false;
	}
	return !source->unreadable && !target->unreadable &&
	       content_eq(content_of_pair(source), content_of_pair(target));
}

/* A store keeps revisions and the like beside each key, and its pages are
 * seldom full. So it takes about twice its data. */
static uint64_t space_for(const struct forecast *f,
			  const struct merge_item *item)
{
	const uint64_t overhead = 64;
	uint64_t name = store_uri(f->target)->prefix_n + item->key.n;

	return 2 *
	       (overhead + name + content_size(content_of_pair(item->source)));
}

void forecast_add_item(struct forecast *f, const struct merge_item *item)
{
	const struct store_pair *source = item->source, *target = item->target;
	bool is_equal = is_at_target(source, target);

	if (source != NULL && item->refused != NULL && !is_equal) {
		add_refused(f, item);
	} else if (source != NULL && f->target != NULL && !is_equal) {
		f->space += space_for(f, item);
	}
	if (is_below_ephemeral(f, item) && source != NULL) {
		finding_add_key(&f->seen[FINDING_OCCUPIED], item->key);
	}
	if (target == NULL || item->outside) {
		return;
	}
	f->at_target++;
	if (is_equal) {
		f->equal++;
	} else if (item->row != NULL || item->may_exist || target->directory) {
		/* It is no value of another client, as far as is known. */
	} else if (source == NULL) {
		finding_add_key(&f->seen[FINDING_FOREIGN], item->key);
	} else if (item->refused == NULL) {
		finding_add_key(&f->seen[kind_of_difference(f, target)],
				item->key);
	}
}
