/* isolate.c: linked only into the archive's program. It keeps the libraries
 * from loading the host's plugins, which were built for another C library. Only
 * Kerberos still tries them, and does without those that fail to load. */
#include <errno.h>
#include <limits.h>
#include <nss.h>
#include <openssl/crypto.h>
#include <sasl/sasl.h>
#include <stdio.h>
#include <string.h>

#include "deploy/archive/preload.h"

/* These services are part of the C library. All others in the host's
 * nsswitch.conf, such as sss or mdns, are plugins. */
static void use_builtin_name_services(void)
{
	static const char *const databases[] = {"passwd", "group", "services",
						"protocols"};

	(void)__nss_configure_lookup("hosts", "files dns");
	for (size_t i = 0; i < sizeof databases / sizeof *databases; i++) {
		(void)__nss_configure_lookup(databases[i], "files");
	}
}

/* The launcher starts this program by its absolute path. */
static void use_own_sasl_modules(void)
{
	int folder_n =
	    (int)(program_invocation_short_name - program_invocation_name);
	char path[PATH_MAX];

	(void)snprintf(path, sizeof path, "%.*ssasl2", folder_n,
		       program_invocation_name);
	(void)sasl_set_path(SASL_PATH_TYPE_PLUGIN, path);
}

__attribute__((constructor)) static void isolate(void)
{
	preload_restore();
	use_builtin_name_services();
	use_own_sasl_modules();
	/* The host's openssl.cnf may name providers and engines. */
	(void)OPENSSL_init_crypto(OPENSSL_INIT_NO_LOAD_CONFIG, NULL);
}
