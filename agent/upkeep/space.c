/* space.c: asks the target for its size every minute, and sooner if the route
 * writes much. */
#include "agent/upkeep/space.h"

#include <stdio.h>

#include "agent/context/text/size_text.h"
#include "store/base/log.h"

#define ASK_MS 60000
/* etcd's default, for a server that does not show its own. */
#define USUAL_QUOTA ((uint64_t)2 * 1024 * 1024 * 1024)
/* A route is degraded at these percentages of the quota. A target that is never
 * compacted cannot shrink by itself. */
#define LOW_UNCOMPACTED 50
#define LOW 80
/* The quota applies to the file, whose free pages may be too scattered to use.
 */
#define LOW_FILE 90
/* It asks at least so often while it writes as much as the quota. */
#define LOOKS_IN_QUOTA 50
#define KEY_OVERHEAD 64

/* A server that is beyond the default has a larger quota. */
static uint64_t quota_of(const struct store_use *use)
{
	if (use->quota != 0) {
		return use->quota;
	}
	return use->bytes <= USUAL_QUOTA ? USUAL_QUOTA : 4 * USUAL_QUOTA;
}

bool space_judge(const struct store_use *use, char text[KV_ERR_TEXT_MAX])
{
	uint64_t percent = use->bytes / KV_MAX(quota_of(use) / 100, 1);
	bool is_low = percent >= LOW_UNCOMPACTED && use->is_uncompacted;
	char bytes[SIZE_TEXT_MAX], quota[SIZE_TEXT_MAX];
	const char *of = use->quota != 0 ? "its quota" : "a presumed quota";

	(void)size_text(bytes, sizeof bytes, use->bytes);
	(void)size_text(quota, sizeof quota, quota_of(use));
	text[0] = '\0';
	if (use->is_uncompacted) {
		(void)snprintf(text, KV_ERR_TEXT_MAX,
			       "the target has never been compacted, and uses "
			       "%s of %s of %s; unless its members run with "
			       "auto-compaction, start them with "
			       "--auto-compaction-retention=2h, or it will "
			       "fill up and refuse all writes",
			       bytes, of, quota);
	} else if (percent >= LOW && use->quota != 0) {
		(void)snprintf(text, KV_ERR_TEXT_MAX,
			       "the target uses %s of its quota of %s, and "
			       "will refuse all writes when it is full; "
			       "compact it more often with "
			       "--auto-compaction-retention, or raise "
			       "--quota-backend-bytes",
			       bytes, quota);
		is_low = true;
	} else if (percent >= LOW_UNCOMPACTED && use->quota != 0 &&
		   use->file_bytes >= use->quota / 100 * LOW_FILE) {
		(void)snprintf(text, KV_ERR_TEXT_MAX,
			       "the target uses %s, but its file has almost "
			       "reached the quota of %s, at which it refuses "
			       "all writes; compact it and run `etcdctl "
			       "defrag`, or raise --quota-backend-bytes",
			       bytes, quota);
		is_low = true;
	}
	return is_low;
}

static uint64_t written(const struct route_env *env)
{
	return env->counts.written_bytes + KEY_OVERHEAD * env->counts.written;
}

static bool has_written_much(const struct space_watch *w)
{
	uint64_t much = w->use.bytes < STORE_SPACE_SMALL
			    ? STORE_SPACE_SMALL / 2
			    : quota_of(&w->use) / LOOKS_IN_QUOTA;

	return written(w->u->env) - w->written >= much;
}

/* Other requests report an outage. */
static void asked_cb(struct store_space *req)
{
	struct space_watch *w = kv_container_of(req, struct space_watch, req);
	bool was_low = w->is_low;

	if (!scope_end(&w->asking) || req->err.status != KV_OK ||
	    req->use.bytes == 0) {
		return;
	}
	w->use = req->use;
	w->is_low = space_judge(&w->use, w->text);
	if (w->is_low && !was_low) {
		LOG_WARN("the target is filling up",
			 LOG_S("route", w->u->env->conf->name),
			 LOG_S("reason", w->text));
	}
	upkeep_want(w->u)->status_changed |= w->is_low != was_low;
}

static void tick(void *ctx)
{
	struct space_watch *w = ctx;

	w->is_due = true;
	space_step(w);
	if (!w->is_unsupported) {
		scope_timer_start(w->u->run, &w->timer, ASK_MS, tick, w);
	}
}

void space_follow(struct space_watch *w)
{
	tick(w);
}

void space_step(struct space_watch *w)
{
	struct upkeep *u = w->u;
	bool is_urgent = has_written_much(w);
	int status;

	if (w->is_unsupported || !(w->is_due || is_urgent)) {
		return;
	}
	if (!upkeep_may_work(u) || u->trouble || scope_is_pending(&w->asking)) {
		return;
	}
	w->is_due = false;
	w->written = written(u->env);
	w->req = (struct store_space){.max_age_ms = is_urgent ? 0 : ASK_MS / 2,
				      .cb = asked_cb};
	status = store_space(u->env->target, &w->req);
	w->is_unsupported = status == KV_CALL_NOT_SUPPORTED;
	if (status == KV_OK) {
		upkeep_request(u, &w->asking, &w->req.req);
	}
}
