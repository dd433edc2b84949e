/* state_path.c: makes the default path of a state file. Its name has a hash of
 * both URIs, reduced to what names a store: scheme, servers or file, prefix,
 * and the options that choose another tree. Options such as a password do not
 * count.
 */
#include "agent/cli/state_path.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "agent/route/identity/fingerprint.h"
#include "store/base/files/path.h"
#include "store/base/hash.h"
#include "store/internal/folder.h"
#include "store/uri.h"

/* "$XDG_STATE_HOME/kvmirror" or "~/.local/state/kvmirror", a new string. */
static int default_folder(char **out, struct kv_err *err)
{
	const char *xdg = getenv("XDG_STATE_HOME");
	const char *home = getenv("HOME");

	/* The XDG specification says to ignore a relative path. */
	if (xdg != NULL && xdg[0] == '/') {
		*out = kv_asprintf("%s/kvmirror", xdg);
	} else if (home != NULL && home[0] == '/') {
		*out = kv_asprintf("%s/.local/state/kvmirror", home);
	} else {
		*out = NULL;
		return kv_fail(
		    err, KV_BAD_ARGUMENT,
		    "no default path for the state file: neither "
		    "XDG_STATE_HOME nor HOME is set; give --state FILE");
	}
	return KV_OK;
}

static int is_state_name(const struct dirent *d)
{
	size_t n = strlen(d->d_name);

	return n > 3 && strcmp(d->d_name + n - 3, ".db") == 0;
}

int state_files_list(struct state_files *f, struct kv_err *err)
{
	struct dirent **names = NULL;
	int status = default_folder(&f->folder, err);
	int n = f->folder != NULL
		    ? scandir(f->folder, &names, is_state_name, alphasort)
		    : 0;

	f->errnum = n < 0 ? errno : 0;
	f->n = (size_t)KV_MAX(n, 0);
	f->paths = kv_calloc(f->n, sizeof *f->paths);
	for (size_t i = 0; i < f->n; i++) {
		f->paths[i] = kv_asprintf("%s/%s", f->folder, names[i]->d_name);
		free(names[i]);
	}
	free(names);
	return status;
}

void state_files_free(struct state_files *f)
{
	for (size_t i = 0; i < f->n; i++) {
		kv_free(f->paths[i]);
	}
	kv_free(f->paths);
	kv_free(f->folder);
}

/* Returns a new string "host:port,host:port". */
static char *endpoints(const struct uri *u)
{
	char *all = kv_strdup("");

	for (size_t i = 0; i < u->n_endpoints; i++) {
		char *shorter = all;

		all = kv_asprintf("%s%s%s", shorter, i == 0 ? "" : ",",
				  u->endpoints[i]);
		kv_free(shorter);
	}
	return all;
}

/* Sets *out to a new string with what names the store of a URI. */
static int canonical(const struct store_registry *registry, const char *text,
		     char **out, struct kv_err *err)
{
	struct uri *u;
	char *where;
	int status = uri_parse(text, &u, err);

	if (status != KV_OK) {
		return status;
	}
	where = u->path == NULL
		    ? endpoints(u)
		    : fingerprint_path(u, store_uri_is_folder(registry, text));
	*out = kv_asprintf(
	    "%s:%s%s%s%s", u->scheme, u->path == NULL ? "//" : "", where,
	    u->path != NULL && u->prefix_n > 0 ? "?prefix=" : "", u->prefix);
	for (size_t i = 0; i < u->n_options; i++) {
		const struct option_value *o = &u->options[i];
		char *shorter = *out;

		if (store_option_names_tree(registry, u->scheme, o->name)) {
			*out =
			    kv_asprintf("%s&%s=%s", shorter, o->name, o->value);
			kv_free(shorter);
		}
	}
	kv_free(where);
	uri_free(u);
	return KV_OK;
}

/* FOLDER/KIND-HASH.db. `in` is the folder, or NULL for the default one. */
static int name_file(const char *in, const char *kind, const char *text,
		     char **out, struct kv_err *err)
{
	struct kv_hash hash = kv_hash(slice_str(text));
	char hex[KV_HASH_HEX_MAX];
	char *folder = NULL;
	int status = in == NULL ? default_folder(&folder, err) : KV_OK;

	if (status != KV_OK) {
		return status;
	}
	*out = kv_asprintf("%s/%s-%s.db", in == NULL ? folder : in, kind,
			   kv_hash_hex(&hash, hex));
	kv_free(folder);
	return KV_OK;
}

int state_path_of_pair(const struct store_registry *registry,
		       const char *source, const char *target, char **out,
		       struct kv_err *err)
{
	char *from = NULL, *to = NULL, *both = NULL;
	int status;

	*out = NULL;
	status = canonical(registry, source, &from, err);
	if (status == KV_OK) {
		status = canonical(registry, target, &to, err);
	}
	if (status == KV_OK) {
		/* No URI contains a line end. */
		both = kv_asprintf("%s\n%s", from, to);
		status = name_file(NULL, "sync", both, out, err);
	}
	kv_free(from);
	kv_free(to);
	kv_free(both);
	return status;
}

bool state_path_is_of_pair(const char *path)
{
	return strncmp(strrchr(path, '/'), "/sync-", 6) == 0;
}

char *state_path_of_restores(void)
{
	char *folder = NULL, *path = NULL;

	if (default_folder(&folder, NULL) == KV_OK) {
		path = kv_asprintf("%s/restore", folder);
	}
	kv_free(folder);
	return path;
}

bool state_path_of_restores_is_writable(void)
{
	char *path = state_path_of_restores(), *slash;
	int errnum = ENOENT;

	/* The nearest directory that exists decides. */
	while (path != NULL && errnum == ENOENT &&
	       (slash = strrchr(path, '/')) != NULL) {
		slash[1] = '\0';
		errnum = access(path, W_OK | X_OK) == 0 ? 0 : errno;
		slash[0] = '\0';
	}
	kv_free(path);
	return errnum == 0;
}

char *state_path_named(const char *conf_path, const char *state)
{
	const char *slash = strrchr(conf_path, '/');

	if (state[0] != '/' && slash != NULL && access(state, F_OK) != 0) {
		char *beside = kv_asprintf("%.*s/%s", (int)(slash - conf_path),
					   conf_path, state);

		if (access(beside, F_OK) == 0) {
			return beside;
		}
		kv_free(beside);
	}
	return kv_strdup(state);
}

static bool is_there(const char *path)
{
	return path != NULL && access(path, F_OK) == 0;
}

static bool service_folder_may_exist(void)
{
	return access("/var/lib/kvmirror/.", F_OK) == 0 || errno == EACCES;
}

int state_path_of_conf(const char *conf_path, bool seeks, char **out,
		       struct kv_err *err)
{
	char *file = path_absolute(conf_path);
	int status;

	*out = NULL;
	status = name_file(NULL, "run", file, out, err);
	if (seeks && strcmp(file, SERVICE_CONF) == 0 && !is_there(*out) &&
	    service_folder_may_exist()) {
		kv_free(*out);
		kv_err_clear(err);
		status = name_file("/var/lib/kvmirror", "run", file, out, err);
	}
	kv_free(file);
	return status;
}
