/* report_int.h: a route's status before it becomes JSON. status_json() alone
 * knows the members, so that a running agent and a state file report the same.
 */
#ifndef KV_REPORT_INT_H
#define KV_REPORT_INT_H

#include "agent/report/replaced.h"
#include "agent/report/report.h"

/* A number that is not known: null in JSON. */
#define REPORT_UNKNOWN UINT64_MAX

/* A NULL text is null in JSON. */
struct report_status {
	/* `written` and `written_bytes` may be REPORT_UNKNOWN. */
	struct route_status route;
	const char *phase; /* also STOPPED, and others that no route has */
	bool done;	   /* STOPPED, because a `sync` has finished */
	const char *source, *target; /* URIs without secrets */
	struct bring_back stores;    /* with their options, if they are known */
	uint64_t error_ms;	     /* 0: not known */
	uint64_t updated_ms;
	const char *command_agent; /* runs route.command; NULL: this one */
	const char *state;
	const struct conf_route *limits;	  /* NULL: not known */
	const struct primary_status *primary;	  /* NULL: it never switched */
	const struct old_store_status *old_store; /* NULL: it is not watched */
	struct {
		enum agent_role role;
		const char *leader, *phase; /* NULL or "": not known */
		const char *error; /* why the journal cannot be read, or NULL */
	} ha;
};

/* "missing", "extra", "changed" */
const char *report_difference_kind(enum state_difference_kind kind);

json_t *status_json(const struct report_status *s);
/* Sets its member `replaced`. */
void status_json_replaced(json_t *object, const struct report_status *s);

/* Judges a status that comes from a state file. */
struct route_health report_health(const struct report_status *s,
				  uint64_t now_ms);
/* Turns the leader's status, of which `saved` is a part, into a standby's. It
 * then borrows from both arguments. */
void report_as_standby(struct report_status *s, const struct state_live *saved,
		       const struct report_view *v, uint64_t now_ms);

/* Adds {"count":N,"keys":[...]} as member NAME. */
struct cutover_keys;
void report_keys(json_t *object, const char *name,
		 const struct cutover_keys *k);

#endif /* KV_REPORT_INT_H */
