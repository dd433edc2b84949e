/* restore_report.c: what `sync` and `diff --repair` say about a restore. */
#include "agent/cli/copy/restore_report.h"

#include <inttypes.h>

#include "agent/cli/out.h"
#include "agent/context/dropped.h"
#include "store/base/text/duration.h"
#include "store/base/text/shown.h"
#include "store/base/text/time_text.h"

static uint64_t known_until(const struct restore_result *restored)
{
	return restored->followed_ms != 0 ? restored->followed_ms
					  : restored->written_ms;
}

static bool ends_too_early(const struct restore_result *restored)
{
	return known_until(restored) < restored->asked_ms;
}

/* The time that was asked for, unless the file does not reach it. */
static uint64_t restored_moment(const struct route_status *st)
{
	if (!ends_too_early(&st->restored)) {
		return st->past.time_ms;
	}
	return KV_MAX(known_until(&st->restored), st->restored.revision_ms);
}

/* If the file may not be a backup at all, an error needs no remarks about it.
 */
static bool wants_remarks(const struct restore_report *r)
{
	const struct route_status *st = r->status;
	bool has_error = st->held != NULL || st->quarantine + st->left_out > 0;

	return !r->args->quiet && (st->restored.is_backup || !has_error);
}

static void tell_age(const struct restore_report *r)
{
	const struct restore_result *restored = &r->status->restored;
	const char *fact =
	    restored->followed_ms != 0
		? "the file is known to have followed its source until"
		: "the file was last written at";
	char when[TIME_TEXT_MAX], gap[32];

	(void)time_text_ms(known_until(restored), when);
	if (ends_too_early(restored)) {
		(void)cli_complain(
		    CLI_OK,
		    "%s: warning: %s %s, which is %s before the moment that "
		    "you asked for; later changes may be missing",
		    r->command, fact, when,
		    duration_about(gap, sizeof gap,
				   restored->asked_ms - known_until(restored)));
	} else if (wants_remarks(r)) {
		(void)cli_complain(CLI_OK, "%s: %s %s", r->command, fact, when);
	}
}

static void tell_flaws(const struct restore_report *r)
{
	const struct restore_result *restored = &r->status->restored;

	if (restored->has_foreign) {
		(void)cli_complain(CLI_OK,
				   "%s: warning: the file has keys that its "
				   "source did not have, perhaps deleted ones",
				   r->command);
	}
	if (restored->uncovered > 0) {
		(void)cli_complain(
		    CLI_OK,
		    "%s: warning: %" PRIu64
		    " %s outside of the backup's filters, and may be older",
		    r->command, restored->uncovered,
		    plural(restored->uncovered, "key is", "keys are"));
	}
}

static void tell_directories(const struct restore_report *r)
{
	const struct restore_paths *unsaved = &r->status->restored.unsaved;
	const struct restore_paths *unselected =
	    &r->status->restored.unselected;

	if (unsaved->n > 0) {
		(void)cli_complain(
		    CLI_OK,
		    "%s: warning: the file lacks the ACL of %" PRIu64
		    " %s %s; such a directory gets the ACL of its restored "
		    "parent, or else the open one",
		    r->command, unsaved->n,
		    plural(unsaved->n, "directory,", "directories, such as"),
		    unsaved->example);
	}
	if (unselected->n > 0) {
		(void)cli_complain(
		    CLI_OK,
		    "%s: warning: the filters leave out %" PRIu64
		    " deleted %s %s; add an --include for each one that you "
		    "need",
		    r->command, unselected->n,
		    plural(unselected->n, "directory,", "directories, such as"),
		    unselected->example);
	}
}

static void tell_missing_attributes(const struct restore_report *r)
{
	const struct restore_result *restored = &r->status->restored;

	if (restored->lacks_flags) {
		(void)cli_complain(CLI_OK,
				   "%s: the file has no Flags: existing keys "
				   "keep theirs, and new keys get 0",
				   r->command);
	}
	if (restored->lacks_counters) {
		(void)cli_complain(
		    CLI_OK,
		    "%s: the file has no counters of sequential names: they "
		    "are raised above the restored names",
		    r->command);
	}
}

static void warn_of_last_numbers(const struct restore_report *r)
{
	if (!r->args->quiet && r->status->held == NULL) {
		(void)cli_complain(CLI_OK, "%s: warning: " LAST_NUMBERS_WARNING,
				   r->command);
	}
}

static void tell_revision(const struct restore_report *r)
{
	const struct route_status *st = r->status;
	bool has_time = st->restored.has_file;
	char when[TIME_TEXT_MAX], undone[64] = "";

	if (st->restored.undoes_after != 0) {
		(void)snprintf(undone, sizeof undone,
			       ", without the deletes after revision %" PRIu64,
			       st->restored.undoes_after);
	}
	(void)cli_complain(
	    CLI_OK, "%s: %s revision %" PRIu64 "%s%s%s", r->command,
	    r->args->dry_run ? "would restore" : "restored", st->past.revision,
	    has_time ? ", as of " : "",
	    has_time ? time_text_ms(restored_moment(st), when) : "", undone);
}

static void tell_outcome(const struct restore_report *r)
{
	const struct route_status *st = r->status;
	const struct restore_result *restored = &st->restored;

	if (restored->created + restored->raised + restored->closed > 0) {
		(void)cli_complain(CLI_OK,
				   "%s: parent znodes: created %" PRIu64
				   ", raised the counter of %" PRIu64
				   ", set the ACL of %" PRIu64,
				   r->command, restored->created,
				   restored->raised, restored->closed);
	}
	if (r->undeleted > 0) {
		(void)cli_complain(
		    CLI_OK,
		    "%s: --delete all leaves %" PRIu64
		    " %s on a lease, unreadable, or outside of the backup's "
		    "filters",
		    r->command, r->undeleted,
		    plural(r->undeleted, "key that is", "keys that are"));
	}
	if (r->args->restores) {
		tell_revision(r);
	}
}

static int report_incomplete(const struct restore_report *r)
{
	const struct restore_result *restored = &r->status->restored;
	/* A revision is wanted as it is, even one inside a copy. */
	int code = restored->is_by_revision ? CLI_OK : CLI_DIFFERENT;

	if (restored->is_partial) {
		return cli_complain(
		    code,
		    "%s: the backup had not finished its first copy, so keys, "
		    "directories and their ACLs may be missing",
		    r->command);
	}
	return cli_complain(code,
			    "%s: the backup is incomplete: it could not copy "
			    "%" PRIu64 " %s of its source",
			    r->command, restored->uncopied,
			    plural(restored->uncopied, "key", "keys"));
}

int restore_report(const struct restore_report *r)
{
	const struct route_status *st = r->status;
	const struct restore_result *restored = &st->restored;
	int code = CLI_OK;

	if (!restored->is_on) {
		return CLI_OK;
	}
	if (restored->has_file) {
		tell_age(r);
	}
	tell_flaws(r);
	tell_directories(r);
	if (r->puts > 0 && (restored->is_backup || wants_remarks(r))) {
		tell_missing_attributes(r);
	}
	if (st->held == NULL && r->args->restores && !r->allows_empty &&
	    restored->matches + r->deletes == 0) {
		return cli_complain(
		    CLI_DIFFERENT,
		    "%s: nothing to restore: no key of revision %" PRIu64
		    " matches; check at=, the prefix and the filters, where "
		    "only ** matches a /, or accept that with --allow-empty",
		    r->command, st->past.revision);
	}
	if (restored->has_counters && restored->is_backup) {
		warn_of_last_numbers(r);
	}
	if (st->held == NULL && !r->args->quiet) {
		tell_outcome(r);
	}
	if (restored->is_partial || restored->uncopied > 0) {
		code = report_incomplete(r);
	}
	if (restored->unfinished == 0) {
		return code;
	}
	/* In a file that is made by hand, numbers in names may mean anything.
	 */
	return cli_complain(
	    restored->is_backup ? CLI_DIFFERENT : code,
	    "%s: %" PRIu64 " parent %s not fully restored: %s", r->command,
	    restored->unfinished,
	    plural(restored->unfinished, "znode is", "znodes are"),
	    restored->why.text);
}

static void add_time(json_t *object, const char *name, uint64_t ms)
{
	char when[TIME_TEXT_MAX];

	json_add_text(object, name, ms == 0 ? NULL : time_text_ms(ms, when));
}

void restore_report_json(const struct restore_result *restored, json_t *object)
{
	json_t *backup;

	if (!restored->has_file) {
		return;
	}
	backup = json_add_object(object, "backup");
	add_time(backup, "followed_until", restored->followed_ms);
	add_time(backup, "last_write", restored->written_ms);
	json_add_bool(backup, "ends_too_early", ends_too_early(restored));
	json_add_uint(backup, "uncopied", restored->uncopied);
	json_add_uint(backup, "parents_unsaved", restored->unsaved.n);
	json_add_uint(backup, "parents_unfinished", restored->unfinished);
}
