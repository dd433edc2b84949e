/* naive.c: mirrors a prefix of one Consul into another as one does without much
 * thought, and as consul-replicate does:
 *
 *   wait until the prefix's index moves, read the whole prefix with its values
 *   --> PUT, one by one, what has a later ModifyIndex than the last index
 *   --> list the names at the target, DELETE, one by one, what the source lacks
 *   --> again
 *
 * One connection to each side, one request at a time, answers packed by gzip.
 */
#include <curl/curl.h>
#include <jansson.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "store/base/text/base64.h"
#include "store/consul/client/consul_buf.h"
#include "tests/bench/client/bench.h"

struct side {
	const char *host;
	const char *prefix; /* without slashes around it */
	CURL *easy;
	struct consul_buf reply;
	uint64_t index; /* X-Consul-Index of the last answer */
};

struct naive {
	struct side from, to;
	uint64_t last; /* all up to here was copied */
	uint64_t puts, deletes, passes;
};

static volatile sig_atomic_t ended;

static void on_term(int sig)
{
	(void)sig;
	ended = 1;
}

static size_t on_write(char *p, size_t size, size_t n, void *ctx)
{
	buf_add(&((struct side *)ctx)->reply, p, size * n);
	return size * n;
}

static size_t on_header(char *line, size_t size, size_t n, void *ctx)
{
	static const char name[] = "X-Consul-Index: ";

	if (size * n > sizeof name &&
	    strncasecmp(line, name, sizeof name - 1) == 0) {
		((struct side *)ctx)->index =
		    strtoull(line + sizeof name - 1, NULL, 10);
	}
	return size * n;
}

/* A signal ends what waits. */
static int on_progress(void *ctx, curl_off_t a, curl_off_t b, curl_off_t c,
		       curl_off_t d)
{
	(void)ctx;
	(void)a;
	(void)b;
	(void)c;
	(void)d;
	return ended;
}

static void side_open(struct side *s, const char *host, const char *prefix)
{
	s->host = host;
	s->prefix = prefix;
	s->easy = curl_easy_init();
	if (s->easy == NULL) {
		bench_die("no memory");
	}
}

/* One request; its answer is in s->reply. The status code, 0: ended. `body`
 * NULL: a GET, or with `verb` that. */
static long ask(struct side *s, const char *path, const char *verb,
		const char *body, size_t n)
{
	char url[1024];
	long code = 0;
	CURLcode rc;

	(void)snprintf(url, sizeof url, "http://%s/v1/kv/%s", s->host, path);
	s->reply.n = 0;
	curl_easy_reset(s->easy);
	(void)curl_easy_setopt(s->easy, CURLOPT_URL, url);
	(void)curl_easy_setopt(s->easy, CURLOPT_PROXY, "");
	(void)curl_easy_setopt(s->easy, CURLOPT_WRITEFUNCTION, on_write);
	(void)curl_easy_setopt(s->easy, CURLOPT_WRITEDATA, s);
	(void)curl_easy_setopt(s->easy, CURLOPT_HEADERFUNCTION, on_header);
	(void)curl_easy_setopt(s->easy, CURLOPT_HEADERDATA, s);
	(void)curl_easy_setopt(s->easy, CURLOPT_ACCEPT_ENCODING, "gzip");
	(void)curl_easy_setopt(s->easy, CURLOPT_NOPROGRESS, 0L);
	(void)curl_easy_setopt(s->easy, CURLOPT_XFERINFOFUNCTION, on_progress);
	if (verb != NULL) {
		(void)curl_easy_setopt(s->easy, CURLOPT_CUSTOMREQUEST, verb);
	}
	if (body != NULL) {
		(void)curl_easy_setopt(s->easy, CURLOPT_POSTFIELDSIZE_LARGE,
				       (curl_off_t)n);
		(void)curl_easy_setopt(s->easy, CURLOPT_POSTFIELDS, body);
	}
	rc = curl_easy_perform(s->easy);
	if (ended) {
		return 0;
	}
	if (rc != CURLE_OK || s->reply.failed) {
		bench_die("%s: %s", url, curl_easy_strerror(rc));
	}
	(void)curl_easy_getinfo(s->easy, CURLINFO_RESPONSE_CODE, &code);
	if (code != 200 && code != 404) {
		bench_die("%s: %ld", url, code);
	}
	return code;
}

/* The answer as an array; 404 is an empty one. */
static json_t *array_of(const struct side *s, long code)
{
	json_t *j = code == 404 ? json_array()
				: json_loadb((const char *)s->reply.p,
					     s->reply.n, 0, NULL);

	if (!json_is_array(j)) {
		bench_die("%s: no list", s->host);
	}
	return j;
}

static void copy(struct naive *x, const char *rest, json_t *pair)
{
	json_t *value = json_object_get(pair, "Value");
	struct slice bytes = {0};
	struct arena a = {0};
	char path[512];

	if (json_is_string(value) &&
	    base64_decode(slice_str(json_string_value(value)), BASE64_STANDARD,
			  &a, &bytes) != KV_OK) {
		bench_die("no base64");
	}
	(void)snprintf(path, sizeof path, "%s/%s", x->to.prefix, rest);
	(void)ask(&x->to, path, "PUT", bytes.n > 0 ? (const char *)bytes.p : "",
		  bytes.n);
	x->puts++;
	arena_free(&a);
}

static void delete_others(struct naive *x, json_t *wanted)
{
	char path[512];
	size_t n = strlen(x->to.prefix) + 1;
	json_t *names, *name;
	size_t i;
	long code;

	(void)snprintf(path, sizeof path, "%s/?keys", x->to.prefix);
	code = ask(&x->to, path, NULL, NULL, 0);
	if (code == 0) {
		return;
	}
	names = array_of(&x->to, code);
	json_array_foreach(names, i, name)
	{
		const char *key = json_string_value(name);

		if (json_object_get(wanted, key + n) == NULL && !ended) {
			(void)ask(&x->to, key, "DELETE", NULL, 0);
			x->deletes++;
		}
	}
	json_decref(names);
}

static void pass(struct naive *x)
{
	size_t n = strlen(x->from.prefix) + 1;
	json_t *wanted = json_object();
	json_t *pairs, *pair;
	uint64_t index;
	char path[512];
	size_t i;
	long code;

	(void)snprintf(path, sizeof path, "%s/?recurse&index=%llu&wait=60s",
		       x->from.prefix, (unsigned long long)x->last);
	code = ask(&x->from, path, NULL, NULL, 0);
	if (code == 0) {
		json_decref(wanted);
		return;
	}
	index = x->from.index;
	pairs = array_of(&x->from, code);
	json_array_foreach(pairs, i, pair)
	{
		const char *key =
		    json_string_value(json_object_get(pair, "Key"));
		json_int_t at =
		    json_integer_value(json_object_get(pair, "ModifyIndex"));

		(void)json_object_set_new(wanted, key + n, json_true());
		if ((uint64_t)at > x->last && !ended) {
			copy(x, key + n, pair);
		}
	}
	delete_others(x, wanted);
	json_decref(pairs);
	json_decref(wanted);
	x->last = index;
	x->passes++;
}

int bench_naive(const struct bench_args *a)
{
	struct naive x = {0};
	struct sigaction term = {.sa_handler = on_term};

	(void)sigaction(SIGTERM, &term, NULL);
	side_open(&x.from, a->words[0], a->words[1]);
	side_open(&x.to, a->words[2], a->words[3]);
	while (!ended && (a->passes == 0 || x.passes < a->passes)) {
		pass(&x);
	}
	(void)printf("puts=%llu deletes=%llu passes=%llu\n",
		     (unsigned long long)x.puts, (unsigned long long)x.deletes,
		     (unsigned long long)x.passes);
	curl_easy_cleanup(x.from.easy);
	curl_easy_cleanup(x.to.easy);
	buf_free(&x.from.reply);
	buf_free(&x.to.reply);
	return 0;
}
