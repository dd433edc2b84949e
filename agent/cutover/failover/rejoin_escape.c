/* rejoin_escape.c: refuses a rejoin if `escape: percent` was added after the
 * switch, and would change the names of znodes in the old store.
 *
 * Without the setting, a znode such as a%3Ab was copied under that name. With
 * it, the key would be copied back as a%253Ab. Applications that return to the
 * old store would then read the outdated value of a%3Ab. */
#include <inttypes.h>

#include "agent/cutover/cutover_int.h"
#include "agent/rules/filter.h"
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

void rejoin_count_unescaped(struct cutover *c, struct slice key)
{
	const struct conf_route *conf = &c->live->conf;

	if (conf->escape == CONF_ESCAPE_PERCENT && filter_pass(conf, key) &&
	    !can_be_decoded(key)) {
		c->escape.unescaped_names++;
	}
}

enum cutover_result rejoin_check_escape(struct cutover *c)
{
	const struct cutover_former *f = &c->former;
	uint64_t n = c->escape.unescaped_names;
	bool is_newly_escaped =
	    f->ran_without_escape && f->mapping == MAPPING_DECODE;

	if (!is_newly_escaped || n == 0 || c->st.order.force) {
		return CUTOVER_PROCEED;
	}
	return cutover_abort(
	    c, CUTOVER_ABORTED,
	    "`escape: percent` was added after the switch, so %" PRIu64
	    " %s with %% in the name would no longer be updated. Remove the "
	    "setting, and rename or exclude the keys that ZooKeeper cannot "
	    "hold. To rejoin anyway, add --force",
	    n, plural(n, "znode", "znodes"));
}
