/* suggest.c: the options that make a suggested command work as printed. */
#include "conf/suggest.h"

#include "store/base/files/path.h"
#include "store/base/slice.h"
#include "store/base/text/shell_word.h"

#define QUOTE_MIN 40

struct text {
	char s[SUGGEST_MAX];
	size_t n; /* SUGGEST_MAX: it did not fit */
};

/* The options. A switch also gets -c, with which it works without an agent. */
static struct text for_all, for_switch, for_config;
static bool names_only_files; /* then diff accepts for_switch */
static thread_local struct suggest_client of_client;

static void add(struct text *t, const char *p, size_t n)
{
	if (t->n + n >= SUGGEST_MAX) {
		t->n = SUGGEST_MAX;
		return;
	}
	memcpy(t->s + t->n, p, n);
	t->n += n;
	t->s[t->n] = '\0';
}

static void add_option(struct text *t, const char *name, const char *value)
{
	char word[SUGGEST_MAX];

	if (value != NULL) {
		value = shell_word(value, word, sizeof word);
		add(t, name, strlen(name));
		add(t, value, strlen(value));
	}
}

void suggest_set(const struct suggest_agent *a)
{
	for_all.n = for_switch.n = for_config.n = 0;
	add_option(&for_config, " -c ", a->conf);
	add_option(&for_all, " --admin ", a->admin);
	if (a->admin == NULL) {
		add_option(a->state == NULL ? &for_all : &for_switch, " -c ",
			   a->conf);
		add_option(&for_all, " --state ", a->state);
	}
	add_option(&for_all, " --token-file ", a->token_file);
	add(&for_switch, for_all.s, for_all.n);
	names_only_files =
	    a->conf != NULL && a->admin == NULL && a->token_file == NULL;
}

void suggest_set_files(const char *conf, const char *state)
{
	char *c = conf == NULL ? NULL : path_absolute(conf);
	char *s = path_absolute(state);

	suggest_set(&(struct suggest_agent){.conf = c == NULL ? conf : c,
					    .state = s == NULL ? state : s});
	kv_free(c);
	kv_free(s);
}

static const char *choose(const struct text *own)
{
	if (of_client.options != NULL) {
		return of_client.options;
	}
	return own->n > 0 && own->n < SUGGEST_MAX ? own->s : "";
}

const char *suggest_options(void)
{
	return choose(&for_all);
}

const char *suggest_switch_options(void)
{
	return choose(&for_switch);
}

bool suggest_names_only_files(void)
{
	if (of_client.options != NULL) {
		return of_client.names_only_files;
	}
	return names_only_files && for_switch.n < SUGGEST_MAX;
}

const char *suggest_config_options(void)
{
	if (suggest_names_only_files()) {
		return suggest_switch_options();
	}
	return for_config.n > 0 && for_config.n < SUGGEST_MAX ? for_config.s
							      : " -c FILE";
}

int suggest_room(int room, const char *options)
{
	int left = room - (int)strlen(options);

	return KV_MAX(left, QUOTE_MIN);
}

void suggest_for_client(struct suggest_client client)
{
	of_client = client;
}
