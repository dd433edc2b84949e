/* file_use.h: asks the kernel whether a file is open for writing. */
#ifndef KV_FILE_USE_H
#define KV_FILE_USE_H

enum file_use {
	FILE_IDLE,
	FILE_WRITTEN, /* some process has it open for writing */
	/* The kernel answers only for local files, and only to their owner or a
	 * process with CAP_LEASE. */
	FILE_USE_UNKNOWN
};

/* `fd` is a regular file that was opened with O_RDONLY. To be sure of a file's
 * content: fstat(), read, call this, and check that fstat() is unchanged. */
enum file_use file_use_of(int fd);

/* Can other machines change the file without this kernel knowing? */
bool file_is_remote(int fd);

#endif /* KV_FILE_USE_H */
