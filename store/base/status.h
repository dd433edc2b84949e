/* status.h: the error codes of kvmirror, and struct kv_err, which holds a code
 * and a text.
 *
 * Codes 1 to 8 are libkv's errors. Each backend translates the codes of its
 * server or library (errno, SQLite, gRPC, HTTP) to these. No store returns
 * KV_REFUSED: it is the answer to a command that does not fit a route's state.
 */
#ifndef KV_STATUS_H
#define KV_STATUS_H

#include "store/base/base.h"

/* The class of a code decides what the caller does.
 *   OK      no error
 *   RETRY   nothing was done; try the same call again later
 *   RESYNC  it is unknown what the store contains: read it again, then decide
 *   KEY     only this key has a problem; continue with the others
 *   FATAL   a person has to change something */
enum kv_class {
	KV_CLASS_OK,
	KV_CLASS_RETRY,
	KV_CLASS_RESYNC,
	KV_CLASS_KEY,
	KV_CLASS_FATAL
};

/* X(name, value, class, text) */
#define KV_STATUS_MAP(X)                                                 \
	X(KV_OK, 0, OK, "ok")                                            \
	X(KV_BACKEND_NOT_SUPPORTED, 1, FATAL, "backend not supported")   \
	X(KV_CALL_NOT_SUPPORTED, 2, FATAL, "call not supported")         \
	X(KV_NOT_REACHABLE, 3, RETRY, "not reachable")                   \
	X(KV_CANNOT_LOCK, 4, RETRY, "cannot lock")                       \
	X(KV_KEY_MODIFIED, 5, KEY, "key modified")                       \
	X(KV_KEY_NOT_FOUND, 6, KEY, "key not found")                     \
	X(KV_PREVIOUS_NOT_SPECIFIED, 7, FATAL, "previous not specified") \
	X(KV_KEY_EXISTS, 8, KEY, "key exists")                           \
	X(KV_HISTORY_LOST, 9, RESYNC, "history lost")                    \
	X(KV_TOO_LARGE, 10, KEY, "too large")                            \
	X(KV_INVALID_KEY, 11, KEY, "invalid key")                        \
	X(KV_DENIED, 12, FATAL, "denied")                                \
	X(KV_TIMED_OUT, 13, RETRY, "timed out")                          \
	X(KV_CANCELED, 14, RETRY, "canceled")                            \
	X(KV_NO_MEMORY, 15, RETRY, "out of memory")                      \
	X(KV_NO_SPACE, 16, RETRY, "no space")                            \
	X(KV_UNKNOWN_OUTCOME, 17, RESYNC, "unknown outcome")             \
	X(KV_BAD_ARGUMENT, 18, FATAL, "bad argument")                    \
	X(KV_BROKEN, 19, FATAL, "damaged or not understood")             \
	X(KV_REFUSED, 20, FATAL, "refused")

enum kv_status {
#define X(name, value, class, text) name = value,
	KV_STATUS_MAP(X)
#undef X
};

/* The text of a code: "key modified". For an unknown code, "unknown status". */
const char *kv_status_text(int status);

/* The name of a code: "KV_KEY_MODIFIED". */
const char *kv_status_name(int status);

/* The class of a code; FATAL for an unknown one. */
enum kv_class kv_status_class(int status);

/* What is known about an error beyond its code. Decide by these, never by the
 * text. kv_fail clears them; kv_wrap and kv_append keep them. */
enum kv_tag {
	KV_TAG_SOURCE = 1 << 0,	     /* it comes from a route's source */
	KV_TAG_TARGET = 1 << 1,	     /* it comes from a route's target */
	KV_TAG_TLS = 1 << 2,	     /* the TLS protocol has failed */
	KV_TAG_CERTIFICATE = 1 << 3, /* a certificate may be the cause */
	KV_TAG_RIGHTS = 1 << 4,	     /* a key is denied, not the login */
	KV_TAG_VARIABLE = 1 << 5,    /* an environment variable is unusable */
	KV_TAG_NAMES_KEY = 1 << 6,   /* the text names the key or lock */
	KV_TAG_LOGIN_HINT = 1 << 7,  /* the text says how to log in */
	/* A file that holds all keys is invalid, unfinished or missing. Trying
	 * again is cheap. */
	KV_TAG_DOCUMENT = 1 << 8,
	KV_TAG_REMEDY = 1 << 9, /* general advice would mislead */
	/* With KV_HISTORY_LOST: a key proves that the store went back. */
	KV_TAG_WENT_BACK = 1 << 10,
	/* With KV_TAG_DOCUMENT: the file was read, but does not parse. */
	KV_TAG_SYNTAX = 1 << 11,
	/* A server or its proxy turns this client away, for example for its
	   certificate or by a rate limit. It may well serve others. */
	KV_TAG_CLIENT_REFUSED = 1 << 12,
	/* Only the operations that have this status are refused. */
	KV_TAG_SINGLE_KEYS = 1 << 13,
};

/* The size of an error's text, with its NUL. */
#define KV_ERR_TEXT_MAX 508

/* An error: a code, and a line of text that says what failed, where, and what
 * to do about it. It needs no freeing. Filled with zeros it means "no error".
 */
struct kv_err {
	int status; /* enum kv_status */
	char text[KV_ERR_TEXT_MAX];
	unsigned tags; /* enum kv_tag */
};

/* Sets err, which may be NULL, and returns `status`. Use:
 * `return kv_fail(err, KV_DENIED, "...")`. A text that is too long is cut. */
int kv_fail(struct kv_err *err, int status, const char *fmt, ...)
    KV_PRINTF(3, 4);

/* Adds "PREFIX: " before the text of an error, and returns its code. */
int kv_wrap(struct kv_err *err, const char *fmt, ...) KV_PRINTF(2, 3);

/* kv_fail with tags. */
int kv_fail_tagged(struct kv_err *err, int status, unsigned tags,
		   const char *fmt, ...) KV_PRINTF(4, 5);

/* Adds to the end of an error's text. */
void kv_append(struct kv_err *err, const char *fmt, ...) KV_PRINTF(2, 3);

/* Does the error have any of these tags? */
bool kv_err_has(const struct kv_err *err, unsigned tags);

/* Advice to add to the text of a system error, if `errnum` says that there are
 * too many open files. Else "". */
const char *kv_files_advice(int errnum);

/* Sets err to "no error". */
void kv_err_clear(struct kv_err *err);

#endif /* KV_STATUS_H */
