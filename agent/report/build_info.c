/* build_info.c: the only file of the agent that CMake passes the version and
 * the build type to. */
#include "agent/report/build_info.h"

static const char *source_revision = "";

const char *build_version(void)
{
	return KVMIRROR_VERSION;
}

const char *build_type(void)
{
	return KVMIRROR_BUILD_TYPE;
}

const char *build_user_agent(void)
{
	return "kvmirror/" KVMIRROR_VERSION;
}

const char *build_revision(void)
{
	return source_revision;
}

void build_set_revision(const char *revision)
{
	source_revision = revision;
}
