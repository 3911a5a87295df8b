/* SPDX-License-Identifier: Apache-2.0 */
/* storage/meta/sql.h: SQL statements, prepared once per connection and cached by the address of
 * their text. Only for this folder.
 *
 *     const char *email = sql_text(reader, arena, "SELECT email FROM user WHERE name = ?", name);
 *
 *     struct sql *q = sql_query(reader, "SELECT role FROM user_role WHERE user = ?", name);
 *     while (sql_row(q)) role = sql_str(q, 0, arena);
 *     sql_end(q);   // always, also after the last row
 *
 *     enum err e = sql_run(t, "UPDATE blob SET md5 = ? WHERE id = ?", sql_bytes(md5, sizeof md5), id);
 *
 * Inside an operation, pass its txn instead of a reader. The text must be a literal, because its address
 * is the key. It is followed by one value for each parameter: an integer, a double, a text, NULL or
 * sql_bytes(). Texts and bytes are borrowed until the statement ends.
 * sql_run returns ERR_CONFLICT for a violated constraint; every other SQLite error ends the process. */
#ifndef STORAGE_META_SQL_H
#define STORAGE_META_SQL_H

#include <sqlite3.h>

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"
#include "pantera/meta.h"
#include "storage/meta/sql_value.h"

struct sql;

/* `source` is a reader or a txn. */
#define sql_query(source, text, ...) sql_bound(SQL_PREPARE(source)(source, text), SQL_VALUES(__VA_ARGS__))
#define sql_exists(source, ...) sql_has_row(sql_query(source, __VA_ARGS__))
/* The first column of the first row. Without a row, 0 or NULL. */
#define sql_number(source, ...) sql_first_number(sql_query(source, __VA_ARGS__))
#define sql_text(source, arena, ...) sql_first_text(sql_query(source, __VA_ARGS__), arena)
/* Runs a statement without rows. OK or CONFLICT. */
#define sql_run(t, text, ...) sql_run_values(t, text, SQL_VALUES(__VA_ARGS__))

/* sql_query in two steps, for code that chooses a statement in one place and has its values in another. */
struct sql *sql_read(struct meta_reader *r, const char *text);
struct sql *sql_txn(struct txn *t, const char *text);
#define sql_with(q, ...) sql_bound(q, SQL_VALUES(__VA_ARGS__)) /* returns q */

#define SQL_PREPARE(source) _Generic((source), struct meta_reader * : sql_read, struct txn * : sql_txn)
struct sql *sql_bound(struct sql *q, const struct sql_value *values);
enum err sql_run_values(struct txn *t, const char *text, const struct sql_value *values);
/* These three end the query. */
bool sql_has_row(struct sql *q);
int64_t sql_first_number(struct sql *q);
const char *sql_first_text(struct sql *q, struct arena *a);

bool sql_row(struct sql *q);
void sql_end(struct sql *q);
int64_t sql_changes(struct txn *t); /* rows of the last sql_run */
int64_t sql_last_id(struct txn *t);

int64_t sql_int(struct sql *q, int column);
bool sql_null(struct sql *q, int column);
const char *sql_str(struct sql *q, int column, struct arena *a);    /* a NULL: until sql_row */
const void *sql_blob(struct sql *q, int column, size_t *ret_size);  /* valid until sql_row, sql_end */
bool sql_digest(struct sql *q, int column, void *ret, size_t size); /* false: another size */
/* Reads a blob's digests: sha256, sha1, md5 and sha512, from `column` on. */
void sql_digests(struct sql *q, int column, struct digest_values *ret);
/* The pattern that finds `text` with LIKE ? ESCAPE '\\'; "" finds everything. NULL: NULL. */
const char *sql_like(struct arena *a, const char *text);

/* Lets an operation call functions that only use sql_read. They see its uncommitted changes. */
struct meta_reader *txn_reader(struct txn *t);
int64_t txn_change_count(struct txn *t); /* grows with every row that is written */

/* True if the budget of the write is spent. An operation that works in steps asks after each item, so it
 * always does one, and then tells its caller whether more is left. */
bool txn_spent(const struct txn *t);
/* Repeats a statement that changes one item, until it finds none or the budget is spent. True: the budget
 * ended the work. */
#define sql_run_repeatedly(t, text, ...) sql_run_repeatedly_values(t, text, SQL_VALUES(__VA_ARGS__))
bool sql_run_repeatedly_values(struct txn *t, const char *text, const struct sql_value *values);

int64_t txn_now(const struct txn *t); /* the leader's wall clock, one value per batch */
int64_t txn_settled(struct txn *t);   /* to delete old rows: pantera/meta/time.h */
const struct seal_key *txn_seal_key(const struct txn *t);
struct arena *txn_arena(struct txn *t); /* released after the operation */

/* --- Only for the files in .config/lint-exempt; scripts/lint rejects these calls elsewhere. --- */

/* A thin layer over sql_with, sql_run and sql_run_repeatedly. `kinds` has a letter for each parameter:
 * s text (NULL: null), i integer, d double, b blob (two values: pointer, size), n null (no value). */
#define sql_bind(q, kinds, ...) sql_bind_kinds(q, kinds, SQL_VALUES(__VA_ARGS__))
#define sql_do(t, text, kinds, ...) sql_do_kinds(t, text, kinds, SQL_VALUES(__VA_ARGS__))
#define sql_repeat(t, text, kinds, ...) sql_repeat_kinds(t, text, kinds, SQL_VALUES(__VA_ARGS__))
void sql_bind_kinds(struct sql *q, const char *kinds, const struct sql_value *values);
enum err sql_do_kinds(struct txn *t, const char *text, const char *kinds, const struct sql_value *values);
bool sql_repeat_kinds(struct txn *t, const char *text, const char *kinds, const struct sql_value *values);
/* True if there is a value of the right type for each kind. A debug build demands that of every call. */
bool sql_values_fit(const char *kinds, const struct sql_value *values);

#endif
