/* witness.h: what one route knows of the store at one of its ends. The servers
 * are asked about that, and their answers are compared with it. */
#ifndef KV_SURVEY_WITNESS_H
#define KV_SURVEY_WITNESS_H

#include "agent/rules/identity/agreement.h"
#include "agent/survey/survey.h"
#include "state/ledger/ledger.h"

/* It has copies of everything, as the route may end while the state is read. */
struct witness {
	char *route;
	enum survey_side side;
	bool escapes;
	char *tree_uri;
	/* Where the route's journal is, for a target with `ha`; else NULL. */
	char *journal_uri;
	char *journal_dir;

	/* From the state. */
	struct arena arena;
	char identity[STATE_IDENTITY_MAX]; /* "": not known */
	uint64_t index;
	struct state_row rows[AGREEMENT_KEYS]; /* in the order of their keys */
	size_t n_rows;
};

/* Replaces `w`, which may be all zero, by a witness that knows nothing yet. */
void witness_choose(struct witness *w, const struct survey_claim *claim,
		    const struct store_registry *registry);
/* Reads the state, on its thread. If that fails, the witness knows nothing. */
void witness_recall(struct witness *w, struct state *state);
void witness_clear(struct witness *w);

struct agreement_basis witness_basis(const struct witness *w);
/* The store that the question is for. */
const char *witness_uri(const struct witness *w);
/* Fills in the question. What it points to is copied into the arena. */
void witness_question(const struct witness *w, const struct store *st,
		      struct arena *arena, struct store_scan *scan);
/* Sets the fit, and the traits that the page shows. */
void witness_judge(const struct witness *w, const struct store_scan *scan,
		   struct agreement_answer *answer);

#endif /* KV_SURVEY_WITNESS_H */
