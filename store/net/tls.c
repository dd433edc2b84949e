/* tls.c: a TLS session. OpenSSL reads and writes memory (two BIOs) instead of a
 * socket; see tls.h. */
#include "store/net/tls.h"

#include <arpa/inet.h>
#include <errno.h>
#include <limits.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <unistd.h>

#include "store/base/files/ca_bundle.h"
#include "store/base/text/relative_path.h"
#include "store/base/text/shown.h"
#include "store/net/client_cert.h"

struct tls {
	SSL_CTX *ctx;
	SSL *ssl;
	BIO *in;  /* encrypted bytes from the socket; `ssl` owns it */
	BIO *out; /* encrypted bytes for the socket; `ssl` owns it */
	bool up;
	const char *cert; /* of struct tls_config */
	const char *alpn; /* of struct tls_config */
};

/* The text of OpenSSL's last error. Clears its list of errors. */
static const char *complaint(void)
{
	unsigned long e = ERR_peek_last_error();
	const char *text = e == 0 ? NULL : ERR_reason_error_string(e);

	ERR_clear_error();
	return text == NULL ? "unknown reason" : text;
}

/* For keys with a passphrase: without this function, OpenSSL would ask for it
 * on the terminal. */
static int no_passphrase(char *buf KV_UNUSED, int size KV_UNUSED,
			 int rwflag KV_UNUSED, void *u KV_UNUSED)
{
	return -1;
}

/* The error for the file of an option, from which OpenSSL could not load
 * `content`. */
static int fail_file(const char *option, const char *path, const char *content,
		     struct kv_err *err)
{
	const char *why = complaint();
	const char *shown = shown_path(path);
	int error = access(path, R_OK) == 0 ? 0 : errno;

	if (error == ENOENT) {
		(void)kv_fail(err, KV_BAD_ARGUMENT,
			      "the %s file does not exist", option);
		if (shown == path) {
			kv_append(err, ": %s", path);
		}
		relative_path_explain(path, err);
		return KV_BAD_ARGUMENT;
	}
	if (error != 0) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "cannot read the %s file %s: %s", option, shown,
			       strerror(error));
	}
	return kv_fail(err, KV_BAD_ARGUMENT,
		       "option %s: %s contains no usable %s (%s)", option,
		       shown, content, why);
}

static int load_system_ca(SSL_CTX *ctx, struct kv_err *err)
{
	const char *bundle = ca_bundle_path();

	if (SSL_CTX_set_default_verify_dir(ctx) != 1) {
		return kv_fail(err, KV_BAD_ARGUMENT,
			       "the system's CA certificates cannot be used "
			       "(%s): set option ca",
			       complaint());
	}
	/* If there is no usable file, the directory may still have the CA. */
	if (bundle == NULL ||
	    SSL_CTX_load_verify_locations(ctx, bundle, NULL) != 1) {
		(void)SSL_CTX_set_default_verify_file(ctx);
		ERR_clear_error();
	}
	return KV_OK;
}

static int load_ca(SSL_CTX *ctx, const struct tls_config *c, struct kv_err *err)
{
	/* Trust an intermediate CA without its root, as curl and Go do. Set on
	 * the X509_STORE, the flag would also shorten the chain that OpenSSL
	 * builds from `ca` for our own certificate. */
	(void)X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ctx),
					  X509_V_FLAG_PARTIAL_CHAIN);
	if (c->ca == NULL) {
		return load_system_ca(ctx, err);
	}
	if (SSL_CTX_load_verify_locations(ctx, c->ca, NULL) != 1) {
		return fail_file("ca", c->ca, "CA certificate", err);
	}
	return KV_OK;
}

static int load_pair(SSL_CTX *ctx, const struct tls_config *c,
		     struct kv_err *err)
{
	const char *key = c->key == NULL ? c->cert : c->key;

	if (c->cert == NULL) {
		return KV_OK;
	}
	if (SSL_CTX_use_certificate_chain_file(ctx, c->cert) != 1) {
		return fail_file("cert", c->cert, "certificate", err);
	}
	if (SSL_CTX_use_PrivateKey_file(ctx, key, SSL_FILETYPE_PEM) != 1) {
		return fail_file("key", key, "private key for the certificate",
				 err);
	}
	return KV_OK;
}

static int make_ctx(struct tls *t, const struct tls_config *c,
		    struct kv_err *err)
{
	unsigned char alpn[256];
	size_t n = c->alpn == NULL ? 0 : strlen(c->alpn);
	int rv;

	PRE(n < sizeof alpn);
	alpn[0] = (unsigned char)n;
	if (n > 0) {
		memcpy(alpn + 1, c->alpn, n);
	}
	t->alpn = c->alpn;

	t->ctx = SSL_CTX_new(TLS_client_method());
	if (t->ctx == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for TLS");
	}
	SSL_CTX_set_default_passwd_cb(t->ctx, no_passphrase);
	SSL_CTX_set_mode(t->ctx, SSL_MODE_ENABLE_PARTIAL_WRITE |
				     SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
				     SSL_MODE_RELEASE_BUFFERS);
	if (SSL_CTX_set_min_proto_version(t->ctx, TLS1_2_VERSION) != 1 ||
	    (n > 0 &&
	     SSL_CTX_set_alpn_protos(t->ctx, alpn, (unsigned)n + 1) != 0)) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for TLS");
	}
	SSL_CTX_set_verify(
	    t->ctx, c->skip_verify ? SSL_VERIFY_NONE : SSL_VERIFY_PEER, NULL);
	rv = c->skip_verify ? KV_OK : load_ca(t->ctx, c, err);
	return rv != KV_OK ? rv : load_pair(t->ctx, c, err);
}

static bool is_address(const char *host)
{
	struct in6_addr a;

	return inet_pton(AF_INET, host, &a) == 1 ||
	       inet_pton(AF_INET6, host, &a) == 1;
}

/* TLS writes an absolute name without its final dot (RFC 6066). */
static bool set_host_name(struct tls *t, const char *name)
{
	char bare[TLSEXT_MAXLEN_host_name + 1];
	size_t n = strlen(name);

	if (n > 1 && name[n - 1] == '.') {
		n--;
	}
	if (n >= sizeof bare) {
		return false;
	}
	memcpy(bare, name, n);
	bare[n] = '\0';
	return SSL_set_tlsext_host_name(t->ssl, bare) == 1 &&
	       SSL_set1_host(t->ssl, bare) == 1;
}

/* Sets the name that the server's certificate must have. */
static int set_name(struct tls *t, const char *name, struct kv_err *err)
{
	X509_VERIFY_PARAM *p = SSL_get0_param(t->ssl);
	char word[SHOWN_MAX];
	int ok;

	if (is_address(name)) {
		ok = X509_VERIFY_PARAM_set1_ip_asc(p, name);
	} else {
		ok = set_host_name(t, name);
	}
	return ok ? KV_OK
		  : kv_fail(err, KV_BAD_ARGUMENT,
			    "%s is not a valid server name",
			    shown_word(name, word));
}

static int make_ssl(struct tls *t, struct kv_err *err)
{
	t->ssl = SSL_new(t->ctx);
	t->in = BIO_new(BIO_s_mem());
	t->out = BIO_new(BIO_s_mem());
	if (t->ssl == NULL || t->in == NULL || t->out == NULL) {
		BIO_free(t->in);
		BIO_free(t->out);
		return kv_fail(err, KV_NO_MEMORY, "no memory for TLS");
	}
	SSL_set_bio(t->ssl, t->in, t->out);
	SSL_set_connect_state(t->ssl);
	return KV_OK;
}

int tls_open(const struct tls_config *c, const char *host, struct tls **out,
	     struct kv_err *err)
{
	struct tls *t = kv_calloc(1, sizeof *t);
	int rv;

	if (t == NULL) {
		return kv_fail(err, KV_NO_MEMORY, "no memory for TLS");
	}
	ERR_clear_error();
	t->cert = c->cert;
	rv = make_ctx(t, c, err);
	if (rv != KV_OK) {
		goto err_free;
	}
	rv = make_ssl(t, err);
	if (rv != KV_OK) {
		goto err_free;
	}
	rv = set_name(t, c->server_name != NULL ? c->server_name : host, err);
	if (rv != KV_OK) {
		goto err_free;
	}
	*out = t;
	return KV_OK;

err_free:
	assert(rv != KV_OK);
	tls_free(t);
	return rv;
}

void tls_free(struct tls *t)
{
	if (t == NULL) {
		return;
	}
	SSL_free(t->ssl); /* and its BIOs */
	SSL_CTX_free(t->ctx);
	kv_free(t);
}

char *tls_common_name(const char *cert, struct arena *a)
{
	BIO *file = BIO_new_file(cert, "r");
	X509 *x = file == NULL
		      ? NULL
		      : PEM_read_bio_X509(file, NULL, no_passphrase, NULL);
	char name[256];
	int n = x == NULL ? -1
			  : X509_NAME_get_text_by_NID(X509_get_subject_name(x),
						      NID_commonName, name,
						      sizeof name);

	X509_free(x);
	BIO_free(file);
	ERR_clear_error();
	return n > 0 ? arena_memdup(a, name, (size_t)n + 1) : NULL;
}

bool tls_feed(struct tls *t, const uint8_t *p, size_t n)
{
	int part, done;

	while (n > 0) {
		part = (int)KV_MIN(n, (size_t)INT_MAX);
		done = BIO_write(t->in, p, part);
		if (done <= 0) {
			return false;
		}
		p += done;
		n -= (size_t)done;
	}
	return true;
}

static int fail_alpn(const struct tls *t, struct kv_err *err)
{
	return kv_fail_tagged(
	    err, KV_NOT_REACHABLE, KV_TAG_REMEDY,
	    "the server does not speak %s over TLS: check the port; a proxy "
	    "that terminates TLS needs ALPN %s",
	    t->alpn, t->alpn);
}

/* Sets err to the reason why a handshake or session has ended, with advice. */
static int session_err(struct tls *t, int ssl_error, struct kv_err *err)
{
	long verify = SSL_get_verify_result(t->ssl);
	int reason = ERR_GET_REASON(ERR_peek_last_error());
	const char *why = complaint();

	if (ssl_error == SSL_ERROR_ZERO_RETURN) {
		return kv_fail(err, KV_NOT_REACHABLE,
			       "the server ended the TLS session");
	}
	if (!t->up && verify != X509_V_OK &&
	    SSL_get_verify_mode(t->ssl) != SSL_VERIFY_NONE) {
		return kv_fail_tagged(
		    err, KV_DENIED, KV_TAG_CERTIFICATE,
		    "the server's certificate is not accepted: %s "
		    "(options ca and server_name)",
		    X509_verify_cert_error_string(verify));
	}
	if (reason == SSL_R_TLSV1_ALERT_NO_APPLICATION_PROTOCOL &&
	    t->alpn != NULL) {
		return fail_alpn(t, err);
	}
	(void)kv_fail_tagged(err, KV_NOT_REACHABLE, KV_TAG_TLS, "TLS: %s", why);
	if (reason == SSL_R_WRONG_VERSION_NUMBER) {
		err->tags |= KV_TAG_REMEDY;
		kv_append(err, "; " TLS_CLEAR_TEXT_ADVICE);
	} else if (reason > SSL_AD_REASON_OFFSET) {
		client_cert_explain(t->cert, err);
	}
	if (client_cert_is_refused(t->cert, why)) {
		err->tags |= KV_TAG_CLIENT_REFUSED;
	}
	return err->status;
}

/* Has the server agreed to use the protocol? */
static bool agreed(const struct tls *t)
{
	const unsigned char *proto;
	unsigned int n;

	SSL_get0_alpn_selected(t->ssl, &proto, &n);
	return t->alpn == NULL ||
	       slice_eq(slice_of(proto, n), slice_str(t->alpn));
}

enum tls_progress tls_handshake(struct tls *t, struct kv_err *err)
{
	int rv, e;

	ERR_clear_error();
	rv = SSL_do_handshake(t->ssl);
	if (rv != 1) {
		e = SSL_get_error(t->ssl, rv);
		if (e == SSL_ERROR_WANT_READ || e == SSL_ERROR_WANT_WRITE) {
			return TLS_WAITS;
		}
		(void)session_err(t, e, err);
		return TLS_FAILED;
	}
	if (!agreed(t)) {
		(void)fail_alpn(t, err);
		return TLS_FAILED;
	}
	t->up = true;
	return TLS_UP;
}

ptrdiff_t tls_read(struct tls *t, uint8_t *buf, size_t cap, struct kv_err *err)
{
	int n, e;

	ERR_clear_error();
	n = SSL_read(t->ssl, buf, (int)KV_MIN(cap, (size_t)INT_MAX));
	if (n > 0) {
		return n;
	}
	e = SSL_get_error(t->ssl, n);
	if (e == SSL_ERROR_WANT_READ || e == SSL_ERROR_WANT_WRITE) {
		return 0;
	}
	(void)session_err(t, e, err);
	return -1;
}

int tls_write(struct tls *t, const uint8_t *p, size_t n, struct kv_err *err)
{
	int done;

	PRE(t->up);
	while (n > 0) {
		ERR_clear_error();
		done = SSL_write(t->ssl, p, (int)KV_MIN(n, (size_t)INT_MAX));
		if (done <= 0) {
			return session_err(t, SSL_get_error(t->ssl, done), err);
		}
		p += done;
		n -= (size_t)done;
	}
	return KV_OK;
}

size_t tls_pending(const struct tls *t)
{
	return BIO_ctrl_pending(t->out);
}

size_t tls_drain(struct tls *t, uint8_t *buf, size_t cap)
{
	int n;

	if (cap == 0) {
		return 0;
	}
	n = BIO_read(t->out, buf, (int)KV_MIN(cap, (size_t)INT_MAX));
	return n > 0 ? (size_t)n : 0;
}
