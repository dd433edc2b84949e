/* errors.c: exit codes, and errors as lines on standard error. */
#include "agent/cli/errors.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "agent/cli/out.h"
#include "store/base/text/err_text.h"

int cli_exit_code(int status)
{
	switch (status) {
	case KV_OK:
		return CLI_OK;
	case KV_BAD_ARGUMENT:
	case KV_BACKEND_NOT_SUPPORTED:
	case KV_CALL_NOT_SUPPORTED:
		return CLI_USAGE;
	default:
		return CLI_FAILED;
	}
}

/* Prints the text as one line on standard error. Control characters, such as
 * line ends, become blanks. */
static void print_line(const char *text)
{
	char line[OUT_TEXT_MAX + 16];

	(void)snprintf(line, sizeof(line), "kvmirror: %s", text);
	out_blank_controls(line);
	(void)fprintf(stderr, "%s\n", line);
}

int cli_error(const struct kv_err *err)
{
	PRE(err->status != KV_OK);
	print_line(err->text[0] == '\0' ? kv_status_text(err->status)
					: err->text);
	return cli_exit_code(err->status);
}

void cli_advise(struct kv_err *err)
{
	size_t n = strlen(err->text);
	const char *advice;

	/* These errors have more precise advice already. */
	if (kv_err_has(err, KV_TAG_REMEDY | KV_TAG_CERTIFICATE |
				KV_TAG_LOGIN_HINT)) {
		return;
	}
	switch (err->status) {
	case KV_NOT_REACHABLE:
	case KV_TIMED_OUT:
		advice =
		    "check that the server is running and the URI is correct";
		break;
	case KV_DENIED:
		advice = "check the credentials and permissions";
		break;
	case KV_NO_SPACE:
		advice = "free up space, then run the command again";
		break;
	default:
		return;
	}
	/* So has one that ends with a question. */
	if (n == 0 || err->text[n - 1] != '?') {
		kv_append(err, "; %s", advice);
	}
}

int cli_complain(int code, const char *fmt, ...)
{
	char text[KV_ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	err_text_format(text, fmt, args);
	va_end(args);
	print_line(text);
	return code;
}
