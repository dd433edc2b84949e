/* incomplete.c: remembers that a file could not be completed. */
#include "store/internal/incomplete.h"

#include <stdatomic.h>

static atomic_bool has_incomplete_file;

void store_note_incomplete_file(void)
{
	atomic_store(&has_incomplete_file, true);
}

bool store_has_left_incomplete_file(void)
{
	return atomic_load(&has_incomplete_file);
}
