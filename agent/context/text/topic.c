/* topic.c: remembers which topics of the log are muted, and whether sentences
 * replace its info lines. */
#include "agent/context/text/topic.h"

#include <stdarg.h>
#include <stdatomic.h>
#include <stdio.h>

#define SENTENCE_MAX 1024

static atomic_uint muted;
static void (*show_sentence)(const char *sentence); /* NULL: not in use */

void topic_set_muted(unsigned topics)
{
	atomic_store(&muted, topics);
}

unsigned topic_muted(void)
{
	return atomic_load(&muted);
}

void topic_use_sentences(void (*show)(const char *sentence))
{
	show_sentence = show;
	log_set_level(LOG_LEVEL_WARN);
}

void topic_set_log_level(enum log_level level)
{
	show_sentence = NULL;
	log_set_level(level);
}

void topic_say(const char *format, ...)
{
	char sentence[SENTENCE_MAX];
	va_list args;

	if (show_sentence == NULL) {
		return;
	}
	va_start(args, format);
	(void)vsnprintf(sentence, sizeof sentence, format, args);
	va_end(args);
	show_sentence(sentence);
}

void topic_log_on_request(void (*log)(void *ctx), void *ctx)
{
	if (show_sentence == NULL) {
		log(ctx);
		return;
	}
	log_set_level(LOG_LEVEL_INFO);
	log(ctx);
	log_set_level(LOG_LEVEL_WARN);
}
