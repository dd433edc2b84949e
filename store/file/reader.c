/* reader.c: reads a file that others edit or replace. */
#include "store/file/reader.h"

#include <errno.h>
#include <fcntl.h>
#include <time.h>
#include <unistd.h>
#include <uv.h>

#include "store/base/files/file_use.h"

#define RETRY_MS 20
/* The coarsest file times that a file system has. */
#define GRAIN_MS 2000
/* A file that keeps changing is read after this many quiet times. */
#define PATIENCE 10

enum outcome { READ_DONE, READ_FAILED, READ_MISSING, READ_OPEN, READ_CHANGING };

static uint64_t now_ms(void)
{
	return uv_hrtime() / 1000000;
}

static bool same_time(struct timespec a, struct timespec b)
{
	return a.tv_sec == b.tv_sec && a.tv_nsec == b.tv_nsec;
}

static bool is_unchanged(const struct stat *a, const struct stat *b)
{
	if (a->st_dev != b->st_dev || a->st_ino != b->st_ino) {
		return false;
	}
	return a->st_size == b->st_size && same_time(a->st_mtim, b->st_mtim) &&
	       same_time(a->st_ctim, b->st_ctim);
}

/* How long the file has been unchanged. Its own time may be in the future. */
static uint64_t age_ms(const struct file_reader *r)
{
	int64_t observed = (int64_t)(now_ms() - r->seen_ms), stated;
	struct timespec now;

	(void)clock_gettime(CLOCK_REALTIME, &now);
	stated = (int64_t)(now.tv_sec - r->seen.st_ctim.tv_sec) * 1000 +
		 (now.tv_nsec - r->seen.st_ctim.tv_nsec) / 1000000;
	return (uint64_t)KV_MAX(observed, stated);
}

static bool has_waited(const struct file_reader *r, uint64_t ms)
{
	return now_ms() - r->waiting_ms >= ms;
}

bool file_reader_has_news(const struct file_reader *r)
{
	struct stat sb;

	if (!r->is_read || stat(r->path, &sb) != 0) {
		return true;
	}
	return !is_unchanged(&sb, &r->seen) ||
	       (r->was_new && age_ms(r) >= GRAIN_MS);
}

static bool has_writer(const struct file_reader *r, int fd)
{
	return r->wait_ms > 0 && file_use_of(fd) == FILE_WRITTEN;
}

/* One call of file_reader_read(). */
struct attempt {
	struct file_reader *reader;
	struct input *text;
	uint64_t patient_until_ms;
	const char *reason; /* of READ_FAILED */
};

static enum outcome read_open_file(struct attempt *a, int fd)
{
	struct file_reader *r = a->reader;
	struct stat sb;
	int errnum;

	if (fstat(fd, &sb) != 0 || !S_ISREG(sb.st_mode)) {
		a->reason = "it is not a regular file";
		return READ_FAILED;
	}
	if ((uint64_t)sb.st_size > INPUT_MAX) {
		a->reason = "it is larger than 2 GiB";
		return READ_FAILED;
	}
	if (!is_unchanged(&sb, &r->seen)) {
		r->seen = sb;
		r->seen_ms = now_ms();
	}
	if (has_writer(r, fd)) {
		return READ_OPEN;
	}
	if (age_ms(r) < r->quiet_ms && now_ms() < a->patient_until_ms) {
		return READ_CHANGING;
	}
	r->was_new = age_ms(r) < GRAIN_MS;
	a->text->n = 0;
	errnum = input_read(fd, a->text);
	if (errnum != 0) {
		a->reason = strerror(errnum);
		return READ_FAILED;
	}
	if (has_writer(r, fd)) {
		return READ_OPEN;
	}
	if (fstat(fd, &sb) != 0 || !is_unchanged(&sb, &r->seen)) {
		return READ_CHANGING;
	}
	return READ_DONE;
}

static enum outcome try_read(struct attempt *a)
{
	int fd =
	    open(a->reader->path, O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK);
	enum outcome outcome;

	if (fd < 0 && errno == ENOENT) {
		return READ_MISSING;
	}
	if (fd < 0) {
		a->reason = strerror(errno);
		return READ_FAILED;
	}
	outcome = read_open_file(a, fd);
	(void)close(fd);
	return outcome;
}

/* NULL: try again. */
static const char *reason_to_give_up(const struct attempt *a,
				     enum outcome outcome)
{
	const struct file_reader *r = a->reader;

	if (outcome == READ_FAILED) {
		return a->reason;
	}
	if (outcome == READ_MISSING && has_waited(r, r->wait_ms)) {
		return "it does not exist";
	}
	if (outcome == READ_OPEN && has_waited(r, r->wait_ms)) {
		return "it is still open for writing; let the writer finish, "
		       "or raise the option wait";
	}
	if (now_ms() >= a->patient_until_ms + KV_MAX(r->wait_ms, GRAIN_MS)) {
		return "it keeps changing while it is read";
	}
	return NULL;
}

int file_reader_read(struct file_reader *r, struct input *text,
		     struct kv_err *err)
{
	struct attempt a = {.reader = r,
			    .text = text,
			    .patient_until_ms =
				now_ms() + PATIENCE * r->quiet_ms};

	r->is_read = false;
	if (r->waiting_ms == 0) {
		r->waiting_ms = now_ms();
	}
	while (!atomic_load(&r->is_closing)) {
		enum outcome outcome = try_read(&a);
		const char *reason;

		if (outcome == READ_DONE) {
			r->is_read = true;
			r->waiting_ms = 0;
			return KV_OK;
		}
		reason = reason_to_give_up(&a, outcome);
		if (reason != NULL) {
			return kv_fail_tagged(err, KV_BROKEN, KV_TAG_DOCUMENT,
					      "cannot read %s: %s", r->path,
					      reason);
		}
		uv_sleep(RETRY_MS);
	}
	return kv_fail(err, KV_CANCELED, "canceled");
}
