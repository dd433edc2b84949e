/* rehome.c: moves the sqlite stores that a state file names to another folder.
 *
 *   rehome FOLDER STATE...
 *
 * A state file names the stores of its routes with their whole path, and drops
 * a ledger whose stores are elsewhere. A released state file was made in a
 * folder that this machine does not have: it is told the one where its stores
 * lie here. Nothing else in it changes.
 *
 * Knows the layout of schemas 4 to 13 and nothing of the program's code, which
 * may change: the column `stores` of table `route` is a run of fields
 * "LENGTH:NAME=LENGTH:VALUE" and a line feed; `sum` covers name, stores and
 * filters. From schema 10 on, table `cut` has such a column, too.
 */
#include <sqlite3.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <xxhash.h>

enum { TEXT_MAX = 8192 };

static void check(sqlite3 *db, int rc)
{
	if (rc != SQLITE_OK && rc != SQLITE_ROW && rc != SQLITE_DONE) {
		(void)fprintf(stderr, "rehome: %s\n", sqlite3_errmsg(db));
		exit(1);
	}
}

static void add(char *out, size_t *n, const char *text, size_t len)
{
	if (len >= TEXT_MAX - *n) {
		(void)fprintf(stderr, "rehome: a text is too long\n");
		exit(1);
	}
	memcpy(out + *n, text, len);
	*n += len;
	out[*n] = '\0';
}

/* Steps over "LENGTH:" and so many bytes; *n is that length. */
static const char *counted(const char **p, size_t *n)
{
	char *end;
	const char *text;

	*n = strtoul(*p, &end, 10);
	if (*end != ':' || strlen(end + 1) < *n) {
		(void)fprintf(stderr, "rehome: not a text of stores\n");
		exit(1);
	}
	text = end + 1;
	*p = text + *n;
	return text;
}

/* Copies one field; a path gets the new folder. */
static void move_field(const char **p, const char *folder, char *out,
		       size_t *out_n)
{
	const char *start = *p, *value, *name;
	char text[TEXT_MAX], number[32];
	size_t name_n, value_n, n = 0;

	name = counted(p, &name_n);
	(*p)++; /* '=' */
	value = counted(p, &value_n);
	(*p)++; /* line feed */
	if (name_n != 4 || memcmp(name, "path", 4) != 0) {
		add(out, out_n, start, (size_t)(*p - start));
		return;
	}
	while (memchr(value, '/', value_n) != NULL) {
		value++;
		value_n--;
	}
	add(text, &n, folder, strlen(folder));
	add(text, &n, "/", 1);
	add(text, &n, value, value_n);
	(void)snprintf(number, sizeof number, "4:path=%zu:", n);
	add(out, out_n, number, strlen(number));
	add(out, out_n, text, n);
	add(out, out_n, "\n", 1);
}

static void pack_number(uint8_t *at, uint64_t number)
{
	for (int i = 0; i < 8; i++) {
		at[i] = (uint8_t)(number >> (8 * i));
	}
}

static void pack(uint8_t *at, const void *text, int n)
{
	pack_number(at, XXH3_64bits(text, (size_t)n));
}

/* Of a row "id, name, stores, filters". */
static void move_route(sqlite3 *db, sqlite3_stmt *row, const char *folder)
{
	const char *p = (const char *)sqlite3_column_text(row, 2);
	char stores[TEXT_MAX] = "";
	uint8_t sums[24];
	sqlite3_stmt *s;
	size_t n = 0;

	while (*p != '\0') {
		move_field(&p, folder, stores, &n);
	}
	pack(sums, sqlite3_column_text(row, 1), sqlite3_column_bytes(row, 1));
	pack(sums + 8, stores, (int)n);
	pack(sums + 16, sqlite3_column_text(row, 3),
	     sqlite3_column_bytes(row, 3));
	check(db, sqlite3_prepare_v2(
		      db, "UPDATE route SET stores = ?, sum = ? WHERE id = ?",
		      -1, &s, NULL));
	check(db, sqlite3_bind_text(s, 1, stores, (int)n, SQLITE_STATIC));
	check(db, sqlite3_bind_int64(
		      s, 2, (int64_t)(XXH3_64bits(sums, sizeof sums) >> 32)));
	check(db, sqlite3_bind_int64(s, 3, sqlite3_column_int64(row, 0)));
	check(db, sqlite3_step(s));
	(void)sqlite3_finalize(s);
}

/* Of a row with the columns of CUTS, which are in the order of the checksum. */
#define CUTS                                                        \
	"SELECT name, discard, cut_ms, finished_ms, source_index, " \
	"generation, back + 2 * waiting, stores FROM cut WHERE stores <> ''"
static void move_cut(sqlite3 *db, sqlite3_stmt *row, const char *folder)
{
	const char *p = (const char *)sqlite3_column_text(row, 7);
	char stores[TEXT_MAX] = "";
	uint8_t sums[8][8];
	sqlite3_stmt *s;
	size_t n = 0;

	while (*p != '\0') {
		move_field(&p, folder, stores, &n);
	}
	for (int i = 0; i < 2; i++) {
		const unsigned char *text = sqlite3_column_text(row, i);

		pack(sums[i], text, sqlite3_column_bytes(row, i));
	}
	for (int i = 2; i < 7; i++) {
		pack_number(sums[i], (uint64_t)sqlite3_column_int64(row, i));
	}
	pack(sums[7], stores, (int)n);
	check(db, sqlite3_prepare_v2(
		      db, "UPDATE cut SET stores = ?, sum = ? WHERE name = ?",
		      -1, &s, NULL));
	check(db, sqlite3_bind_text(s, 1, stores, (int)n, SQLITE_STATIC));
	check(db, sqlite3_bind_int64(
		      s, 2, (int64_t)(XXH3_64bits(sums, sizeof sums) >> 32)));
	check(db, sqlite3_bind_value(s, 3, sqlite3_column_value(row, 0)));
	check(db, sqlite3_step(s));
	(void)sqlite3_finalize(s);
}

static void move_rows(sqlite3 *db, const char *query, const char *folder,
		      void (*move)(sqlite3 *db, sqlite3_stmt *row,
				   const char *folder))
{
	sqlite3_stmt *s;

	check(db, sqlite3_prepare_v2(db, query, -1, &s, NULL));
	while (sqlite3_step(s) == SQLITE_ROW) {
		move(db, s, folder);
	}
	check(db, sqlite3_finalize(s));
}

static bool cuts_name_stores(sqlite3 *db)
{
	return sqlite3_table_column_metadata(db, NULL, "cut", "stores", NULL,
					     NULL, NULL, NULL,
					     NULL) == SQLITE_OK;
}

static void move_all(const char *path, const char *folder)
{
	sqlite3 *db;

	check(NULL, sqlite3_open_v2(path, &db, SQLITE_OPEN_READWRITE, NULL));
	move_rows(db,
		  "SELECT id, name, stores, filters FROM route "
		  "WHERE name IS NOT NULL",
		  folder, move_route);
	if (cuts_name_stores(db)) {
		move_rows(db, CUTS, folder, move_cut);
	}
	check(db, sqlite3_close(db));
}

int main(int argc, char **argv)
{
	if (argc < 3) {
		(void)fprintf(stderr, "usage: rehome FOLDER STATE...\n");
		return 2;
	}
	for (int i = 2; i < argc; i++) {
		move_all(argv[i], argv[1]);
	}
	return 0;
}
