/* etcd_auth.c: gets a token for user and password. Each call then carries the
 * token.
 *
 *   Authenticate --> token
 *            |--> refused: tries again if user or password have changed in
 *            |             their files; else all waiting calls fail
 *            `--> no answer, or no leader: tries the next server
 *
 * Authenticate is slow, as the server computes a bcrypt hash. A token is used
 * until its connection ends, or until a server does not know it any more. A JWT
 * is also refused after any change of a user or role.
 */
#include <string.h>

#include "store/base/log.h"
#include "store/base/text/shown.h"
#include "store/etcd/client/etcd_client.h"
#include "store/internal/login_retry.h"

/* A refused login also costs a hash, and all routes and locks that share the
 * client retry on their own. So they get the same refusal for this long. */
#define REFUSAL_MS 3000

bool etcd_client_lacks_token(const struct etcd_client *c)
{
	return c->user.text != NULL && c->token == NULL && !c->auth_off;
}

void etcd_client_drop_token(struct etcd_client *c, uint64_t gen)
{
	if (gen == c->token_gen) {
		kv_free(c->token);
		c->token = NULL;
	}
}

static void auth_clear(struct etcd_client *c)
{
	sched_timer_stop(&c->auth_deadline);
	if (c->auth_frame != NULL) {
		explicit_bzero(c->auth_frame, c->auth_frame_n);
		kv_free(c->auth_frame);
		c->auth_frame = NULL;
	}
	kv_free(c->auth_reply);
	c->auth_reply = NULL;
}

static void auth_message_cb(struct grpc_call *g, uint8_t *p, size_t n)
{
	struct etcd_client *c = kv_container_of(g, struct etcd_client, auth);

	kv_free(c->auth_reply);
	c->auth_reply = p;
	c->auth_reply_n = n;
}

static int take_token(struct etcd_client *c, struct kv_err *err)
{
	Etcdserverpb__AuthenticateResponse *m;
	struct arena a = {0};
	int rv;

	if (c->auth_reply == NULL) {
		return kv_fail(err, KV_BROKEN,
			       "etcd: Authenticate got an empty answer");
	}
	rv = etcd_unpack(&etcdserverpb__authenticate_response__descriptor, &a,
			 c->auth_reply, c->auth_reply_n, &m, err);
	if (rv == KV_OK) {
		c->token = kv_strdup(m->token);
		c->token_gen++;
		if (c->token == NULL) {
			rv = kv_fail(err, KV_NO_MEMORY,
				     "no memory for etcd's "
				     "token");
		}
	}
	arena_free(&a);
	return rv;
}

static int auth_answered(struct etcd_client *c, bool *elsewhere,
			 struct kv_err *err)
{
	const struct grpc_call *g = &c->auth;
	char word[SHOWN_MAX];
	struct etcd_fault f;

	if (g->code == 0) {
		return take_token(c, err);
	}
	if (etcd_fault_auth_off(g->code, g->text)) {
		c->auth_off = true;
		LOG_WARN_ONCE(
		    "etcd has no authentication: user and password are "
		    "not used",
		    LOG_S("host", c->servers.all[c->cur].host));
		return KV_OK;
	}
	f = etcd_fault_find(g->code, g->text, false);
	*elsewhere = f.remedy == ETCD_REMEDY_ROTATE;
	(void)etcd_fault_err(f, g->code, g->text, err);
	return kv_wrap(err, "user %s", shown_word(c->user.text, word));
}

/* Read both files: user and password may have been changed together. */
bool etcd_auth_renew(struct etcd_client *c)
{
	bool user = secret_renew(&c->user);
	bool password = secret_renew(&c->password);

	if (!user && !password) {
		return false;
	}
	c->refused_until_ms = 0;
	return true;
}

static void login_refused(struct etcd_client *c, const struct kv_err *err)
{
	if (etcd_auth_renew(c)) {
		return; /* the waiting calls start the next login */
	}
	c->refusal = *err;
	c->retry_requests = login_retry_requests();
	c->refused_until_ms = sched_now(c->sched) + REFUSAL_MS;
	etcd_client_fail_waiting(c, err);
}

static void auth_done_cb(struct grpc_call *g)
{
	struct etcd_client *c = kv_container_of(g, struct etcd_client, auth);
	struct kv_err err = {0};
	bool elsewhere = false;

	if (g->end == GRPC_END_STATUS) {
		int status = auth_answered(c, &elsewhere, &err);

		if (elsewhere) {
			etcd_client_retire(c, &err);
		} else if (status == KV_DENIED) {
			login_refused(c, &err);
		} else if (status != KV_OK) {
			etcd_client_fail_waiting(c, &err);
		}
	} else if (grpc_is_usable(c->kv)) {
		(void)kv_fail(&err, KV_NOT_REACHABLE, "etcd: Authenticate: %s",
			      g->text);
		etcd_client_fail_waiting(c, &err);
	} /* else kv_down_cb in etcd_client.c follows */
	auth_clear(c);
	sched_post(c->sched, &c->task);
}

static void auth_deadline_cb(struct sched_timer *t)
{
	struct etcd_client *c =
	    kv_container_of(t, struct etcd_client, auth_deadline);
	struct kv_err err;

	grpc_cancel(&c->auth);
	auth_clear(c);
	(void)kv_fail(&err, KV_TIMED_OUT,
		      "etcd: no answer to Authenticate within %llu ms",
		      (unsigned long long)c->servers.timeout_ms);
	etcd_client_retire(c, &err);
}

static bool is_refusal_current(const struct etcd_client *c)
{
	return sched_now(c->sched) < c->refused_until_ms &&
	       c->retry_requests == login_retry_requests();
}

void etcd_auth_maybe_start(struct etcd_client *c)
{
	Etcdserverpb__AuthenticateRequest m =
	    ETCDSERVERPB__AUTHENTICATE_REQUEST__INIT;
	struct kv_err err;

	if (grpc_call_is_open(&c->auth)) {
		return;
	}
	if (is_refusal_current(c) && !etcd_auth_renew(c)) {
		etcd_client_fail_waiting(c, &c->refusal);
		return;
	}
	m.name = c->user.text;
	m.password =
	    c->password.text == NULL ? (char *)(uintptr_t)"" : c->password.text;
	c->auth_frame = etcd_pack(&m.base, &c->auth_frame_n);
	memset(&c->auth, 0, sizeof c->auth);
	c->auth.path = "/etcdserverpb.Auth/Authenticate";
	c->auth.needs_leader = true;
	c->auth.out = c->auth_frame;
	c->auth.out_n = c->auth_frame_n;
	c->auth.message = auth_message_cb;
	c->auth.done = auth_done_cb;
	if (c->auth_frame == NULL || grpc_start(c->kv, &c->auth) != KV_OK) {
		auth_clear(c);
		(void)kv_fail(&err, KV_NO_MEMORY, "no memory to authenticate");
		etcd_client_fail_waiting(c, &err);
		return;
	}
	sched_timer_start(c->sched, &c->auth_deadline, c->servers.timeout_ms);
}

void etcd_auth_init(struct etcd_client *c)
{
	c->auth_deadline.fire = auth_deadline_cb;
}

void etcd_auth_stop(struct etcd_client *c)
{
	grpc_cancel(&c->auth);
	auth_clear(c);
}
