/* build_info.h: the program's version, build type and source revision. */
#ifndef KV_BUILD_INFO_H
#define KV_BUILD_INFO_H

const char *build_version(void);
const char *build_type(void);
const char *build_user_agent(void);

/* The commit, or "" if it is unknown. */
const char *build_revision(void);

/* main() supplies the revision, so that a new commit changes no library and
 * relinks no test. The string is not copied. */
void build_set_revision(const char *revision);

#endif /* KV_BUILD_INFO_H */
