/* marks_check.c: finds out whether a route may write, and says why not.
 *
 *   read the target --> read the source, if it matters --> direction() --> cb
 */
#include <stdio.h>

#include "agent/context/counts.h"
#include "agent/write/marks/mark_format.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/time_text.h"

#define NOTHING "nothing is written: "
#define CAUSE_MIN 120 /* bytes of a refusal before its remedy */

bool marks_are_fresh(const struct marks *m)
{
	if (m->clear_ms == 0) {
		return false;
	}
	return m->is_denied ||
	       sched_now(m->sched) - m->clear_ms < MARKS_TRUST_MS;
}

/* ---- refusals ---- */

/* The key of a mark or notice, from the store's root. For kv_free. */
static char *whole_key(const struct marks *m, const struct mark *mark)
{
	const char *meta = mark_meta(m->meta);
	char printed[MARK_KEY_MAX];

	return kv_asprintf(
	    "%.*s%s", (int)(mark_meta_leaf(m->meta) - meta), meta,
	    slice_print(slice_str(mark->key), printed, sizeof printed));
}

/* The command that removes a mark or notice, for kv_free. */
static char *delete_command(const struct marks *m, enum mark_side side,
			    const struct mark *mark)
{
	char uri_word[KV_ERR_TEXT_MAX], key_word[KV_ERR_TEXT_MAX];
	char *uri = marks_uri(m->tree[side], m->meta);
	char *command =
	    kv_asprintf("kvmirror store delete %s %s",
			shell_word(uri, uri_word, sizeof uri_word),
			shell_word(mark->key, key_word, sizeof key_word));

	kv_free(uri);
	return command;
}

void marks_refuse_unknown(const struct marks *m, enum mark_side side,
			  const struct mark *mark, struct kv_err *err)
{
	char *key = whole_key(m, mark);
	char *command = delete_command(m, side, mark);

	(void)kv_fail(err, KV_BAD_ARGUMENT,
		      "%s is damaged or from a newer kvmirror, and may say "
		      "which store is primary; upgrade, or make sure of the "
		      "direction and run %s",
		      key, command);
	kv_free(key);
	kv_free(command);
}

/* Where it says that the target is primary, for kv_free. */
static char *origin_of(const struct marks *m, const struct mark *mark)
{
	char *key, *text;

	if (mark->key[0] == '\0') {
		return kv_strdup("the state file");
	}
	key = whole_key(m, mark);
	text = kv_asprintf("%s %s (%s)",
			   mark->kind == MARK_NOTICE ? "the source's record"
						     : "its mark",
			   key, mark->by);
	kv_free(key);
	return text;
}

/* --forget does not remove the mark of other trees. */
static char *remedy_for(const struct marks_check *c, const struct mark *mark)
{
	const struct marks *m = c->marks;
	bool is_near = mark == &c->reads[MARK_TARGET].found.near;

	if (is_near && !mark->is_inner && m->route[0] != '\0') {
		return kv_asprintf(
		    "it covers this tree too. If this tree's applications "
		    "have not moved, switch that route back and --forget it; "
		    "otherwise run kvmirror failover %s%s --force%s",
		    ROUTE_WORD(m->route), m->is_way_back ? " --back" : "",
		    suggest_switch_options());
	}
	if (is_near) {
		return kv_strdup("that mark is of a route with other prefixes: "
				 "exclude its tree, or switch that route back");
	}
	return kv_asprintf("only if that was a rehearsal, undo it with "
			   "kvmirror %s %s --forget%s",
			   mark->way == MARK_WAITING ? "failover" : "cutover",
			   m->route[0] == '\0' ? "ROUTE" : ROUTE_WORD(m->route),
			   m->route[0] == '\0' ? "" : suggest_switch_options());
}

static void refuse_cut(struct marks_check *c, const struct mark *mark)
{
	const struct marks *m = c->marks;
	char *origin = origin_of(m, mark);
	char *remedy = remedy_for(c, mark);
	char when[TIME_TEXT_MAX];
	char *cause = kv_asprintf(
	    NOTHING "%.90s has been primary since %s, according to %.170s",
	    store_uri(m->tree[MARK_TARGET])->shown,
	    time_text(mark->time_ms, when), origin);
	/* The remedy ends with a command, which must not be cut short. */
	int room = KV_ERR_TEXT_MAX - (int)sizeof "; " - (int)strlen(remedy);

	(void)kv_fail(&c->err, KV_BAD_ARGUMENT, "%.*s; %s",
		      KV_MAX(room, CAUSE_MIN), cause, remedy);
	kv_free(cause);
	kv_free(origin);
	kv_free(remedy);
}

static void refuse(struct marks_check *c, const struct direction_out *out)
{
	const struct marks *m = c->marks;
	const struct mark *mark = out->newest;

	switch (out->flow) {
	case DIRECTION_UNDECIDED:
		(void)kv_fail(&c->err, KV_NOT_REACHABLE,
			      NOTHING
			      "a cutover of several routes has not ended, and "
			      "the primary mark of route %s decides whether it "
			      "has switched. An agent needs that route in its "
			      "configuration, and must reach its stores",
			      mark->first);
		break;
	case DIRECTION_AWAITS_REJOIN:
		(void)kv_fail(
		    &c->err, KV_BAD_ARGUMENT,
		    NOTHING
		    "the target may have changes from before "
		    "a failover; `kvmirror status %s%s` shows what you can do",
		    ROUTE_WORD(m->route), suggest_options());
		break;
	case DIRECTION_NOT_UNDERSTOOD:
		marks_refuse_unknown(
		    m, mark->kind == MARK_NOTICE ? MARK_SOURCE : MARK_TARGET,
		    mark, &c->err);
		(void)kv_wrap(&c->err, "nothing is written");
		break;
	case DIRECTION_LACKS_SWITCH:
		(void)kv_fail(&c->err, KV_BAD_ARGUMENT,
			      NOTHING
			      "the switch of route %s was forgotten, or "
			      "is of other stores",
			      m->route);
		break;
	case DIRECTION_CUT:
	case DIRECTION_RUNS:
	default:
		refuse_cut(c, mark);
		break;
	}
}

/* ---- the check ---- */

/* Applies the rule to what the check has read so far. */
static struct direction_out judge(const struct marks_check *c)
{
	struct direction_in in = {
	    .side = {[MARK_SOURCE] = mark_read_result(&c->reads[MARK_SOURCE]),
		     [MARK_TARGET] = mark_read_result(&c->reads[MARK_TARGET])},
	    .awaits_rejoin = c->marks->awaits_rejoin,
	    .needs_switch = c->marks->is_way_back};

	return direction(&in);
}

static void end_check(struct marks_check *c)
{
	kv_free(c->reads);
	c->reads = NULL;
	c->cb(c);
}

static uint64_t lowest_index(const struct marks_check *c)
{
	uint64_t source = c->reads[MARK_SOURCE].origin.index;
	uint64_t target = c->reads[MARK_TARGET].origin.index;

	if (source == 0 || target == 0) {
		return KV_MAX(source, target);
	}
	return KV_MIN(source, target);
}

static void take_result(struct marks_check *c)
{
	struct marks *m = c->marks;
	struct direction_out out = judge(c);
	enum direction_answer of_source =
	    mark_read_result(&c->reads[MARK_SOURCE]).answer;

	c->lowest_index = lowest_index(c);
	m->checked = true;
	m->cut = out.flow != DIRECTION_RUNS;
	m->is_denied =
	    mark_read_result(&c->reads[MARK_TARGET]).answer == DIRECTION_DENIED;
	m->stranger = *out.stranger[MARK_TARGET];
	m->forgotten = out.forgotten;
	if (of_source == DIRECTION_ANSWERED) {
		m->handover = c->reads[MARK_SOURCE].found.handover;
	}
	if (of_source == DIRECTION_ANSWERED || of_source == DIRECTION_DENIED) {
		m->has_read_source = true;
	}
	if (m->cut) {
		m->clear_ms = 0;
		refuse(c, &out);
	} else {
		m->clear_ms = KV_MAX(m->clear_ms, c->began_ms);
	}
	if ((m->cut || out.has_news) && m->found_news != NULL) {
		m->found_news(m);
	}
	end_check(c);
}

static void fail_check(struct marks_check *c, const struct mark_read *r)
{
	c->err = r->err;
	blame_store(&c->err,
		    r->side == MARK_SOURCE ? COUNT_SOURCE : COUNT_TARGET);
	if (c->canceled) {
		(void)kv_fail(&c->err, KV_CANCELED, "canceled");
	}
	end_check(c);
}

/* While the source cannot be read, what the target has counts. */
static void source_read(struct mark_read *r)
{
	struct marks_check *c = r->data;
	bool lacks_source = r->err.status != KV_OK &&
			    c->source == MARKS_NEED_SOURCE &&
			    judge(c).flow == DIRECTION_RUNS;

	if (c->canceled || lacks_source || r->err.status == KV_NO_MEMORY) {
		fail_check(c, r);
	} else {
		take_result(c);
	}
}

static bool start_read(struct marks_check *c, enum mark_side side,
		       void (*cb)(struct mark_read *r))
{
	c->reads[side].cb = cb;
	return mark_read_start(&c->reads[side]);
}

static void target_read(struct mark_read *r)
{
	struct marks_check *c = r->data;
	struct direction_out out;

	if (c->canceled || r->err.status != KV_OK) {
		fail_check(c, r);
		return;
	}
	out = judge(c);
	/* The source may overrule whatever the target has against the route. */
	if (c->source == MARKS_SKIP_SOURCE && out.flow == DIRECTION_RUNS &&
	    !out.stranger[MARK_TARGET]->there) {
		take_result(c);
	} else if (!start_read(c, MARK_SOURCE, source_read)) {
		source_read(&c->reads[MARK_SOURCE]);
	}
}

bool marks_check_start(struct marks_check *c)
{
	c->began_ms = KV_MAX(sched_now(c->marks->sched), (uint64_t)1);
	c->reads = kv_calloc(2, sizeof *c->reads);
	for (enum mark_side side = MARK_SOURCE; side <= MARK_TARGET; side++) {
		c->reads[side].marks = c->marks;
		c->reads[side].side = side;
		c->reads[side].data = c;
	}
	if (start_read(c, MARK_TARGET, target_read)) {
		return true;
	}
	c->err = c->reads[MARK_TARGET].err;
	kv_free(c->reads);
	c->reads = NULL;
	return false;
}

void marks_check_cancel(struct marks_check *c)
{
	if (c->reads != NULL) {
		c->canceled = true;
		mark_read_cancel(&c->reads[MARK_SOURCE]);
		mark_read_cancel(&c->reads[MARK_TARGET]);
	}
}
