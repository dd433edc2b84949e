/* ca_bundle.c: where distributions keep their CA certificates. */
#include "store/base/files/ca_bundle.h"

#include <stdlib.h>
#include <unistd.h>

#include "store/base/base.h"

const char *ca_bundle_path(void)
{
	static const char *const paths[] = {
	    "/etc/ssl/certs/ca-certificates.crt",		 /* Debian */
	    "/etc/pki/tls/certs/ca-bundle.crt",			 /* RHEL */
	    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", /* Fedora */
	    "/etc/ssl/ca-bundle.pem",				 /* SUSE */
	    "/etc/ssl/cert.pem",				 /* Alpine */
	};
	const char *chosen = secure_getenv("SSL_CERT_FILE");

	if (chosen != NULL && chosen[0] != '\0') {
		return access(chosen, R_OK) == 0 ? chosen : NULL;
	}
	for (size_t i = 0; i < KV_COUNT(paths); i++) {
		if (access(paths[i], R_OK) == 0) {
			return paths[i];
		}
	}
	return NULL;
}
