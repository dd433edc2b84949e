/* cutover_former.c: what did the route that last read the old store fail to
 * copy? A rejoin and the switch back ask its state, if that is still there. */
#include <inttypes.h>

#include "agent/cutover/cutover_int.h"
#include "agent/route/identity/fingerprint.h"
#include "agent/rules/filter.h"
#include "state/summary.h"
#include "store/base/text/shown.h"

static bool can_be_decoded(struct slice name)
{
	struct arena arena = {0};
	struct slice key;
	int status =
	    mapping_to_target(MAPPING_DECODE, name, &arena, &key, NULL);

	arena_free(&arena);
	return status == KV_OK;
}

void cutover_note_old_key(struct cutover *c, const struct store_pair *old)
{
	const struct conf_route *conf = &c->live->conf;

	unfit_note(&c->former.unfit, old);
	if (conf->escape == CONF_ESCAPE_PERCENT &&
	    filter_pass(conf, old->key) && !can_be_decoded(old->key)) {
		c->former.unescaped_names++;
	}
}

static void load_work(void *ctx)
{
	struct cutover *c = ctx;
	struct cutover_former *f = &c->former;
	struct state *st = c->agent->state;
	struct kv_err *err = &c->job_err;
	struct state_summary *s = NULL;
	struct arena arena = {0};

	err->status = state_summary_of(st, f->name, &arena, &s, err);
	if (err->status == KV_OK && s != NULL) {
		f->dropped = s->checkpoint.dropped;
		f->ran_without_escape =
		    s->keys > 0 && !fingerprint_escapes(s->stores);
		err->status =
		    unfit_load(&f->unfit, st, f->name, f->mapping, err);
	}
	arena_free(&arena);
}

static bool is_zookeeper(const struct cutover *c, const char *uri)
{
	struct store *named = NULL;
	bool is =
	    store_name(c->agent->p.registry, uri, &named, NULL) == KV_OK &&
	    strcmp(store_backend(named), "zookeeper") == 0;

	store_forget(named);
	return is;
}

void cutover_begin_former(struct cutover *c)
{
	bool rejoins = c->st.order.kind == CUTOVER_REJOIN;
	bool escapes, old_is_path, new_is_path;
	struct kv_err err = {0};
	struct conf_route next;

	if (!rejoins && !c->st.order.back) {
		return;
	}
	if (cutover_next_conf(c, &next, &err) != KV_OK) {
		cutover_fail(c, &err);
		return;
	}
	escapes = next.escape == CONF_ESCAPE_PERCENT;
	old_is_path = is_zookeeper(c, rejoins ? next.target : next.source);
	new_is_path = is_zookeeper(c, rejoins ? next.source : next.target);
	conf_route_clear(&next);
	c->former.name = rejoins ? c->st.from : c->st.to;
	c->former.mapping = mapping_choose(escapes, old_is_path, new_is_path);
	cutover_begin_job(c, load_work);
}

/* A znode such as a%3Ab was copied under that name, but would now be copied
 * back as a%253Ab. Applications that return would read its outdated value. */
enum cutover_result rejoin_check_escape(struct cutover *c)
{
	const struct cutover_former *f = &c->former;
	bool is_newly_escaped =
	    f->ran_without_escape && f->mapping == MAPPING_DECODE;

	if (!is_newly_escaped || f->unescaped_names == 0 || c->st.order.force) {
		return CUTOVER_PROCEED;
	}
	return cutover_abort(
	    c, CUTOVER_ABORTED,
	    "`escape: percent` was added after the switch, so %" PRIu64
	    " %s with %% in the name would no longer be updated. Remove the "
	    "setting, and rename or exclude the keys that ZooKeeper cannot "
	    "hold. To rejoin anyway, add --force",
	    f->unescaped_names, plural(f->unescaped_names, "znode", "znodes"));
}

void cutover_describe_unfit(struct cutover *c)
{
	bool rejoins = c->st.order.kind == CUTOVER_REJOIN;
	const char *holder =
	    rejoins ? cutover_old_label(&c->st) : cutover_new_label(&c->st);
	const char *other =
	    rejoins ? cutover_new_label(&c->st) : cutover_old_label(&c->st);
	struct finding *found = &c->st.found[FINDING_UNFIT];
	struct cutover_keys keys = {0};
	char names[KV_ERR_TEXT_MAX];

	*found = (struct finding){0};
	cutover_take_keys(&c->adopt->kept, &keys);
	if (keys.n > 0) {
		finding_add_key(found, keys.key[0]);
		cutover_find(
		    c, FINDING_UNFIT, keys.n,
		    "%s could not hold %" PRIu64
		    " %s, such as %s: %s at %s, which has the only copy",
		    other, keys.n, plural(keys.n, "value", "values"),
		    cutover_name_keys(&keys, names, sizeof names),
		    plural(keys.n, "it stays", "they stay"), holder);
	}
	cutover_clear_keys(&keys);
}
