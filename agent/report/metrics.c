/* metrics.c: all that Prometheus reads, in its text format.
 *
 *   agent_status, agent_counts --> struct figures, one a route
 *        --> for each row of the table, for each route: a sample
 *
 * Prometheus wants all samples of a metric together, so the routes are the
 * inner loop. Every sample is there from the start, with 0: rate() and alerts
 * do not work with a series that begins when the first error comes.
 *
 * Labels have a fixed set of values, but for the route's name. No key, address
 * or text of an error may appear in one.
 */
#include "agent/report/metrics.h"

#include "agent/cutover/old_store.h"
#include "agent/process/ha/fitness.h"
#include "agent/report/metrics_int.h"
#include "agent/survey/survey.h"

/* Of a route, as the metrics have it. */
enum shown_phase {
	SHOWN_STARTING,
	SHOWN_RECONCILING,
	SHOWN_FOLLOWING,
	SHOWN_BACKOFF,
	SHOWN_HELD,
	SHOWN_FAILED,
	SHOWN_PAUSED,
	SHOWN_CUT,
	SHOWN_STANDBY,
	SHOWN_PHASES
};

/* Why keys are quarantined. */
enum shown_reason {
	SHOWN_SIZE,
	SHOWN_NAME,
	SHOWN_UNREADABLE,
	SHOWN_DENIED,
	SHOWN_ACL,
	SHOWN_LEASE,
	SHOWN_PARENT,
	SHOWN_OTHER,
	SHOWN_REASONS
};

/* The numbers of a route, in the form in which they are printed. */
struct figures {
	struct route_counts counts;
	uint64_t phase[SHOWN_PHASES];	/* 1 for the present one */
	uint64_t health[HEALTH_LEVELS]; /* likewise */
	uint64_t lag_ms;
	uint64_t source_index;
	uint64_t seen;
	uint64_t applied;
	uint64_t saved;
	uint64_t seeded;
	uint64_t leader;
	uint64_t fit;
	uint64_t awaiting_rejoin;
	uint64_t old_store_back;
	uint64_t old_store_changed;
	uint64_t stray_servers[SURVEY_SIDES];
	uint64_t keys;
	uint64_t foreign;
	uint64_t yielded;
	uint64_t held;
	uint64_t rollback_ms;
	uint64_t written_bytes;
	uint64_t copy_keys;
	uint64_t copy_total;
	uint64_t quarantine[SHOWN_REASONS];
	struct verify_status verify;
	uint64_t verify_changed, verify_overdue, verify_every_ms;
	char *labels; /* route="..." */
};

/* A sample of every route. */
struct row {
	const char *name; /* NULL: another sample of the metric above */
	enum metrics_type type;
	enum metrics_unit unit;
	const char *help;
	const char *label; /* "" or a label with its value */
	size_t at;	   /* the number's offset in struct figures */
};

#define AT(member) offsetof(struct figures, member)
#define GAUGE(name, help, member) \
	{"kvmirror_route_" name,  \
	 METRICS_GAUGE,           \
	 METRICS_PLAIN,           \
	 help,                    \
	 "",                      \
	 AT(member)}
#define SECONDS(name, help, member) \
	{"kvmirror_route_" name,    \
	 METRICS_GAUGE,             \
	 METRICS_MS,                \
	 help,                      \
	 "",                        \
	 AT(member)}
#define COUNTER(name, help, member) \
	{"kvmirror_route_" name,    \
	 METRICS_COUNTER,           \
	 METRICS_PLAIN,             \
	 help,                      \
	 "",                        \
	 AT(member)}
/* A metric with a label, and the further values of that label. */
#define FIRST(name, type, help, label, member) \
	{"kvmirror_route_" name,               \
	 METRICS_##type,                       \
	 METRICS_PLAIN,                        \
	 help,                                 \
	 label,                                \
	 AT(member)}
#define NEXT(label, member) \
	{NULL, METRICS_GAUGE, METRICS_PLAIN, NULL, label, AT(member)}

/* clang-format off */
static const struct row rows[] = {
	SECONDS("lag_seconds", "How far the target is behind the source.",
		lag_ms),
	FIRST("phase", GAUGE, "1 for the route's current phase, otherwise 0.",
	      "phase=\"starting\"", phase[SHOWN_STARTING]),
	NEXT("phase=\"reconciling\"", phase[SHOWN_RECONCILING]),
	NEXT("phase=\"following\"", phase[SHOWN_FOLLOWING]),
	NEXT("phase=\"backoff\"", phase[SHOWN_BACKOFF]),
	NEXT("phase=\"held\"", phase[SHOWN_HELD]),
	NEXT("phase=\"failed\"", phase[SHOWN_FAILED]),
	NEXT("phase=\"paused\"", phase[SHOWN_PAUSED]),
	NEXT("phase=\"cut\"", phase[SHOWN_CUT]),
	NEXT("phase=\"standby\"", phase[SHOWN_STANDBY]),
	GAUGE("leader", "0 if the route needs a lock (ha) that this agent does not hold, otherwise 1.", leader),
	GAUGE("fit", "0 if this agent (ha) has found that it could not do the route's work, otherwise 1.", fit),
	FIRST("health", GAUGE, "1 for the route's current health, otherwise 0.",
	      "level=\"fine\"", health[HEALTH_FINE]),
	NEXT("level=\"degraded\"", health[HEALTH_DEGRADED]),
	NEXT("level=\"needs_person\"", health[HEALTH_NEEDS_PERSON]),
	GAUGE("seeded", "1 if the first copy has finished, otherwise 0.",
	      seeded),
	FIRST("stray_servers", GAUGE, "Servers in the URI that are not the same store as the others.",
	      "side=\"source\"", stray_servers[SURVEY_SOURCE]),
	NEXT("side=\"target\"", stray_servers[SURVEY_TARGET]),
	GAUGE("awaiting_rejoin", "1 if the route has failed over and copies nothing until the old store rejoins, otherwise 0.", awaiting_rejoin),
	GAUGE("old_store_back", "1 if the route awaits a rejoin and the old store answers, otherwise 0.", old_store_back),
	GAUGE("old_store_changed_keys", "Keys that other clients have changed at the old store since the cutover.", old_store_changed),
	GAUGE("source_index", "Latest known index of the source.", source_index),
	GAUGE("seen_index", "Source index up to which changes have been read.", seen),
	GAUGE("applied_index", "Source index up to which changes have been written to the target.", applied),
	GAUGE("saved_index", "Source index from which the route resumes after a restart.", saved),
	GAUGE("keys", "Keys that the route mirrors.", keys),
	GAUGE("foreign_keys", "Keys that exist only at the target and that the route did not write.", foreign),
	GAUGE("yielded_keys", "Keys for which the target's version was kept, or that an earlier route overrides.",
	      yielded),
	GAUGE("held_keys", "Keys whose deletes are held until an operator releases them, or that a route in doubt would overwrite or delete.", held),
	FIRST("quarantined_keys", GAUGE, "Keys that currently cannot be copied.",
	      "reason=\"size\"", quarantine[SHOWN_SIZE]),
	NEXT("reason=\"name\"", quarantine[SHOWN_NAME]),
	NEXT("reason=\"unreadable\"", quarantine[SHOWN_UNREADABLE]),
	NEXT("reason=\"denied\"", quarantine[SHOWN_DENIED]),
	NEXT("reason=\"acl\"", quarantine[SHOWN_ACL]),
	NEXT("reason=\"lease\"", quarantine[SHOWN_LEASE]),
	NEXT("reason=\"parent\"", quarantine[SHOWN_PARENT]),
	NEXT("reason=\"other\"", quarantine[SHOWN_OTHER]),
	FIRST("changes_total", COUNTER, "Keys put or deleted at the target, "
	      "or found equal and adopted.",
	      "op=\"put\"", counts.done.puts),
	NEXT("op=\"delete\"", counts.done.deletes),
	NEXT("op=\"adopt\"", counts.done.adopted),
	COUNTER("written_bytes_total", "Bytes of keys and values that were "
		"written to the target.", written_bytes),
	COUNTER("scanned_keys_total", "Keys that first copies and reconciles "
		"have compared.", counts.scanned),
	GAUGE("copy_keys", "Source keys that the running first copy or reconcile has compared; 0 if none is running.", copy_keys),
	GAUGE("copy_expected_keys", "Estimated total of source keys that the running first copy or reconcile will compare; 0 if unknown.", copy_total),
	COUNTER("batches_total", "Writes that the target has answered.",
		counts.batches),
	FIRST("conflicts_total", COUNTER, "Keys that were changed on both sides.",
	      "decision=\"source_wins\"",
	      counts.conflicts[COUNT_DECISION_SOURCE_WINS]),
	NEXT("decision=\"target_wins\"",
	     counts.conflicts[COUNT_DECISION_TARGET_WINS]),
	NEXT("decision=\"stopped\"", counts.conflicts[COUNT_DECISION_STOPPED]),
	COUNTER("torn_total", "Transactions of the source that did not fit "
		"into one write.", counts.done.torn),
	COUNTER("repaired_total", "Mirrored keys that another client changed at the target and that were restored.",
		counts.done.repaired),
	COUNTER("unknown_outcomes_total", "Writes whose response was lost.",
		counts.done.unknown),
	COUNTER("watch_resets_total", "Watches that were reopened because they had stopped reporting changes.", counts.watch_resets),
	FIRST("reconciles_total", COUNTER, "Completed comparisons of both stores, by cause.",
	      "why=\"first_copy\"", counts.reconciles[COUNT_WHY_FIRST_COPY]),
	NEXT("why=\"history_lost\"", counts.reconciles[COUNT_WHY_HISTORY_LOST]),
	NEXT("why=\"config\"", counts.reconciles[COUNT_WHY_CONFIG]),
	NEXT("why=\"asked\"", counts.reconciles[COUNT_WHY_ASKED]),
	NEXT("why=\"other\"", counts.reconciles[COUNT_WHY_OTHER]),
	FIRST("errors_total", COUNTER, "Errors that the route has encountered.",
	      "class=\"unreachable\"", counts.errors[COUNT_ERROR_UNREACHABLE]),
	NEXT("class=\"timed_out\"", counts.errors[COUNT_ERROR_TIMED_OUT]),
	NEXT("class=\"denied\"", counts.errors[COUNT_ERROR_DENIED]),
	NEXT("class=\"no_space\"", counts.errors[COUNT_ERROR_NO_SPACE]),
	NEXT("class=\"history_lost\"", counts.errors[COUNT_ERROR_HISTORY_LOST]),
	NEXT("class=\"other\"", counts.errors[COUNT_ERROR_OTHER]),
	FIRST("side_errors_total", COUNTER, "Errors by where they occurred.",
	      "side=\"source\"", counts.sides[COUNT_SOURCE]),
	NEXT("side=\"target\"", counts.sides[COUNT_TARGET]),
	NEXT("side=\"agent\"", counts.sides[COUNT_AGENT]),
	COUNTER("mass_deletes_total", "Times that the route lost more than half of its keys within ten minutes.", counts.mass_deletes),
	COUNTER("saved_values_total", "Values of the target that were saved before they were overwritten or deleted.", counts.saved_values),
	SECONDS("rollback_timestamp_seconds", "When values were last replaced because the source went back or was replaced; 0 if never.", rollback_ms),
	FIRST("verify_differences", GAUGE, "Keys that verify found to differ.", "kind=\"missing\"", verify.n[STATE_MISSING]),
	NEXT("kind=\"extra\"", verify.n[STATE_EXTRA]),
	NEXT("kind=\"changed\"", verify_changed),
	SECONDS("verify_last_success_timestamp_seconds", "When verify last compared all keys; 0 if it never has.", verify.ended_ms),
	SECONDS("verify_interval_seconds", "The setting verify.every; 0 if it is not set.", verify_every_ms),
	SECONDS("verify_period_seconds", "The present time between two comparisons of both stores; 0 unless the route follows.", verify.interval_ms),
	GAUGE("verify_overdue", "1 if the comparison of both stores is overdue.", verify_overdue),
	COUNTER("verify_repairs_total", "Comparisons that have repaired keys.", counts.repairs),
	COUNTER("verify_repaired_keys_total", "Keys that comparisons have repaired.", counts.repaired_keys),
	{"kvmirror_route_throttled_seconds_total", METRICS_COUNTER, METRICS_MS,
	 "How long writes or reads have waited for max_writes or max_bytes.",
	 "", AT(counts.throttled_ms)},
	SECONDS("last_error_timestamp_seconds", "When the last error occurred; 0 if there was none.", counts.error_ms),
};
/* clang-format on */

/* ---- the numbers of a route ---- */

static enum shown_phase shown_phase(enum route_phase phase)
{
	switch (phase) {
	case ROUTE_RECONCILING:
		return SHOWN_RECONCILING;
	case ROUTE_FOLLOWING:
		return SHOWN_FOLLOWING;
	case ROUTE_BACKOFF:
		return SHOWN_BACKOFF;
	case ROUTE_HELD:
		return SHOWN_HELD;
	case ROUTE_FAILED:
	case ROUTE_DONE: /* a route that should follow has given up */
		return SHOWN_FAILED;
	case ROUTE_PAUSED:
		return SHOWN_PAUSED;
	case ROUTE_CUT:
		return SHOWN_CUT;
	case ROUTE_STANDBY:
		return SHOWN_STANDBY;
	default:
		return SHOWN_STARTING;
	}
}

static void fill(struct figures *f, const struct agent_route *r)
{
	const struct old_store_status *old = old_store_status(r);
	struct fitness fitness = agent_fitness(r);
	struct primary_status primary;
	struct route_status st;

	agent_status(r, &st);
	agent_counts(r, &f->counts);
	f->phase[shown_phase(st.phase)] = 1;
	f->health[st.health.level] = 1;
	f->leader = agent_role(r) != AGENT_STANDBY;
	f->fit = fitness.trouble.status == KV_OK &&
		 fitness.stores != FITNESS_STORES_OTHER;
	f->lag_ms = st.lag_ms;
	f->source_index = st.source_index;
	f->seen = st.seen;
	f->applied = st.applied;
	f->saved = st.saved;
	f->seeded = st.counters.reconciles > 0;
	if (agent_primary(r, &primary) && primary.way == MARK_WAITING) {
		f->awaiting_rejoin = 1;
		f->old_store_back = primary.old_answers;
	}
	f->old_store_changed = old == NULL ? 0 : old->changed.n;
	for (size_t side = 0; side < SURVEY_SIDES; side++) {
		const struct roster_verdict *v = st.stray_servers[side];

		f->stray_servers[side] = v == NULL ? 0 : v->n_strays;
	}
	f->keys = st.keys;
	f->foreign = st.foreign;
	f->yielded = st.conflicts_open;
	f->held = st.doubt.hold != 0 ? st.doubt.overwrites + st.doubt.deletes
				     : st.held_keys;
	f->rollback_ms = st.replaced.rollback_ms;
	f->written_bytes = st.written_bytes;
	f->copy_keys = st.progress.keys;
	f->copy_total = st.progress.total;
	f->quarantine[SHOWN_SIZE] = st.classes[STATE_CLASS_SIZE];
	f->quarantine[SHOWN_NAME] = st.classes[STATE_CLASS_NAME];
	f->quarantine[SHOWN_UNREADABLE] = st.classes[STATE_CLASS_UNREADABLE];
	f->quarantine[SHOWN_DENIED] = st.classes[STATE_CLASS_DENIED];
	f->quarantine[SHOWN_ACL] = st.classes[STATE_CLASS_ACL];
	f->quarantine[SHOWN_LEASE] = st.classes[STATE_CLASS_LEASE];
	f->quarantine[SHOWN_PARENT] = st.classes[STATE_CLASS_PARENT];
	f->quarantine[SHOWN_OTHER] = st.classes[STATE_CLASS_OTHER];
	f->verify = st.verify;
	f->verify_changed =
	    st.verify.n[STATE_CHANGED] + st.verify.n[STATE_NEWER];
	f->verify_overdue = st.verify.is_overdue;
	f->verify_every_ms = agent_conf(r)->verify_every_ms;
	f->labels = metrics_label("route", agent_conf(r)->name);
}

/* ---- the text ---- */

static uint64_t number_at(const struct figures *f, size_t at)
{
	uint64_t number;

	memcpy(&number, (const char *)f + at, sizeof number);
	return number;
}

/* Prints the metric whose first row is `row`; returns the row after it. */
static size_t print_rows(struct metrics_out *o, size_t row,
			 const struct figures *all, size_t n)
{
	const struct row *first = &rows[row];
	size_t end = row + 1;

	while (end < KV_COUNT(rows) && rows[end].name == NULL) {
		end++;
	}
	metrics_head(o, first->name, first->type, first->help);
	for (size_t i = 0; i < n; i++) {
		for (size_t k = row; k < end; k++) {
			metrics_sample(
			    o, first->name, "", all[i].labels, rows[k].label,
			    number_at(&all[i], rows[k].at), first->unit);
		}
	}
	return end;
}

static void print_ages(struct metrics_out *o, const struct figures *all,
		       size_t n)
{
	static const char name[] = "kvmirror_route_change_duration_seconds";
	static const char *const les[] = {
#define X(ms, seconds) "le=\"" seconds "\"",
	    COUNT_AGE_MAP(X)
#undef X
	};

	metrics_head(o, name, METRICS_HISTOGRAM,
		     "Time from the source's report of a change until the "
		     "target has confirmed it.");
	for (size_t i = 0; i < n; i++) {
		metrics_histogram(o, name, all[i].labels, les,
				  all[i].counts.ages, KV_COUNT(les),
				  all[i].counts.ages_ms, METRICS_MS);
	}
}

static void print_config(struct metrics_out *o, const struct metrics_extra *x)
{
	metrics_one(o, "kvmirror_config_last_reload_successful", METRICS_GAUGE,
		    "1 if the configuration file was accepted when it was last "
		    "read, otherwise 0.",
		    x->config_ok, METRICS_PLAIN);
	metrics_one(o, "kvmirror_config_last_reload_success_timestamp_seconds",
		    METRICS_GAUGE,
		    "When a configuration file was last accepted.",
		    x->config_ms, METRICS_MS);
}

char *metrics_text(struct agent *a, const struct metrics_extra *x, size_t *n)
{
	struct metrics_out o = {0};
	struct agent_route *r = NULL;
	struct figures *all;
	size_t n_routes = 0;

	while ((r = agent_next(a, r)) != NULL) {
		n_routes++;
	}
	all = kv_calloc(n_routes + 1, sizeof *all);
	for (size_t i = 0; (r = agent_next(a, r)) != NULL; i++) {
		fill(&all[i], r);
	}
	metrics_agent(&o, a);
	if (x != NULL) {
		print_config(&o, x);
	}
	for (size_t i = 0; i < KV_COUNT(rows);) {
		i = print_rows(&o, i, all, n_routes);
	}
	print_ages(&o, all, n_routes);
	for (size_t i = 0; i < n_routes; i++) {
		kv_free(all[i].labels);
	}
	kv_free(all);
	*n = o.n;
	return o.text;
}
