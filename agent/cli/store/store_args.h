/* store_args.h: what `kvmirror store` does with its arguments before it opens
 * the store. */
#ifndef KV_STORE_ARGS_H
#define KV_STORE_ARGS_H

#include "agent/cli/cli.h"
#include "store/base/files/input.h"

/* Sets *key, if KEY is given. */
int store_args_key(const struct cli_args *args, struct slice *key,
		   struct kv_err *err) KV_MUSTCHECK;
/* Sets *value, if VALUE is given. For "-", it points into `input`. */
int store_args_value(const struct cli_args *args, struct input *input,
		     struct slice *value, struct kv_err *err) KV_MUSTCHECK;

#endif /* KV_STORE_ARGS_H */
