/* client_cert.c: why a server refuses our certificate; see client_cert.h. */
#include "store/net/client_cert.h"

#include <openssl/err.h>
#include <openssl/pem.h>
#include <string.h>
#include <time.h>

#include "store/base/text/shown.h"
#include "store/base/text/time_text.h"

bool client_cert_is_refused(const char *cert, const char *text)
{
	static const char *const alerts[] = {
	    "alert access denied", "alert bad certificate",
	    "alert certificate",   /* expired, required, revoked or unknown */
	    "alert decrypt error", /* signed by another CA of the same name */
	    "alert unknown ca",	   "alert unsupported certificate",
	};

	for (size_t i = 0; i < KV_COUNT(alerts); i++) {
		if (strstr(text, alerts[i]) != NULL) {
			return true;
		}
	}
	/* TLS 1.2 has no alert of its own for a missing certificate. */
	return cert == NULL && strstr(text, "alert handshake failure") != NULL;
}

bool client_cert_take_alert(const char *cert)
{
	bool found = false;
	unsigned long e;

	while ((e = ERR_get_error()) != 0) {
		const char *text = ERR_reason_error_string(e);

		if (text != NULL && client_cert_is_refused(cert, text)) {
			found = true;
		}
	}
	return found;
}

static const char *date_text(const ASN1_TIME *date, char buf[TIME_TEXT_MAX])
{
	struct tm tm;
	time_t seconds = ASN1_TIME_to_tm(date, &tm) == 1 ? timegm(&tm) : 0;

	return time_text((uint64_t)KV_MAX(seconds, 0) * 1000, buf);
}

/* False: x is valid now, and nothing was appended. */
static bool explain_date(const X509 *x, const char *what, const char *cert,
			 struct kv_err *err)
{
	const ASN1_TIME *from = X509_get0_notBefore(x);
	const ASN1_TIME *until = X509_get0_notAfter(x);
	char date[TIME_TEXT_MAX];

	if (X509_cmp_current_time(until) < 0) {
		kv_append(err, ": %s %s expired on %s", what, shown_path(cert),
			  date_text(until, date));
		return true;
	}
	if (X509_cmp_current_time(from) > 0) {
		kv_append(err, ": %s %s is not valid before %s", what,
			  shown_path(cert), date_text(from, date));
		return true;
	}
	return false;
}

/* The same for the first certificate in the file that is not valid now. */
static bool explain_dates(const char *cert, struct kv_err *err)
{
	BIO *file = BIO_new_file(cert, "r");
	const char *what = "our client certificate";
	char passphrase[] = ""; /* keeps OpenSSL from asking for one */
	bool found = false;
	X509 *x;

	while (file != NULL && !found &&
	       (x = PEM_read_bio_X509(file, NULL, NULL, passphrase)) != NULL) {
		found = explain_date(x, what, cert, err);
		what = "a CA in the chain of our client certificate";
		X509_free(x);
	}
	BIO_free(file);
	ERR_clear_error();
	return found;
}

void client_cert_explain(const char *cert, struct kv_err *err)
{
	err->tags |= KV_TAG_CERTIFICATE;
	if (cert == NULL) {
		kv_append(err, ": does the server require a client certificate "
			       "(options cert and key)?");
	} else if (!explain_dates(cert, err)) {
		kv_append(err,
			  ": does the server accept our client certificate %s?",
			  shown_path(cert));
	}
}
