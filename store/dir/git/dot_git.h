/* dot_git.h: what the name .git says about the folder that has it. `top` is
 * that folder's absolute path, with a '/' at the end. For the worker. */
#ifndef KV_DIR_DOT_GIT_H
#define KV_DIR_DOT_GIT_H

#include <limits.h>

#define DOT_GIT_PATH_MAX (3 * PATH_MAX)

/* Is it the top of a working copy? Also true if the repository is damaged or
 * cannot be read, but not for a stray folder with this name. */
bool dot_git_is_in(const char *top);

/* Writes the path of git's own folder. In a submodule or a linked worktree,
 * .git is a file that names it. */
void dot_git_folder(const char *top, char path[DOT_GIT_PATH_MAX]);

#endif /* KV_DIR_DOT_GIT_H */
