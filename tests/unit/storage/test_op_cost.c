/* SPDX-License-Identifier: Apache-2.0 */
/* No operation takes more steps of SQLite on a hundredfold replica than on a small one, unless its row in
 * ops.def says why. old_registry.def has the replicas' rows, and op_examples.def the arguments.
 * Set SHOW_STEPS in the environment to see all counts. */
#include "pantera/meta/repositories/format.h"
#include "tests/unit/storage/fx_meta.h"

enum { SMALL = 20, LARGE = 100 * SMALL, BUDGET_ROWS = 12 };
#define COUNT(array) (sizeof(array) / sizeof *(array))

static const struct operation {
    const char *name, *flags;
} operations[] = {
#define OP(function, name, flags) { name, #flags },
#include "storage/meta/ops.def"
#undef OP
};

static const struct example {
    const char *preparation, *op, *args;
} examples[] = {
#define EXAMPLE(op, ...) { "", op, #__VA_ARGS__ },
#define EXAMPLE_AFTER(preparation, op, ...) { preparation, op, #__VA_ARGS__ },
#include "tests/unit/storage/op_examples.def"
};

static const char *const insertions[] = {
#define ROW(table, columns, values) "INSERT OR REPLACE INTO " table " (" columns ") VALUES (" values ")",
#define ROWS(table, columns, values) "INSERT INTO " table " (" columns ") SELECT " values " FROM numbers",
#define BOUNDED(reason, ...)
#include "tests/unit/storage/old_registry.def"
#undef ROW
#undef ROWS
#undef BOUNDED
};

static const char *const known_tables[] = {
#define ROW(table, columns, values)
#define ROWS(table, columns, values) table,
#define BOUNDED(reason, ...) __VA_ARGS__,
#include "tests/unit/storage/old_registry.def"
};

struct replica {
    struct fx_meta fx;
    int size;
};

static struct replica small = { .size = SMALL }, large = { .size = LARGE };

static void execute(struct fx_meta *fx, const char *sql)
{
    sqlite3 *db = fx->meta->connection.db;

    if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK)
        assert_string_equal(sqlite3_errmsg(db), sql);
}

static const struct meta_format *plain_rules(const char *type)
{
    static const struct meta_format plain;

    return &plain;
}

static void replica_open(struct replica *replica)
{
    struct fx_meta *fx = &replica->fx;

    fx_meta_open(fx);
    fx->now_ms = strtoll(NOW, NULL, 10);
    fx_settle_time(fx);
    /* The administrator's name sorts last, as the worst case for a search among the users. */
    json_t *founding = json_pack("{s:s, s:s, s:{s:s, s:s}, s:{s:s, s:s, s:s}}", "admin", "zoe", "password",
                                 "hash", "storage", "type", "fs", "path", "/x", "signing_key", "kid", "first",
                                 "private", "", "public", "");
    assert_int_equal(fx_run(fx, "system.bootstrap", founding, NULL), OK);
    execute(fx,
            arena_printf(&fx->arena,
                         "BEGIN; CREATE TEMP TABLE numbers AS WITH RECURSIVE counted(n) AS "
                         "(SELECT 1 UNION ALL SELECT n + 1 FROM counted WHERE n < %d) SELECT n FROM counted",
                         replica->size));
    for (size_t i = 0; i < COUNT(insertions); i++)
        execute(fx, insertions[i]);
    execute(fx, "COMMIT");
    while (meta_idle(fx->meta))
        continue;
    /* Otherwise one example would pay for merging the segments of all rows above. */
    execute(fx, "INSERT INTO local_search_a (local_search_a) VALUES ('optimize')");
}

static json_t *example_args(const struct example *example, struct replica *replica)
{
    const char *text = example->args;
    json_error_t error;

    for (const char *at; (at = strstr(text, "SIZE"));)
        text = arena_printf(&replica->fx.arena, "%.*s%d%s", (int)(at - text), text, replica->size,
                            at + strlen("SIZE"));
    json_t *args = json_loads(text, 0, &error);
    if (!args)
        assert_string_equal(error.text, example->args);
    json_object_set_new(args, "_audit", json_pack("{s:s}", "actor", "zoe")); /* as from a request */
    return args;
}

static int on_step(void *steps)
{
    ++*(int *)steps;
    return 0;
}

/* Returns the steps of the operation, with its changes of the full-text index, and takes it back. 0: it has
 * failed or changed nothing. */
static int example_run(const struct example *example, struct replica *replica)
{
    struct fx_meta *fx = &replica->fx;
    sqlite3 *db = fx->meta->connection.db;
    json_t *args = example_args(example, replica), *result = NULL;
    int steps = 0;

    meta_batch_begin(fx->meta);
    execute(fx, example->preparation);
    recorder_stop(fx->meta->recorder); /* the preparation must not count for the budget */
    fx->meta->recorder = recorder_start(&fx->meta->connection);
    fx->meta->budget.rows = BUDGET_ROWS;
    int64_t changes = sqlite3_total_changes64(db);
    sqlite3_progress_handler(db, 1, on_step, &steps);
    enum err e = meta_batch_run(fx->meta, example->op, args, fx->now_ms, &fx->key, &result, &fx->why);
    bool is_barrier = strcmp(example->op, "node.barrier") == 0; /* It is meant to change nothing. */
    bool has_worked = e == OK && (is_barrier || sqlite3_total_changes64(db) > changes);
    search_add_group(&fx->meta->connection);
    sqlite3_progress_handler(db, 0, NULL, NULL);
    meta_batch_rollback(fx->meta);
    json_decref(result);
    if (!has_worked)
        print_error("%s: %s\n", example->op, e == OK ? "its example changes nothing" : fx->why.text);
    return has_worked ? steps + is_barrier : 0;
}

/* The first run also reads the schema. */
static int example_steps(const struct example *example, struct replica *replica)
{
    return example_run(example, replica) ? example_run(example, replica) : 0;
}

static bool example_is_as_declared(const struct example *example, bool is_declared_growing)
{
    int few = example_steps(example, &small), many = example_steps(example, &large);
    bool grows = many > few + few / 10;

    if (getenv("SHOW_STEPS"))
        print_message("%-24s %7d %7d\n", example->op, few, many);
    if (!few || !many)
        return false;
    if (grows != is_declared_growing)
        print_error("%s: %d steps become %d, but ops.def says that it %s: %.100s %.100s\n", example->op, few,
                    many, is_declared_growing ? "grows" : "does not grow", example->preparation,
                    example->args);
    return grows == is_declared_growing;
}

static void operations_grow_only_if_their_row_says_why(void **state)
{
    size_t faults = 0, examples_run = 0;

    meta_set_formats(plain_rules);
    replica_open(&small);
    replica_open(&large);
    for (size_t i = 0; i < COUNT(operations); i++) {
        bool has_reason = strstr(operations[i].flags, "GROWS(\"") != NULL;
        size_t found = 0;
        for (size_t k = 0; k < COUNT(examples); k++)
            if (strcmp(examples[k].op, operations[i].name) == 0)
                faults += !example_is_as_declared(&examples[k], found++ == 0 && has_reason);
        if (!found)
            print_error("%s: op_examples.def has no example\n", operations[i].name);
        faults += !found;
        examples_run += found;
    }
    fx_meta_close(&small.fx);
    fx_meta_close(&large.fx);
    assert_int_equal(faults, 0);
    assert_int_equal(examples_run, COUNT(examples));
}

static void every_table_grows_or_is_bounded(void **state)
{
    for (size_t i = 0; change_table(i); i++) {
        size_t k = 0;
        while (k < COUNT(known_tables) && strcmp(known_tables[k], change_table(i)) != 0)
            k++;
        if (k == COUNT(known_tables))
            print_error("old_registry.def does not know the table %s\n", change_table(i));
        assert_true(k < COUNT(known_tables));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_table_grows_or_is_bounded),
        cmocka_unit_test(operations_grow_only_if_their_row_says_why),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
