/* file_use.c: finds a file's writers by taking a read lease for an instant. The
 * kernel refuses the lease while the file is open for writing. */
#include "store/base/files/file_use.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/magic.h>
#include <signal.h>
#include <sys/vfs.h>

#include "store/base/base.h"

bool file_is_remote(int fd)
{
	static const uint32_t kinds[] = {
	    NFS_SUPER_MAGIC,	   V9FS_MAGIC,
	    0x00c36400 /* Ceph */, 0x65735546 /* FUSE */,
	    0xff534d42 /* CIFS */, 0xfe534d42 /* SMB2 */};
	struct statfs fs;
	bool known = fstatfs(fd, &fs) == 0, remote = false;

	for (size_t i = 0; known && i < KV_COUNT(kinds); i++) {
		remote = remote || (uint32_t)fs.f_type == kinds[i];
	}
	return remote;
}

enum file_use file_use_of(int fd)
{
	/* A writer that arrives during the lease causes a signal. The default,
	 * SIGIO, would end the process, whereas SIGURG is ignored. */
	if (fcntl(fd, F_SETSIG, SIGURG) != 0) {
		return FILE_USE_UNKNOWN;
	}
	if (fcntl(fd, F_SETLEASE, F_RDLCK) == 0) {
		(void)fcntl(fd, F_SETLEASE, F_UNLCK);
		return FILE_IDLE;
	}
	/* NFS and SMB also refuse if the server has not delegated the file. */
	if (errno == EAGAIN && !file_is_remote(fd)) {
		return FILE_WRITTEN;
	}
	return FILE_USE_UNKNOWN;
}
