/* log.c: writes log lines.
 *
 *   message, fields --> struct line (on the stack) --> one write(2)
 *
 * A line has a maximum length. Long strings are cut. If fields do not fit, they
 * are left out, and the line ends with the field truncated=true. So a line in
 * JSON is always valid.
 */
#include "store/base/log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>
#include <sys/random.h>
#include <time.h>
#include <unistd.h>
#include <xxhash.h>

#include "store/base/text/time_text.h"
#include "store/base/text/utf8.h"

#define LINE_MAX_BYTES 8192
#define TAIL_ROOM 32	  /* for truncated=true and the end of the line */
#define STRING_MAX 1024	  /* bytes of a string; the rest is cut */
#define FORMAT_UNSET (-1) /* depends on whether stderr is a terminal */

typedef void (*log_sink)(void *ctx, const char *line, size_t n);

/* How many recent messages of log_line_once() are remembered. */
#define SAID_MAX 64

/* The settings, and hashes of recent messages, so that each is logged only
 * once. */
static struct {
	_Atomic int level;
	_Atomic int format;
	_Atomic(log_sink) sink;
	void *_Atomic sink_ctx;
	_Atomic uint64_t said[SAID_MAX];
	atomic_uint n_said;
	_Atomic uint64_t key[2]; /* for LOG_H; 0: not chosen yet */
} log_state = {.level = LOG_LEVEL_INFO, .format = FORMAT_UNSET};

struct line {
	size_t n;
	size_t past_time; /* the position after the time */
	size_t cap;
	bool full;
	bool json;
	char buf[LINE_MAX_BYTES];
};

void log_set_level(enum log_level level)
{
	atomic_store(&log_state.level, (int)level);
}

bool log_is_on(enum log_level level)
{
	return (int)level >= atomic_load(&log_state.level);
}

void log_set_format(enum log_format format)
{
	atomic_store(&log_state.format, (int)format);
}

void log_set_sink(void (*fn)(void *ctx, const char *line, size_t n), void *ctx)
{
	atomic_store(&log_state.sink_ctx, ctx);
	atomic_store(&log_state.sink, fn);
}

static bool wants_json(void)
{
	int format = atomic_load(&log_state.format);

	if (format == FORMAT_UNSET) {
		format = isatty(STDERR_FILENO) == 1 ? LOG_FORMAT_TEXT
						    : LOG_FORMAT_JSON;
		atomic_store(&log_state.format, format);
	}
	return format == LOG_FORMAT_JSON;
}

static void put_bytes(struct line *l, const char *s, size_t n)
{
	PRE(s != NULL);
	if (l->full || n > l->cap - l->n) {
		l->full = true;
		return;
	}
	memcpy(l->buf + l->n, s, n);
	l->n += n;
}

static void put_str(struct line *l, const char *s)
{
	put_bytes(l, s, strlen(s));
}

static void KV_PRINTF(2, 3) put_fmt(struct line *l, const char *fmt, ...)
{
	char text[64];
	va_list args;
	int n;

	va_start(args, fmt);
	n = vsnprintf(text, sizeof text, fmt, args);
	va_end(args);
	if (n > 0) {
		put_bytes(l, text, KV_MIN((size_t)n, sizeof text - 1));
	}
}

/* The length of the character that s begins with. 0: it must be escaped,
 * because it is not UTF-8 or is a control character. (Some terminals also obey
 * U+0080 to U+009F.) */
static size_t plain_char(struct slice s)
{
	uint32_t c;
	size_t n = utf8_decode(s, &c);

	return c < 0x20 || IN(0x7f, c, 0x9f) ? 0 : n;
}

/* Escapes one byte. In JSON, a control character is written as \u00XX. A byte
 * that is not part of a character cannot be written in JSON, and becomes %XX.
 */
static void put_escaped(struct line *l, uint8_t c)
{
	switch (c) {
	case '\n':
		put_str(l, "\\n");
		break;
	case '\t':
		put_str(l, "\\t");
		break;
	case '\r':
		put_str(l, "\\r");
		break;
	default:
		if (!l->json) {
			put_fmt(l, "\\x%02x", c);
		} else if (c < 0x80) {
			put_fmt(l, "\\u%04x", c);
		} else {
			put_fmt(l, "%%%02X", c);
		}
	}
}

static void put_quoted(struct line *l, struct slice s)
{
	bool cut = s.n > STRING_MAX;
	size_t n;

	s.n = KV_MIN(s.n, (size_t)STRING_MAX);
	put_str(l, "\"");
	while (s.n > 0) {
		n = plain_char(s);
		if (n == 0) {
			n = 1;
			put_escaped(l, s.p[0]);
		} else {
			if (s.p[0] == '"' || s.p[0] == '\\') {
				put_str(l, "\\");
			}
			put_bytes(l, (const char *)s.p, n);
		}
		s = slice_of(s.p + n, s.n - n);
	}
	put_str(l, cut ? "...\"" : "\"");
}

/* In logfmt, can the value be written without quotes? */
static bool is_bare(struct slice s)
{
	size_t i;

	for (i = 0; i < s.n; i++) {
		if (s.p[i] <= ' ' || s.p[i] >= 0x7f || s.p[i] == '"' ||
		    s.p[i] == '=' || s.p[i] == '\\') {
			return false;
		}
	}
	return IN(1, s.n, STRING_MAX);
}

static void put_value(struct line *l, struct slice s)
{
	if (!l->json && is_bare(s)) {
		put_bytes(l, (const char *)s.p, s.n);
	} else {
		put_quoted(l, s);
	}
}

static void put_name(struct line *l, const char *name)
{
	if (l->json) {
		put_str(l, l->n == 1 ? "" : ",");
		put_quoted(l, slice_str(name));
		put_str(l, ":");
	} else {
		put_str(l, l->n == 0 ? "" : " ");
		put_str(l, name);
		put_str(l, "=");
	}
}

/* Gets the random key for hashes. The first thread that needs it chooses it.
 * False: the system has no random numbers. */
static bool get_key(uint64_t key[2])
{
	for (int i = 0; i < 2; i++) {
		uint64_t fresh, none = 0;

		key[i] = atomic_load(&log_state.key[i]);
		if (key[i] != 0) {
			continue;
		}
		if (getrandom(&fresh, sizeof fresh, 0) != sizeof fresh) {
			return false;
		}
		fresh |= 1;
		key[i] = atomic_compare_exchange_strong(&log_state.key[i],
							&none, fresh)
			     ? fresh
			     : none;
	}
	return true;
}

static void put_hash(struct line *l, const struct kv_hash *h)
{
	uint64_t key[2];
	char text[17];

	if (h == NULL) {
		put_value(l, slice_str("absent"));
	} else if (!get_key(key)) {
		put_value(l, slice_str("hidden"));
	} else {
		(void)snprintf(text, sizeof text, "%016" PRIx64,
			       kv_hash_keyed(h, key));
		put_value(l, slice_str(text));
	}
}

static void put_field(struct line *l, const struct log_field *f)
{
	char text[SLICE_PRINT_MAX];

	put_name(l, f->name);
	switch (f->kind) {
	case LOG_STR:
		if (f->v.str == NULL) {
			put_str(l, l->json ? "null" : "-");
		} else {
			put_value(l, slice_str(f->v.str));
		}
		break;
	case LOG_UINT:
		put_fmt(l, "%" PRIu64, f->v.u);
		break;
	case LOG_SLICE:
		put_value(l, slice_str(slice_print(f->v.slice, text,
						   SLICE_PRINT_MAX)));
		break;
	case LOG_HASH:
		put_hash(l, f->v.hash);
		break;
	}
}

static void put_time(struct line *l)
{
	struct timespec ts;
	char text[TIME_TEXT_MAX];
	uint64_t wall_ms;

	(void)clock_gettime(CLOCK_REALTIME, &ts);
	wall_ms = (uint64_t)ts.tv_sec * 1000 + (uint64_t)ts.tv_nsec / 1000000;
	put_name(l, "time");
	put_fmt(l, l->json ? "\"%s\"" : "%s", time_text_ms(wall_ms, text));
}

static void put_head(struct line *l, enum log_level level, const char *msg)
{
	static const char *const names[] = {"debug", "info", "warn", "error"};

	put_str(l, l->json ? "{" : "");
	put_time(l);
	l->past_time = l->n;
	put_name(l, "level");
	put_value(l, slice_str(names[level]));
	put_name(l, "msg");
	/* Always quote the message, so that all lines look alike. */
	put_quoted(l, slice_str(msg));
}

/* Writes the fields. A field that does not fit is left out completely. */
static void put_fields(struct line *l, const struct log_field *fields, size_t n)
{
	size_t i, start;
	bool dropped = false;

	for (i = 0; i < n; i++) {
		if (fields[i].name == NULL) {
			continue;
		}
		start = l->n;
		put_field(l, &fields[i]);
		if (l->full) {
			l->n = start;
			l->full = false;
			dropped = true;
		}
	}
	l->cap = sizeof l->buf;
	if (dropped) {
		put_name(l, "truncated");
		put_str(l, "true");
	}
	put_str(l, l->json ? "}\n" : "\n");
	POST(!l->full);
}

/* Errors are ignored: without standard error, they cannot be reported. */
static void write_all(const char *p, size_t n)
{
	ssize_t done;

	while (n > 0) {
		done = write(STDERR_FILENO, p, n);
		if (done < 0) {
			if (errno == EINTR) {
				continue;
			}
			return;
		}
		p += done;
		n -= (size_t)done;
	}
}

/* False: this line is not logged. */
static bool make_line(struct line *l, enum log_level level, const char *msg,
		      const struct log_field *fields, size_t n)
{
	PRE(IN(LOG_LEVEL_DEBUG, (int)level, LOG_LEVEL_ERROR));
	if (!log_is_on(level)) {
		return false;
	}
	l->n = 0;
	l->cap = sizeof l->buf - TAIL_ROOM;
	l->full = false;
	l->json = wants_json();
	put_head(l, level, msg);
	put_fields(l, fields, n);
	return true;
}

static void send_line(const struct line *l)
{
	log_sink sink = atomic_load(&log_state.sink);

	if (sink != NULL) {
		sink(atomic_load(&log_state.sink_ctx), l->buf, l->n);
	} else {
		write_all(l->buf, l->n);
	}
}

void log_line(enum log_level level, const char *msg,
	      const struct log_field *fields, size_t n)
{
	struct line l;

	if (make_line(&l, level, msg, fields, n)) {
		send_line(&l);
	}
}

void log_line_once(enum log_level level, const char *msg,
		   const struct log_field *fields, size_t n)
{
	struct line l;
	uint64_t hash;

	if (!make_line(&l, level, msg, fields, n)) {
		return;
	}
	hash = XXH3_64bits(l.buf + l.past_time, l.n - l.past_time);
	for (size_t i = 0; i < SAID_MAX; i++) {
		if (atomic_load(&log_state.said[i]) == hash) {
			return;
		}
	}
	atomic_store(
	    &log_state.said[atomic_fetch_add(&log_state.n_said, 1) % SAID_MAX],
	    hash);
	send_line(&l);
}
