/* ca_bundle.h: finds the system's CA certificates. OpenSSL and libcurl know
 * only the path of the distribution that built them, and the archive runs on
 * others. */
#ifndef KV_CA_BUNDLE_H
#define KV_CA_BUNDLE_H

/* The path of a readable PEM file: $SSL_CERT_FILE, or else the system's bundle.
 * NULL: there is none. */
const char *ca_bundle_path(void);

#endif /* KV_CA_BUNDLE_H */
