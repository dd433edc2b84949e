/* shown.c: keeps passwords out of error texts; see shown.h. */
#include "store/base/text/shown.h"

#include <stdio.h>
#include <string.h>
#include <unistd.h>

#define NAME_MAX_LEN ((size_t)40)

static const char hidden[] = "(hidden)";

const char *shown_word(const char *text, char buf[SHOWN_MAX])
{
	if (strpbrk(text, ":@=&") != NULL || strlen(text) > SHOWN_MAX - 3) {
		return hidden;
	}
	(void)snprintf(buf, SHOWN_MAX, "'%s'", text);
	return buf;
}

/* The edit distance of two words: how many letters must be changed, inserted or
 * removed. row[k] is the distance between the part of `a` that was read and the
 * first k letters of `b`. */
static size_t distance(const char *a, const char *b)
{
	size_t row[NAME_MAX_LEN + 1];
	size_t n = strlen(b);

	for (size_t k = 0; k <= n; k++) {
		row[k] = k;
	}
	for (size_t i = 0; a[i] != '\0'; i++) {
		size_t before = row[0];

		row[0] = i + 1;
		for (size_t k = 1; k <= n; k++) {
			size_t change = before + (a[i] != b[k - 1]);

			before = row[k];
			row[k] = KV_MIN(change, KV_MIN(row[k], row[k - 1]) + 1);
		}
	}
	return row[n];
}

bool shown_name(const char *name, const char *known)
{
	size_t n = strlen(known);

	return n <= NAME_MAX_LEN && strlen(name) <= n + n / 3 &&
	       distance(name, known) <= n / 3;
}

static bool is_swapped(const char *name, const char *known)
{
	size_t i = 0;

	while (name[i] != '\0' && name[i] == known[i]) {
		i++;
	}
	if (name[i] == '\0' || known[i] == '\0') {
		return false;
	}
	return name[i] == known[i + 1] && name[i + 1] == known[i] &&
	       strcmp(name + i + 2, known + i + 2) == 0;
}

size_t shown_typos(const char *name, const char *known)
{
	if (is_swapped(name, known)) {
		return 1;
	}
	return shown_name(name, known) ? distance(name, known) : SIZE_MAX;
}

const char *shown_path(const char *path)
{
	return path[0] == '/' || path[0] == '.' || access(path, F_OK) == 0
		   ? path
		   : hidden;
}
