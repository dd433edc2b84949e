/* long_run.h: KVTEST_LONG=1 makes randomized tests try more cases. */
#ifndef KV_TEST_LONG_RUN_H
#define KV_TEST_LONG_RUN_H

#include <stdlib.h>
#include <string.h>

static inline bool is_long_run(void)
{
	const char *value = getenv("KVTEST_LONG");

	return value != NULL && strcmp(value, "1") == 0;
}

#endif /* KV_TEST_LONG_RUN_H */
