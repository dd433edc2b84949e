/* inherit.c: gives a new file the owner and permissions of the file that it
 * will replace. */
#include "store/dir/inherit.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/xattr.h>
#include <unistd.h>

#define ACL_NAME "system.posix_acl_access"

struct acl {
	enum { ACL_NONE, ACL_PRESENT, ACL_UNKNOWN } state;
	size_t n;
	char bytes[4096];
};

/* Is the call beyond our rights, or beyond the file system? Other errors fail
 * the write: a passing fault must not cost a file its owner. */
static bool is_refusal(int errnum)
{
	switch (errnum) {
	case EPERM:
	case EACCES:
	case EINVAL: /* the ID does not exist in our user namespace */
	case ENOTSUP:
	case ENOSYS:
		return true;
	default:
		return false;
	}
}

static bool means_no_acl(int errnum)
{
	return errnum == ENODATA || errnum == ENOTSUP;
}

static bool set_mode(int fd, mode_t mode)
{
	return fchmod(fd, mode) == 0 || is_refusal(errno);
}

static bool read_acl(int at, const char *name, struct acl *acl)
{
	int fd =
	    openat(at, name,
		   O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
	ssize_t n;
	int errnum;

	acl->state = ACL_UNKNOWN;
	if (fd < 0) {
		return is_refusal(errno) || folder_is_absent(errno);
	}
	n = fgetxattr(fd, ACL_NAME, acl->bytes, sizeof acl->bytes);
	errnum = errno;
	(void)close(fd);
	if (n >= 0) {
		acl->state = ACL_PRESENT;
		acl->n = (size_t)n;
		return true;
	}
	if (means_no_acl(errnum)) {
		acl->state = ACL_NONE;
		return true;
	}
	errno = errnum;
	return errnum == ERANGE || is_refusal(errnum);
}

static bool set_acl(int fd, const struct acl *acl)
{
	if (acl->state == ACL_PRESENT) {
		return fsetxattr(fd, ACL_NAME, acl->bytes, acl->n, 0) == 0;
	}
	/* The folder's default ACL may have given the new file one. */
	return fremovexattr(fd, ACL_NAME) == 0 || means_no_acl(errno);
}

static bool keep_permissions(int fd, mode_t old, const struct acl *acl,
			     bool same_group)
{
	/* We may end up as the owner, and must be able to read the value. */
	mode_t owner = (old & S_IRWXU) | S_IRUSR;
	mode_t common = (old >> 3) & old & S_IRWXO;

	/* An ACL can deny what the mode seems to allow. */
	if (acl->state == ACL_UNKNOWN ||
	    (acl->state == ACL_PRESENT && !same_group)) {
		return set_mode(fd, owner);
	}
	if (!set_acl(fd, acl)) {
		return is_refusal(errno) && set_mode(fd, owner);
	}
	if (same_group) {
		return set_mode(fd, owner | (old & (S_IRWXG | S_IRWXO)));
	}
	/* Users move between "group" and "others", in both directions. */
	return set_mode(fd, owner | common << 3 | common);
}

bool inherit_access(const struct folder *f, int fd, int at, const char *name)
{
	struct stat old = {0}, ours;
	struct acl acl;
	bool same_group;

	if (name != NULL && fstatat(at, name, &old, AT_SYMLINK_NOFOLLOW) != 0 &&
	    !folder_is_absent(errno)) {
		return false;
	}
	if (name == NULL || !S_ISREG(old.st_mode)) {
		return set_mode(fd, f->mode);
	}
	if (fchown(fd, (uid_t)-1, old.st_gid) != 0 && !is_refusal(errno)) {
		return false;
	}
	if (fstat(fd, &ours) != 0) {
		return false;
	}
	same_group = ours.st_gid == old.st_gid;
	if (f->mode_is_given) {
		if (!set_mode(fd, f->mode)) {
			return false;
		}
	} else if (!read_acl(at, name, &acl) ||
		   !keep_permissions(fd, old.st_mode, &acl, same_group)) {
		return false;
	}
	/* The owner comes last, because only the owner may set the rest. */
	return ours.st_uid == old.st_uid ||
	       fchown(fd, old.st_uid, (gid_t)-1) == 0 || is_refusal(errno);
}
