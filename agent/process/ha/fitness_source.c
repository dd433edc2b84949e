/* fitness_source.c: with `ha`, checks that this agent can reach and read the
 * sources of its routes.
 *
 * A probe is one small read. An agent may have many routes, so they share their
 * probes. For example, routes from etcd://a/x and etcd://a/y read two "trees",
 * /x and /y, with one "login": the server a, and the credentials for it.
 *
 * Each login has a timer that ticks FITNESS_CHECKS_PER_TTL times per TTL. A
 * tick probes the trees that are due (see is_due), or else the one that has
 * waited longest. A network error or a missing answer counts against all trees
 * of the login. Any other error, such as a missing permission, counts only
 * against the tree that was probed.
 *
 * A probe that gets no answer is not canceled: its timeout is what makes a
 * backend try another server. */
#include <stdio.h>

#include "agent/context/text/topic.h"
#include "agent/process/ha/fitness_int.h"
#include "agent/route/login_hint.h"
#include "store/base/log.h"

/* A healthy tree is probed again after this time, as the manual promises. One
 * probe per tick shows that the servers answer, so this only decides how soon a
 * lost permission is noticed. A shorter time costs more reads. */
#define RECHECK_TREE_MS ((uint64_t)5 * 60 * 1000)
/* The most trees that are probed together. A higher number checks many routes
 * sooner after a start, but sends the source a larger burst. */
#define PROBES_PER_ROUND 32
/* While the servers are silent, each tick adds a probe, up to this number. It
 * leaves room for those probes even if a whole round is unanswered. */
#define OPEN_PROBES_MAX (2 * PROBES_PER_ROUND)
/* The check fails when a probe has had no answer for this many ticks. One slow
 * answer should not fail it, but the silence must be noticed within a TTL (see
 * fitness.unnoticed_ms), which is three ticks. */
#define SILENT_TICKS 2

/* The servers and credentials that several sources have in common. */
struct login {
	struct list link; /* in agent.fitness_logins */
	struct sched *sched;
	char *uri;	    /* without the parts that select a tree */
	struct list trees;  /* the one that was probed last is at the end */
	struct list probes; /* those that wait for an answer */
	size_t n_probes;
	uint32_t tick_ms;
	struct sched_timer timer;
	unsigned unanswered_ticks; /* since the last answer */
	uint64_t last_probe;	   /* its number; the first probe has 1 */
	/* last_probe at the first network error since the last answer. 0: there
	 * has been no such error. */
	uint64_t last_probe_at_error;
	/* A tree is new, or a result has changed, since the last round. */
	bool has_changed;
	struct fitness_finding finding; /* whether the servers answer */
};

/* One open source, which several routes may share. */
struct fitness_tree {
	struct list link;
	struct login *login;
	struct store *store; /* its users keep it open */
	size_t users;
	uint64_t probed_ms;
	struct fitness_finding finding; /* whether it may be read */
	char identity[STORE_IDENTITY_MAX];
};

struct probe {
	struct list link;
	struct fitness_tree *tree; /* NULL: the probe was canceled */
	uint64_t number;
	struct store_scan scan;
};

/* ---- results ---- */

static bool is_network_error(const struct kv_err *err)
{
	return kv_status_class(err->status) == KV_CLASS_RETRY;
}

/* For how long the servers have not answered. The first unanswered tick does
 * not count, because it has only just sent its probe. */
static uint64_t silence_ms(const struct login *l)
{
	if (l->unanswered_ticks == 0) {
		return 0;
	}
	return (uint64_t)KV_MIN(l->unanswered_ticks - 1, SILENT_TICKS) *
	       l->tick_ms;
}

/* Saves a result in `f`, which belongs to the tree or to its login. Logs when
 * the check begins to fail, and when it passes again. */
static void update_finding(struct fitness_tree *t, struct fitness_finding *f,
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
		t->login->has_changed = t->login->has_changed || !was_known;
		return;
	}
	f->unnoticed_ms = silence_ms(t->login);
	t->login->has_changed = true;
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

/* A healthy connection can break at any time, and then all its open probes
 * fail. So the check fails only if a probe that was sent after the first error
 * fails too. Returns true for the first error, to have that probe sent. */
static bool handle_network_error(const struct probe *p,
				 const struct kv_err *err)
{
	struct login *l = p->tree->login;

	if (l->last_probe_at_error == 0) {
		l->last_probe_at_error = l->last_probe;
		return true;
	}
	if (p->number > l->last_probe_at_error) {
		update_finding(p->tree, &l->finding, err);
	}
	return false;
}

/* Returns true if the tree should be probed again at once. */
static bool handle_result(const struct probe *p)
{
	struct fitness_tree *t = p->tree;
	struct login *l = t->login;
	struct kv_err err = error_of(&p->scan);

	if (is_network_error(&err)) {
		return handle_network_error(p, &err);
	}
	l->last_probe_at_error = 0;
	l->unanswered_ticks = 0;
	update_finding(t, &l->finding, &(struct kv_err){0});
	update_finding(t, &t->finding, &err);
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
		bool tries_again = handle_result(p);

		forget_probe(p);
		if (tries_again) {
			probe(t);
		} else if (t->login->n_probes == 0 && t->login->has_changed) {
			/* The cause of a change may affect other trees too,
			 * so go on without waiting for the next tick. */
			probe_due_trees(t->login);
		}
	}
	store_page_free(scan->page);
	kv_free(p);
}

/* The smallest read that needs the permission to read the tree. Asking for the
 * store's index is enough, except in ZooKeeper, which checks no ACL for that.
 * There, the probe reads the znode of the prefix. */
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
	*p = (struct probe){.tree = t,
			    .number = ++l->last_probe,
			    .scan = cheapest_read(t->store)};
	p->scan.cb = probe_cb;
	p->scan.data = p;
	if (store_scan(t->store, &p->scan) != KV_OK) {
		(void)handle_result(p); /* the next tick tries again */
		kv_free(p);
		return;
	}
	list_init(&p->link);
	list_push_back(&l->probes, &p->link);
	l->n_probes++;
}

/* A new tree is due at once, a failing one after a tick, and a healthy one
 * after RECHECK_TREE_MS. */
static bool is_due(const struct fitness_tree *t)
{
	uint64_t age = sched_now(t->login->sched) - t->probed_ms;

	if (!t->finding.is_known) {
		return true;
	}
	if (t->finding.trouble.status != KV_OK) {
		return age >= t->login->tick_ms;
	}
	return age >= RECHECK_TREE_MS;
}

/* Sends one round of probes. The trees are collected first, because probe()
 * reorders their list. */
static void probe_due_trees(struct login *l)
{
	struct fitness_tree *due[PROBES_PER_ROUND];
	size_t n = 0;

	l->has_changed = false;
	if (!is_reachable(l)) {
		return;
	}
	for (struct list *e = l->trees.next;
	     e != &l->trees && n < PROBES_PER_ROUND; e = e->next) {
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
	uint64_t last_probe_before = l->last_probe;
	struct kv_err err = {0};

	sched_timer_start(l->sched, timer, l->tick_ms);
	if (l->unanswered_ticks++ >= SILENT_TICKS &&
	    l->finding.trouble.status == KV_OK) {
		(void)kv_fail(&err, KV_TIMED_OUT,
			      "its servers do not answer; check the network");
		update_finding(next, &l->finding, &err);
	}
	if (l->n_probes == 0) {
		probe_due_trees(l);
	}
	/* If no tree was due, still find out whether the servers answer. */
	if (l->last_probe == last_probe_before &&
	    l->n_probes < OPEN_PROBES_MAX) {
		probe(next);
	}
}

/* ---- routes share trees, and trees share logins ---- */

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
	l->has_changed = true;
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
