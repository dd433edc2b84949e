/* fitness_source.c: does a source answer, and may it be read?
 *
 *   routes --> tree (one open store) --> login (its servers and credentials)
 *
 * At each tick, a login probes the tree whose turn it is. Silence and errors of
 * the network count for all its trees, and any other error only for that one.
 * While the servers answer, it also probes the trees that are due. A connection
 * may break at any time, so an error of the network counts only if a probe that
 * is sent after it fails, too.
 *
 * A probe that gets no answer is not canceled: its timeout is what makes a
 * backend try another server. */
#include <stdio.h>

#include "agent/context/text/topic.h"
#include "agent/process/ha/fitness_int.h"
#include "agent/route/login_hint.h"
#include "store/base/log.h"

/* A tree without trouble is due after so long. */
#define TREE_DUE_MS ((uint64_t)5 * 60 * 1000)
/* The most probes of one tick, and the most that may be under way. */
#define BATCH 32
#define PROBES_MAX (2 * BATCH)
/* The servers are silent after so many ticks without an answer. */
#define SILENT_TICKS 2

struct login {
	struct list link; /* in agent.fitness_logins */
	struct sched *sched;
	char *uri;	   /* without what selects a tree */
	struct list trees; /* the one that was probed last is at the end */
	struct list probes;
	size_t n_probes;
	uint32_t tick_ms;
	struct sched_timer timer;
	unsigned unanswered_ticks;
	uint64_t sent; /* the number of the last probe */
	/* `sent` when the first of the latest errors came; 0: an answer came.
	 */
	uint64_t sent_at_error;
	bool has_news; /* since the last tick */
	struct fitness_finding finding;
};

struct fitness_tree {
	struct list link;
	struct login *login;
	struct store *store; /* its users keep it open */
	size_t users;
	uint64_t probed_ms;
	struct fitness_finding finding;
	char identity[STORE_IDENTITY_MAX];
};

struct probe {
	struct list link;
	struct fitness_tree *tree; /* NULL: it is gone */
	uint64_t number;
	struct store_scan scan;
};

/* ---- results ---- */

static bool is_about_servers(const struct kv_err *err)
{
	return kv_status_class(err->status) == KV_CLASS_RETRY;
}

/* The first tick without an answer is the one that has asked. */
static uint64_t silence_ms(const struct login *l)
{
	if (l->unanswered_ticks == 0) {
		return 0;
	}
	return (uint64_t)KV_MIN(l->unanswered_ticks - 1, SILENT_TICKS) *
	       l->tick_ms;
}

static void note(struct fitness_tree *t, struct fitness_finding *f,
		 const struct kv_err *result)
{
	struct kv_err err = *result;
	bool was_known = f->is_known;

	if (err.status != KV_OK) {
		login_hint_add(&err, store_uri(t->store)->text);
		login_hint_add_restart(&err, store_uri(t->store)->text);
		blame_store(&err, COUNT_SOURCE);
	}
	if (!finding_set(f, &err, t->login->sched)) {
		t->login->has_news = t->login->has_news || !was_known;
		return;
	}
	f->unnoticed_ms = silence_ms(t->login);
	t->login->has_news = true;
	if (err.status != KV_OK) {
		LOG_WARN("a source fails its check",
			 LOG_S("source", store_uri(t->store)->shown),
			 LOG_S("reason", err.text));
	} else {
		LOG_INFO("a source passes its check again",
			 LOG_S("source", store_uri(t->store)->shown));
		topic_say("%s passes its check again.",
			  store_uri(t->store)->shown);
	}
}

static struct kv_err error_of(const struct store_scan *scan)
{
	struct kv_err err = scan->err;

	if (err.status == KV_OK && scan->keys != NULL && scan->page->n > 0 &&
	    scan->page->pairs[0].unreadable) {
		(void)kv_fail(
		    &err, KV_DENIED,
		    "its prefix may not be read; check the login and the ACL");
	}
	return err;
}

/* True: it is the first one. */
static bool take_network_error(const struct probe *p, const struct kv_err *err)
{
	struct login *l = p->tree->login;

	if (l->sent_at_error == 0) {
		l->sent_at_error = l->sent;
		return true;
	}
	if (p->number > l->sent_at_error) {
		note(p->tree, &l->finding, err);
	}
	return false;
}

/* True: try again at once. */
static bool take_result(const struct probe *p)
{
	struct fitness_tree *t = p->tree;
	struct login *l = t->login;
	struct kv_err err = error_of(&p->scan);

	if (is_about_servers(&err)) {
		return take_network_error(p, &err);
	}
	l->sent_at_error = 0;
	l->unanswered_ticks = 0;
	note(t, &l->finding, &(struct kv_err){0});
	note(t, &t->finding, &err);
	if (err.status == KV_OK) {
		memcpy(t->identity, p->scan.page->origin.identity,
		       sizeof t->identity);
	}
	return false;
}

/* ---- probes ---- */

static bool is_reachable(const struct login *l)
{
	return l->finding.is_known && l->finding.trouble.status == KV_OK;
}

static void probe(struct fitness_tree *t);
static void probe_due_trees(struct login *l);

static void forget_probe(struct probe *p)
{
	list_remove(&p->link);
	p->tree->login->n_probes--;
	p->tree = NULL;
}

static void probe_cb(struct store_scan *scan)
{
	struct probe *p = scan->data;

	if (p->tree != NULL) {
		struct fitness_tree *t = p->tree;
		bool tries_again = take_result(p);

		forget_probe(p);
		if (tries_again) {
			probe(t);
		} else if (t->login->n_probes == 0 && t->login->has_news) {
			/* What has changed for some trees may have for all. */
			probe_due_trees(t->login);
		}
	}
	store_page_free(scan->page);
	kv_free(p);
}

/* Reading the index is enough, except in a tree of nodes: ZooKeeper checks no
 * ACL for that. */
static struct store_scan cheapest_read(const struct store *st)
{
	static const struct slice root = {(const uint8_t *)STORE_PREFIX_KEY,
					  sizeof STORE_PREFIX_KEY - 1};

	if (store_capabilities(st)->hierarchical &&
	    store_uri(st)->prefix_n > 0) {
		return (struct store_scan){.keys = &root, .n_keys = 1};
	}
	return (struct store_scan){
	    .names_only = true, .limit = 1, .origin_only = true};
}

static void probe(struct fitness_tree *t)
{
	struct login *l = t->login;
	struct probe *p = kv_calloc(1, sizeof *p);

	t->probed_ms = sched_now(l->sched);
	list_remove(&t->link);
	list_push_back(&l->trees, &t->link);
	*p = (struct probe){
	    .tree = t, .number = ++l->sent, .scan = cheapest_read(t->store)};
	p->scan.cb = probe_cb;
	p->scan.data = p;
	if (store_scan(t->store, &p->scan) != KV_OK) {
		(void)take_result(p); /* the next tick tries again */
		kv_free(p);
		return;
	}
	list_init(&p->link);
	list_push_back(&l->probes, &p->link);
	l->n_probes++;
}

static bool is_due(const struct fitness_tree *t)
{
	uint64_t age = sched_now(t->login->sched) - t->probed_ms;

	if (!t->finding.is_known) {
		return true;
	}
	if (t->finding.trouble.status != KV_OK) {
		return age >= t->login->tick_ms;
	}
	return age >= TREE_DUE_MS;
}

static void probe_due_trees(struct login *l)
{
	struct fitness_tree *due[BATCH];
	size_t n = 0;

	l->has_news = false;
	if (!is_reachable(l)) {
		return;
	}
	for (struct list *e = l->trees.next; e != &l->trees && n < BATCH;
	     e = e->next) {
		due[n] = kv_container_of(e, struct fitness_tree, link);
		n += is_due(due[n]);
	}
	for (size_t i = 0; i < n; i++) {
		probe(due[i]);
	}
}

static void tick(struct sched_timer *timer)
{
	struct login *l = kv_container_of(timer, struct login, timer);
	struct fitness_tree *next =
	    kv_container_of(list_first(&l->trees), struct fitness_tree, link);
	uint64_t sent = l->sent;
	struct kv_err err = {0};

	sched_timer_start(l->sched, timer, l->tick_ms);
	if (l->unanswered_ticks++ >= SILENT_TICKS &&
	    l->finding.trouble.status == KV_OK) {
		(void)kv_fail(&err, KV_TIMED_OUT,
			      "its servers do not answer; check the network");
		note(next, &l->finding, &err);
	}
	if (l->n_probes == 0) {
		probe_due_trees(l);
	}
	if (l->sent == sent && l->n_probes < PROBES_MAX) {
		probe(next);
	}
}

/* ---- sharing ---- */

static struct login *get_login(struct agent *a, const struct store *store)
{
	struct list *all = &a->fitness_logins;
	char *uri = marks_uri(store, NULL);
	struct login *l;

	for (struct list *e = all->next; e != all; e = e->next) {
		l = kv_container_of(e, struct login, link);
		if (strcmp(l->uri, uri) == 0) {
			kv_free(uri);
			return l;
		}
	}
	l = kv_calloc(1, sizeof *l);
	l->sched = a->p.sched;
	l->uri = uri;
	l->timer.fire = tick;
	list_init(&l->trees);
	list_init(&l->probes);
	list_init(&l->link);
	list_push_back(all, &l->link);
	return l;
}

struct fitness_tree *fitness_tree_get(struct agent_route *r)
{
	struct login *l = get_login(r->agent, r->source);
	struct fitness_tree *t;

	l->tick_ms = r->conf.ha_ttl_ms / FITNESS_CHECKS_PER_TTL;
	for (struct list *e = l->trees.next; e != &l->trees; e = e->next) {
		t = kv_container_of(e, struct fitness_tree, link);
		if (t->store == r->source) {
			t->users++;
			return t;
		}
	}
	t = kv_calloc(1, sizeof *t);
	*t = (struct fitness_tree){.login = l, .store = r->source, .users = 1};
	list_init(&t->link);
	list_push_back(&l->trees, &t->link);
	l->has_news = true;
	if (l->unanswered_ticks == 0) {
		sched_timer_start(l->sched, &l->timer, 0);
	}
	return t;
}

static void cancel_probes(struct fitness_tree *t)
{
	struct list *probes = &t->login->probes;

	for (struct list *e = probes->next; e != probes;) {
		struct probe *p = kv_container_of(e, struct probe, link);

		e = e->next;
		if (p->tree == t) {
			forget_probe(p);
			store_cancel(&p->scan.req);
		}
	}
}

void fitness_tree_put(struct fitness_tree *t)
{
	struct login *l = t->login;

	PRE(t->users > 0);
	if (--t->users > 0) {
		return;
	}
	cancel_probes(t);
	list_remove(&t->link);
	kv_free(t);
	if (list_empty(&l->trees)) {
		sched_timer_stop(&l->timer);
		list_remove(&l->link);
		kv_free(l->uri);
		kv_free(l);
	}
}

const struct fitness_finding *fitness_tree_finding(const struct fitness_tree *t)
{
	return is_reachable(t->login) ? &t->finding : &t->login->finding;
}

bool fitness_tree_is_lost(const struct fitness_tree *t)
{
	if (t->identity[0] == '\0') {
		return false;
	}
	return fitness_tree_finding(t)->trouble.status != KV_OK ||
	       silence_ms(t->login) > 0;
}

const char *fitness_tree_identity(const struct fitness_tree *t)
{
	return t->identity;
}
