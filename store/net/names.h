/* names.h: the host names of this process, with their last good answers and the
 * lookups that are under way. resolve.c uses this, on any loop.
 *
 *   names_ask --> a thread for this name: getaddrinfo --> each waiter's mailbox
 *
 * A name has at most one lookup at a time, and all who ask share it. Nothing
 * ever waits for its thread, so a name server that does not answer delays
 * neither other names nor the end of the program.
 */
#ifndef KV_NAMES_H
#define KV_NAMES_H

#include "store/base/mailbox.h"
#include "store/net/address.h"

struct name;

/* Waits for the lookup of a name. Its owner sets `mailbox`. */
struct name_waiter {
	struct mailbox *mailbox; /* gets `link` when the lookup has ended */
	struct list link;
	/* Read these after the mailbox has delivered `link`, or after
	 * names_leave(). */
	int error; /* 0, or a UV_ error; UV_ETIMEDOUT: it has not ended */
	struct addresses addresses; /* the last good answer; may be empty */
	/* private */
	struct name *name; /* NULL: it does not wait */
};

/* What is known of a name when somebody asks for it. */
struct name_state {
	bool has_answer;    /* its last answer had an address */
	uint64_t waited_ms; /* for how long its lookup has been under way */
};

/* Lets `w` wait for the lookup of `host`, and starts one if there is none.
 * False: memory or threads are out. */
bool names_ask(const char *host, struct name_waiter *w,
	       struct name_state *state) KV_MUSTCHECK;

/* The address has accepted a connection, and then said nothing. From now on,
 * the name's other addresses come first. */
void names_note_silent(const char *host, const union address *silent);

/* Ends the wait, if it has not ended. Nothing is sent to the mailbox after
 * this. The lookup continues, and its answer is kept. */
void names_leave(struct name_waiter *w);

#endif /* KV_NAMES_H */
