/* oneshot.c: keeps the newest status of a route until it is finished. */
#include "agent/cli/copy/oneshot.h"

#include <inttypes.h>
#include <stdio.h>

#include "agent/cli/copy/replaced_out.h"
#include "agent/cli/copy/restore_report.h"
#include "agent/cli/out.h"
#include "agent/cli/progress.h"
#include "agent/cli/summary.h"
#include "agent/context/dropped.h"
#include "agent/context/text/command_text.h"
#include "agent/context/text/topic.h"
#include "agent/report/advice.h"
#include "agent/report/inspect.h"
#include "agent/report/replaced.h"
#include "agent/report/report.h"
#include "store/base/text/shown.h"

#define QUARANTINED_MAX 1000

void oneshot_mute_log(const struct oneshot *o)
{
	unsigned topics = TOPIC_OUTCOME | TOPIC_FAILURE;

	if (o->follow) {
		return;
	}
	if (o->args->is_stateless) {
		topics |= TOPIC_QUARANTINE; /* see `not_copied` */
		topics |= TOPIC_DOUBTFUL_PATTERN;
	}
	topic_set_muted(topics);
}

/* Copies the status, with the text that st->held points to. */
static void keep_status(struct oneshot *o, const struct route_status *st)
{
	o->last = *st;
	o->last.held = NULL;
	o->last.forecast = NULL;
	o->has_doubtful_store = st->source_primary != NULL ||
				st->stray_servers[AGENT_SOURCE] != NULL ||
				st->stray_servers[AGENT_TARGET] != NULL;
	if (st->held != NULL) {
		(void)snprintf(o->held, sizeof(o->held), "%s", st->held);
		o->last.held = o->held;
	}
}

/* Has the route been in BACKOFF for timeout_ms without progress? Then a disk is
 * full, or a server does not answer. */
static bool is_stuck(struct oneshot *o)
{
	uint64_t now = sched_now(agent_sched(o->agent));
	uint64_t work_done =
	    o->last.scanned + o->last.written + o->last.applied;

	if (o->last.phase != ROUTE_BACKOFF || o->follow) {
		return false;
	}
	if (o->trouble_ms == 0 || work_done != o->work_done) {
		o->trouble_ms = KV_MAX(now, 1);
		o->work_done = work_done;
	}
	o->stuck = now - o->trouble_ms >= o->timeout_ms;
	return o->stuck;
}

/* Is the route finished? */
static bool is_over(struct oneshot *o)
{
	switch (o->last.phase) {
	case ROUTE_DONE:
		return true;
	case ROUTE_HELD:
		return !o->follow;
	case ROUTE_FAILED:
		/* Before the first success, waiting does not help. A
		 * route that has worked tries again: a server that is
		 * starting may refuse for a while. */
		return !o->follow || !o->worked;
	default:
		return is_stuck(o);
	}
}

static json_t *advice_of(const struct oneshot *o, const struct agent_route *r,
			 enum wait_reason reason)
{
	char *again = kv_strdup("");
	json_t *advice;

	for (size_t i = 0; i < o->args->n_words; i++) {
		char *word = command_word(o->args->words[i]);
		char *longer = kv_asprintf("%s %s", again, word);

		kv_free(word);
		kv_free(again);
		again = longer;
	}
	advice = advice_for_pass(r, reason, again);
	kv_free(again);
	return advice;
}

bool oneshot_changed(struct oneshot *o, const struct agent_route *r)
{
	struct route_status st;

	if (o->done) {
		return false;
	}
	if (o->conf.name == NULL) {
		conf_route_copy(agent_conf(r), &o->conf);
		o->began_ms = sched_wall(agent_sched(o->agent));
	}
	agent_status(r, &st);
	keep_status(o, &st);
	o->deletes_all = agent_conf(r)->delete_policy == CONF_DELETE_ALL;
	o->worked = o->worked || st.phase == ROUTE_FOLLOWING || st.written > 0;
	if (agent_signal(o->agent) == 0 && is_over(o)) {
		o->done = true;
		o->advice = advice_of(o, r, st.held_for);
		if (st.forecast != NULL) {
			o->findings = report_findings(st.forecast);
		}
	}
	return o->done;
}

void oneshot_note_key(struct oneshot *o, const struct route_plan *p)
{
	bool lists = o->args->is_stateless &&
		     p->verdict == RECONCILE_QUARANTINE &&
		     o->named.n - o->spared < QUARANTINED_MAX;
	json_t *object;

	if (p->verdict == RECONCILE_QUARANTINE && !lists &&
	    !progress_has_terminal()) {
		/* Only the log can name the keys that the report will not. */
		topic_set_muted(topic_muted() & ~(unsigned)TOPIC_QUARANTINE);
	}
	if (o->args->dry_run) {
		o->planned_puts += p->verdict == RECONCILE_PUT;
		o->planned_deletes += p->verdict == RECONCILE_DELETE;
	}
	if ((!p->spared && !lists) || key_table_has(&o->named, p->key)) {
		return;
	}
	(void)key_table_add(&o->named, p->key);
	o->spared += p->spared ? 1 : 0;
	object = json_object();
	json_add_key(object, "key", p->key);
	json_add_text(object, "reason",
		      p->spared ? RECONCILE_SPARED : p->reason);
	if (o->not_copied == NULL) {
		o->not_copied = json_array();
	}
	json_array_append_new(o->not_copied, object);
}

static int report_restore(const struct oneshot *o)
{
	const struct route_status *st = &o->last;
	struct restore_report r = {
	    .command = o->command,
	    .args = o->args,
	    .status = st,
	    .puts = o->planned_puts + st->copied.put,
	    .deletes = o->planned_deletes + st->counters.deletes,
	    .allows_empty = o->conf.allow_empty == CONF_ALLOW_EMPTY_YES,
	    .undeleted = o->deletes_all ? st->foreign : 0};

	return restore_report(&r);
}

/* A pass that resumes without a scan has no count. */
static void report_skipped(const struct oneshot *o)
{
	bool is_file = conf_is_from_file(&o->conf);
	char keys[SUMMARY_MAX];

	if (o->last.skipped == 0) {
		return;
	}
	(void)summary_count(keys, sizeof keys, o->last.skipped, "leased key",
			    "leased keys");
	if (o->conf.leases == CONF_LEASES_SKIP) {
		(void)cli_complain(CLI_OK, "%s: %s left out %s", o->command,
				   is_file ? "`leases: skip`" : "--leases skip",
				   keys);
		return;
	}
	(void)cli_complain(CLI_OK,
			   "%s: left out %s that would expire within a minute, "
			   "such as locks",
			   o->command, keys);
}

int oneshot_report(const struct oneshot *o)
{
	bool plans = o->args->dry_run; /* the plan has named the keys */
	int code = report_restore(o);
	char key[SLICE_PRINT_MAX];
	struct arena arena = {0};

	for (size_t i = 0; !plans && i < json_array_size(o->not_copied); i++) {
		const json_t *object = json_array_get(o->not_copied, i);

		(void)cli_complain(
		    CLI_OK, "%s: %s was not copied: %s", o->command,
		    slice_print(json_get_key(object, "key", &arena), key,
				sizeof key),
		    json_text_of(object, "reason"));
		arena_reset(&arena);
	}
	arena_free(&arena);
	if (!plans && !o->args->quiet) {
		report_skipped(o);
	}
	if (o->last.unlisted != NULL) {
		code = CLI_DIFFERENT; /* the log has given the reason */
	}
	if (o->spared == 0) {
		return code;
	}
	return cli_complain(
	    CLI_DIFFERENT,
	    "%s: %" PRIu64 " leased %s left alone; to "
	    "replace one, delete it at the target and run the command again",
	    o->command, o->spared, plural(o->spared, "key is", "keys are"));
}

void oneshot_warn(const struct oneshot *o)
{
	char text[KV_ERR_TEXT_MAX];

	if (dropped_text(&o->last.dropped, text, sizeof text) != NULL) {
		(void)cli_complain(CLI_OK, "%s: %s", o->command, text);
	}
	if (o->last.made_persistent > 0) {
		(void)cli_complain(CLI_OK, "%s: %s", o->command,
				   o->last.made_persistent_text);
	}
}

json_t *oneshot_replaced(const struct oneshot *o)
{
	struct report_replaced r = {
	    .values = o->last.saved_values,
	    .known = &o->last.replaced,
	    .state = agent_saves_beside(o->agent),
	    .route = o->conf.name,
	    .stores = bring_back_of(agent_registry(o->agent), &o->conf),
	    .forgotten = o->last.forgotten,
	    .pass_ms = o->follow ? 0 : o->began_ms};

	return report_replaced(&r);
}

/* A value is saved before the target accepts or refuses the write. */
static bool has_refusals(const struct oneshot *o)
{
	const struct route_status *st = &o->last;

	return st->quarantine > 0 &&
	       st->copied.put + st->copied.deleted < st->saved_values;
}

void oneshot_report_replaced(const struct oneshot *o)
{
	json_t *replaced = oneshot_replaced(o);

	replaced_out(o->command, replaced,
		     o->follow ? 0 : o->last.copied.deleted, has_refusals(o));
	json_decref(replaced);
}

void oneshot_free(struct oneshot *o)
{
	topic_set_muted(0);
	conf_route_clear(&o->conf);
	json_decref(o->not_copied);
	json_decref(o->findings);
	json_decref(o->advice);
	key_table_clear(&o->named);
}

bool oneshot_failed(const struct oneshot *o, struct kv_err *err)
{
	const struct route_status *st = &o->last;
	int status = st->exit_status;

	if (!o->done ||
	    (st->phase != ROUTE_FAILED && !o->stuck && status == KV_OK)) {
		return false;
	}
	*err = st->error;
	if (err->status == KV_OK) {
		status = status == KV_OK ? KV_BROKEN : status;
		(void)kv_fail(err, status, "%s", kv_status_text(status));
	}
	return true;
}
