/* other_files.c: the signatures of other backups; see other_files.h. */
#include "store/file/snapshot/other_files.h"

#include <fcntl.h>
#include <unistd.h>

#include "store/base/files/input.h"

#define SCRATCH_SERVER "start a scratch server on it, as in " RESCUE_PAGE
#define SIGNATURE(offset, bytes) offset, bytes, sizeof(bytes) - 1

static const struct {
	size_t offset;
	const char *bytes;
	size_t n;
	const char *advice;
} signatures[] = {
    {SIGNATURE(16, "\xed\xda\x0c\xed\x02\0\0\0"),
     "this is an etcd snapshot, which cannot be piped or followed; save it to "
     "a file, and give that to sync without format="},
    {SIGNATURE(0, "ZKSN\0"), "this is a ZooKeeper snapshot, which only "
			     "ZooKeeper can read; " SCRATCH_SERVER},
    {SIGNATURE(0, "ZKLG\0"), "this is a ZooKeeper transaction log, which only "
			     "ZooKeeper can read; " SCRATCH_SERVER},
    {SIGNATURE(0, "\x82SNAPPY\0"), "this is compressed with Snappy; if it is a "
				   "ZooKeeper snapshot, " SCRATCH_SERVER},
    {SIGNATURE(0, "meta.json\0"),
     "this is a Consul snapshot, which only Consul can read; " SCRATCH_SERVER},
    {SIGNATURE(0, "\x81\xa9LastIndex"),
     "this is a Consul snapshot, which only Consul can read; " SCRATCH_SERVER},
    {SIGNATURE(0, "\x1f\x8b\x08"),
     "this is compressed with gzip; if it is a Consul snapshot or a ZooKeeper "
     "snapshot, " SCRATCH_SERVER "; otherwise unpack it first"},
    {SIGNATURE(0, "\xfd"
		  "7zXZ\0"),
     "this is compressed with xz; unpack it first"},
    {SIGNATURE(0, "\x28\xb5\x2f\xfd"),
     "this is compressed with zstd; unpack it first"},
    {SIGNATURE(0, "BZh91AY&SY"),
     "this is compressed with bzip2; unpack it first"},
    {SIGNATURE(0, "PK\x03\x04"), "this is a zip archive; unpack it first"},
    {SIGNATURE(257, "ustar\0"), "this is a tar archive; unpack it first"},
    {SIGNATURE(257, "ustar  \0"), "this is a tar archive; unpack it first"},
    {SIGNATURE(0, "SQLite format 3\0"),
     "this is an SQLite file; use sqlite: in place of file:"},
};

/* etcd's other files have no signature. */
static bool is_log_of_etcd(const char *path)
{
	const char *dot = strrchr(path, '.');
	size_t name_size = strlen("0000000000000000-0000000000000000");

	if (dot == NULL || (size_t)(dot - path) < name_size ||
	    strspn(dot - name_size, "0123456789abcdef-") != name_size) {
		return false;
	}
	return strcmp(dot, ".wal") == 0 || strcmp(dot, ".snap") == 0;
}

static const char *advice_for(const char *path, struct slice text)
{
	for (size_t i = 0; i < KV_COUNT(signatures); i++) {
		size_t at = signatures[i].offset, n = signatures[i].n;

		if (text.n >= at + n &&
		    memcmp(text.p + at, signatures[i].bytes, n) == 0) {
			return signatures[i].advice;
		}
	}
	if (is_log_of_etcd(path)) {
		return "etcd does not keep its keys in this file; name "
		       "member/snap/db in its data directory";
	}
	return NULL;
}

int other_refuse_text(const char *path, struct slice text, struct kv_err *err)
{
	const char *advice = advice_for(path, text);

	if (advice == NULL) {
		return KV_OK;
	}
	return kv_fail_tagged(err, KV_BROKEN, KV_TAG_DOCUMENT | KV_TAG_SYNTAX,
			      "%s: %s", input_name(path), advice);
}

int other_refuse_file(const char *path, struct kv_err *err)
{
	uint8_t head[OTHER_HEAD_SIZE];
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	ssize_t n = fd < 0 ? 0 : pread(fd, head, sizeof head, 0);

	if (fd >= 0) {
		(void)close(fd);
	}
	return n <= 0 ? KV_OK
		      : other_refuse_text(path, slice_of(head, (size_t)n), err);
}
