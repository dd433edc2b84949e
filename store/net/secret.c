/* secret.c: passwords and tokens, which are read again when their file changes;
 * see secret.h.
 *
 * secret_renew() may be called very often, as a server may refuse each key that
 * we have no right to. So it reads the file only if its size or times have
 * changed.
 */
#include "store/net/secret.h"

#include <stdlib.h>

#include "store/base/files/secret_file.h"
#include "store/base/log.h"

static struct stat file_state(const struct secret *s)
{
	struct stat now;

	if (stat(s->path, &now) != 0) {
		memset(&now, 0, sizeof now);
	}
	return now;
}

static bool is_untouched(const struct stat *a, const struct stat *b)
{
	return a->st_dev == b->st_dev && a->st_ino == b->st_ino &&
	       a->st_size == b->st_size && a->st_mode == b->st_mode &&
	       a->st_mtim.tv_sec == b->st_mtim.tv_sec &&
	       a->st_mtim.tv_nsec == b->st_mtim.tv_nsec &&
	       a->st_ctim.tv_sec == b->st_ctim.tv_sec &&
	       a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

/* A file's blank lines are already removed, but a variable may end with one. */
static const char *hint_about_lines(const char *text)
{
	const char *last_break = strrchr(text, '\n');

	if (last_break == NULL) {
		return "";
	}
	if (last_break[strspn(last_break, " \t\r\n")] == '\0') {
		return ", but ends with a blank line";
	}
	return ", but has more than one line";
}

static int check(const struct secret *s, const char *text, struct kv_err *err)
{
	if (text == NULL || s->fits == NULL || s->fits(text)) {
		return KV_OK;
	}
	return kv_fail(err, KV_BAD_ARGUMENT, "%s: option %s must contain %s%s",
		       s->who, s->name, s->expected, hint_about_lines(text));
}

static void wipe(char *text)
{
	if (text != NULL) {
		explicit_bzero(text, strlen(text));
		kv_free(text);
	}
}

static int no_memory(const struct secret *s, struct kv_err *err)
{
	return kv_fail(err, KV_NO_MEMORY, "%s: no memory to open", s->who);
}

int secret_read(const struct servers_text *t, struct secret *s,
		struct kv_err *err)
{
	const char *given =
	    option_chosen(t->rows, t->given, t->n_given, s->name);
	int rv;

	s->who = t->who;
	if (t->only_check && given != NULL && option_is_for_a_service(given)) {
		/* All that can be known is that the option is given. */
		s->text = kv_strdup("");
		return s->text != NULL ? KV_OK : no_memory(s, err);
	}
	rv = given == NULL ? KV_OK : option_file(s->name, given, &s->path, err);
	if (rv != KV_OK) {
		return kv_wrap(err, "%s", s->who);
	}
	if (s->path != NULL) {
		s->at = kv_strdup(given);
		if (s->at == NULL) {
			return no_memory(s, err);
		}
		s->file = file_state(s);
		if (!s->is_public && !t->only_check) {
			secret_file_check(s->who, s->name, s->path);
		}
	}
	rv = servers_option(t, s->name, &s->text, err);
	return rv == KV_OK ? check(s, s->text, err) : rv;
}

bool secret_renew(struct secret *s)
{
	struct kv_err err = {0};
	char *text = NULL;
	struct stat now;

	if (s->at == NULL) {
		return false;
	}
	now = file_state(s);
	if (is_untouched(&now, &s->file)) {
		return false;
	}
	s->file = now;
	if (option_resolve(s->name, s->at, &text, &err) != KV_OK ||
	    check(s, text, &err) != KV_OK) {
		LOG_WARN("credentials cannot be reloaded",
			 LOG_S("backend", s->who), LOG_S("reason", err.text));
		kv_free(text);
		return false;
	}
	if (strcmp(text, s->text) == 0) {
		kv_free(text);
		return false;
	}
	wipe(s->before);
	s->before = s->text;
	s->text = text;
	s->n++;
	LOG_INFO("credentials were replaced in their file",
		 LOG_S("backend", s->who), LOG_S("option", s->name));
	return true;
}

void secret_key(const struct secret *s, struct share_key *k)
{
	share_key_add(k, s->at != NULL ? s->at : s->text);
}

void secret_free(struct secret *s)
{
	wipe(s->text);
	wipe(s->before);
	kv_free(s->at);
	kv_free(s->path);
	s->text = s->before = s->at = s->path = NULL;
}
