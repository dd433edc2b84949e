/* etcd_pb.h: encodes and decodes protobuf messages.
 *
 *   message --> etcd_pack   --> bytes of a gRPC message
 *   bytes   --> etcd_unpack --> message, with all its parts in an arena
 */
#ifndef KV_ETCD_PB_H
#define KV_ETCD_PB_H

#include "etcd.pb-c.h"
#include "store/base/slice.h"
#include "store/base/status.h"

/* Encodes a message, with the gRPC prefix before it. Returns *n new bytes: free
 * them with kv_free. NULL: memory is out. */
uint8_t *etcd_pack(const ProtobufCMessage *m, size_t *n) KV_MUSTCHECK;

/* Decodes a message into the arena, and sets *out, a pointer to its struct
 * type. It is freed with the arena. KV_NO_MEMORY. KV_BROKEN: the bytes are not
 * such a message. */
int etcd_unpack(const ProtobufCMessageDescriptor *type, struct arena *a,
		const uint8_t *p, size_t n, void *out,
		struct kv_err *err) KV_MUSTCHECK;

static inline ProtobufCBinaryData etcd_bytes(struct slice s)
{
	ProtobufCBinaryData b = {s.n, (uint8_t *)(uintptr_t)s.p};

	return b;
}

#endif /* KV_ETCD_PB_H */
