/* card.h: what an agent with `ha` tells the others about itself. README.md in
 * this folder has the format. */
#ifndef KV_CARD_H
#define KV_CARD_H

#include "store/base/slice.h"

#define CARD_NAME_MAX 96
#define CARD_ID_MAX 17 /* an ID as text */

enum card_state {
	CARD_UNCHECKED = '?', /* has not compared its stores with the journal */
	CARD_OTHER_STORES = 'o',
	CARD_UNFIT = 'u',
	/* Its checks pass, but the route has lately failed under its lead. */
	CARD_FAILED = 'f',
	CARD_READY = 'r',
	CARD_LEADS = 'L',
	CARD_LEADS_UNFIT = 'U',
	CARD_CUT = 'c'
};

/* One route. Hashes stand for what is only compared. */
struct card_entry {
	/* These two name the route's lock. */
	uint64_t tree; /* the target's prefix */
	uint64_t name;

	uint64_t source;   /* its backend and prefix */
	uint64_t address;  /* of the source */
	uint64_t identity; /* of the source; 0: not known */
	uint64_t settings;
	/* The target's index at which the card first had the entry; 0: it is
	 * new. */
	uint64_t since;

	enum card_state state;
	uint64_t offered_to; /* the ID of an agent, or 0 */
};

struct card {
	uint64_t id; /* its own; never 0 */
	/* The ID of the process, which has a card for each URI of the store. */
	uint64_t agent;
	uint64_t edition; /* of the entries: counts the writes of the list */
	char name[CARD_NAME_MAX];
	int32_t priority;
	struct card_entry *entries; /* in the order of card_entry_cmp() */
	size_t n;
};

/* Frees the entries. */
void card_clear(struct card *c);

uint64_t card_hash(struct slice bytes);
int card_entry_cmp(const struct card_entry *a, const struct card_entry *b);
/* The entry for the same lock, or NULL. */
const struct card_entry *card_find(const struct card *c,
				   const struct card_entry *like);
/* The entries with this tree: the first one, and their number. */
const struct card_entry *card_find_tree(const struct card *c, uint64_t tree,
					size_t *n);
/* Are these routes of different names that may have the same stores? */
bool card_are_twins(const struct card_entry *a, const struct card_entry *b);

/* ---- A card is stored in two parts: the list of its routes, which is long and
 * rarely changes, and its front, with everything else. ---- */

/* These ignore `edition` and `since`. The second needs cards with the same
 * list.
 */
bool card_has_same_list(const struct card *a, const struct card *b);
bool card_has_same_front(const struct card *a, const struct card *b);

/* Both return a string for kv_free(). */
char *card_print_list(const struct card *c) KV_MUSTCHECK;
char *card_print_front(const struct card *c) KV_MUSTCHECK;

/* Gives an empty card its entries. `index`: when the list was written. False:
 * it is damaged, and the card stays empty. */
bool card_parse_list(struct card *c, struct slice text, uint64_t index);

enum card_fit {
	CARD_FITS,
	CARD_HAS_OTHER_LIST,
	CARD_UNREADABLE /* damaged, or of a newer version */
};
/* Completes a card that has its entries. */
enum card_fit card_parse_front(struct card *c, struct slice text);

void card_print_id(uint64_t id, char text[CARD_ID_MAX]);
/* 0: it is no ID. */
uint64_t card_parse_id(struct slice text);

#endif /* KV_CARD_H */
