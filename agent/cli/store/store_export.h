/* store_export.h: `store tree --format consul`, which prints what `consul kv
 * import` reads. */
#ifndef KV_STORE_EXPORT_H
#define KV_STORE_EXPORT_H

#include "agent/cli/cli.h"
#include "agent/cli/out.h"

struct store_export {
	uint64_t printed;
	uint64_t refused; /* keys whose names Consul cannot import */
};

/* Checks --format against the rest of the command line. */
int export_check(const struct cli_args *args, struct kv_err *err) KV_MUSTCHECK;
/* Adds the flags with which the store returns Consul's Flags, if it has any. */
int export_open_flags(const struct cli *cli, const char *uri, unsigned *flags,
		      struct kv_err *err) KV_MUSTCHECK;
void export_pair(struct store_export *e, struct out *out,
		 const struct store_pair *p);
/* Returns the exit code, which was `code` so far. Only a complete export gets
 * its closing bracket, so no program reads a partial one. */
int export_end(const struct store_export *e, const struct cli_args *args,
	       struct out *out, int code);

#endif /* KV_STORE_EXPORT_H */
