/* test_dir_owner.c: the owner, mode and ACL of a file that the store dir:
 * replaces. */
#include <endian.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#include "tests/unit/dir/test_dir_world.h"

#define NOBODY 65534
#define ACCESS "system.posix_acl_access"

static const char *path_of(const struct world *w, const char *name)
{
	static char path[256];

	(void)snprintf(path, sizeof path, "%s/d/%s", w->dir, name);
	return path;
}

static struct stat stat_of(const struct world *w, const char *name)
{
	struct stat sb;

	assert_int_equal(lstat(path_of(w, name), &sb), 0);
	return sb;
}

/* Writes the key, and returns the mode of its file. */
static mode_t put(struct world *w, const char *key, const char *name)
{
	(void)world_put(w, key, "new");
	return stat_of(w, name).st_mode & 07777;
}

static void need_other_users(const struct world *w)
{
	if (getuid() != 0 || chown(path_of(w, ""), NOBODY, 7) != 0) {
		print_message("SKIP: only root can act as another user\n");
		skip();
	}
	sh(w, "chmod 755 .");
}

static struct posix_acl_xattr_entry acl_entry(uint16_t tag, uint16_t rights)
{
	return (struct posix_acl_xattr_entry){htole16(tag), htole16(rights),
					      htole32(getuid())};
}

/* The mode then reads 0644, but the file's group may not read. */
static void give_acl(const struct world *w, const char *name, const char *kind)
{
	struct {
		struct posix_acl_xattr_header header;
		struct posix_acl_xattr_entry entries[5];
	} acl = {{htole32(POSIX_ACL_XATTR_VERSION)},
		 {acl_entry(ACL_USER_OBJ, ACL_READ | ACL_WRITE),
		  acl_entry(ACL_USER, ACL_READ), acl_entry(ACL_GROUP_OBJ, 0),
		  acl_entry(ACL_MASK, ACL_READ),
		  acl_entry(ACL_OTHER, ACL_READ)}};

	if (setxattr(path_of(w, name), kind, &acl, sizeof acl, 0) != 0) {
		print_message("SKIP: the file system has no ACLs\n");
		skip();
	}
}

static void the_mode_is_kept(void **state)
{
	struct world *w = *state;

	sh(w, "cd d; mkdir b; touch a b/a b%value c%value s; chmod 644 a; "
	      "chmod 440 b/a; chmod 664 b%value c%value; chmod 7755 s");
	assert_int_equal(put(w, "/a", "a"), 0644);
	assert_int_equal(put(w, "/b/a", "b/a"), 0440);
	assert_int_equal(put(w, "/b", "b%value"), 0664);
	assert_int_equal(put(w, "/c", "c%value"), 0664);
	assert_int_equal(put(w, "/s", "s"), 0755);
	/* A new file takes nothing from a file on its path. */
	assert_int_equal(put(w, "/a/a", "a/a"), 0600);
	assert_int_equal(put(w, "/a", "a%value"), 0644);
}

static void the_mode_of_the_uri_wins(void **state)
{
	struct world *w = *state;

	sh(w, "touch d/a; chmod 644 d/a");
	open_dir(w, "d?mode=0600", STORE_CREATE);
	assert_int_equal(put(w, "/a", "a"), 0600);
	open_dir(w, "d?mode=0640", STORE_CREATE);
	assert_int_equal(put(w, "/a", "a"), 0640);
}

static void the_owner_is_kept(void **state)
{
	struct world *w = *state;

	need_other_users(w);
	sh(w, "touch d/a; chown 5:6 d/a; chmod 640 d/a");
	assert_int_equal(put(w, "/a", "a"), 0640);
	open_dir(w, "d?mode=0600", STORE_CREATE);
	assert_int_equal(put(w, "/a", "a"), 0600);
	assert_int_equal(stat_of(w, "a").st_uid, 5);
	assert_int_equal(stat_of(w, "a").st_gid, 6);
}

static void the_group_is_kept_without_the_owner(void **state)
{
	struct world *w = *state;

	need_other_users(w);
	/* New files get the folder's group, which is not ours. */
	sh(w, "touch d/a; chmod 660 d/a; chmod g+s d");
	assert_int_equal(seteuid(NOBODY), 0);
	assert_int_equal(put(w, "/a", "a"), 0660);
	assert_int_equal(stat_of(w, "a").st_uid, NOBODY);
	assert_int_equal(stat_of(w, "a").st_gid, getegid());
}

static void another_group_gains_nothing(void **state)
{
	struct world *w = *state;

	need_other_users(w);
	sh(w, "cd d; touch a b c e; chown 5:4321 *; chmod 664 a; chmod 604 b; "
	      "chmod 640 c");
	assert_int_equal(seteuid(NOBODY), 0);
	assert_int_equal(put(w, "/a", "a"), 0644);
	assert_int_equal(put(w, "/b", "b"), 0600);
	assert_int_equal(put(w, "/c", "c"), 0600);

	assert_int_equal(seteuid(0), 0);
	give_acl(w, "e", ACCESS);
	assert_int_equal(seteuid(NOBODY), 0);
	assert_int_equal(put(w, "/e", "e"), 0600);
}

static void the_acl_is_kept(void **state)
{
	struct world *w = *state;
	char before[64] = "", after[64] = "";

	sh(w, "touch d/a");
	give_acl(w, "a", ACCESS);
	assert_true(getxattr(path_of(w, "a"), ACCESS, before, sizeof before) >
		    0);
	assert_int_equal(put(w, "/a", "a"), 0644);
	assert_true(getxattr(path_of(w, "a"), ACCESS, after, sizeof after) > 0);
	assert_memory_equal(before, after, sizeof before);
}

static void the_default_acl_is_not_added(void **state)
{
	struct world *w = *state;

	sh(w, "touch d/a; chmod 640 d/a");
	give_acl(w, "", "system.posix_acl_default");
	assert_int_equal(put(w, "/a", "a"), 0640);
	assert_true(getxattr(path_of(w, "a"), ACCESS, NULL, 0) < 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
	    in_a_folder(the_mode_is_kept),
	    in_a_folder(the_mode_of_the_uri_wins),
	    in_a_folder(the_owner_is_kept),
	    in_a_folder(the_group_is_kept_without_the_owner),
	    in_a_folder(another_group_gains_nothing),
	    in_a_folder(the_acl_is_kept),
	    in_a_folder(the_default_acl_is_not_added),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
