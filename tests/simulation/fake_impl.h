/* fake_impl.h: what the files of the fake store share: fake_store.c (requests
 * and their ways to fail), fake_write.c (writes), fake_watch.c (watches),
 * fake_lease.c (leases and locks), fake_member.c (the choice of a server). */
#ifndef FAKE_IMPL_H
#define FAKE_IMPL_H

#include "fake_store.h"
#include "store/internal/member.h"

/* st->impl: one client's connection. */
struct fake_store {
	struct list link; /* in its world */
	struct list reqs; /* outstanding, oldest first */
	struct store *st;
	struct fake_world *home; /* that the URI names */
	struct fake_world *w;	 /* that its server has */
	size_t server;		 /* of the URI, which is in use */
	uint64_t chosen_epoch;	 /* in which that was chosen; 0: in none */
	bool was_down;		 /* since then */
	struct roster_watch roster;
	size_t link_number; /* of `home` in sim_sched.worlds */
	unsigned port;
	struct slice prefix; /* see fake_kind.has_prefixes; in w->region */
	uint64_t epoch;
	uint64_t last_at; /* of the page before */
	struct sim_event close_event;
	bool lease_end;	 /* what the lease request under way is */
	unsigned client; /* see sim_sched */
};

enum fake_stage { FAKE_SENT, FAKE_WAITING, FAKE_ANSWERED };

/* A request under way. In the agent's memory. */
struct fake_req {
	struct list link;
	struct sim_event event;
	struct fake_store *fs;
	struct store_req *req;
	enum fake_stage stage;
	uint64_t sent_ms;
	uint64_t lease;	     /* that the store had then, or 0 */
	uint64_t sent_index; /* of the world */
	bool has_waited;     /* for fake_world.silence_ms */
	bool at_server;	     /* a write that was done or refused there */
	bool is_canceled;    /* but its real result may be faster */
};

/* w->impl of a store_watch. */
struct fake_watch {
	struct fake_store *fs;
	struct store_watch *w;
	struct store_next *next; /* the last request */
	uint64_t epoch;
	uint64_t cursor; /* all up to here was handed out */
	bool opened;
	bool deaf;	       /* see fake_deafen */
	uint64_t confirm;      /* the index that is being confirmed ... */
	uint64_t confirmed_ms; /* ... until then */
	size_t tx;  /* transactions before this one are behind the cursor */
	size_t off; /* its events that were handed out already */
	/* Where deletes are inferred: what was there at the last look, and
	 * what of the difference is still to be handed out. */
	struct store_page *known;
	size_t known_cap;
	bool gathered;
	bool gathering; /* a page of known keys is to come */
	struct fake_req *gather_req;
	int abort;	 /* the request is over when it has come */
	uint64_t listed; /* index of the last look */
	struct store_batch *queue;
	size_t queue_off;
	uint64_t queue_deletes;
	uint64_t queue_known;
	bool announced;
};

/* The key as the world has it, for the key that the client names. */
struct slice fake_stored_key(struct fake_world *w, struct slice prefix,
			     struct slice key);
/* The reverse. Empty: the key is outside the client's tree. */
struct slice fake_client_key(const struct fake_store *fs, struct slice stored);
/* fake_find for the key that the client names. */
struct fake_key *fake_find_for(const struct fake_store *fs, struct slice key);

void fake_origin(const struct fake_store *fs, struct store_origin *o);
struct kv_err *fake_err(struct store_req *req);
/* The answer is ready, or the failure; it reaches the client later. */
void fake_answer(struct fake_req *fr);
void fake_fail(struct fake_req *fr, int status, const char *why);
/* The request's next event comes after so many ms. */
void fake_req_after(struct fake_req *fr, uint64_t ms);
/* Is the server down, or out of this client's reach? */
bool fake_is_down(const struct fake_store *fs);
bool fake_roll(struct fake_world *w, unsigned per_mille);

/* Breaks the store's connection. */
void fake_break(struct fake_store *fs);

/* fake_member.c */
void fake_member_open(struct fake_store *fs);
const struct fake_member *fake_member_of(const struct fake_store *fs);
/* Chooses a server for the request if there is no connection. False: the
 * request has failed, or arrives again later. */
bool fake_connect(struct fake_req *fr);
int fake_identify(struct store *st, struct store_identify *req);

/* fake_write.c */
uint32_t fake_room_behind(const struct store_write *ahead, bool deletes);
void fake_write_arrive(struct fake_req *fr);
void fake_write_lost(struct fake_req *fr, int surely, const char *why);
/* Fails the write, and those behind it. */
void fake_write_refuse(struct fake_req *fr, int status, const char *why);
/* When the clock jumps, events that are due run in any order. Call this before
 * a request is served: it must not overtake a late write whose time is over. */
void fake_land_overdue(struct fake_world *w);
/* The client is dead and the write not yet at the server. */
void fake_write_orphan(struct fake_req *fr);
/* PLANT_NOTE_APART: call this when the answer reaches the client. */
void fake_write_answered(struct fake_req *fr);

/* fake_lease.c */
void fake_lease_arrive(struct fake_req *fr);
void fake_renew(struct store *st, struct store_hold *held);
/* Ends a lock at the server, if that is within reach. */
void fake_release(struct store *st, struct store_hold *held);

/* fake_watch.c */
void fake_watch_arrive(struct fake_req *fr);
/* The request is to end with that status (canceled, connection lost). */
void fake_watch_end(struct fake_req *fr, int status, const char *why);
void fake_watch_free(struct fake_watch *fw);
struct fake_watch *fake_watch_of(struct fake_req *fr);

#endif /* FAKE_IMPL_H */
