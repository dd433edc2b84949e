/* file_text.c: the text of a small file, such as a token or a certificate. */
#include "agent/admin/file_text.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "store/base/mem.h"
#include "store/base/options.h"

#define TEXT_MAX 1048576

bool file_text_changed(const struct file_text *f)
{
	struct stat now = {0};

	if (f->path == NULL) {
		return false;
	}
	/* A file that is gone has the size and the time 0. */
	if (stat(f->path, &now) != 0) {
		now = (struct stat){0};
	}
	return now.st_ino != f->seen.st_ino || now.st_size != f->seen.st_size ||
	       now.st_mtim.tv_sec != f->seen.st_mtim.tv_sec ||
	       now.st_mtim.tv_nsec != f->seen.st_mtim.tv_nsec;
}

static int failed(const struct file_text *f, const char *why,
		  struct kv_err *err)
{
	return kv_fail(err, KV_BAD_ARGUMENT, "%s: %s", f->path, why);
}

static const char *why_not_open(const char *path, int error)
{
	if (option_is_for_a_service(path)) {
		return "there are no credentials: systemd passes them to a "
		       "service with LoadCredential=";
	}
	if (error == EACCES && getenv("NOTIFY_SOCKET") != NULL) {
		return "Permission denied; pass the file to the service with "
		       "LoadCredential=NAME:PATH, and write cred:NAME";
	}
	return strerror(error);
}

int file_text_read(struct file_text *f, struct kv_err *err)
{
	ssize_t n;
	int fd;

	kv_free(f->text);
	f->text = NULL;
	f->seen = (struct stat){0};
	if (f->path == NULL) {
		return KV_OK;
	}
	fd = open(f->path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	if (fd < 0 || fstat(fd, &f->seen) != 0) {
		(void)failed(f, why_not_open(f->path, errno), err);
		if (fd >= 0) {
			(void)close(fd);
		}
		return err->status;
	}
	if (!S_ISREG(f->seen.st_mode) || f->seen.st_size > TEXT_MAX) {
		(void)close(fd);
		return failed(f, "expected a small file", err);
	}
	f->text = kv_calloc(1, (size_t)f->seen.st_size + 1);
	n = read(fd, f->text, (size_t)f->seen.st_size);
	(void)close(fd);
	if (n <= 0) {
		file_text_clear(f);
		return failed(f, n < 0 ? "cannot be read" : "the file is empty",
			      err);
	}
	return KV_OK;
}

void file_text_clear(struct file_text *f)
{
	if (f->text != NULL) {
		/* It may be a key. */
		explicit_bzero(f->text, strlen(f->text));
	}
	kv_free(f->text);
	f->text = NULL;
}
