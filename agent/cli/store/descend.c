/* descend.c: finds the descendants of this process in /proc and signals them.
 *
 *   /proc/N/stat of all processes --> parent and group --> mark descendants
 *     --> a signal to each process group, or to a single process
 */
#include "agent/cli/store/descend.h"

#include <ctype.h>
#include <dirent.h>
#include <errno.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "store/base/mem.h"

struct process {
	pid_t pid;
	pid_t parent;
	pid_t group;
	bool is_ours;
};

struct processes {
	struct process *all;
	size_t n;
	size_t cap;
};

void descend_adopt(void)
{
	(void)prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0);
}

/* Reads parent and group from "123 (a name) S parent group ...". The name may
 * contain blanks and brackets, so reading begins behind the last ')'. */
static bool read_stat(const char *name, struct process *out)
{
	char path[300], text[512];
	const char *rest;
	FILE *f;
	size_t n;
	int parent, group;

	(void)snprintf(path, sizeof path, "/proc/%s/stat", name);
	f = fopen(path, "re");
	if (f == NULL) {
		return false;
	}
	n = fread(text, 1, sizeof text - 1, f);
	(void)fclose(f);
	text[n] = '\0';
	rest = strrchr(text, ')');
	if (rest == NULL ||
	    sscanf(rest + 1, " %*c %d %d", &parent, &group) != 2) {
		return false;
	}
	*out = (struct process){
	    .pid = atoi(name), .parent = parent, .group = group};
	return true;
}

static void read_all(struct processes *p)
{
	DIR *dir = opendir("/proc");
	struct dirent *e;

	while (dir != NULL && (e = readdir(dir)) != NULL) {
		if (!isdigit((unsigned char)e->d_name[0])) {
			continue;
		}
		mem_grow((void **)&p->all, &p->cap, p->n + 1, sizeof *p->all);
		if (read_stat(e->d_name, &p->all[p->n])) {
			p->n++;
		}
	}
	if (dir != NULL) {
		(void)closedir(dir);
	}
}

static bool is_child_of_ours(const struct processes *p, pid_t parent)
{
	for (size_t i = 0; i < p->n; i++) {
		if (p->all[i].pid == parent) {
			return p->all[i].is_ours;
		}
	}
	return false;
}

/* Marks all descendants. Repeats until nothing changes, as a parent may come
 * after its children in the list. */
static void flag_descendants(struct processes *p)
{
	pid_t self = getpid();
	bool more = true;

	while (more) {
		more = false;
		for (size_t i = 0; i < p->n; i++) {
			struct process *x = &p->all[i];

			if (!x->is_ours && (x->parent == self ||
					    is_child_of_ours(p, x->parent))) {
				x->is_ours = true;
				more = true;
			}
		}
	}
}

/* Is no process before this one in the same group? Then the group has not got
 * the signal yet. */
static bool is_first_of_group(const struct processes *p, size_t at)
{
	for (size_t i = 0; i < at; i++) {
		if (p->all[i].is_ours && p->all[i].group == p->all[at].group) {
			return false;
		}
	}
	return true;
}

bool descend_signal(int signum)
{
	struct processes p = {0};
	pid_t own = getpgrp();
	bool all = true;

	read_all(&p);
	flag_descendants(&p);
	for (size_t i = 0; i < p.n; i++) {
		const struct process *x = &p.all[i];
		pid_t to = x->group == own ? x->pid : -x->group;
		bool gets_signal =
		    x->is_ours && (to > 0 || is_first_of_group(&p, i));

		if (gets_signal && kill(to, signum) != 0 && errno == EPERM) {
			all = false;
		}
	}
	kv_free(p.all);
	return all;
}
