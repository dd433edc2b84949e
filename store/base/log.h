/* log.h: writes one line for each event to standard error, as logfmt text or as
 * JSON.
 *
 *   LOG_INFO("seed finished", LOG_S("route", name), LOG_U("keys", n));
 *   time=2026-01-02T03:04:05.678Z level=info msg="seed finished" route=a keys=3
 *
 * Any thread may log. Each line is written with a single write(2).
 */
#ifndef KV_LOG_H
#define KV_LOG_H

#include "store/base/hash.h"

enum log_level {
	LOG_LEVEL_DEBUG,
	LOG_LEVEL_INFO,
	LOG_LEVEL_WARN,
	LOG_LEVEL_ERROR
};
enum log_format { LOG_FORMAT_TEXT, LOG_FORMAT_JSON };

struct log_field {
	const char *name;
	enum { LOG_STR, LOG_UINT, LOG_SLICE, LOG_HASH } kind;
	union {
		const char *str;
		uint64_t u;
		struct slice slice;
		const struct kv_hash *hash;
	} v;
};

#define LOG_S(n, s) \
	((struct log_field){.name = (n), .kind = LOG_STR, .v.str = (s)})
#define LOG_U(n, x) \
	((struct log_field){.name = (n), .kind = LOG_UINT, .v.u = (x)})
/* A key or value. Bytes that cannot be printed are percent-escaped. */
#define LOG_B(n, s) \
	((struct log_field){.name = (n), .kind = LOG_SLICE, .v.slice = (s)})

/* The hash of a value; NULL is logged as "absent". More people can read the
 * logs than the stores, and many values are easy to guess. Therefore the log
 * shows a hash that is keyed with a random key of this process (kv_hash_keyed).
 * Within one run, equal values have equal hashes. */
#define LOG_H(n, h) \
	((struct log_field){.name = (n), .kind = LOG_HASH, .v.hash = (h)})

/* The default level is INFO. The default format is text on a terminal, and JSON
 * elsewhere. */
void log_set_level(enum log_level level);
void log_set_format(enum log_format format);
/* Are lines of this level written? */
bool log_is_on(enum log_level level);
/* For tests: sends the lines to `fn` instead of standard error. NULL: back to
 * standard error. */
void log_set_sink(void (*fn)(void *ctx, const char *line, size_t n), void *ctx);

void log_line(enum log_level level, const char *msg,
	      const struct log_field *fields, size_t n);
/* Logs the line unless this process has logged the same message with the same
 * fields before. */
void log_line_once(enum log_level level, const char *msg,
		   const struct log_field *fields, size_t n);

#define LOG_BY(log, level, msg, ...)                                         \
	log(level, msg, (struct log_field[]){{.name = NULL}, ##__VA_ARGS__}, \
	    sizeof((struct log_field[]){{.name = NULL}, ##__VA_ARGS__}) /    \
		sizeof(struct log_field))
#define LOG_AT(level, msg, ...) LOG_BY(log_line, level, msg, ##__VA_ARGS__)
#define LOG_DEBUG(msg, ...) LOG_AT(LOG_LEVEL_DEBUG, msg, ##__VA_ARGS__)
#define LOG_INFO(msg, ...) LOG_AT(LOG_LEVEL_INFO, msg, ##__VA_ARGS__)
#define LOG_WARN(msg, ...) LOG_AT(LOG_LEVEL_WARN, msg, ##__VA_ARGS__)
#define LOG_ERROR(msg, ...) LOG_AT(LOG_LEVEL_ERROR, msg, ##__VA_ARGS__)
#define LOG_WARN_ONCE(msg, ...) \
	LOG_BY(log_line_once, LOG_LEVEL_WARN, msg, ##__VA_ARGS__)

#endif /* KV_LOG_H */
