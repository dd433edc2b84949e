/* client_cert.h: recognizes and explains that a server refuses our certificate.
 *
 * Only the server's answer proves a refusal. A closed connection does not, even
 * if the certificate has expired: a balancer without a live server closes too.
 *
 * `cert` is the path of the PEM file, or NULL if there is none.
 */
#ifndef KV_CLIENT_CERT_H
#define KV_CLIENT_CERT_H

#include "store/base/status.h"

/* nginx's internal status for a refused certificate. It sends 400 instead. */
#define HTTP_CLIENT_REFUSED 495

/* Does this error text of OpenSSL report an alert that refuses us? It takes
 * text because curl has no codes for alerts. */
bool client_cert_is_refused(const char *cert, const char *text);

/* Is such an alert in this thread's queue of OpenSSL errors? Empties it. */
bool client_cert_take_alert(const char *cert);

/* Appends what may be wrong with the certificate, and sets KV_TAG_CERTIFICATE.
 */
void client_cert_explain(const char *cert, struct kv_err *err);

#endif /* KV_CLIENT_CERT_H */
