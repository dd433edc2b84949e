/* topic.h: log lines about things that a command may report in its own words.
 * The command mutes those topics, so that the user reads each thing once. */
#ifndef KV_TOPIC_H
#define KV_TOPIC_H

#include "store/base/log.h"

enum topic {
	TOPIC_STEP = 1 << 0, /* the usual steps, from start to stop */
	TOPIC_CONFLICT = 1 << 1,
	TOPIC_QUARANTINE = 1 << 2,
	TOPIC_RETRY = 1 << 3, /* an error that may pass */
	/* What a single pass reports at its end: a hold, saved
	 * values, and what was left out or has arrived changed. */
	TOPIC_OUTCOME = 1 << 4,
	TOPIC_FAILURE = 1 << 5, /* an error that ends a single pass */
	/* A first copy's warning of a pattern that may well be deliberate.
	 * Without a state file, every pass would repeat it. */
	TOPIC_DOUBTFUL_PATTERN = 1 << 6
};

/* Mutes these topics, and no others, in the whole process. */
void topic_set_muted(unsigned topics);
unsigned topic_muted(void);

#define LOG_TOPIC(topic, level, msg, ...)         \
	((topic_muted() & (topic)) != 0 ? (void)0 \
					: LOG_AT(level, msg, ##__VA_ARGS__))
#define LOG_STEP(msg, ...) \
	LOG_TOPIC(TOPIC_STEP, LOG_LEVEL_INFO, msg, ##__VA_ARGS__)
#define LOG_OUTCOME(msg, ...) \
	LOG_TOPIC(TOPIC_OUTCOME, LOG_LEVEL_WARN, msg, ##__VA_ARGS__)

/* Shows sentences through `show` instead of the log's info lines, until
 * topic_set_log_level(). */
void topic_use_sentences(void (*show)(const char *sentence));
void topic_set_log_level(enum log_level level);
/* Shows a sentence if they are in use. Call it on the loop thread, beside an
 * info line that a person must not miss, such as the end of a warning. */
void topic_say(const char *format, ...) __attribute__((format(printf, 1, 2)));
/* Lets info lines pass while `log` runs, even if sentences are in use. */
void topic_log_on_request(void (*log)(void *ctx), void *ctx);

#endif /* KV_TOPIC_H */
