/* status.c: the texts of the error codes, and struct kv_err. */
#include "store/base/status.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "store/base/text/err_text.h"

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

static void KV_PRINTF(4, 0)
    set_error(struct kv_err *err, int status, unsigned tags, const char *fmt,
	      va_list args)
{
	PRE(status != KV_OK);
	if (err != NULL) {
		err_text_format(err->text, fmt, args);
		err->status = status;
		err->tags = tags;
	}
}

int kv_fail(struct kv_err *err, int status, const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	set_error(err, status, 0, fmt, args);
	va_end(args);
	return status;
}

int kv_fail_tagged(struct kv_err *err, int status, unsigned tags,
		   const char *fmt, ...)
{
	va_list args;

	va_start(args, fmt);
	set_error(err, status, tags, fmt, args);
	va_end(args);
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

void kv_append(struct kv_err *err, const char *fmt, ...)
{
	char more[KV_ERR_TEXT_MAX];
	va_list args;

	va_start(args, fmt);
	err_text_format(more, fmt, args);
	va_end(args);
	set_text(err, "%s%s", err->text, more);
}

bool kv_err_has(const struct kv_err *err, unsigned tags)
{
	return (err->tags & tags) != 0;
}

void kv_err_clear(struct kv_err *err)
{
	err->tags = 0;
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
