/* dropped.c: counts the source's keys that have Flags which the route does not
 * copy. */
#include "agent/context/dropped.h"

#include <inttypes.h>
#include <stdio.h>

#include "agent/context/env.h"
#include "agent/context/position.h"
#include "agent/context/text/topic.h"
#include "agent/rules/filter.h"
#include "store/base/log.h"

/* How many keys are remembered. */
#define KNOWN_MAX 4096

void dropped_free(struct dropped *d)
{
	key_table_clear(&d->keys);
}

void dropped_begin(struct dropped *d)
{
	dropped_free(d);
	*d = (struct dropped){.env = d->env, .begun = true};
	*position_edit_dropped(d->env) =
	    (struct state_dropped){.counted = true};
}

static bool counts(const void *is_dropped, const void *ctx KV_UNUSED)
{
	return is_dropped != NULL && *(const bool *)is_dropped;
}

/* Adds the key to the known ones, or removes it. False: it cannot be added. */
static bool remember(struct dropped *d, struct slice key, bool drops)
{
	bool *is_dropped;

	if (counts(key_table_find(&d->keys, key), NULL) == drops) {
		return true;
	}
	if (drops && d->known == KNOWN_MAX) {
		return false;
	}
	is_dropped = key_table_add_pruning(&d->keys, key, counts, NULL);
	*is_dropped = drops;
	d->known = drops ? d->known + 1 : d->known - 1;
	return true;
}

static void note(struct dropped *d, const struct store_dropped *k, bool scan)
{
	struct state_dropped *sum = position_edit_dropped(d->env);
	bool drops = k->attr != STORE_ATTR_NONE &&
		     !filter_skips(d->env->conf, k->leased);

	if ((!drops && sum->n == 0) || !filter_pass(d->env->conf, k->key)) {
		return;
	}
	if (!d->begun) {
		/* After a restart, the example is the only known key. */
		d->begun = true;
		(void)remember(d, slice_str(sum->key), sum->n > 0);
		d->others = sum->n - d->known;
	}
	if (drops && !scan && d->others > 0) {
		sum->at_least |=
		    !counts(key_table_find(&d->keys, k->key), NULL);
	} else if (!remember(d, k->key, drops)) {
		d->others++;
	}
	/* A change gives a newer example, which is more likely to exist. */
	if (drops && (sum->n == 0 || !scan)) {
		sum->attr = k->attr;
		(void)slice_print(k->key, sum->key, sizeof sum->key);
	}
	sum->n = d->known + d->others;
}

void dropped_note_page(struct dropped *d, const struct store_page *page,
		       bool scan)
{
	for (const struct store_dropped *k = page->dropped; k != NULL;
	     k = k->next) {
		note(d, k, scan);
	}
}

void dropped_note_batch(struct dropped *d, const struct store_batch *b)
{
	bool none = d->env->pos.cp.dropped.n == 0;

	for (size_t i = 0; i < b->n; i++) {
		const struct store_change *c = &b->changes[i];
		struct store_dropped k = {
		    .key = c->key, .attr = c->dropped, .leased = c->leased};

		note(d, &k, false);
	}
	if (none) {
		dropped_log(d);
	}
}

bool dropped_lacks_flags(const struct store *source)
{
	return strcmp(store_backend(source), "consul") == 0 &&
	       !store_carries_attrs(source);
}

void dropped_log(const struct dropped *d)
{
	char text[KV_ERR_TEXT_MAX];

	if (dropped_text(&d->env->pos.cp.dropped, text, sizeof text) != NULL) {
		LOG_OUTCOME("attributes are dropped",
			    LOG_S("route", d->env->conf->name),
			    LOG_U("keys", d->env->pos.cp.dropped.n),
			    LOG_S("reason", text));
	}
}

const char *dropped_text(const struct state_dropped *d, char *text, size_t cap)
{
	if (d->n == 0) {
		return NULL;
	}
	(void)snprintf(
	    text, cap,
	    "the target drops the Flags of %s%" PRIu64
	    " %s, for example %s: only "
	    "another Consul, or an SQLite file with attributes=keep, keeps "
	    "Flags, and the locks of Vault and `consul lock` fail without them",
	    d->at_least ? "at least " : "", d->n, d->n == 1 ? "key" : "keys",
	    d->key);
	return text;
}
