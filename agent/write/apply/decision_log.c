/* decision_log.c: writes the debug log's line about a key. */
#include "agent/write/apply/decision_log.h"

#include "agent/rules/filter.h"
#include "store/base/log.h"

static const char *const action_names[] = {
    [DECIDED_PUT] = "put",   [DECIDED_DELETE] = "delete",
    [DECIDED_SKIP] = "skip", [DECIDED_QUARANTINE] = "quarantine",
    [DECIDED_HOLD] = "hold", [DECIDED_STOP] = "stop",
    [DECIDED_READ] = "read", [DECIDED_WAIT] = "wait"};

static void write_line(const struct route_env *env, const struct decision *d)
{
	struct slice key = mapping_is_nameless(d->key) ? d->source_key : d->key;
	struct log_field source_key = {0}; /* without a name, it is left out */
	struct log_field conflict = {0};

	if (d->source_key.n > 0 && !slice_eq(d->source_key, key)) {
		source_key = LOG_B("source_key", d->source_key);
	}
	if (d->conflict != NULL) {
		conflict = LOG_S("conflict", d->conflict);
	}
	LOG_DEBUG("decided", LOG_S("route", env->conf->name), LOG_B("key", key),
		  source_key, LOG_S("action", action_names[d->action]),
		  LOG_S("why", d->reason), conflict);
}

void decision_log(const struct route_env *env, const struct decision *d)
{
	if (log_is_on(LOG_LEVEL_DEBUG)) {
		write_line(env, d);
	}
}

static enum decided action_of(const struct batch_item *it)
{
	if (it->step == ITEM_WRITE) {
		return it->is_delete ? DECIDED_DELETE : DECIDED_PUT;
	}
	if (it->step == ITEM_WAIT) {
		return DECIDED_WAIT;
	}
	if (it->step != ITEM_DONE) {
		return DECIDED_READ;
	}
	if (it->stopped) {
		return DECIDED_STOP;
	}
	if (it->listed == LISTED_QUARANTINED) {
		return DECIDED_QUARANTINE;
	}
	return it->hold == HOLD_ADD ? DECIDED_HOLD : DECIDED_SKIP;
}

/* With any other action, an item's conflict is from an earlier decision. */
static bool resolves_conflict(enum decided action)
{
	return action == DECIDED_PUT || action == DECIDED_DELETE ||
	       action == DECIDED_SKIP || action == DECIDED_STOP;
}

void decision_log_item(const struct route_env *env, const struct batch_item *it,
		       const char *reason)
{
	struct decision d = {.key = it->key,
			     .source_key = it->source_key,
			     .action = action_of(it),
			     .reason = reason};

	if (d.action == DECIDED_QUARANTINE && it->refused != NULL) {
		d.reason = it->refused;
	}
	if ((it->conflict || it->stopped) && resolves_conflict(d.action)) {
		d.conflict = it->decision;
	}
	decision_log(env, &d);
}

void decision_log_filtered(const struct route_env *env, struct slice source_key)
{
	struct decision d = {.key = source_key,
			     .source_key = source_key,
			     .action = DECIDED_SKIP,
			     .reason = REASON_FILTERED};

	if (filter_is_meta(env->conf, source_key)) {
		d.reason = "one of kvmirror's own keys";
	}
	decision_log(env, &d);
}
