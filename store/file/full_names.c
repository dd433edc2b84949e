/* full_names.c: parses a file only to see how its names begin. Errors are left
 * to the store's first read. */
#include "store/file/full_names.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "store/base/files/input.h"

static bool read_if_expandable(const char *path, struct input *in)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	struct stat sb;
	bool is_read;

	if (fd < 0) {
		return false;
	}
	is_read = fstat(fd, &sb) == 0 && S_ISREG(sb.st_mode) &&
		  (size_t)sb.st_size <= DOCUMENT_TEXT_MAX &&
		  input_read(fd, in) == 0;
	(void)close(fd);
	return is_read;
}

static char *find_in_text(const char *path, const struct file_keys *k,
			  struct slice text, bool *has_others)
{
	enum document_format format = k->format;
	struct kv_err ignored = {0};
	struct document d = {0};
	char *name = NULL;

	if (!k->has_format &&
	    document_guess(path, text, &format, &ignored) != KV_OK) {
		return NULL;
	}
	if (document_is_export(format) ||
	    document_parse(format, k->lists, DOCUMENT_NAMES_FULL, text, &d,
			   &ignored) != KV_OK) {
		return NULL;
	}
	if (d.full_name.n > 0) {
		name = kv_asprintf("%.*s", (int)d.full_name.n,
				   (const char *)d.full_name.p);
		*has_others = d.has_other_names;
	}
	document_free(&d);
	return name;
}

char *full_names_find(const char *path, const struct file_keys *k,
		      bool *has_others)
{
	struct kv_err ignored = {0};
	struct input in = {0};
	struct slice text;
	char *name = NULL;

	if (input_is_stream(path)) {
		if (input_of_stream(path, &text, &ignored) == KV_OK) {
			name = find_in_text(path, k, text, has_others);
		}
	} else if (read_if_expandable(path, &in)) {
		name = find_in_text(path, k, slice_of(in.p, in.n), has_others);
	}
	kv_free(in.p);
	return name;
}
