/* roster.h: which of the servers of a URI may be used. All stores on a loop
 * whose URIs list the same servers have the same roster, whatever their
 * prefixes and options are. A URI with one server has none.
 *
 *   a backend needs a new connection --> roster_is_ready()? --> roster_standing
 *                  ^                           | no
 *                  |                           v
 *            roster_watch <-- roster_publish <-- the judge asks the servers
 *
 * The roster knows nothing of why a server is shunned. Without a judge, all
 * servers are admitted, and nobody waits.
 */
#ifndef KV_ROSTER_H
#define KV_ROSTER_H

#include "store/base/sched.h"
#include "store/base/share.h"
#include "store/base/status.h"

enum roster_standing {
	ROSTER_ADMITTED,
	/* It has not answered the judge. Connections to it stay, but no new one
	 * is made. */
	ROSTER_UNCHECKED,
	ROSTER_SHUNNED /* connections to it must end */
};

/* What the judge has found. */
struct roster_verdict {
	/* The servers that are known or suspected to be another store. The
	 * judge owns the names. NULL: it is not known which server it is. */
	const char *const *strays;
	size_t n_strays;
	uint64_t since_ms; /* wall clock: since when there have been some */
	char text[KV_ERR_TEXT_MAX]; /* names them; "" if there are none */
	/* Why no server is admitted; KV_OK if one is. */
	struct kv_err refusal;
};

struct roster_judge {
	/* Asks for a new verdict. `is_urgent`: a connection waits for it. */
	void (*ask)(struct roster_judge *j, bool is_urgent);
};

struct roster {
	struct sched *sched;
	struct roster_judge *judge; /* or NULL */
	struct roster_verdict verdict;
	uint64_t verdicts; /* counts them */
	size_t n;
	/* private */
	struct share share;
	struct list watches;
	uint64_t fresh_until_ms;
	bool is_asked;
	bool has_loss;			 /* since the judge began to ask */
	enum roster_standing standing[]; /* in the order of the URI */
};

/* Is notified of each verdict. Its owner fills it with zeros, and sets
 * task.run. */
struct roster_watch {
	struct sched_task task;
	struct list link;
	bool is_started;
};

/* Finds or makes the roster of these servers. `kind` tells apart stores whose
 * endpoints are written alike. End its use with roster_drop().
 * NULL: memory is out. */
struct roster *roster_get(struct share_table *t, struct sched *sched,
			  const char *kind, char *const *endpoints,
			  size_t n) KV_MUSTCHECK;
/* Adds a user, and returns r. */
struct roster *roster_retain(struct roster *r);
void roster_drop(struct roster *r);

/* ---- for those who use the servers. `r` may be NULL, as in the two above. */

void roster_watch_start(struct roster *r, struct roster_watch *w);
/* Also allowed for a watch that was not started. */
void roster_watch_stop(struct roster_watch *w);

/* Is the verdict recent enough for a new connection? If not, the judge is
 * asked, and the watches are notified when it has answered. */
bool roster_is_ready(struct roster *r);
/* A connection has failed or was lost, so its server may be another one now. */
void roster_note_loss(struct roster *r);
enum roster_standing roster_standing(const struct roster *r, size_t server);
/* Asks the judge for a verdict that waits for slow servers. False: there is no
 * judge. */
bool roster_ask(struct roster *r);
/* Is the verdict that roster_ask() has asked for still to come? */
bool roster_is_asked(const struct roster *r);
/* Did some servers answer the judge the last time, and others not? Then the
 * store works, even if a call to it has just failed. */
bool roster_is_partly_down(const struct roster *r);
/* What is wrong with the servers, or NULL if they agree. */
const char *roster_complaint(const struct roster *r);

/* ---- for the judge */

/* NULL removes the judge, which admits all servers. */
void roster_set_judge(struct roster *r, struct roster_judge *judge);
/* Call this before the servers are asked. */
void roster_begin(struct roster *r);
/* `standing` has an entry for each server. */
void roster_publish(struct roster *r, const enum roster_standing *standing,
		    const struct roster_verdict *verdict);
/* Drops the verdict: the next connection waits for a new one. */
void roster_forget(struct roster *r);
/* Does any store or connection have a watch? */
bool roster_is_in_use(const struct roster *r);

#endif /* KV_ROSTER_H */
