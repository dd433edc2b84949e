/* board.h: the cards (card.h) of all agents that use one meta prefix of one
 * target. A board keeps this agent's card there, on a lease, and reads all
 * cards three times per TTL.
 *
 *   LEASE --> FRONTS --> LIST, for each card with a new one --> WRITE
 *               ^-----------------------------------------------'
 *
 * It writes only if the card that it has read differs from the posted one.
 */
#ifndef KV_BOARD_H
#define KV_BOARD_H

#include "agent/team/card.h"
#include "store/store.h"

struct board_params {
	const struct store_registry *registry;
	struct sched *sched;
	const char *uri; /* see marks_uri() */
	const char *dir; /* in that store */
	uint32_t ttl_ms; /* of the routes' locks */
	/* Posted when the view has changed, and when the board is closed. */
	struct sched_task *owner;
};

struct board_view {
	/* As they were last read. */
	const struct card *cards;
	size_t n;
	/* This agent's card among them. NULL: it is missing, or may expire. */
	const struct card *own;
	/* The store refuses cards, or cannot be opened. The board keeps trying.
	 */
	bool is_refused;
	uint64_t refused_ms; /* when it last did */
	bool is_failing;     /* so the cards may be out of date */
};

struct board;

/* Copies the strings. */
struct board *board_open(const struct board_params *p) KV_MUSTCHECK;
/* Takes over this agent's card, and fills in `id`, `edition` and `since`. */
void board_post(struct board *b, struct card *card);
/* Reads the cards now, or tries again after a refusal. */
void board_refresh(struct board *b);
/* Valid until the loop turns. */
struct board_view board_view(const struct board *b);

/* Removes this agent's card. Free the board when board_is_closed(). */
void board_close(struct board *b);
bool board_is_closed(const struct board *b);
void board_free(struct board *b);

#endif /* KV_BOARD_H */
