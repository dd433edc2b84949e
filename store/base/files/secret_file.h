/* secret_file.h: files that hold a password, a token or a private key. */
#ifndef KV_SECRET_FILE_H
#define KV_SECRET_FILE_H

/* Logs a warning, once, if every user of this machine can read the file. `who`
 * is a backend or "admin", `name` the setting that names the file. */
void secret_file_check(const char *who, const char *name, const char *path);

#endif /* KV_SECRET_FILE_H */
