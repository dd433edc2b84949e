/* refill.c: the progress and the result of a refill, as JSON. */
#include "agent/report/refill.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "agent/context/dropped.h"
#include "agent/context/text/command_text.h"
#include "agent/cutover/cutover_keys.h"
#include "agent/report/report_int.h"
#include "agent/rules/advice/ways_out.h"
#include "conf/suggest.h"
#include "store/base/text/shell_word.h"
#include "store/base/text/shown.h"
#include "store/base/text/time_text.h"

KV_PRINTF(3, 4)
static void warn(json_t *list, const char *name, const char *fmt, ...)
{
	char text[KV_ERR_TEXT_MAX + SUGGEST_MAX];
	json_t *warning = json_object();
	va_list args;

	va_start(args, fmt);
	(void)vsnprintf(text, sizeof text, fmt, args);
	va_end(args);
	json_add_text(warning, "name", name);
	json_add_text(warning, "text", text);
	json_array_append_new(list, warning);
}

static void warn_of_new_keys(json_t *list, const struct refill_status *st)
{
	if (st->lacks_acls) {
		warn(list, "acls",
		     "The target has no ACLs, so a new znode gets that of its "
		     "parent.");
	}
	if (st->lacks_flags) {
		warn(list, "flags",
		     "The route does not copy Flags, so " DROPPED_FLAGS_ADVICE
		     ".");
	}
	if (st->drops_leases) {
		warn(list, "leases",
		     "With `leases: drop`, any locks and registrations come "
		     "back without their leases. Delete them, or they never "
		     "expire.");
	}
}

static void warn_of_unknown_values(json_t *list, const struct refill_status *st)
{
	char *remedy =
	    st->end != CUTOVER_DONE
		? kv_strdup("fail over instead.")
		: kv_asprintf("copy them to the source. For those that the "
			      "route has saved and replaced, see kvmirror "
			      "status %s --verbose%s",
			      LONG_ROUTE_WORD(st->name), suggest_options());

	warn(list, "unknown_values",
	     "The ledger does not know %" PRIu64 " %s at the target. If the "
	     "state file is older than the target, the newest values are left "
	     "out: %s",
	     st->unknown, plural(st->unknown, "change", "changes"), remedy);
	kv_free(remedy);
}

static void warn_of_values(json_t *list, const struct refill_status *st)
{
	char when[TIME_TEXT_MAX];

	if (st->is_redundant) {
		warn(list, "refilled",
		     "Another route has refilled these keys already. This "
		     "refill undoes what applications have changed since.");
	}
	if (st->undoes_switch) {
		warn(list, "switched",
		     "A switch has filled the source since this route last "
		     "read it. This refill undoes what applications have "
		     "changed since the switch.");
	}
	if (st->cause == WAIT_DELETES_HELD &&
	    st->left_out.n + st->foreign.n > 0) {
		warn(list, "still_held",
		     "The route keeps waiting for held keys that are left out, "
		     "and the refill then exits with 1. Copy them to the "
		     "source, or release their deletes afterwards.");
	}
	if (st->misses_earlier_deletes) {
		warn(list, "earlier_deletes", EARLIER_DELETES_WARNING);
	}
	if (st->unknown > 0) {
		warn_of_unknown_values(list, st);
	}
	if (st->deletes_since_ms != 0 && st->kept.n > 0) {
		warn(list, "older_deletes",
		     "Deletes before %s are unknown, so a key that is kept may "
		     "be a deleted one.",
		     time_text(st->deletes_since_ms, when));
	}
	if (st->quarantined > 0) {
		warn(list, "quarantine",
		     "The target lacks the last value of %" PRIu64
		     " quarantined %s, which cannot be brought back.",
		     st->quarantined, plural(st->quarantined, "key", "keys"));
	}
	if (st->replaced > 0) {
		warn(list, "replaced",
		     "The route has replaced %" PRIu64
		     " %s since the loss. To bring those back, see kvmirror "
		     "status %s --verbose%s",
		     st->replaced, plural(st->replaced, "value", "values"),
		     LONG_ROUTE_WORD(st->name), suggest_options());
	}
}

static void warn_of_parents(json_t *list, const struct refill_status *st)
{
	const struct restore_result *parents = &st->parents;

	if (st->has_counters) {
		warn(list, "counters", "Some " LAST_NUMBERS_WARNING "%s%s.",
		     st->counters_behind[0] != '\0' ? "; " : "",
		     st->counters_behind);
	}
	if (parents->unsaved.n > 0) {
		warn(
		    list, "unsaved_acls",
		    "The backup lacks the ACL of some directories, such as %s. "
		    "They get that of their parent.",
		    parents->unsaved.example);
	}
	if (parents->unfinished > 0) {
		warn(list, "parents",
		     "%" PRIu64 " parent %s not fully restored: %s",
		     parents->unfinished,
		     plural(parents->unfinished, "znode is", "znodes are"),
		     parents->why.text);
	}
}

/* The file has the source's own names, so no escape applies. */
static void add_saved(json_t *object, const struct refill_status *st)
{
	const struct bring_back to = {
	    .source = st->source, .target = st->source, .is_stateless = true};
	char *undo = NULL;

	if (st->saved > 0) {
		undo = bring_back_command(&to, BRING_BACK_TO_SOURCE,
					  st->saved_file);
	}
	json_add_uint(object, "saved_keys", st->saved);
	json_add_text(object, "saved_file",
		      st->saved > 0 ? st->saved_file : NULL);
	json_add_text(object, "undo", undo);
	kv_free(undo);
}

static void add_waiting(json_t *object, const struct agent_route *r)
{
	json_t *list = json_add_array(object, "waiting");
	struct agent_route *other = NULL;

	while (r != NULL && (other = refill_next_waiting(r, other)) != NULL) {
		json_array_append_new(list,
				      json_string(agent_conf(other)->name));
	}
}

json_t *report_refill(struct agent *a, const struct refill_status *st)
{
	static const char *const steps[] = {[REFILL_STEP_LOOK] = "look",
					    [REFILL_STEP_DELETE] = "delete",
					    [REFILL_STEP_WRITE] = "write",
					    [REFILL_STEP_PARENTS] = "parents",
					    [REFILL_STEP_FOLLOW] = "follow"};
	json_t *object = json_object(), *warnings;

	json_add_text(object, "route", st->name);
	json_add_text(object, "source", st->labels[AGENT_SOURCE]);
	json_add_text(object, "target", st->labels[AGENT_TARGET]);
	json_add_text(object, "reason", wait_reason_name(st->cause));
	json_add_bool(object, "dry_run", st->order.dry_run);
	json_add_uint(object, "began_ms", st->began_ms);
	json_add_text(object, "step", steps[st->step]);
	json_add_text(object, "result", cutover_end_name(st->end));
	json_add_text(object, "error",
		      st->err.status == KV_OK ? NULL : st->err.text);
	json_add_uint(object, "compared", st->compared);
	json_add_uint(object, "total", st->total);
	json_add_uint(object, "equal", st->equal);
	report_keys(object, "created", &st->created);
	report_keys(object, "overwritten", &st->overwritten);
	report_keys(object, "revived", &st->revived);
	report_keys(object, "deleted", &st->deleted);
	report_keys(object, "kept", &st->kept);
	report_keys(object, "leased", &st->leased);
	report_keys(object, "left_out", &st->left_out);
	report_keys(object, "foreign", &st->foreign);
	report_keys(object, "changed", &st->changed);
	report_keys(object, "failed", &st->failed);
	add_saved(object, st);
	warnings = json_add_array(object, "warnings");
	if (st->created.n > 0) {
		warn_of_new_keys(warnings, st);
	}
	warn_of_values(warnings, st);
	warn_of_parents(warnings, st);
	json_add_bool(object, "paused", st->is_paused);
	add_waiting(object, agent_find(a, st->name));
	return object;
}
