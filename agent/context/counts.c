/* counts.c: what a route has done since the process began, for metrics. */
#include "agent/context/counts.h"

#include <string.h>

#include "state/lists.h"

enum count_error count_error_of(int status)
{
	switch (status) {
	case KV_NOT_REACHABLE:
		return COUNT_ERROR_UNREACHABLE;
	case KV_TIMED_OUT:
	case KV_UNKNOWN_OUTCOME: /* the answer did not come in time */
		return COUNT_ERROR_TIMED_OUT;
	case KV_DENIED:
		return COUNT_ERROR_DENIED;
	case KV_NO_SPACE:
		return COUNT_ERROR_NO_SPACE;
	case KV_HISTORY_LOST:
		return COUNT_ERROR_HISTORY_LOST;
	default:
		return COUNT_ERROR_OTHER;
	}
}

static const char *const sides[] = {"source", "target", "agent"};

static enum count_side side_of(const struct kv_err *err)
{
	if (kv_err_has(err, KV_TAG_SOURCE)) {
		return COUNT_SOURCE;
	}
	return kv_err_has(err, KV_TAG_TARGET) ? COUNT_TARGET : COUNT_AGENT;
}

const char *count_side_name(const struct kv_err *err)
{
	return sides[side_of(err)];
}

void blame_store(struct kv_err *err, enum count_side side)
{
	PRE(side != COUNT_AGENT);
	if (err->status != KV_OK && side_of(err) == COUNT_AGENT) {
		(void)kv_wrap(err, "%s", sides[side]);
		err->tags |=
		    side == COUNT_SOURCE ? KV_TAG_SOURCE : KV_TAG_TARGET;
	}
}

void count_error(struct route_counts *c, const struct kv_err *err,
		 uint64_t wall_ms)
{
	c->errors[count_error_of(err->status)]++;
	c->sides[side_of(err)]++;
	c->error_ms = wall_ms;
}

enum count_decision count_decision_of(const char *text)
{
	if (text != NULL && strcmp(text, STATE_TARGET_WINS) == 0) {
		return COUNT_DECISION_TARGET_WINS;
	}
	if (text != NULL && strcmp(text, STATE_STOPPED) == 0) {
		return COUNT_DECISION_STOPPED;
	}
	return COUNT_DECISION_SOURCE_WINS;
}

void count_age(struct route_counts *c, uint64_t ms)
{
	static const uint64_t bounds[] = {
#define X(ms, seconds) ms,
	    COUNT_AGE_MAP(X)
#undef X
	};
	size_t i = 0;

	while (ms > bounds[i]) {
		i++;
	}
	c->ages[i]++;
	c->ages_ms += ms;
}
