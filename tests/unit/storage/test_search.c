/* SPDX-License-Identifier: Apache-2.0 */
/* The full-text index: what matches, who sees it, that no query scans, and
 * that building it anew loses nothing while artifacts come and go. */
#include "fx_meta.h"

#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/search/search.h"
#include "storage/meta/internal.h"

static struct fx_meta fx;
static struct search_repo repos[3];

/* All tests run twice: with documents that still wait for the full-text index, and with indexed ones. */
static bool indexing;

static void index_if_wanted(void)
{
    while (indexing && search_add_rest(&fx.meta->connection))
        ;
}

static void store(int64_t repo, const char *path)
{
    static unsigned next;
    char key[48];
    json_t *args;

    snprintf(key, sizeof key, "blobs/ee/%u", ++next);
    assert_int_equal(fx_reserve(&fx, "a", "default", key), OK);
    args = fx_put_args(repo, path, "default", key, next);
    assert_int_equal(fx_run(&fx, "artifact.put", args, NULL), OK);
    index_if_wanted();
}

static const char *const paths[] = {
    "com/google/guava/32.1.3-jre/guava-32.1.3-jre.jar",
    "com/google/guava/33.0/guava-33.0.jar",
    "org/spring/spring-boot/3.2.1/spring-boot-3.2.1.jar",
    "org/spring/spring-core/6.1/spring-core-6.1.jar",
    "tools/go/readme.txt",
};

static int setup(void **state)
{
    fx_meta_open(&fx);
    fx_meta_basics(&fx);
    assert_int_equal(fx_repo(&fx, "maven-local", fx_file_repo("default")), OK);
    assert_int_equal(fx_repo(&fx, "secret", fx_file_repo("default")), OK);
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++)
        store(1, paths[i]);
    store(2, "pydantic/2.12/pydantic-2.12.tar.gz");
    store(3, "guava/secret.txt");
    repos[0] = (struct search_repo){ 1, "files", "file", NULL, NULL };
    repos[1] = (struct search_repo){ 2, "maven-local", "maven-proxy", NULL, NULL };
    repos[2] = (struct search_repo){ 3, "secret", "file", NULL, NULL };
    return 0;
}

static int teardown(void **state)
{
    fx_meta_close(&fx);
    return 0;
}

/* For search_parse is the registry's: trees by hand. */
static const struct search_node *t(enum search_field field, const char *text)
{
    struct search_node *n = arena_alloc(&fx.arena, sizeof *n);
    *n = (struct search_node){ .kind = SEARCH_TERM, .field = field, .text = text };
    return n;
}

static const struct search_node *op(enum search_kind kind, const struct search_node *a,
                                    const struct search_node *b)
{
    struct search_node *n = arena_alloc(&fx.arena, sizeof *n);
    *n = (struct search_node){ .kind = kind, .text = "", .a = a, .b = b };
    return n;
}

static int64_t total_of(const struct search_node *root, unsigned repo_count)
{
    struct search_query q = {
        .root = root, .repos = repos, .repo_count = repo_count, .everything = repo_count == 3, .limit = 20
    };
    struct search_result r;

    assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
    assert_int_equal(r.count, r.total);
    return r.total;
}

static void search_matches_what_it_reads_like(void **state)
{
    const struct search_node *guava = t(SEARCH_NAME, "GuAvA"), *v32 = t(SEARCH_VERSION, "32.1"),
                             *v33 = t(SEARCH_VERSION, "33.0"), *spring = t(SEARCH_ANY, "spring");

    assert_int_equal(total_of(guava, 3), 2);
    assert_int_equal(total_of(t(SEARCH_ANY, "guava"), 3), 3);
    assert_int_equal(total_of(op(SEARCH_AND, guava, op(SEARCH_OR, v32, v33)), 3), 2);
    assert_int_equal(total_of(op(SEARCH_AND, guava, v33), 3), 1);
    assert_int_equal(total_of(op(SEARCH_AND, guava, op(SEARCH_NOT, v33, NULL)), 3), 1);
    assert_int_equal(total_of(op(SEARCH_AND, spring, t(SEARCH_ANY, "boot")), 3), 1);
    assert_int_equal(total_of(op(SEARCH_AND, v32, v33), 3), 0);
    assert_int_equal(total_of(op(SEARCH_NOT, spring, NULL), 3), 5);
    assert_int_equal(total_of(op(SEARCH_NOT, op(SEARCH_NOT, spring, NULL), NULL), 3), 2);
    assert_int_equal(total_of(op(SEARCH_OR, guava, op(SEARCH_NOT, spring, NULL)), 3), 5);
    assert_int_equal(total_of(op(SEARCH_OR, op(SEARCH_NOT, guava, NULL), op(SEARCH_NOT, spring, NULL)), 3),
                     7);
    assert_int_equal(total_of(t(SEARCH_REPO, "files"), 3), 5);
    assert_int_equal(total_of(t(SEARCH_REPO, "file"), 3), 0);
    assert_int_equal(total_of(op(SEARCH_NOT, t(SEARCH_REPO, "nowhere"), NULL), 3), 7);
    assert_int_equal(total_of(t(SEARCH_TYPE, "mav"), 3), 1);
    assert_int_equal(total_of(t(SEARCH_TYPE, "maven-group"), 3), 1);
    assert_int_equal(total_of(t(SEARCH_TYPE, "FILE"), 3), 6);
    assert_int_equal(total_of(t(SEARCH_TYPE, "proxy"), 3), 0);
    assert_int_equal(total_of(t(SEARCH_ANY, "a\"b OR 1"), 3), 0);
    assert_int_equal(total_of(t(SEARCH_ANY, "spring-boot\" OR \"guava"), 3), 0);
}

/* One or two characters: the beginning of a word of name or version. */
static void search_short_terms(void **state)
{
    struct search_query q = { .root = t(SEARCH_ANY, "-"), .repos = repos, .repo_count = 3, .limit = 1 };
    struct search_result r;

    assert_int_equal(total_of(t(SEARCH_VERSION, "3"), 3), 3);
    assert_int_equal(total_of(t(SEARCH_VERSION, "33"), 3), 1);
    assert_int_equal(total_of(t(SEARCH_VERSION, "3."), 3), 2); /* "3.2.1" and "32.1.3": a word "3" */
    assert_int_equal(total_of(t(SEARCH_NAME, "bo"), 3), 1);
    assert_int_equal(total_of(t(SEARCH_NAME, "oo"), 3), 0);
    assert_int_equal(total_of(t(SEARCH_ANY, "sp"), 3), 2);
    assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), ERR_BAD_REQUEST);
}

/* What a caller may not read is neither found nor counted, whatever the query says. */
static void search_stays_in_the_callers_repositories(void **state)
{
    const struct search_node *guava = t(SEARCH_ANY, "guava");

    assert_int_equal(total_of(guava, 1), 2);
    assert_int_equal(total_of(guava, 0), 0);
    assert_int_equal(total_of(op(SEARCH_NOT, t(SEARCH_NAME, "zzz"), NULL), 2), 6);
    assert_int_equal(total_of(op(SEARCH_NOT, t(SEARCH_REPO, "secret"), NULL), 2), 6);
    assert_int_equal(total_of(t(SEARCH_REPO, "secret"), 2), 0);
    assert_int_equal(total_of(op(SEARCH_OR, t(SEARCH_REPO, "secret"), t(SEARCH_REPO, "files")), 2), 5);
}

/* Rows go and change, the index with them; a whole folder in steps. */
static void search_follows_deletes(void **state)
{
    json_t *result = NULL;

    store(1, "gone/a/one-1.0.txt");
    store(1, "gone/a/two-2.0.txt");
    store(1, "gone/b.txt");
    assert_int_equal(total_of(t(SEARCH_ANY, "gone"), 3), 3);
    fx.meta->budget.rows = 14; /* more than the first file changes */
    assert_int_equal(
        fx_run(&fx, "artifact.delete_tree", json_pack("{s:i, s:s}", "repo_id", 1, "path", "gone"), &result),
        OK);
    assert_true(json_is_true(json_object_get(result, "more")));
    json_decref(result);
    assert_int_equal(total_of(t(SEARCH_ANY, "gone"), 3), 1);
    assert_int_equal(
        fx_run(&fx, "artifact.delete_tree", json_pack("{s:i, s:s}", "repo_id", 1, "path", "gone"), &result),
        OK);
    assert_false(json_is_true(json_object_get(result, "more")));
    json_decref(result);
    assert_int_equal(total_of(t(SEARCH_ANY, "gone"), 3), 0);
    assert_int_equal(
        fx_run(&fx, "artifact.delete_tree", json_pack("{s:i, s:s}", "repo_id", 1, "path", "gone"), NULL),
        ERR_NOT_FOUND);
}

static void built_until_idle(void)
{
    while (meta_idle(fx.meta))
        ;
}

static void search_is_built_anew(void **state)
{
    struct search_stats s;
    int64_t before;

    built_until_idle();
    search_stats_get(fx.reader, &s);
    before = s.documents;
    assert_false(s.building);
    assert_true(s.index_bytes > 0);
    assert_true(s.last_ms > 0);
    for (int round = 1; round <= 3; round++) {
        assert_int_equal(fx_run(&fx, "search.reindex", json_object(), NULL), OK);
        search_stats_get(fx.reader, &s);
        assert_true(s.building);
        built_until_idle();
        search_stats_get(fx.reader, &s);
        assert_false(s.building);
        assert_int_equal(s.generation, round);
        assert_int_equal(s.documents, before);
        assert_int_equal(total_of(t(SEARCH_NAME, "guava"), 3), 2);
        assert_int_equal(total_of(op(SEARCH_NOT, t(SEARCH_NAME, "zzz"), NULL), 3), before);
        assert_int_equal(fx_int(&fx, "SELECT count(*) FROM local_search_a WHERE local_search_a MATCH "
                                     "'guava'"),
                         round % 2 ? 0 : 3);
    }
}

static int64_t documents_waiting(void)
{
    return fx_int(&fx, "SELECT count(*) FROM artifact WHERE doc > (SELECT indexed FROM local_search_state)");
}

/* A search reads each waiting document, so few may wait, also on a node that is never idle. */
static void few_documents_wait_for_the_index(void **state)
{
    for (int i = 0; i < 150; i++) {
        store(1, arena_printf(&fx.arena, "busy/%d.txt", i));
        assert_true(documents_waiting() < 64);
    }
    assert_int_equal(documents_waiting() == 0, indexing);
    built_until_idle();
    assert_int_equal(documents_waiting(), 0);
}

/* In the middle of a build: documents on both sides of the cursor come, go and change. */
static void search_is_right_while_building(void **state)
{
    assert_int_equal(fx_run(&fx, "search.reindex", json_object(), NULL), OK);
    connection_exec(fx.meta->connection.db, "UPDATE local_search_state SET phase = 'build', cursor = 4, "
                                            "generation = generation + 1");
    connection_exec(fx.meta->connection.db,
                    fx_int(&fx, "SELECT active FROM local_search_state")
                        ? "INSERT INTO local_search_a (rowid, name, version, path, starts_name, "
                          "starts_version, repo) SELECT * FROM local_search_text WHERE doc <= 4"
                        : "INSERT INTO local_search_b (rowid, name, version, path, starts_name, "
                          "starts_version, repo) SELECT * FROM local_search_text WHERE doc <= 4");
    assert_int_equal(
        fx_run(&fx, "artifact.delete", json_pack("{s:i, s:s}", "repo_id", 1, "path", paths[0]), NULL), OK);
    assert_int_equal(
        fx_run(&fx, "artifact.delete", json_pack("{s:i, s:s}", "repo_id", 1, "path", paths[4]), NULL), OK);
    store(1, "fresh/new-guava-9.9.jar");
    assert_int_equal(total_of(t(SEARCH_NAME, "guava"), 3), 2);
    built_until_idle();
    assert_int_equal(total_of(t(SEARCH_NAME, "guava"), 3), 2);
    assert_int_equal(total_of(t(SEARCH_ANY, "readme"), 3), 0);
    assert_int_equal(total_of(op(SEARCH_NOT, t(SEARCH_NAME, "zzz"), NULL), 3), 6);
    connection_exec(fx.meta->connection.db, "INSERT INTO local_search_a (local_search_a) "
                                            "VALUES ('integrity-check')");
    connection_exec(fx.meta->connection.db, "INSERT INTO local_search_b (local_search_b) "
                                            "VALUES ('integrity-check')");
}

/* --- plans: SQLite is asked about every statement that it prepares from here on --- */

static char plans[65536];

static int on_trace(unsigned type, void *context, void *stmt, void *text)
{
    const char *sql = sqlite3_sql(stmt);
    char explain[4096];
    sqlite3_stmt *plan;

    if (strncmp(sql, "SELECT", 6) != 0)
        return 0;
    snprintf(explain, sizeof explain, "EXPLAIN QUERY PLAN %s", sql);
    assert_int_equal(sqlite3_prepare_v2(context, explain, -1, &plan, NULL), SQLITE_OK);
    while (sqlite3_step(plan) == SQLITE_ROW) {
        size_t used = strlen(plans);
        snprintf(plans + used, sizeof plans - used, "%s\n", (const char *)sqlite3_column_text(plan, 3));
    }
    sqlite3_finalize(plan);
    return 0;
}

static void no_query_scans(void **state)
{
    struct search_query q = { .root = t(SEARCH_ANY, "guava"), .repos = repos, .repo_count = 2, .limit = 20 };
    struct search_result r;
    struct search_stats s;
    struct search_repo *all;
    struct artifact_child *children;
    sqlite3 *db = fx.reader->connection.db, *writing = fx.meta->connection.db;
    unsigned count;
    bool found[3], more;

    plans[0] = 0;
    sqlite3_trace_v2(db, SQLITE_TRACE_STMT, NULL, NULL);
    sqlite3_trace_v2(db, SQLITE_TRACE_PROFILE, NULL, NULL);
    sqlite3_trace_v2(db, SQLITE_TRACE_PROFILE, on_trace, db);
    for (int sort = SEARCH_BY_RELEVANCE; sort <= SEARCH_BY_CREATED; sort++)
        for (int down = 0; down < 2; down++) {
            q.sort = (enum search_sort)sort;
            q.facets = down;
            q.descending = down;
            assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
            assert_true(r.count > 0);
        }
    search_locate(fx.reader, paths[1], repos, 3, found);
    search_stats_get(fx.reader, &s);
    search_repos(fx.reader, &fx.arena, &all, &count, &more);
    assert_int_equal(artifact_children(fx.reader, &fx.arena, 1, "com", NULL, 10, &children, &count, &more),
                     OK);
    sqlite3_trace_v2(db, 0, NULL, NULL);
    sqlite3_trace_v2(writing, SQLITE_TRACE_PROFILE, on_trace, writing);
    assert_int_equal(
        fx_run(&fx, "artifact.delete_tree", json_pack("{s:i, s:s}", "repo_id", 1, "path", "org"), NULL), OK);
    assert_int_equal(fx_run(&fx, "search.reindex", json_object(), NULL), OK);
    built_until_idle();
    sqlite3_trace_v2(writing, 0, NULL, NULL);
    assert_non_null(strstr(plans, "local_search_"));
    assert_non_null(strstr(plans, "SEARCH artifact USING INDEX artifact_by_doc"));
    assert_non_null(strstr(plans, "SEARCH a USING COVERING INDEX artifact_by_doc")); /* facets */
    assert_non_null(strstr(plans, "COVERING INDEX artifact_by_folded_name ((name,doc)<(?,?))"));
    assert_null(strstr(plans, "TEMP B-TREE FOR ORDER BY"));
    for (const char *line = plans; *line; line = strchr(line, '\n') + 1)
        if (strncmp(line, "SCAN a\n", 7) == 0 || strncmp(line, "SCAN a ", 7) == 0 ||
            strncmp(line, "SCAN artifact", 13) == 0) {
            fprintf(stderr, "a scan: %.*s\n", (int)strcspn(line, "\n"), line);
            assert_true(false);
        }
}

static void name_query_reads_only_its_names(void **state)
{
    struct search_query q = { .root = t(SEARCH_NAME, "guava"), .repos = repos, .repo_count = 2, .limit = 20 };
    struct search_result r;

    for (q.sort = SEARCH_BY_RELEVANCE; q.sort <= SEARCH_BY_CREATED; q.sort++) {
        plans[0] = 0;
        sqlite3_trace_v2(fx.reader->connection.db, SQLITE_TRACE_PROFILE, on_trace, fx.reader->connection.db);
        assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
        sqlite3_trace_v2(fx.reader->connection.db, 0, NULL, NULL);
        assert_int_equal(r.total, 2);
        assert_non_null(strstr(plans, "artifact_by_folded_name (name=?"));
        assert_null(strstr(plans, "SCAN f VIRTUAL TABLE")); /* the full-text index of all artifacts */
        assert_null(strstr(plans, "SCAN a"));
    }
}

/* The search uses other indexes above 1,000 and above 8,000 matching names. */
static void any_number_of_names_gives_the_same_page(void **state)
{
    static const int counts[] = { 1000, 1001, 8000, 8001 };
    struct search_query q = { .root = t(SEARCH_NAME, "many"), .repos = repos, .repo_count = 2, .limit = 2 };
    struct search_result r;

    for (int i = 0; i < 4; i++) {
        connection_exec(
            fx.meta->connection.db,
            arena_printf(&fx.arena,
                         "WITH RECURSIVE n (i) AS (SELECT %d UNION ALL SELECT i + 1 FROM n WHERE i < %d) "
                         "INSERT INTO artifact (repo_id, path, blob_id, size, created_ms, modified_ms, name, "
                         "version, doc) SELECT 1, 'm/' || i, 1, 1, i, i, 'many' || (10000 + i), 10000 + i, "
                         "1000 + i FROM n",
                         i ? counts[i - 1] + 1 : 1, counts[i]));
        index_if_wanted();
        for (q.sort = SEARCH_BY_NAME, q.descending = true; q.sort <= SEARCH_BY_CREATED; q.sort++) {
            assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
            assert_int_equal(r.total, counts[i]);
            assert_string_equal(r.hits[0].path, arena_printf(&fx.arena, "m/%d", counts[i]));
        }
    }
}

/* More matches than are counted: the total is a lower bound, but each order is right. */
static void search_orders_more_than_it_counts(void **state)
{
    struct search_query q = {
        .root = t(SEARCH_NAME, "many"), .repos = repos, .repo_count = 2, .limit = 5, .facets = true
    };
    struct search_result r;

    connection_exec(fx.meta->connection.db,
                    "WITH RECURSIVE n (i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 10020) "
                    "INSERT INTO artifact (repo_id, path, blob_id, size, created_ms, modified_ms, name, "
                    "version, doc) SELECT 1, 'm/' || i, 1, 1, i, i, 'many', '', 1000 + i FROM n");
    index_if_wanted();
    assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
    assert_int_equal(r.total, SEARCH_COUNTED + 1);
    assert_false(r.exact);
    assert_int_equal(r.repo_counts[0] + r.repo_counts[1], SEARCH_COUNTED + 1);
    assert_string_equal(r.hits[0].path, "m/10020"); /* too many to rank: the newest first */
    q.offset = SEARCH_OFFSET;
    q.facets = false;
    assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
    assert_int_equal(r.count, 5);
    assert_string_equal(r.hits[0].path, "m/20");
    q.sort = SEARCH_BY_CREATED;
    assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
    assert_string_equal(r.hits[4].path, "m/10005");
    q.sort = SEARCH_BY_NAME;
    assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
    assert_string_equal(r.hits[4].path, "m/10005");
    q.offset = 10;
    q.after = r.last;
    assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
    assert_string_equal(r.hits[4].path, "m/10020");
    assert_false(r.more);
}

static void add_many(int repo, const char *name, int first_doc)
{
    connection_exec(
        fx.meta->connection.db,
        arena_printf(&fx.arena,
                     "WITH RECURSIVE n (i) AS (SELECT 0 UNION ALL SELECT i + 1 FROM n LIMIT 1500) "
                     "INSERT INTO artifact (repo_id, path, blob_id, size, created_ms, modified_ms, "
                     "name, version, doc) SELECT %d, 'm/' || i, 1, 1, i, i, '%s', '', %d + i FROM n",
                     repo, name, first_doc));
    index_if_wanted();
}

/* Behind more matches than are ranked, and more foreign ones than are dropped one by one. */
static void an_old_exact_name_comes_first(void **state)
{
    struct search_query q = { .root = t(SEARCH_NAME, "Guava"), .repos = repos, .repo_count = 2, .limit = 3 };
    struct search_result r;

    add_many(2, "uses-guava", 1000);
    add_many(3, "secret-guava", 3000);
    assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
    assert_int_equal(r.total, 1502);
    assert_string_equal(r.hits[0].path, paths[1]);
    assert_string_equal(r.hits[1].path, paths[0]);
    assert_string_equal(r.hits[2].path, "m/1499");
    q.offset = 1501;
    assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
    assert_int_equal(r.count, 1);
    assert_string_equal(r.hits[0].path, "m/0");
}

/* The hits come from the index of names, the total from the full-text index. */
static void both_indexes_agree_on_unusual_terms(void **state)
{
    static const char *const terms[] = { "ÄRGER", "är", "7.", "-zw", "-z" };
    struct search_query q = { .repos = repos, .repo_count = 2, .sort = SEARCH_BY_NAME, .limit = 20 };
    struct search_result r;

    store(1, "Ärger-zwei/7.0/Ärger-zwei-7.0.jar");
    for (size_t i = 0; i < 2 * sizeof terms / sizeof *terms; i++) {
        q.root = i % 2 ? op(SEARCH_NOT, q.root, NULL) : t(SEARCH_ANY, terms[i / 2]);
        assert_int_equal(search_run(fx.reader, &fx.arena, &q, &r, &fx.why), OK);
        assert_int_equal(r.count, i % 2 ? 6 : 1);
        assert_int_equal(r.total, r.count);
    }
}

static void names_are_read_from_paths(void **state)
{
    static const struct {
        const char *path, *name, *version;
    } rows[] = {
        { "com/example/lib/1.0/lib-1.0.jar", "lib", "1.0" },
        { "com/example/my-lib/1.0-rc1/my-lib-1.0-rc1-sources.jar", "my-lib", "1.0-rc1" },
        { "tool-1.bin", "tool-1.bin", "" },
        { "tool-1.2.3.tar.gz", "tool-1.2.3.tar.gz", "" },
        { "a/1/tool-1.zip", "tool-1.zip", "" },
        { "a/readme.txt", "readme.txt", "" },
        { "x/-1", "-1", "" },
        { "my-tool", "my-tool", "" },
    };

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        const char *name, *version;
        artifact_name_of(&fx.arena, rows[i].path, &name, &version);
        assert_string_equal(name, rows[i].name);
        assert_string_equal(version, rows[i].version);
    }
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(search_matches_what_it_reads_like, setup, teardown),
        cmocka_unit_test_setup_teardown(search_short_terms, setup, teardown),
        cmocka_unit_test_setup_teardown(search_stays_in_the_callers_repositories, setup, teardown),
        cmocka_unit_test_setup_teardown(search_follows_deletes, setup, teardown),
        cmocka_unit_test_setup_teardown(search_is_built_anew, setup, teardown),
        cmocka_unit_test_setup_teardown(search_is_right_while_building, setup, teardown),
        cmocka_unit_test_setup_teardown(few_documents_wait_for_the_index, setup, teardown),
        cmocka_unit_test_setup_teardown(no_query_scans, setup, teardown),
        cmocka_unit_test_setup_teardown(name_query_reads_only_its_names, setup, teardown),
        cmocka_unit_test_setup_teardown(any_number_of_names_gives_the_same_page, setup, teardown),
        cmocka_unit_test_setup_teardown(an_old_exact_name_comes_first, setup, teardown),
        cmocka_unit_test_setup_teardown(both_indexes_agree_on_unusual_terms, setup, teardown),
        cmocka_unit_test_setup_teardown(search_orders_more_than_it_counts, setup, teardown),
        cmocka_unit_test_setup_teardown(names_are_read_from_paths, setup, teardown),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    indexing = true;
    return failed + cmocka_run_group_tests(tests, NULL, NULL);
}
