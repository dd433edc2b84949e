/* piece.h: the keys and values of a journal, as README.md describes them. */
#ifndef KV_PIECE_H
#define KV_PIECE_H

#include "agent/journal/journal.h"
#include "state/record/records.h"

#define JOURNAL_VERSION STATE_RECORD_FORMAT

/* The first letter of a record's name. Pieces sort before notes. */
enum record_kind { KIND_PIECE = 's', KIND_NOTE = 'w' };

/* What the journal is like at the end of a segment. */
struct journal_tip {
	uint64_t journal; /* its first term; 0: there is no journal */
	struct state_position end;
	/* The segments cover the notes of end.term below this number. */
	uint64_t covered;
	/* From the last base on: its size, that of all, and their pieces. */
	uint64_t base_bytes, bytes, pieces;
};

/* A part of a segment. */
struct piece {
	bool first, last;
	bool base;		     /* the segment is one */
	struct state_position after; /* the piece before it */
	struct journal_tip tip;	     /* tip.end is its own position */
	struct slice bytes;
	unsigned format; /* of a piece that was read */
};

/* The key DIR/NAME, in the arena. */
struct slice journal_key(const char *dir, const char *name, struct arena *a);
struct slice record_key(const char *dir, enum record_kind kind,
			struct state_position at, struct arena *a);
/* False: the key is not that of a record. */
bool record_key_parse(const char *dir, struct slice key, enum record_kind *kind,
		      struct state_position *at);

/* The value for a piece's key, or for a note's, in the arena. */
struct slice piece_value(const struct piece *p, struct slice key,
			 struct arena *a);
struct slice note_value(struct slice note, struct slice key, struct arena *a);

enum record_verdict { RECORD_INTACT, RECORD_DAMAGED, RECORD_NEWER };
/* The results point into the pair. piece_parse leaves out p->tip.end. */
enum record_verdict piece_parse(const struct store_pair *pair, struct piece *p);
enum record_verdict note_parse(const struct store_pair *pair,
			       struct state_found *note);

#endif /* KV_PIECE_H */
