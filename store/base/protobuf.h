/* protobuf.h: reads the fields of one of etcd's messages in place. protobuf-c
 * needs the whole message, and copies its bytes. */
#ifndef KV_PROTOBUF_H
#define KV_PROTOBUF_H

#include "store/base/slice.h"

struct protobuf_field {
	uint64_t id;
	uint64_t number;    /* the value, or the length of `bytes` */
	struct slice bytes; /* p is NULL if the field is a number */
};

/* Moves the first field of the message into *out. False: it is not complete, or
 * is neither a varint nor bytes. */
bool protobuf_take_field(struct slice *message, struct protobuf_field *out);

#endif /* KV_PROTOBUF_H */
