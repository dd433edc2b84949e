/* status.c: the texts of the error codes, and struct kv_err. */
#include "store/base/status.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "store/base/err_text.h"

const char *kv_status_text(int status)
{
	switch (status) {
#define X(name, value, class, text) \
	case name:                  \
		return text;
		KV_STATUS_MAP(X)
#undef X
	default:
		return "unknown status";
	}
}

const char *kv_status_name(int status)
{
	switch (status) {
#define X(name, value, class, text) \
	case name:                  \
		return #name;
		KV_STATUS_MAP(X)
#undef X
	default:
		return "unknown status";
	}
}

enum kv_class kv_status_class(int status)
{
	switch (status) {
#define X(name, value, class, text) \
	case name:                  \
		return KV_CLASS_##class;
		KV_STATUS_MAP(X)
#undef X
	default:
		return KV_CLASS_FATAL;
	}
}

int kv_fail(struct kv_err *err, int status, const char *fmt, ...)
{
	va_list args;

	PRE(status != KV_OK);
	if (err == NULL) {
		return status;
	}
	va_start(args, fmt);
	err_text_format(err->text, fmt, args);
	va_end(args);
	err->status = status;
	return status;
}

static void KV_PRINTF(2, 3) set_text(struct kv_err *err, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	err_text_format(err->text, fmt, args);
	va_end(args);
}

int kv_wrap(struct kv_err *err, const char *fmt, ...)
{
	char context[KV_ERR_TEXT_MAX];
	va_list args;

	PRE(err != NULL);
	va_start(args, fmt);
	err_text_format(context, fmt, args);
	va_end(args);
	set_text(err, "%s: %s", context, err->text);
	return err->status;
}

void kv_err_clear(struct kv_err *err)
{
	err->status = KV_OK;
	err->text[0] = '\0';
}

const char *kv_files_advice(int errnum)
{
	if (errnum == EMFILE) {
		return ": too many open files in this process; raise its limit "
		       "(ulimit -n, or LimitNOFILE= of its systemd unit)";
	}
	if (errnum == ENFILE) {
		return ": too many open files on this machine; raise its limit "
		       "(sysctl fs.file-max)";
	}
	return "";
}
