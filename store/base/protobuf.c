/* protobuf.c: reads the fields of a message in place. */
#include "store/base/protobuf.h"

enum { WIRE_NUMBER = 0, WIRE_BYTES = 2 };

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

bool protobuf_take_field(struct slice *message, struct protobuf_field *out)
{
	struct slice rest = *message;
	uint64_t tag, number;

	if (!take_varint(&rest, &tag) || !take_varint(&rest, &number)) {
		return false;
	}
	*out = (struct protobuf_field){.id = tag >> 3, .number = number};
	if ((tag & 7) == WIRE_BYTES && number <= rest.n) {
		out->bytes = slice_of(rest.p, number);
		rest = slice_of(rest.p + number, rest.n - number);
	} else if ((tag & 7) != WIRE_NUMBER) {
		return false;
	}
	*message = rest;
	return true;
}
