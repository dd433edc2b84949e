/* record.c: parses etcd's changes; see record.h. protobuf-c is not used,
 * because it would copy each value of a file that may have many gigabytes. */
#include "store/file/snapshot/record.h"

enum { FIELD_NAME = 1, FIELD_REVISION = 3, FIELD_VALUE = 5, FIELD_LEASE = 6 };
/* The only wire types that a KeyValue has. */
enum { WIRE_NUMBER = 0, WIRE_BYTES = 2 };

static uint64_t get_big_endian(const uint8_t *p)
{
	uint64_t value = 0;

	for (size_t i = 0; i < 8; i++) {
		value = value << 8 | p[i];
	}
	return value;
}

static void put_big_endian(uint8_t *p, uint64_t value)
{
	for (size_t i = 0; i < 8; i++) {
		p[i] = (uint8_t)(value >> (56 - 8 * i));
	}
}

bool place_parse(struct slice bytes, struct record_place *out)
{
	bool is_delete =
	    bytes.n == PLACE_SIZE + 1 && bytes.p[PLACE_SIZE] == 't';

	if ((bytes.n != PLACE_SIZE && !is_delete) || bytes.p[8] != '_') {
		return false;
	}
	*out = (struct record_place){.revision = get_big_endian(bytes.p),
				     .number = get_big_endian(bytes.p + 9),
				     .is_delete = is_delete};
	return out->revision <= INT64_MAX;
}

struct slice place_just_after(struct record_place place,
			      uint8_t buf[PLACE_SIZE + 1])
{
	put_big_endian(buf, place.revision);
	buf[8] = '_';
	put_big_endian(buf + 9, place.number);
	buf[PLACE_SIZE] = 't';
	return slice_of(buf, PLACE_SIZE + 1);
}

static bool take_varint(struct slice *s, uint64_t *out)
{
	*out = 0;
	for (unsigned shift = 0; shift < 64 && s->n > 0; shift += 7) {
		uint8_t byte = s->p[0];

		*s = slice_of(s->p + 1, s->n - 1);
		*out |= (uint64_t)(byte & 0x7f) << shift;
		if ((byte & 0x80) == 0) {
			return true;
		}
	}
	return false;
}

static void keep_number(struct record *r, uint64_t field, uint64_t number)
{
	if (field == FIELD_REVISION) {
		r->revision = number;
	} else if (field == FIELD_LEASE) {
		r->is_leased = number != 0;
	}
}

static void keep_bytes(struct record *r, uint64_t field, struct slice bytes)
{
	if (field == FIELD_NAME) {
		r->name = bytes;
	} else if (field == FIELD_VALUE) {
		r->value = bytes;
	}
}

bool record_parse(struct slice bytes, struct record *out)
{
	bool is_placeholder = bytes.n == 0;

	*out = (struct record){0};
	while (bytes.n > 0) {
		uint64_t tag, number;

		if (!take_varint(&bytes, &tag) ||
		    !take_varint(&bytes, &number)) {
			return false;
		}
		if ((tag & 7) == WIRE_NUMBER) {
			keep_number(out, tag >> 3, number);
		} else if ((tag & 7) == WIRE_BYTES && number <= bytes.n) {
			keep_bytes(out, tag >> 3, slice_of(bytes.p, number));
			bytes = slice_of(bytes.p + number, bytes.n - number);
		} else {
			return false;
		}
	}
	return is_placeholder || out->name.n > 0;
}
