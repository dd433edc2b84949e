/* local_socket.c: the unix socket of an agent, and the file that says where
 * it is.
 *
 * Agents that start at the same moment must not replace each other's sockets.
 * So each locks the folder (flock) while it looks whether a socket is in use
 * and makes its own. That takes microseconds.
 */
#include "agent/admin/local_socket.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "store/base/hash.h"

#define BACKLOG 64
#define LOCK_TRIES 100
#define LOCK_PAUSE_US 1000

static int failed(struct kv_err *err, const char *path, int errnum)
{
	int status = errnum == EACCES || errnum == EPERM || errnum == EROFS
			 ? KV_DENIED
			 : KV_BROKEN;

	return kv_fail(err, status, "socket %s: %s%s", path, strerror(errnum),
		       kv_files_advice(errnum));
}

/* ---- one path ---- */

/* Checks what is at the path: nothing, or the socket of a process that has
 * ended, which is removed. */
static int make_room(const struct sockaddr_un *addr, struct kv_err *err)
{
	const char *path = addr->sun_path;
	struct stat st;
	int fd, rv, errnum;

	if (lstat(path, &st) != 0) {
		return errno == ENOENT ? KV_OK : failed(err, path, errno);
	}
	if (!S_ISSOCK(st.st_mode)) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "socket %s: the path exists and is not a socket",
			       path);
	}
	fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	if (fd < 0) {
		return failed(err, path, errno);
	}
	rv = connect(fd, (const struct sockaddr *)addr, sizeof *addr);
	errnum = errno;
	(void)close(fd);
	if (rv == 0 || errnum != ECONNREFUSED) {
		return kv_fail(err, KV_KEY_EXISTS,
			       "socket %s: another process is using it", path);
	}
	return unlink(path) == 0 || errno == ENOENT ? KV_OK
						    : failed(err, path, errno);
}

static int bind_and_listen(struct local_socket *s,
			   const struct sockaddr_un *addr, struct kv_err *err)
{
	int status = make_room(addr, err);
	struct stat st = {0};

	if (status != KV_OK) {
		return status;
	}
	s->fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
	/* The mode of a socket that has no name yet is that of the file that
	 * bind makes, so that nobody else can connect at any moment. */
	if (s->fd < 0 || fchmod(s->fd, 0600) != 0 ||
	    bind(s->fd, (const struct sockaddr *)addr, sizeof *addr) != 0 ||
	    listen(s->fd, BACKLOG) != 0 || lstat(addr->sun_path, &st) != 0) {
		status = failed(err, addr->sun_path, errno);
		if (s->fd >= 0) {
			(void)close(s->fd);
			s->fd = -1;
		}
		return status;
	}
	s->inode = st.st_ino;
	return KV_OK;
}

/* Opens the folder of a path and locks it. Closing it releases the lock. An
 * agent holds the lock for microseconds. Anything that holds it longer is
 * another program, and neither the start nor the routes may wait for that one.
 */
static int lock_folder(const char *path, struct kv_err *err)
{
	char copy[sizeof((struct sockaddr_un *)NULL)->sun_path];
	int fd;

	(void)snprintf(copy, sizeof copy, "%s", path);
	fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (fd < 0) {
		(void)failed(err, path, errno);
		return -1;
	}
	for (int i = 0; i < LOCK_TRIES && flock(fd, LOCK_EX | LOCK_NB) != 0;
	     i++) {
		(void)usleep(LOCK_PAUSE_US);
	}
	return fd;
}

/* Takes over `path`. */
static int try_path(struct local_socket *s, char *path, struct kv_err *err)
{
	struct sockaddr_un addr = {.sun_family = AF_UNIX};
	int status, folder;

	if (strlen(path) >= sizeof addr.sun_path) {
		status = kv_fail(err, KV_BAD_ARGUMENT,
				 "socket %s: the path is longer than %zu bytes",
				 path, sizeof addr.sun_path - 1);
		kv_free(path);
		return status;
	}
	memcpy(addr.sun_path, path, strlen(path));
	folder = lock_folder(path, err);
	status = folder < 0 ? err->status : bind_and_listen(s, &addr, err);
	if (folder >= 0) {
		(void)close(folder);
	}
	if (status == KV_OK) {
		s->path = path;
	} else {
		kv_free(path);
	}
	return status;
}

/* ---- places ---- */

/* A path as it is from any folder. */
static char *absolute(const char *path)
{
	char *cwd, *out;

	if (path[0] == '/') {
		return kv_strdup(path);
	}
	cwd = getcwd(NULL, 0);
	out = kv_asprintf("%s/%s", cwd == NULL ? "." : cwd, path);
	free(cwd); /* libc's */
	return out;
}

/* Makes a folder that belongs to this user alone. It may exist. */
static bool own_folder(const char *path)
{
	struct stat st;

	if (mkdir(path, 0700) != 0 && errno != EEXIST) {
		return false;
	}
	return lstat(path, &st) == 0 && S_ISDIR(st.st_mode) &&
	       st.st_uid == geteuid() && (st.st_mode & 022) == 0;
}

/* FOLDER/HASH.sock. NULL: the folder is not ours. */
static char *hashed(char *folder, const char *state_path)
{
	struct kv_hash hash = kv_hash(slice_str(state_path));
	char hex[KV_HASH_HEX_MAX];
	char *out = NULL;

	if (own_folder(folder)) {
		out =
		    kv_asprintf("%s/%s.sock", folder, kv_hash_hex(&hash, hex));
	}
	kv_free(folder);
	return out;
}

/* The n-th place of local_socket.h. NULL: there is none. */
static char *place(size_t n, const char *state_path)
{
	const char *runtime = getenv("RUNTIME_DIRECTORY");
	const char *user = getenv("XDG_RUNTIME_DIR");
	struct stat st;

	switch (n) {
	case 0: /* systemd separates several folders with a colon */
		return runtime == NULL || runtime[0] != '/'
			   ? NULL
			   : kv_asprintf("%.*s/admin.sock",
					 (int)strcspn(runtime, ":"), runtime);
	case 1: /* after `su` it may be another user's */
		return user == NULL || user[0] != '/' || stat(user, &st) != 0 ||
			       st.st_uid != geteuid()
			   ? NULL
			   : hashed(kv_asprintf("%s/kvmirror", user),
				    state_path);
	case 2:
		return kv_asprintf("%s-admin.sock", state_path);
	default:
		return hashed(
		    kv_asprintf("/tmp/kvmirror-%u", (unsigned)geteuid()),
		    state_path);
	}
}
#define PLACES 4

int local_socket_open(struct local_socket *s, const char *path,
		      const char *state_path, struct kv_err *err)
{
	struct kv_err next = {0};
	char *state;
	int status;

	*s = (struct local_socket){.fd = -1};
	if (path != NULL) {
		return try_path(s, absolute(path), err);
	}
	state = absolute(state_path);
	status = KV_BROKEN;
	for (size_t i = 0; i < PLACES && status != KV_OK; i++) {
		char *candidate = place(i, state);

		if (candidate != NULL) {
			status = try_path(s, candidate, &next);
		}
	}
	kv_free(state);
	if (status != KV_OK) {
		*err = next;
	}
	return status;
}

/* ---- STATE-admin ---- */

static int write_note(const char *file, const char *path, struct kv_err *err)
{
	char *temp = kv_asprintf("%s.new", file);
	size_t n = strlen(path);
	bool ok;
	int fd;

	(void)unlink(temp);
	fd = open(temp, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	ok = fd >= 0 && write(fd, path, n) == (ssize_t)n &&
	     write(fd, "\n", 1) == 1;
	if (fd >= 0) {
		ok = close(fd) == 0 && ok;
	}
	ok = ok && rename(temp, file) == 0;
	if (!ok) {
		(void)kv_fail(err, KV_BROKEN, "cannot write %s: %s", file,
			      strerror(errno));
		(void)unlink(temp);
	}
	kv_free(temp);
	return ok ? KV_OK : KV_BROKEN;
}

int local_socket_note(struct local_socket *s, const char *state_path,
		      struct kv_err *err)
{
	char *state = absolute(state_path);
	char *note = kv_asprintf("%s-admin", state);
	int status;

	PRE(s->fd >= 0 && s->note == NULL);
	kv_free(state);
	status = write_note(note, s->path, err);
	if (status == KV_OK) {
		s->note = note;
	} else {
		kv_free(note);
	}
	return status;
}

/* Is the path in the file ours? */
static bool is_our_note(const struct local_socket *s)
{
	char line[sizeof((struct sockaddr_un *)NULL)->sun_path + 1] = "";
	FILE *f = fopen(s->note, "re");
	bool ours;

	if (f == NULL) {
		return false;
	}
	ours = fgets(line, sizeof line, f) != NULL;
	(void)fclose(f);
	line[strcspn(line, "\n")] = '\0';
	return ours && strcmp(line, s->path) == 0;
}

void local_socket_remove(struct local_socket *s)
{
	struct stat st;

	/* The file goes first: while the socket exists, no other agent can have
	 * one with the same path. */
	if (s->note != NULL && is_our_note(s)) {
		(void)unlink(s->note);
	}
	if (s->path != NULL && lstat(s->path, &st) == 0 &&
	    st.st_ino == s->inode) {
		(void)unlink(s->path);
	}
	kv_free(s->note);
	kv_free(s->path);
	*s = (struct local_socket){.fd = -1};
}
