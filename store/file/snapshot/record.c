/* record.c: parses etcd's changes; see record.h. protobuf-c is not used,
 * because it would copy each value of a file that may have many gigabytes. */
#include "store/file/snapshot/record.h"

#include "store/base/protobuf.h"

enum { FIELD_NAME = 1, FIELD_REVISION = 3, FIELD_VALUE = 5, FIELD_LEASE = 6 };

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
		struct protobuf_field field;

		if (!protobuf_take_field(&bytes, &field)) {
			return false;
		}
		if (field.bytes.p == NULL) {
			keep_number(out, field.id, field.number);
		} else {
			keep_bytes(out, field.id, field.bytes);
		}
	}
	return is_placeholder || out->name.n > 0;
}
