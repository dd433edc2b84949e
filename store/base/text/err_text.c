/* err_text.c: shortens a message without losing its reason. */
#include "store/base/text/err_text.h"

#include <stdio.h>
#include <string.h>

#define WHOLE_MAX 4096
/* Shorter words stay whole: they may be part of a command to paste. */
#define LONG_WORD 110
#define KEPT_MIN 40 /* of a word that is shortened */
#define GAP "..."

static bool continues_character(char byte)
{
	return ((unsigned char)byte & 0xc0) == 0x80;
}

/* The start of the UTF-8 character at `p`, but not before `first`. */
static char *start_of_character(char *p, const char *first)
{
	while (p > first && continues_character(*p)) {
		p--;
	}
	return p;
}

static char *longest_word(char *text, size_t *longest)
{
	char *found = text;

	*longest = 0;
	while (*text != '\0') {
		size_t n = strcspn(text, " ");

		if (n > *longest) {
			found = text;
			*longest = n;
		}
		text += n + strspn(text + n, " ");
	}
	return found;
}

/* Removes `excess` bytes from the middle of a word, or as many as it can spare.
 */
static void shorten(char *word, size_t n, size_t excess)
{
	size_t removed = KV_MIN(excess + strlen(GAP), n - KEPT_MIN);
	char *from = word + (n - removed) / 2;
	char *to = from + removed;

	while (continues_character(*to)) {
		to++;
	}
	from = start_of_character(from, word);
	memcpy(from, GAP, strlen(GAP));
	memmove(from + strlen(GAP), to, strlen(to) + 1);
}

void err_text_format(char out[KV_ERR_TEXT_MAX], const char *fmt, va_list args)
{
	char whole[WHOLE_MAX];
	size_t n;

	if (vsnprintf(whole, sizeof whole, fmt, args) < 0) {
		whole[0] = '\0';
	}
	while ((n = strlen(whole)) >= KV_ERR_TEXT_MAX) {
		size_t word_n;
		char *word = longest_word(whole, &word_n);

		if (word_n > LONG_WORD) {
			shorten(word, word_n, n - (KV_ERR_TEXT_MAX - 1));
		} else {
			*start_of_character(whole + KV_ERR_TEXT_MAX - 1,
					    whole) = '\0';
		}
	}
	memcpy(out, whole, n + 1);
}
