/* report.h: what a person or a script reads about routes, as JSON objects. The
 * command line and the HTTP server print the same ones.
 *
 *   a running agent --report_agent, report_route----+
 *   its state file --report_file_open, report_saved-+--> a route's status
 *   its state file --report_list--> a page of a list of keys
 *                  --report_key---> one key, explained
 *
 * All functions return a new reference.
 */
#ifndef KV_REPORT_H
#define KV_REPORT_H

#include "agent/cutover/cutover.h"
#include "agent/process/ha/lag_proof.h"
#include "agent/report/json.h"
#include "state/summary.h"

/* ---- a running agent: call these on its loop ---- */

/* What the agent does not know about its own process. */
struct report_process {
	uint64_t started_ms; /* wall clock */
	const char *state;   /* the path of the state file */
	const char *config;  /* the path of the configuration file, or NULL */
	/* Why the agent refused the configuration file when it last read it;
	 * NULL: it took it. */
	const char *config_error;
	/* The results of report_leader by the names of routes, or NULL. */
	const json_t *leaders;
};

/* The status of the process, with `routes`, which has one object a route. */
json_t *report_agent(struct agent *a,
		     const struct report_process *p) KV_MUSTCHECK;
/* The status of one route: one of these objects. */
json_t *report_route(struct agent *a, const struct agent_route *r,
		     const struct report_process *p) KV_MUSTCHECK;

/* Adds the members about attributes that a route does not copy. */
void report_dropped(json_t *object, const struct state_dropped *d);

/* {"phase":"FOLLOWING","cutover":{...}}: the last cutover of the route since
 * the agent began; null: there was none. */
json_t *report_cutover(struct agent *a, const char *name) KV_MUSTCHECK;

/* ---- a state file, with or without an agent that runs on it ---- */

/* What a running standby knows of a route's leader, beside its state file. */
struct report_view {
	struct kv_err unread; /* the error of lead_read() */
	bool is_unloaded;     /* see lead_unloaded_phase(), which is `phase` */
	char phase[BULLETIN_WORD];
	struct bulletin bulletin;
	struct lag_proof proof;
	uint64_t standby_for_ms;
	bool may_be_rehearsal; /* see struct route_status */
};

struct report_file {
	const struct store_registry *registry;
	const char *path;
	struct state *state;
	bool in_use;	    /* an agent has it open */
	uint64_t since_ms;  /* ... since then, wall clock */
	int trouble;	    /* why that agent cannot save its state, or KV_OK */
	uint64_t opened_ms; /* wall clock */
	struct arena arena;
	struct state_summary *routes; /* sorted by name */
	size_t n;
	struct state_cut *cuts; /* routes that were cut over */
	size_t n_cuts;
	const struct conf *conf;	/* NULL, or set by the caller */
	const struct report_view *view; /* only for report_leader */
};

/* Opens the file to read it. After an error nothing is open. Errors are those
 * of state_open. KV_BROKEN: somebody removed the file while an agent runs on
 * it. */
int report_file_open(struct report_file *f,
		     const struct store_registry *registry, const char *path,
		     struct kv_err *err) KV_MUSTCHECK;
void report_file_close(struct report_file *f);
/* The cut row of the route or, for a reverse route, of its original; or NULL.
 */
const struct state_cut *report_file_switch_of(const struct report_file *f,
					      const char *route);

/* The status of one route as the file has it. It has the same members as that
 * of report_route; what only a running agent knows is null. For a route that
 * never ran, `r` has only a name. `removed`: the configuration does not have it
 * any more. On KV_OK, *out is the object. */
int report_saved(struct report_file *f, const struct state_summary *r,
		 bool removed, json_t **out, struct kv_err *err) KV_MUSTCHECK;

/* The same on the worker of a standby: the status that the leader has put into
 * the journal. view->unread gets an error of the state file. */
json_t *report_leader(const struct store_registry *registry, struct state *st,
		      const char *name, uint64_t now_ms,
		      struct report_view *view) KV_MUSTCHECK;
/* Fills in all of `view` but `unread`, on the loop of a standby. */
void report_fill_view(const struct agent_route *r, struct report_view *view);
/* Is the file's agent a standby for any route, or unable to run one? */
bool report_has_idle_route(struct report_file *f);

/* ---- lists and keys: call these on the state's worker (agent_state_worker),
 * or with a report_file ---- */

/* The most entries of one page. */
#define REPORT_PAGE_MAX 1000

struct report_page {
	const char *name;  /* of the route */
	int64_t route;	   /* its number in the state */
	const char *list;  /* "conflicts", "quarantine", ...: see list.c */
	const char *after; /* `next` of the page before; NULL: from the start */
	size_t limit;	   /* entries, 1 to REPORT_PAGE_MAX */
};

/* Is there a list of this name? */
bool report_has_list(const char *list);
/* {"entries": [...], "next": "..."}; `next` is null on the last page. It is a
 * text of letters, digits, '-' and '_'. KV_BAD_ARGUMENT: `after` is no such
 * text. */
int report_list(struct state *st, const struct report_page *p, json_t **out,
		struct kv_err *err) KV_MUSTCHECK;

/* What include and exclude say about a key. */
enum report_filter { REPORT_NO_FILTER, REPORT_INCLUDED, REPORT_EXCLUDED };

/* The answer of the route's filters; `conf` may be NULL. */
enum report_filter report_filter_key(const struct conf_route *conf,
				     struct slice key);

struct report_key {
	const char *name; /* of the route */
	int64_t route;	  /* its number in the state; 0: it has never run */
	struct slice key;
	enum report_filter filter;
};

/* What is known of one key, and why it is as it is. */
int report_key(struct state *st, const struct report_key *k, json_t **out,
	       struct kv_err *err) KV_MUSTCHECK;

/* Adds the member `old_store`, which is null if `old` is NULL. */
void report_old_store(json_t *object, const struct old_store_status *old);

#endif /* KV_REPORT_H */
