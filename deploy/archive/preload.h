/* preload.h: hides LD_PRELOAD from the archive's loader. It names libraries of
 * the host, which suit only the commands that kvmirror starts. */
#ifndef KV_ARCHIVE_PRELOAD_H
#define KV_ARCHIVE_PRELOAD_H

#include <stdlib.h>

static inline void rename_variable(const char *from, const char *to)
{
	const char *value = getenv(from);

	if (value != NULL && setenv(to, value, 1) == 0) {
		(void)unsetenv(from);
	}
}

static inline void preload_hide(void)
{
	rename_variable("LD_PRELOAD", "KVMIRROR_HOST_PRELOAD");
}

static inline void preload_restore(void)
{
	rename_variable("KVMIRROR_HOST_PRELOAD", "LD_PRELOAD");
}

#endif /* KV_ARCHIVE_PRELOAD_H */
