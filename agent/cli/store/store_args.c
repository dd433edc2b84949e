/* store_args.c: what `kvmirror store` does with its arguments before it
 * opens the store. */
#include "agent/cli/store/store_args.h"

#include <unistd.h>

int store_args_key(const struct cli_args *args, struct slice *key,
		   struct kv_err *err)
{
	if (args->n_args < 3) {
		return KV_OK;
	}
	*key = slice_str(args->args[2]);
	if (strcmp(args->args[0], "get") == 0 &&
	    slice_eq(*key, slice_str(STORE_PREFIX_KEY))) {
		return KV_OK;
	}
	if (key->n > 0 && key->p[0] != '/') {
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "store %s: KEY must begin with '/'; the order is URI KEY",
		    args->args[0]);
	}
	return KV_OK;
}

int store_args_value(const struct cli_args *args, struct input *input,
		     struct slice *value, struct kv_err *err)
{
	int errnum;

	if (args->n_args < 4) {
		return KV_OK;
	}
	if (strcmp(args->args[3], "-") != 0) {
		*value = slice_str(args->args[3]);
		return KV_OK;
	}
	errnum = input_read(STDIN_FILENO, input);
	if (errnum != 0) {
		return kv_fail(err, KV_BROKEN,
			       "store put: cannot read standard input: %s",
			       strerror(errnum));
	}
	*value = slice_of(input->p, input->n);
	return KV_OK;
}
