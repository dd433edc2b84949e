/* cutover_counters.c: raises ZooKeeper's counters of sequential names at the
 * store that becomes primary. */
#include <inttypes.h>

#include "agent/cutover/cutover_int.h"
#include "store/base/text/shown.h"

/* It outlives a cutover that is aborted, as raising may take long. */
struct cutover_raise {
	struct route_raise raise;
	struct cutover *cutover; /* NULL: nobody waits any more */
};

/* Does not wait any more until the counters are raised. */
static void leave_raise(void *ctx)
{
	struct cutover_counters *counters = ctx;

	counters->raise->cutover = NULL;
	counters->raise = NULL;
	(void)scope_end(&counters->raising);
}

void cutover_reset_counters(struct cutover *c)
{
	if (c->counters.raise != NULL) {
		leave_raise(&c->counters);
	}
	c->counters.raised = false;
}

static void describe_behind(struct cutover *c, const struct route_raise *raise)
{
	bool is_accepted = c->live->conf.counters == CONF_COUNTERS_DROP;
	enum finding_kind kind =
	    is_accepted ? FINDING_COUNTERS_LOST : FINDING_COUNTERS;
	struct finding *f = &c->st.found[kind];
	const struct store_behind *b = raise->behind;
	char *why;

	*f = (struct finding){0};
	if (raise->n_behind == 0) {
		return;
	}
	why = is_accepted ? kv_strdup("`counters: drop` accepts that")
			  : raising_explain(b->wanted - b->next, b->refused);
	finding_add_key(f, b->key);
	cutover_find(
	    c, kind, raise->n_behind,
	    "%" PRIu64 " %s of sequential names %s behind, such as that of %s "
	    "at %" PRIu64 " instead of %" PRIu64
	    ", so numbers would be given out twice: %s",
	    raise->n_behind, plural(raise->n_behind, "counter", "counters"),
	    plural(raise->n_behind, "stays", "stay"), f->example, b->next,
	    b->wanted, why);
	kv_free(why);
}

void cutover_list_behind(struct cutover *c, const struct store_behind *behind,
			 uint64_t n)
{
	cutover_clear_keys(&c->st.behind);
	for (size_t i = 0; i < n && i < CUTOVER_LISTED; i++) {
		cutover_add_key(&c->st.behind, behind[i].key, NULL);
	}
	c->st.behind.n = n;
}

static void take_result(struct cutover *c, const struct route_raise *raise)
{
	c->counters.raised = raise->err.status == KV_OK;
	c->counters.no_ttl = raise->no_ttl;
	cutover_list_behind(c, raise->behind, raise->n_behind);
	if (c->live != NULL) {
		describe_behind(c, raise);
	}
	if (!c->counters.raised) {
		cutover_abort(
		    c, CUTOVER_FAILED,
		    "the counters of sequential names cannot be raised: %s",
		    raise->err.text);
	}
}

static void raised_cb(struct route_raise *raise)
{
	struct cutover_raise *r =
	    kv_container_of(raise, struct cutover_raise, raise);
	struct cutover *c = r->cutover;

	if (c != NULL) {
		leave_raise(&c->counters);
		take_result(c, raise);
	}
	kv_free(r);
}

static int begin_raise(struct cutover *c, struct kv_err *err)
{
	const struct agent_cut *cut = agent_find_cut(c->agent, c->name);
	struct cutover_raise *r = kv_calloc(1, sizeof *r);
	int status;

	r->raise.done = raised_cb;
	r->raise.dry_run = c->st.order.dry_run;
	r->raise.since = cut == NULL ? 0 : cut->row.source_index;
	r->cutover = c;
	status = route_raise_counters(c->live->route, &r->raise, err);
	if (status != KV_OK) {
		kv_free(r);
		return status;
	}
	c->counters.raise = r;
	scope_begin(&c->scope, &c->counters.raising, leave_raise, &c->counters);
	return KV_OK;
}

enum cutover_result cutover_check_counters(struct cutover *c)
{
	bool is_look = c->st.step == CUTOVER_LOOK;
	struct kv_err err = {0};

	if (!c->counters.raised && c->counters.raise == NULL) {
		int status = begin_raise(c, &err);

		if (status == KV_OK) {
			return CUTOVER_WAIT;
		}
		c->counters.raised = status == KV_CALL_NOT_SUPPORTED;
		if (!c->counters.raised && is_look) {
			return cutover_abort(c, CUTOVER_FAILED, "%s", err.text);
		}
	}
	if (c->counters.raised) {
		return CUTOVER_PROCEED;
	}
	/* DRAIN waits for them, or tries again, until the timeout. */
	return !is_look && cutover_is_late(c) ? cutover_abort_late(c)
					      : CUTOVER_WAIT;
}
