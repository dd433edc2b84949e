/* forecast_text.c: puts a forecast into words. Each finding says what happens,
 * and names the option that deals with it. */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "agent/context/dropped.h"
#include "agent/context/text/command_text.h"
#include "agent/read/excluded_files.h"
#include "agent/read/forecast.h"
#include "agent/read/prefix/slashes.h"
#include "store/base/text/shown.h"
#include "store/history.h"
#include "store/internal/backup.h"
#include "store/internal/unreadable.h"

static bool fails(const struct forecast *f, enum finding_kind kind)
{
	if (f->target == NULL) {
		/* No target could get such keys. */
		return kind == FINDING_UNREADABLE || kind == FINDING_UNLISTED ||
		       kind == FINDING_LEFT_OUT;
	}
	if (kind == FINDING_EMPTY || kind == FINDING_DOUBLED) {
		return false;
	}
	if (kind == FINDING_CONFLICT) {
		return f->conf->conflict == CONF_STOP;
	}
	return finding_blocks(kind);
}

/* Adds an entry with the example that was seen, unless `n` is 0. */
static void KV_PRINTF(4, 5) add(struct forecast *f, enum finding_kind kind,
				uint64_t n, const char *fmt, ...)
{
	struct forecast_entry *e;
	va_list args;

	if (n == 0) {
		return;
	}
	mem_grow((void **)&f->entries, &f->cap_entries, f->n_entries + 1,
		 sizeof *e);
	e = &f->entries[f->n_entries++];
	*e = (struct forecast_entry){kind, fails(f, kind), f->seen[kind]};
	e->finding.n = n;
	va_start(args, fmt);
	(void)vsnprintf(e->finding.text, sizeof e->finding.text, fmt, args);
	va_end(args);
}

/* "2 keys are WHAT, such as /a (REASON): ADVICE". */
static void add_keys(struct forecast *f, enum finding_kind kind,
		     const char *what, const char *advice)
{
	const struct finding *seen = &f->seen[kind];
	bool has_reason = seen->text[0] != '\0';

	add(f, kind, seen->n, "%" PRIu64 " %s %s, such as %s%s%s%s: %s",
	    seen->n, plural(seen->n, "key is", "keys are"), what, seen->example,
	    has_reason ? " (" : "", seen->text, has_reason ? ")" : "", advice);
}

static bool is_backend(const struct store *st, const char *name)
{
	return strcmp(store_backend(st), name) == 0;
}

/* ---- what the source's URI and the filters leave out ---- */

static void describe_empty(struct forecast *f)
{
	const char *lead = f->purpose == FORECAST_COPY
			       ? "there is no key to copy in"
			       : "the route mirrors no key of";
	const char *cause = "the prefix may be mistyped";

	if (f->seen[FINDING_EXCLUDED].n > 0) {
		cause = "its filter excludes all keys";
	} else if (store_why_hiding(f->source) != NULL) {
		cause = "the token may not read its keys";
	} else if (is_backend(f->source, "etcd")) {
		cause =
		    "the prefix may be mistyped, or the application keeps its "
		    "keys in etcd's v2 store, which kvmirror reads only from a "
		    "dump";
	}
	add(f, FINDING_EMPTY, f->keys == 0, "%s %.200s: %s", lead,
	    store_uri(f->source)->shown, cause);
}

static void describe_hiding(struct forecast *f)
{
	const char *why = store_why_hiding(f->source);

	if (forecast_hides_wanted_keys(f->conf, f->source)) {
		add(f, FINDING_UNLISTED, 1, "%s", why);
	} else if (why != NULL) {
		add(f, FINDING_HIDDEN, 1,
		    "%s; ignore this if the route leaves them out already",
		    why);
	}
}

static void describe_selection(struct forecast *f)
{
	bool has_options = f->purpose == FORECAST_COPY;
	char text[KV_ERR_TEXT_MAX];

	describe_empty(f);
	add_keys(f, FINDING_UNLISTED, "unreadable and may hide included keys",
		 "make such keys readable, or exclude them");
	describe_hiding(f);
	add_keys(f, FINDING_HIDDEN, "left out by the source's URI",
		 "remove data= or ephemerals= to include such znodes");
	add_keys(f, FINDING_EXCLUDED,
		 has_options ? "left out by --include or --exclude"
			     : "excluded by the route's filter",
		 "excluded keys are not copied");
	add_keys(f, FINDING_IGNORED, "left out because of git's ignore rules",
		 "add ignored=copy to the source's URI to copy ignored files");
	add_keys(f, FINDING_OMITTED, "neither included nor excluded",
		 "change the patterns");
	for (size_t i = 0; i < f->patterns.n && !f->conf->way_back; i++) {
		const struct pattern *p = &f->patterns.patterns[i];

		if (pattern_flaw_of(p) != PATTERN_FINE) {
			add(f, FINDING_PATTERN, 1, "%s",
			    pattern_warning(p, text));
		}
	}
}

/* ---- what would not arrive ---- */

static const char *size_advice(const struct store *target)
{
	if (is_backend(target, "consul")) {
		return "raise the servers' kv_max_value_size, or --exclude "
		       "such keys";
	}
	if (is_backend(target, "etcd")) {
		return "raise the servers' --max-request-bytes, or --exclude "
		       "such keys";
	}
	if (is_backend(target, "zookeeper")) {
		return "raise the servers' jute.maxbuffer and the URI's "
		       "jute_maxbuffer, or --exclude such keys";
	}
	return "--exclude such keys";
}

static void describe_refused(struct forecast *f)
{
	bool may_escape = is_backend(f->target, "zookeeper") &&
			  f->conf->escape == CONF_ESCAPE_NONE;

	add_keys(f, FINDING_TOO_LARGE, "too large for the target",
		 size_advice(f->target));
	add_keys(f, FINDING_BAD_NAME, "not validly named for the target",
		 may_escape ? "use --escape percent, or --exclude such keys"
			    : "rename or --exclude such keys");
	add(f, FINDING_PREFIX_VALUE, f->seen[FINDING_PREFIX_VALUE].n, "%s",
	    f->seen[FINDING_PREFIX_VALUE].text);
}

/* ---- what would arrive changed ---- */

static const char *lease_advice(enum conf_leases leases)
{
	if (leases == CONF_LEASES_KEEP) {
		return "their copies expire too, or are quarantined if they "
		       "cannot; a single pass leaves out locks and "
		       "registrations";
	}
	if (leases == CONF_LEASES_SKIP) {
		return "--leases skip leaves such keys out";
	}
	return "--leases drop makes such keys persistent; only --follow "
	       "deletes "
	       "them when they end";
}

static void describe_leases(struct forecast *f)
{
	add_keys(f, FINDING_LEASES,
		 is_backend(f->source, "zookeeper") ? "ephemeral"
						    : "on a lease or session",
		 lease_advice(f->conf->leases));
}

static bool keeps_counters(const struct forecast *f)
{
	return is_backend(f->source, "zookeeper") &&
	       is_backend(f->target, "zookeeper") &&
	       f->conf->counters != CONF_COUNTERS_DROP &&
	       f->conf->counters != CONF_COUNTERS_NAMES;
}

/* What to do about counters; NULL if none is lost. */
static const char *counter_advice(const struct forecast *f)
{
	if (!is_backend(f->source, "zookeeper") ||
	    store_kept_has_parents(store_kept(f->source))) {
		return NULL;
	}
	if (!is_backend(f->target, "zookeeper")) {
		return "this target cannot keep counters, so make an "
		       "application that draws its IDs from one continue above "
		       "it";
	}
	if (f->purpose == FORECAST_CUTOVER || keeps_counters(f)) {
		return NULL;
	}
	return "with this setting of `counters`, new sequential names may "
	       "repeat old ones";
}

static void describe_counters(struct forecast *f)
{
	const struct finding *seen = &f->seen[FINDING_COUNTERS_LOST];
	const char *advice = counter_advice(f);

	if (f->purpose == FORECAST_FAILOVER && keeps_counters(f)) {
		add(f, FINDING_COUNTERS_LOST, 1, LAST_NUMBERS_WARNING);
	}
	if (advice == NULL) {
		return;
	}
	if (f->purpose == FORECAST_FAILOVER && !f->has_all_pages) {
		add(f, FINDING_COUNTERS_LOST, 1,
		    "if applications use sequential names, their counters were "
		    "not copied: %s",
		    advice);
	} else {
		add(f, FINDING_COUNTERS_LOST, seen->n,
		    "%" PRIu64 " %s lost, such as that of %s at %" PRIu64
		    ": %s",
		    seen->n,
		    plural(seen->n, "counter of sequential names is",
			   "counters of sequential names are"),
		    seen->example, f->highest_counter, advice);
	}
}

static void describe_revision(const struct forecast *f, uint64_t old_index,
			      uint64_t new_index, struct finding *out)
{
	const char *examples =
	    f->is_kubernetes ? ", such as Kubernetes' controllers and kubelets"
			     : "";
	char fact[128] = "the revisions of the two stores are unrelated";

	if (new_index != 0) {
		(void)snprintf(fact, sizeof fact,
			       "the revision is %" PRIu64
			       " in the old store and %" PRIu64
			       " in the new one",
			       old_index, new_index);
	}
	out->n = 1;
	(void)snprintf(
	    out->text, sizeof out->text,
	    "%s: at the switch, restart clients that remember a revision%s",
	    fact, examples);
	(void)snprintf(out->brief, sizeof out->brief,
		       "Restart clients that remember a revision%s.", examples);
}

/* A server closes the connection of a client that has seen a later zxid than
 * its own. The client never learns why, and keeps trying. */
static void describe_zxid(uint64_t old_index, uint64_t new_index,
			  struct finding *out)
{
	char fact[128] = "the new store's zxid may be lower";

	if (new_index > old_index) {
		return;
	}
	if (new_index != 0) {
		(void)snprintf(fact, sizeof fact,
			       "the zxid is 0x%" PRIx64
			       " in the old store and 0x%" PRIx64
			       " in the new one",
			       old_index, new_index);
	}
	out->n = 1;
	(void)snprintf(out->text, sizeof out->text,
		       "%s: at the switch, restart all clients, because "
		       "ZooKeeper refuses one that has seen a higher zxid",
		       fact);
	(void)snprintf(out->brief, sizeof out->brief,
		       "Restart all clients, because ZooKeeper refuses one "
		       "that has seen a higher zxid.");
}

static bool are_two(const struct forecast *f, const char *backend)
{
	return is_backend(f->source, backend) &&
	       is_backend(f->target, backend) &&
	       !store_same_place(f->source, f->target);
}

void forecast_revision(const struct forecast *f, uint64_t old_index,
		       uint64_t new_index, struct finding *out)
{
	*out = (struct finding){0};
	if (store_is_past(f->source)) {
		return; /* a restore is not followed by a switch */
	}
	if (are_two(f, "etcd")) {
		describe_revision(f, old_index, new_index, out);
	} else if (are_two(f, "zookeeper")) {
		describe_zxid(old_index, new_index, out);
	}
}

static void describe_slashes(struct forecast *f)
{
	char text[KV_ERR_TEXT_MAX];

	if (f->seen[FINDING_DOUBLED].n > 0) {
		add_keys(f, FINDING_DOUBLED, "renamed with a second slash",
			 is_backend(f->target, "etcd")
			     ? "to keep the names, give both URIs the same "
			       "raw_prefix"
			     : "to keep the names, replace the source's "
			       "raw_prefix with a prefix");
	} else if (!f->conf->way_back &&
		   slashes_differ(f->source, f->target, text, sizeof text)) {
		add(f, FINDING_RENAMED, KV_MAX(f->keys, 1), "%s", text);
	}
}

static void describe_changed(struct forecast *f)
{
	const struct state_dropped *dropped = &f->saved.dropped;
	struct finding *revision = &f->seen[FINDING_REVISION];
	char text[KV_ERR_TEXT_MAX];

	if (dropped_text(dropped, text, sizeof text) != NULL) {
		struct finding *seen = &f->seen[FINDING_DROPPED];

		(void)snprintf(seen->example, sizeof seen->example, "%s",
			       dropped->key);
		add(f, FINDING_DROPPED, dropped->n, "%s", text);
	}
	describe_counters(f);
	add_keys(f, FINDING_RENAMED, "renamed at the target",
		 "the setting `escape` changes such names");
	describe_slashes(f);
	forecast_revision(f, 0, 0, revision);
	add(f, FINDING_REVISION, revision->n, "%s", revision->text);
}

/* ---- what is at the target ---- */

static const char *conflict_advice(const struct conf_route *conf)
{
	if (conf->conflict == CONF_TARGET_WINS) {
		return "--conflict target-wins keeps the target's values";
	}
	if (conf->conflict == CONF_STOP) {
		return "--conflict stop ends the copy there";
	}
	return "a copy replaces such values, unless you use --conflict "
	       "target-wins";
}

static void describe_target(struct forecast *f)
{
	add_keys(f, FINDING_OCCUPIED,
		 "blocked by a live client's key at the target",
		 "stop that client, or --exclude such keys");
	add_keys(f, FINDING_CONFLICT, "at the target with another value",
		 conflict_advice(f->conf));
	add_keys(f, FINDING_FOREIGN, "only at the target",
		 f->conf->delete_policy == CONF_DELETE_ALL
		     ? "--delete all deletes such keys"
		     : "keys that kvmirror did not write stay, unless you use "
		       "--delete all");
}

/* ---- a failover ---- */

/* With `leases: keep`, the ledger knows these keys. */
static void describe_lost_leases(struct forecast *f)
{
	bool are_copied = f->conf->leases == CONF_LEASES_DROP;

	if (!store_has_leases(f->source) ||
	    f->conf->leases == CONF_LEASES_KEEP) {
		return;
	}
	if (f->has_all_pages) {
		add_keys(f, FINDING_LEASES, "on a lease or session",
			 are_copied ? "the copies never expire, so delete "
				      "those of locks and registrations"
				    : "leases: skip has left such keys out, so "
				      "their clients must create them again");
	} else {
		add(f, FINDING_LEASES, 1,
		    "if clients had locks or other leased keys, %s",
		    are_copied ? "delete their copies, which never expire"
			       : "they must create them again (leases: skip)");
	}
}

static void describe_settings(struct forecast *f)
{
	bool may_exclude = f->has_all_pages ? f->seen[FINDING_EXCLUDED].n > 0
					    : f->patterns.n > 0;

	add(f, FINDING_EXCLUDED, may_exclude,
	    "keys that the route's include and exclude leave out were not "
	    "mirrored");
	describe_lost_leases(f);
}

void forecast_finish(struct forecast *f)
{
	outline_finish(&f->outline);
	if (f->purpose == FORECAST_COPY) {
		excluded_files_count(f->source, &f->patterns,
				     &f->seen[FINDING_EXCLUDED],
				     &f->seen[FINDING_IGNORED]);
	}
	add(f, FINDING_LEFT_OUT, f->saved.left_out, "%s",
	    f->saved.left_out_text);
	add_keys(f, FINDING_UNREADABLE, "unreadable",
		 "correct that, or --exclude such keys");
	if (f->purpose == FORECAST_FAILOVER) {
		describe_settings(f);
	} else {
		describe_selection(f);
	}
	if (f->target == NULL) {
		return;
	}
	if (f->purpose == FORECAST_COPY) {
		describe_refused(f);
		describe_target(f);
		describe_leases(f);
		add(f, FINDING_SPACE, f->space_warning[0] != '\0' ? 1 : 0, "%s",
		    f->space_warning);
	}
	describe_changed(f);
}

bool forecast_fails(const struct forecast *f)
{
	for (size_t i = 0; i < f->n_entries; i++) {
		if (f->entries[i].fails) {
			return true;
		}
	}
	return false;
}
