/* sync_file.h: chooses the default state file for SOURCE TARGET.
 *
 * Its name is a hash of the URIs (state_path.h), which changes when a server is
 * added or the list is reordered. The earlier file is then found by what it
 * says about its stores. It keeps its name, as do the saved values beside it.
 */
#ifndef KV_SYNC_FILE_H
#define KV_SYNC_FILE_H

#include "agent/cli/cli.h"

/* Also warns if a copy leaves an earlier file behind. The caller frees *out. */
int sync_file_choose(const struct cli *cli, const struct cli_args *args,
		     char **out, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_SYNC_FILE_H */
