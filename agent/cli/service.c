/* service.c: what `run` does for whoever supervises it. */
#include "agent/cli/service.h"

#include <stdio.h>
#include <string.h>

#include "agent/cutover/keeper/keeper.h"
#include "store/base/log.h"

#define STATUS_MS 5000

/* "12 follow, 0 start or compare, 1 in trouble: app; 0 paused", as `systemctl
 * status` shows it. */
static void say_status(struct service *s)
{
	unsigned follow = 0, busy = 0, paused = 0, sick = 0, standby = 0;
	struct agent_route *r = NULL;
	char first[64] = "", more[32] = "", text[sizeof s->said];

	while ((r = agent_next(s->agent, r)) != NULL) {
		struct route_status st;

		agent_status(r, &st);
		if (st.phase == ROUTE_FOLLOWING) {
			follow++;
		} else if (st.phase == ROUTE_HELD || st.phase == ROUTE_FAILED ||
			   st.phase == ROUTE_BACKOFF ||
			   agent_awaits_rejoin(r)) {
			if (sick++ == 0) {
				(void)snprintf(first, sizeof first, "%s",
					       st.name);
			}
		} else if (st.phase == ROUTE_PAUSED) {
			paused++;
		} else if (st.phase == ROUTE_STANDBY) {
			(void)snprintf(more, sizeof more, ", %u on standby",
				       ++standby);
		} else if (st.phase != ROUTE_CUT) {
			busy++;
		}
	}
	(void)snprintf(text, sizeof text,
		       "%u following, %u starting or comparing, %u in "
		       "trouble%s%s; %u paused%s",
		       follow, busy, sick, sick > 0 ? ": " : "", first, paused,
		       more);
	if (strcmp(text, s->said) != 0) {
		memcpy(s->said, text, sizeof text);
		notify_send("STATUS=%s", text);
	}
}

static void status_fire(struct sched_timer *t)
{
	struct service *s = kv_container_of(t, struct service, status);

	say_status(s);
	sched_timer_start(agent_sched(s->agent), t, STATUS_MS);
}

static void file_changed(struct file_watch *w)
{
	struct service *s = kv_container_of(w, struct service, file);

	LOG_INFO("configuration file changed", LOG_S("file", w->path));
	s->reload(s->ctx);
}

void service_start(struct service *s)
{
	struct sched *sched = agent_sched(s->agent);

	notify_start(&s->notify, sched);
	notify_send("READY=1");
	if (notify_is_wanted()) {
		s->status.fire = status_fire;
		sched_timer_start(sched, &s->status, 0);
	}
	if (s->conf_path != NULL) {
		s->file = (struct file_watch){.sched = sched,
					      .path = s->conf_path,
					      .last = s->conf_was,
					      .changed = file_changed};
		file_watch_start(&s->file);
	}
}

void service_reloaded(struct service *s)
{
	(void)s;
	notify_send("READY=1");
}

void service_stop(struct service *s)
{
	notify_send("STOPPING=1");
	sched_timer_stop(&s->status);
	file_watch_stop(&s->file);
	notify_stop(&s->notify);
}
