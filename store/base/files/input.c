/* input.c: reads a whole file or pipe into memory. */
#include "store/base/files/input.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

#define CHUNK 65536

struct stream {
	struct stream *next;
	struct input text;
	int errnum; /* another try would read only the rest of the stream */
	char path[];
};

static _Atomic(struct stream *) streams;

int input_read(int fd, struct input *in)
{
	while (in->n <= INPUT_MAX) {
		struct pollfd readable = {.fd = fd, .events = POLLIN};
		ssize_t got;

		if (!kv_grow(&in->p, &in->cap, in->n + CHUNK, 1)) {
			return ENOMEM;
		}
		got = read(fd, (char *)in->p + in->n, CHUNK);
		if (got == 0) {
			return 0;
		}
		if (got > 0) {
			in->n += (size_t)got;
		} else if (errno == EAGAIN) {
			(void)poll(&readable, 1, -1);
		} else if (errno != EINTR) {
			return errno;
		}
	}
	return EFBIG;
}

static bool is_stdin(const char *path)
{
	return strcmp(path, "-") == 0 || strcmp(path, "/dev/stdin") == 0;
}

bool input_is_stream(const char *path)
{
	struct stat sb;

	if (is_stdin(path) ||
	    slice_starts(slice_str(path), slice_str("/dev/fd/")) ||
	    slice_starts(slice_str(path), slice_str("/proc/self/fd/"))) {
		return true;
	}
	return stat(path, &sb) == 0 && S_ISFIFO(sb.st_mode);
}

const char *input_name(const char *path)
{
	return is_stdin(path) ? "standard input" : path;
}

/* Returns 0 or an errno; ENOTTY stands for a terminal. */
static int read_stream(const char *path, struct input *in)
{
	int fd = is_stdin(path) ? fcntl(STDIN_FILENO, F_DUPFD_CLOEXEC, 0)
				: open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
	int errnum;

	if (fd < 0) {
		return errno;
	}
	errnum = isatty(fd) ? ENOTTY : input_read(fd, in);
	(void)close(fd);
	return errnum;
}

/* NULL: memory is out. */
static const struct stream *find_or_read(const char *path)
{
	struct stream *s;

	for (s = atomic_load(&streams); s != NULL; s = s->next) {
		if (strcmp(s->path, path) == 0) {
			return s;
		}
	}
	s = kv_calloc(1, sizeof *s + strlen(path) + 1);
	if (s == NULL) {
		return NULL;
	}
	memcpy(s->path, path, strlen(path) + 1);
	s->errnum = read_stream(path, &s->text);
	while (!atomic_compare_exchange_weak(&streams, &s->next, s)) {
	}
	return s;
}

int input_of_stream(const char *path, struct slice *text, struct kv_err *err)
{
	const struct stream *s = find_or_read(path);

	if (s == NULL || s->errnum == ENOMEM) {
		return kv_fail(err, KV_NO_MEMORY, "no memory to read %s",
			       input_name(path));
	}
	if (s->errnum == ENOTTY) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "%s is a terminal; pipe the document into "
			       "kvmirror, or name a file",
			       input_name(path));
	}
	if (s->errnum != 0) {
		return kv_fail(err, KV_BAD_ARGUMENT, "cannot read %s: %s",
			       input_name(path), strerror(s->errnum));
	}
	*text = slice_of(s->text.p, s->text.n);
	return KV_OK;
}
