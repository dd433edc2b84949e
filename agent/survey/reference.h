/* reference.h: what one route knows of the store at one of its ends. The
 * servers are asked about that, and their answers are compared with it. */
#ifndef KV_SURVEY_REFERENCE_H
#define KV_SURVEY_REFERENCE_H

#include "agent/rules/identity/agreement.h"
#include "agent/survey/survey.h"
#include "state/ledger/ledger.h"

/* It has copies of everything, as the route may end while the state is read. */
struct reference {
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

/* Replaces `ref`, which may be all zero, by a reference that knows nothing yet.
 */
void reference_choose(struct reference *ref, const struct survey_end *end,
		      const struct store_registry *registry);
/* Reads the state, on its thread. If that fails, the reference knows nothing.
 */
void reference_recall(struct reference *ref, struct state *state);
void reference_clear(struct reference *ref);

struct agreement_basis reference_basis(const struct reference *ref);
/* The store that the question is for. */
const char *reference_uri(const struct reference *ref);
/* Fills in the question. What it points to is copied into the arena. */
void reference_question(const struct reference *ref, const struct store *st,
			struct arena *arena, struct store_scan *scan);
/* Sets the fit, and the traits that the page shows. */
void reference_judge(const struct reference *ref, const struct store_scan *scan,
		     struct agreement_answer *answer);

#endif /* KV_SURVEY_REFERENCE_H */
