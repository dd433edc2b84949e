/* sqlite_setup.c: turns off SQLite's memory statistics in a test program, as
 * kvmirror's main() does. They lock a mutex for every allocation. */
#include <sqlite3.h>

__attribute__((constructor)) static void set_up_sqlite(void)
{
	(void)sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);
}
