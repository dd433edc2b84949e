/* failover_facts.c: what a failover, a rejoin or --forget has found. */
#include "agent/cli/switch/failover_facts.h"

#include <inttypes.h>

#include "agent/cli/summary.h"
#include "agent/cli/switch/result_text.h"
#include "conf/suggest.h"
#include "store/base/text/shown.h"
#include "store/base/text/time_text.h"

#define DATE_LENGTH 10 /* in a time_text */

bool failover_has_succeeded(const json_t *c)
{
	return result_has(c, "result", "done") ||
	       result_has(c, "result", "looked");
}

bool failover_has_facts(const json_t *c)
{
	if (!result_has(c, "kind", "failover")) {
		return false;
	}
	return result_has(c, "reason", "") || failover_is_counted(c) ||
	       json_flag_of(c, "state_known");
}

bool failover_is_counted(const json_t *c)
{
	return json_is_integer(json_object_get(c, "found_keys"));
}

/* With the date if that is not the command's. */
static void print_as_of(struct out *o, const json_t *c)
{
	char then[TIME_TEXT_MAX], now[TIME_TEXT_MAX];

	if (json_number_of(c, "complete_ms") == 0) {
		return;
	}
	(void)time_text(json_number_of(c, "complete_ms"), then);
	(void)time_text(json_number_of(c, "since_ms"), now);
	out_text(o, " as of ");
	if (strncmp(then, now, DATE_LENGTH) != 0) {
		out_text(o, "%.*s ", DATE_LENGTH, then);
	}
	out_text(o, "%.8s UTC", then + DATE_LENGTH + 1);
}

void failover_print_keys(struct out *o, const json_t *c)
{
	char keys[SUMMARY_MAX];

	if (failover_is_counted(c)) {
		out_text(o, ", with %s",
			 summary_count(keys, sizeof keys,
				       json_number_of(c, "found_keys"), "key",
				       "keys"));
		print_as_of(o, c);
	}
}

const char *failover_why_unknown(const json_t *c)
{
	if (json_text_of(c, "read_error")[0] != '\0') {
		return "it cannot be read";
	}
	if (json_flag_of(c, "was_primary")) {
		return "it seems to have been primary already";
	}
	if (json_is_false(json_object_get(c, "was_mirror"))) {
		return "nothing was being mirrored to it";
	}
	if (!json_flag_of(c, "state_known")) {
		return "no state file knows the route";
	}
	if (result_count(c, "changed") > 0) {
		return "it was restored, or another client has written to it";
	}
	if (json_object_get(c, "target_lacks") != NULL) {
		return "the route has no ledger, and may never have filled it";
	}
	if (json_flag_of(c, "source_went_back")) {
		return "the old store was wiped or rolled back";
	}
	if (failover_is_counted(c) && json_number_of(c, "found_keys") == 0) {
		return "it is empty";
	}
	return "the first copy has not finished, or the journal has a gap";
}

void failover_print_flaws(struct out *o, const json_t *c, const char *lead)
{
	char warning[32];

	(void)snprintf(warning, sizeof warning, "%swarning: ", lead);
	if (json_object_get(c, "target_lacks") != NULL) {
		uint64_t lacks = json_number_of(c, "target_lacks");

		out_text(
		    o,
		    "%sit lacks %" PRIu64
		    " of the old store's keys, as of the last comparison\n",
		    lacks > 0 ? warning : lead, lacks);
	}
	result_print_list(o, c, "missing", "%scopied to it, but missing", lead);
	result_print_list(o, c, "changed",
			  "%scopied to it, but with another value now", lead);
	result_print_list(o, c, "left_alone",
			  "%sleft alone since a cutover or a conflict, so "
			  "missing or out of date",
			  lead);
	if (json_text_of(c, "write_error")[0] != '\0') {
		out_text(o,
			 "%sit refuses kvmirror's writes, and may refuse those "
			 "of the applications: %s\n",
			 warning, json_text_of(c, "write_error"));
	}
	if (json_text_of(c, "stray_servers")[0] != '\0') {
		out_text(o,
			 "%s%s; applications that reach a stray server lose "
			 "what they write\n",
			 warning, json_text_of(c, "stray_servers"));
	}
	if (json_flag_of(c, "hold_has_saved")) {
		out_text(o,
			 "%sthe route has replaced values that the old store "
			 "had lost. To see how to bring them back: kvmirror "
			 "status --verbose%s\n",
			 warning, suggest_options());
	}
	result_print_old_only(o, c, warning);
	result_print_list(o, c, "held",
			  "%sheld deletes, which a failover cancels", lead);
	result_print_list(o, c, "quarantined",
			  "%squarantined, so missing or out of date", lead);
	result_print_list(o, c, "expired",
			  "%sleased keys with a TTL above a minute, whose "
			  "copies have expired",
			  warning);
	result_print_list(o, c, "expiring",
			  "%sleased copies, which a failover deletes", lead);
	if (json_number_of(c, "expiring_data") > 0) {
		out_text(o,
			 "%sof these, with a TTL above a minute, and saved "
			 "first: %" PRIu64 "\n",
			 lead, json_number_of(c, "expiring_data"));
	}
}

static void print_created(struct out *o, const json_t *c, const char *store,
			  const char *lead)
{
	uint64_t n = json_number_of(c, "created_keys");
	char keys[SUMMARY_MAX];

	if (n > 0) {
		out_text(o, "%sto be created at %s: %s\n", lead, store,
			 summary_count(keys, sizeof keys, n, "key", "keys"));
	}
}

void failover_print_rejoin(struct out *o, const json_t *c, const char *store,
			   const char *lead)
{
	bool is_done = result_has(c, "result", "done");
	const char *fate = is_done ? "" : "to be saved and ";
	uint64_t saved = json_number_of(c, "saved_keys");

	if (!result_has(c, "saved_file", "")) {
		out_text(o, "%ssaved %" PRIu64 " %s of %s\n", lead, saved,
			 plural(saved, "key", "keys"), store);
	}
	result_print_list(o, c, "overwritten", "%s%soverwritten at %s", lead,
			  fate, store);
	result_print_list(o, c, "deleted", "%s%sdeleted at %s", lead, fate,
			  store);
	if (!is_done) {
		print_created(o, c, store, lead);
	}
	result_print_list(
	    o, c, "clients",
	    "%sleft alone, because they belong to other clients' sessions, "
	    "until the primary's key of that name replaces them",
	    lead);
}

void failover_print_forget(struct out *o, const json_t *c, const char *store,
			   const char *lead)
{
	bool overwrites =
	    result_has(c, "conflict", conf_conflict_name(CONF_SOURCE_WINS));
	bool deletes =
	    !result_has(c, "delete", conf_delete_name(CONF_DELETE_NEVER));
	const char *files = json_text_of(c, "saved_files");

	if (json_object_get(c, "overwritten") == NULL) {
		return;
	}
	if (result_count(c, "overwritten") == 0) {
		out_text(o, "%sno value at %s will be overwritten\n", lead,
			 store);
	} else if (overwrites) {
		result_print_list(o, c, "overwritten",
				  "%sto be overwritten at %s", lead, store);
	} else {
		result_print_list(
		    o, c, "overwritten",
		    "%sdifferent at %s, and subject to the route's "
		    "conflict policy",
		    lead, store);
	}
	if (result_has(c, "delete", conf_delete_name(CONF_DELETE_ALL))) {
		result_print_list(o, c, "deleted", "%sto be deleted at %s",
				  lead, store);
	} else if (deletes) {
		result_print_list(
		    o, c, "deleted",
		    "%sonly at %s, and to be deleted if the route "
		    "has written them",
		    lead, store);
	}
	if (result_count(c, "overwritten") == 0 &&
	    (!deletes || result_count(c, "deleted") == 0)) {
		return;
	}
	if (files[0] == '\0') {
		out_text(o,
			 "%swarning: these values are not saved, because "
			 "keep_replaced is off\n",
			 lead);
	} else {
		out_text(
		    o,
		    "%swhat applications have written there is saved first, "
		    "in %s\n",
		    lead, files);
	}
}

void failover_print_no_mark(struct out *o, const json_t *c)
{
	if (json_text_of(c, "unmarked")[0] != '\0') {
		out_text(
		    o,
		    "%s, so only the state file would know of the switch; "
		    "grant access, or add `cut: yes` afterwards. Without that "
		    "file, start an agent first\n",
		    json_text_of(c, "unmarked"));
	}
}
