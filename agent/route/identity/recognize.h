/* recognize.h: gathers the evidence for agent/rules/identity/sameness.h: it
 * reads a sample of a ledger's keys at a store with a new address. If the
 * newest ones prove nothing, it asks for the past of one. */
#ifndef KV_RECOGNIZE_H
#define KV_RECOGNIZE_H

#include "agent/read/sample.h"
#include "agent/rules/identity/sameness.h"
#include "agent/rules/mapping.h"
#include "agent/rules/switch/mark.h"

/* Some rows of a ledger, the newest one first. Keys may repeat. */
struct recognize_sample {
	struct state_row *rows;
	size_t n;
};

/* These two block: call them on the state's worker. */
int recognize_take_sample(struct state *st, int64_t route, struct arena *arena,
			  struct recognize_sample *out,
			  struct kv_err *err) KV_MUSTCHECK;
/* Is the folder no longer at its old path, or does that lead to it? `saved` and
 * `now` are texts of fingerprint.h. */
bool recognize_has_left_old_path(const char *saved, const char *now,
				 enum mark_side side);

/* The caller sets the first members, and zeroes the rest. What they point to
 * must last until `done`. */
struct recognize {
	struct store *store;
	enum mark_side side;
	enum mapping_mode mapping;
	const struct state_checkpoint *cp;
	struct recognize_sample sample;
	bool has_left_old_path;
	void (*done)(struct recognize *x);

	/* Results. */
	struct kv_err err;
	struct sameness_evidence evidence;
	bool lacks_newest_key;
	char identity[STORE_IDENTITY_MAX];

	/* private */
	struct sample read;
	bool is_canceled;
};

/* `done` is called once, perhaps before this function returns. */
void recognize_start(struct recognize *x);
void recognize_cancel(struct recognize *x);

#endif /* KV_RECOGNIZE_H */
