/* waiting.c: shows why a command waits for a store; see waiting.h. */
#include "agent/cli/waiting.h"

#include <stdio.h>

#include "agent/cli/progress.h"
#include "store/base/log.h"
#include "store/internal/source.h"

#define PROBE_MS 700

void waiting_log(const struct kv_err *previous, const struct kv_err *err)
{
	if (previous->status == KV_OK && !progress_has_terminal()) {
		LOG_WARN("retrying", LOG_S("reason", err->text));
	}
}

bool waiting_for_file(const struct store *store, char *buf, size_t cap)
{
	unsigned percent;

	if (!store_is_loading(store, &percent)) {
		return false;
	}
	(void)snprintf(buf, cap, "Reading %s: %u%%", store_uri(store)->path,
		       percent);
	return true;
}

bool waiting_line(const struct kv_err *last, uint64_t silent_ms,
		  const struct store *store, const struct store *other,
		  char *buf, size_t cap)
{
	if (waiting_for_file(store, buf, cap)) {
		return true;
	}
	if (last->status != KV_OK) {
		(void)snprintf(buf, cap, PROGRESS_WAITING "%s", last->text);
		return true;
	}
	(void)snprintf(buf, cap, "Waiting for an answer from %s%s%s",
		       store_uri(store)->shown, other == NULL ? "" : " or ",
		       other == NULL ? "" : store_uri(other)->shown);
	return silent_ms >= WAITING_SILENT_MS;
}

void waiting_say(const char *reason, bool *said)
{
	char line[sizeof PROGRESS_WAITING + KV_ERR_TEXT_MAX];
	struct progress none = {0};

	if (reason != NULL && reason[0] != '\0' && !*said) {
		(void)snprintf(line, sizeof line, PROGRESS_WAITING "%s",
			       reason);
		progress_say(&none, line);
		*said = true;
	}
}

static void read_cb(struct store_single *req)
{
	struct waiting_probe *p = req->data;

	if (req->err.status == KV_NOT_REACHABLE && p->last->status == KV_OK) {
		waiting_log(p->last, &req->err);
		*p->last = req->err;
	}
	store_single_free(req);
}

static void probe_fire(struct sched_timer *timer)
{
	struct waiting_probe *p =
	    kv_container_of(timer, struct waiting_probe, timer);

	if (store_exists(p->store, &p->read) != KV_OK) {
		read_cb(&p->read);
	}
}

void waiting_probe_start(struct waiting_probe *p, struct store *store,
			 struct slice key, struct kv_err *last)
{
	*p = (struct waiting_probe){
	    .store = store,
	    .last = last,
	    .timer = {.fire = probe_fire},
	    .read = {.key = key, .cb = read_cb, .data = p}};
	if (strcmp(store_backend(store), "zookeeper") == 0) {
		sched_timer_start(store_sched(store), &p->timer, PROBE_MS);
	}
}

void waiting_probe_stop(struct waiting_probe *p)
{
	sched_timer_stop(&p->timer);
}
