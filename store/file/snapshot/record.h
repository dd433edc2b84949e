/* record.h: one change in etcd's bucket `key`. No I/O.
 *
 * The item's key is the change's place: its revision (8 bytes, big-endian),
 * '_', its number within the revision (8 bytes), and 't' for a delete. The
 * item's value is a KeyValue of etcd's protocol. */
#ifndef KV_RECORD_H
#define KV_RECORD_H

#include "store/base/slice.h"

#define PLACE_SIZE 17

struct record_place {
	uint64_t revision, number;
	bool is_delete;
};

/* Its slices point into the bytes that were parsed. */
struct record {
	/* Empty: this is the placeholder that --bump-revision leaves. */
	struct slice name;
	struct slice value;
	uint64_t revision; /* of the put; 0 for a delete */
	bool is_leased;
};

/* False: the bytes are damaged. */
bool place_parse(struct slice bytes, struct record_place *out) KV_MUSTCHECK;
bool record_parse(struct slice bytes, struct record *out) KV_MUSTCHECK;

/* Writes a key that comes after this place and before the next one. */
struct slice place_just_after(struct record_place place,
			      uint8_t buf[PLACE_SIZE + 1]);

#endif /* KV_RECORD_H */
