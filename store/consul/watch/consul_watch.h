/* consul_watch.h: a watch of a tree. Consul reports no events, only that
 * something below a prefix has changed. A watch finds out what changed in
 * rounds:
 *
 *   pull --> [changes to hand out?] --> their values --> batch
 *        `-> round:  names  (the server answers when something has changed)
 *                    index went back? --> history lost
 *                    names now - names known = created, gone
 *                    sections of the tree that changed (consul_sections.c)
 *                    values of a large change, by prefix (consul_ahead.c)
 *                    check of the sections' keys, the created and the gone;
 *                    or, when these are few and small, a read of their values
 *                    --> plan: changes in the order of their indexes
 *
 * What a round costs for a tree of n names: the names twice at most, some
 * hundred bytes for each section of up to 256 keys, and about 100 bytes (two
 * thirds of them sent) for each key of the sections that changed. Only values
 * that changed are read, unless a guess about a large change is wrong. A small
 * tree costs less: its wait brings all pairs, and only the keys that changed
 * are checked (consul_small.c).
 *
 * Rounds keep a pause, so that many changes share one. The pause is as long as
 * the last round took, but a round that received few bytes has a short one
 * (PAUSE_BYTES): a long line does not make the pause longer. Between pulls the
 * watch sends nothing, and no request is open.
 *
 * Memory: a watch keeps each name and 24 bytes. During a round it needs twice
 * that, 1 byte for each name and 24 for each change. A round with thousands of
 * changes takes 8 bytes more for each name, and some 16 MB of values.
 *
 * Deletes: a key that is missing in a list is reported as deleted only after a
 * consistent transaction has said that it does not exist. A restore looks the
 * same.
 *
 * Hidden keys: a key that the token may not read any more is reported once, as
 * a change to something unreadable. Its index is that of the check, as nobody
 * knows the key's own. The key is checked again from time to time. When it can
 * be read again the watch ends with KV_HISTORY_LOST, because what was missed
 * has no index either. So it does when an unknown key appears with an old
 * index. Neither proves a restore.
 *
 * A blocking query keeps the rights that the token had when it began, and no
 * index moves when they change. If such a list seems to have other rights than
 * the checks or an earlier list, the round is repeated without a wait. */
#ifndef KV_CONSUL_WATCH_H
#define KV_CONSUL_WATCH_H

#include "store/consul/read/consul_fetch.h"
#include "store/consul/read/consul_names.h"
#include "store/internal/allowance.h"

/* Sections of up to so many keys are not divided further. */
#define WATCH_SECTION 256
/* When the list of names is longer than WATCH_LIST_BYTES, the wait for it is
 * ended before the server would answer that nothing changed (consul_quiet.c).
 * After WATCH_LIST_MS without a list one is read all the same, so that a loss
 * of rights is noticed. */
#define WATCH_LIST_BYTES 4096
#define WATCH_LIST_MS 600000
#define PROBE_LANES 32
/* A changed value may be much larger than those seen so far. It counts as at
 * least so many bytes against the watch's allowance. */
#define WATCH_VALUE_GUESS ((size_t)8 * 1024)
/* What `?recurse` answers for a key, besides its name and its value. */
#define WATCH_PAIR_BYTES 128

/* consul_name.index of a name that was listed, and whose key turned out to be
 * missing. */
#define NAME_DEAD UINT64_MAX
/* consul_name.index of a known key that the token may not read, which was
 * reported. */
#define NAME_HIDDEN (UINT64_MAX - 1)

enum row_kind { ROW_PUT, ROW_GONE, ROW_HIDDEN };

struct plan_row {
	uint64_t index;
	/* ROW_PUT: an index at which the key had its old value; 0: it is new */
	uint64_t existed_at;
	/* position of the name: of a ROW_PUT in `known`, else in `gone` */
	uint32_t pos;
	enum row_kind kind;
};

struct probe_range {
	size_t from, to; /* names [from, to) of `fresh` */
	size_t common;	 /* length of the prefix that they share */
};

struct consul_watch;
struct probe_lane {
	struct consul_watch *cw;
	struct http_call call;
	struct probe_range range;
};

/* Values that a round has read ahead. */
struct watch_ahead {
	/* For each name of the round its pair, or NULL. NULL: none at all. */
	const struct txn_entry **items;
	struct arena arena;
	bool full; /* this round reads no more ahead */
	/* Names [at, end) that have one of these flags are still to be read.
	 * Those in [at, wanted_to) have one. */
	uint8_t todo;
	size_t at, wanted_to, end;
};

struct consul_watch {
	struct store_watch *w;
	struct consul *c;
	struct store_next *next; /* the outstanding pull, or NULL */
	struct arena arena;
	/* Stored names in the tree begin with it; with one_key it is the name.
	 */
	struct slice prefix;
	bool one_key;
	bool opened; /* the first batch was handed out */
	/* The names as of `delivered` were never listed. */
	bool never_listed;
	/* `known` is the caller's list: its indexes are exact */
	bool has_indexes;
	bool resumed;	    /* the first round after w->after was finished */
	bool known_read;    /* the caller's list of known keys was read */
	bool known_reading; /* it is being read; its callback will come */
	bool ended;	    /* the user has closed the watch */
	/* The last round saw changes later than `target`, or keys that it could
	 * not report. So the watch knows the tree, but not exactly as of
	 * `found_to`. */
	bool unsure;
	struct slice known_after;
	struct arena after_arena;
	uint64_t epoch;
	uint64_t delivered; /* all changes up to here were handed out */
	uint64_t found_to;  /* all changes up to here were found */
	struct consul_names known;
	struct consul_names gone; /* names that this round's list lacks */
	/* Names that the list lacked although their keys exist, or cannot be
	 * read. They count as known when the next list is compared. */
	struct consul_names kept;
	bool check_hidden;     /* this round checks the hidden keys, too */
	uint64_t hidden_ms;    /* when hidden keys were last checked */
	struct plan_row *plan; /* the changes that rounds found */
	size_t plan_n;
	size_t plan_cap;
	size_t plan_at; /* rows before it are in batches */
	/* Before the plan's deletes a batch says how many there are. */
	bool announce_gone;
	bool announce_rewrite; /* see store_batch.rewritten */
	uint64_t tried_want; /* the last next->want that a round was made for */
	uint64_t gone_n;     /* keys that the round found deleted */
	uint64_t known_n;    /* of so many known ones */

	/* the round */
	bool forced;
	uint64_t global;      /* the store's index when a forced round began */
	uint64_t round_index; /* the index that the round stands for */
	uint64_t began_ms;
	uint64_t took_ms;
	uint64_t began_bytes; /* http->bytes when the round began */
	uint64_t got_bytes;   /* received in the last round */
	uint64_t ended_ms;
	uint64_t handed_ms; /* when the last batch was handed out */
	struct consul_names fresh;
	uint8_t *todo; /* a TODO_ for each name of `fresh` */
	size_t at_fresh;
	size_t at_gone;
	bool mostly_changed; /* the last round found most keys changed */
	struct consul_item *items;
	size_t n_items;
	/* The round has read the items' values: the plan needs no others. */
	bool has_values;
	struct arena values;
	/* Such reads brought many bytes that had not changed. */
	bool reads_are_heavy;
	bool sampled;	  /* the tree has seemed small since its last sample */
	bool lists_pairs; /* the round's list has pairs, not only names */
	/* How many keys the tree had when a sample or such a list was too long
	 * or of no use, or 0; and when that was. */
	size_t unfit_keys;
	uint64_t unfit_since_ms;
	struct watch_ahead ahead;
	size_t guessed_to; /* see guess_next() in consul_checks.c */
	struct fetch fetch;
	struct http_call call;
	struct names_reader reader;
	struct sched_timer pause;
	struct sched_timer quiet;
	/* consul_confirm.c */
	struct http_call confirm;
	uint64_t confirm_to; /* w->confirm when the call was made */
	bool behind;	     /* the tree had a later index than the watch */
	/* The token may not list the tree's neighbours. */
	bool neighbours_denied;
	/* length of the last list of names, as packed as it came */
	uint64_t list_bytes;
	uint64_t pairs_bytes; /* likewise, of the last list of pairs */
	uint64_t listed_ms;   /* when the last list of either kind came */
	uint64_t list_index;  /* the index of the tree that it showed */
	bool list_hides_keys; /* see consul_list_hides_keys() */
	uint64_t checked_ms;  /* when the store's index was last read */
	/* When the tree's index last moved although no key had changed; or 0.
	 * A key that the token may not read can be the cause. */
	uint64_t unexplained_ms;
	struct store_batch *batch;
	size_t batch_from;

	struct probe_range *ranges;
	size_t n_ranges;
	size_t ranges_cap;
	unsigned probing;
	struct probe_lane lanes[PROBE_LANES];
};

enum {
	TODO_CREATED = 1,
	TODO_CHECK = 2,
	/* What the check has found. */
	TODO_CHANGED = 4,
	TODO_VANISHED = 8,    /* missing, although it was listed */
	TODO_FIRST_INDEX = 16 /* its index was unknown before */
};

static inline struct slice plan_key(const struct consul_watch *cw,
				    const struct plan_row *r)
{
	return names_at(r->kind == ROW_PUT ? &cw->known : &cw->gone, r->pos);
}

int consul_changes(struct store_watch *w, struct store_next *req);
bool consul_confirm(struct store_watch *w);
void consul_wanted(struct store_watch *w);
void consul_changes_cancel(struct store_next *req);
void consul_unwatch(struct store_watch *w);

/* Starts a round: finds what changed after `found_to`. It ends with
 * watch_planned or watch_fail, never from inside. forced: it begins at once and
 * stands for the index of the whole store. Else it waits until something
 * changes. */
void watch_round_start(struct consul_watch *cw, bool forced);
/* Does the request's `want` need a forced round? True only once for each index,
 * because it may be one that does not exist yet. */
bool watch_take_want(struct consul_watch *cw);
/* Drops what the round has found, and starts a forced one. PRE: this one is not
 * forced. */
void watch_round_repeat(struct consul_watch *cw);
/* The round has ended, and its changes are in the plan. */
void watch_planned(struct consul_watch *cw);
/* Stops everything and answers the pull with the error. PRE: there is one. */
void watch_fail(struct consul_watch *cw, const struct kv_err *why);
void watch_fail_memory(struct consul_watch *cw);
/* Fails with KV_HISTORY_LOST. key n == 0: `why` speaks of no key. */
void watch_fail_lost(struct consul_watch *cw, const char *why,
		     struct slice key);
/* Likewise, with KV_TAG_WENT_BACK: the index of this key, or of the store if
 * n == 0, is lower than one that the watch has read before. */
void watch_fail_went_back(struct consul_watch *cw, struct slice key);
/* Fails because the token may not read the one key that is watched. */
void watch_fail_hidden(struct consul_watch *cw, struct slice key);

/* Reads the names into `fresh`. The server waits up to `wait_ms` for a change
 * after `found_to`. */
void names_start(struct consul_watch *cw, uint64_t wait_ms,
		 void (*done)(struct http_call *call));
/* Call it with the answer to names_start. KV_OK: `fresh` is sorted, and *index
 * is what the list stands for. Else the watch has failed. */
int names_taken(struct consul_watch *cw, struct http_call *call,
		uint64_t *index);

/* The list lacks the name although the key is not missing. It counts as known
 * when the next list is compared. False: no memory. */
bool watch_keep_known(struct consul_watch *cw, struct slice key,
		      uint64_t index) KV_MUSTCHECK;

/* Ends the call for names, so that cw->call can be used for another. */
void names_drop(struct consul_watch *cw);
/* Replaces the wait with one for names that runs out at once. */
void names_end_wait(struct consul_watch *cw);

static inline bool names_are_arriving(const struct consul_watch *cw)
{
	return cw->reader.state != 0 || cw->call.reply.n > 0;
}

/* Is the tree probably small enough to wait for its pairs (consul_small.c)? */
bool small_is_likely(const struct consul_watch *cw);
/* Call it before a wait. True: it first reads a few values to check that
 * estimate, and then starts the round again. */
bool small_maybe_sample(struct consul_watch *cw);
size_t small_answer_limit(const struct consul_watch *cw);
/* Fills `fresh` and `ahead` from a list of pairs. False: the names have to be
 * listed instead. Errors of the request are left to names_taken. */
bool small_take_answer(struct consul_watch *cw, const struct http_call *call);
/* Does that list show that name number `pos` needs no check? */
bool small_is_unchanged(const struct consul_watch *cw, size_t pos);

/* Call it when a list is waited for. When nothing changes, it ends the wait
 * before the server would answer with all names (consul_quiet.c); then
 * watch_quiet is called. */
void quiet_start(struct consul_watch *cw);
/* True when the list has exactly the known names, and no key has to be checked
 * for another reason. */
bool quiet_is_same(const struct consul_watch *cw);
/* A wait has run out, and its list has `index`. May the watch wait again
 * without a check? */
bool quiet_may_wait_on(const struct consul_watch *cw, uint64_t index);
/* Nothing has changed for as long as a server waits: checks that the store's
 * index has not gone back, then calls watch_quiet. */
void quiet_check(struct consul_watch *cw);
void watch_quiet(struct consul_watch *cw);

/* Ends what consul_confirm has begun (consul_confirm.c). */
void confirm_stop(struct consul_watch *cw);

/* Marks the names of `fresh` that may have changed after `found_to`. Ends with
 * section_probe_done. */
void section_probe_start(struct consul_watch *cw);
void section_probe_stop(struct consul_watch *cw);
void section_probe_done(struct consul_watch *cw);

/* Reads the values of the names [from, to) of `fresh` that have one of the
 * flags, as far as that pays. Ends with ahead_done, perhaps from inside.
 * section_probe_stop stops it. */
void ahead_start(struct consul_watch *cw, uint8_t todo, size_t from, size_t to);
void ahead_done(struct consul_watch *cw);
/* Fills the item in if name number `pos` was read ahead.
 * The value is valid until ahead_clear. */
void ahead_fill(struct consul_watch *cw, size_t pos, struct consul_item *it);
void ahead_clear(struct consul_watch *cw);

/* Finds the exact indexes of the plan's deletes, unless there are many. Ends
 * with delete_probe_done, perhaps from inside. */
void delete_probe_start(struct consul_watch *cw);
void delete_probe_done(struct consul_watch *cw);

/* The callback that a closed watch was kept for has come: frees the watch. */
void watch_ended(struct consul_watch *cw);

/* True when an answer belongs to the watch's epoch; else the watch has failed.
 */
bool watch_same_epoch(struct consul_watch *cw, uint64_t epoch);
/* Sets the path of a call that reads the store's index. */
void watch_index_path(const struct consul_watch *cw, struct http_call *call);
/* Takes the store's index from an answer and resets the call. False: the answer
 * is an error, or not of this history; the pull has ended with that. */
bool watch_take_index(struct consul_watch *cw, struct http_call *call);

#endif /* KV_CONSUL_WATCH_H */
