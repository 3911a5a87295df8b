/* SPDX-License-Identifier: Apache-2.0 */
/* The pure parts of npm: names, versions, paths; the scanner of a publish; the document and what is read of
 * it. */
#include "src/formats/common/semver.h"
#include "src/formats/npm/audit/audit.h"
#include "src/formats/npm/compose.h"
#include "src/formats/npm/doc.h"
#include "src/formats/npm/names.h"

#include "pantera/base/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h> /* after our headers: its fail() is a macro */

/* --- names, versions, paths --- */

static void names_are_judged(void **state)
{
    static const char *const good[] = { "a",        "a-b.c_d",      "@s/n",       "@s-1/n.x",
                                        "1",        "lodash.merge", "JSONStream", "a~b",
                                        "@Scope/x", "@s/_x",        "@_s/x" };
    static const char *const bad[] = { "",      ".a",    "_a",           "-",           "a/b",
                                       "@s",    "@s/",   "@/a",          "@s/a/b",      "a b",
                                       "a%b",   "@s/.x", "node_modules", "favicon.ico", "\xc3\xa4",
                                       "@.s/x", "@s/-" };

    for (unsigned i = 0; i < sizeof good / sizeof *good; i++)
        assert_true(npm_name_valid(good[i]));
    for (unsigned i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(npm_name_valid(bad[i]));
}

static void versions_are_ordered(void **state)
{
    /* semver.org §11, and build metadata, which only settles a draw. */
    static const char *const order[] = { "0.0.1",      "1.0.0-alpha",  "1.0.0-alpha.1", "1.0.0-alpha.beta",
                                         "1.0.0-beta", "1.0.0-beta.2", "1.0.0-beta.11", "1.0.0-rc.1",
                                         "1.0.0",      "1.0.0+a",      "1.0.0+b",       "1.0.1",
                                         "1.9.0",      "1.10.0",       "2.0.0-0",       "2.0.0" };
    static const char *const bad[] = {
        "",       "1",          "1.2",       "v1.2.3", "1.2.3.4",
        "01.2.3", "1.2.3-",     "1.2.3-01",  "1.2.3+", "1.2.3 ",
        "1.2.x",  "1.2.3-a..b", "1.2.3+a_b", "latest", "1.2.33333333333333333"
    };
    enum { N = sizeof order / sizeof *order };

    for (int i = 0; i < N; i++) {
        assert_true(npm_version_valid(order[i]));
        for (int j = 0; j < N; j++) {
            int c = npm_version_compare(order[i], order[j]);
            assert_int_equal((c > 0) - (c < 0), (i > j) - (i < j));
        }
    }
    for (unsigned i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(npm_version_valid(bad[i]));
    assert_true(semver_is_prerelease("1.0.0-a") && !semver_is_prerelease("1.0.0+a-b"));
}

/* Rule: a tag is valid unless npm would take it for a range of versions. */
static void tags_are_no_ranges(void **state)
{
    static const char *const good[] = {
        "latest",     "next-7", "v-next", "v1-latest", "2024-01-05",  "1.2.3.4",
        "1.2-beta",   "v",      "xx",     "x1",        "release-1.x", "01",
        "1.2.3-a..b", "-a",     "node20", "1st",       "~a",          "12345678901234567890"
    };
    static const char *const ranges[] = { "1",       "1.0", "v1",     "x",       "X",
                                          "*",       "1.x", "v1.2.*", "1.2.3",   "1.2.3-beta.1",
                                          "1.x.x-b", "~1",  "~1.2.3", "20240105" };
    static const char *const bad[] = { "", "a b", "a/b", ".", "..", "a%b", "\xc3\xa4" };

    for (unsigned i = 0; i < sizeof good / sizeof *good; i++)
        assert_true(npm_tag_valid(good[i]));
    for (unsigned i = 0; i < sizeof ranges / sizeof *ranges; i++)
        assert_false(npm_tag_valid(ranges[i]));
    for (unsigned i = 0; i < sizeof bad / sizeof *bad; i++)
        assert_false(npm_tag_valid(bad[i]));
}

static void paths_are_read(void **state)
{
    static const struct {
        const char *path;
        enum npm_what what;
        const char *package, *version, *word, *revision;
    } rows[] = {
        { "", NPM_ROOT, 0, 0, 0, 0 },
        { "a", NPM_PACKAGE, "a", 0, 0, 0 },
        { "a/", NPM_PACKAGE, "a", 0, 0, 0 },
        { "@s/n", NPM_PACKAGE, "@s/n", 0, 0, 0 },
        { "a/1.0.0", NPM_MANIFEST, "a", "1.0.0", 0, 0 },
        { "@s/n/latest", NPM_MANIFEST, "@s/n", "latest", 0, 0 },
        { "a/-/a-1.0.0-rc.1.tgz", NPM_TARBALL, "a", "1.0.0-rc.1", 0, 0 },
        { "@s/n/-/n-1.0.0.tgz", NPM_TARBALL, "@s/n", "1.0.0", 0, 0 },
        { "@s/n/-/@s/n-1.0.0.tgz", NPM_TARBALL, "@s/n", "1.0.0", 0, 0 },
        { "a/-/a-1.0.0.tgz/-rev/7-ab", NPM_TARBALL, "a", "1.0.0", 0, "7-ab" },
        { "a/-rev/7-ab", NPM_REVISION, "a", 0, 0, "7-ab" },
        { "-/package/@s/n/dist-tags/next", NPM_TAGS, "@s/n", 0, "next", 0 },
        { "-/package/a/dist-tags", NPM_TAGS, "a", 0, 0, 0 },
        { "-/npm/v1/tokens/token/abc/d", NPM_NOTHING, 0, 0, 0, 0 },
        { "-/v1/search", NPM_SEARCH, 0, 0, 0, 0 },
        { "-/npm/v1/security/advisories/bulk", NPM_BULK, 0, 0, 0, 0 },
        { "-/npm/v1/attestations/@s/n@1.0.0", NPM_ATTESTATIONS, "@s/n", "1.0.0", 0, 0 },
        { ".npm/a/packument.json", NPM_NOTHING, 0, 0, 0, 0 },
        { "a/-/b-1.0.0.tgz", NPM_UPLOAD, "a", 0, 0, 0 },
        { "a/-/a-1.0.tgz", NPM_UPLOAD, "a", 0, 0, 0 },
        { "a/-/a-1.0.0.tgz/x", NPM_NOTHING, "a", "1.0.0", 0, 0 },
        { "a/b/c", NPM_NOTHING, "a", "b", 0, 0 },
        { "@s", NPM_NOTHING, 0, 0, 0, 0 },
        { "-/nothing", NPM_NOTHING, 0, 0, 0, 0 },
        { "-", NPM_NOTHING, 0, 0, 0, 0 },
    };
    struct arena a;

    arena_init(&a);
    for (unsigned i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct npm_path p;
        npm_path_read(&a, rows[i].path, &p);
        if (p.what != rows[i].what)
            fail_msg("'%s' is read as %d", rows[i].path, (int)p.what);
        assert_string_equal(p.package ? p.package : "", rows[i].package ? rows[i].package : "");
        assert_string_equal(p.version ? p.version : "", rows[i].version ? rows[i].version : "");
        assert_string_equal(p.word ? p.word : "", rows[i].word ? rows[i].word : "");
        assert_string_equal(p.revision ? p.revision : "", rows[i].revision ? rows[i].revision : "");
    }
    arena_release(&a);
}

/* --- the document --- */

static void publish(json_t *doc, const char *version, const char *tag)
{
    struct why why = { "" };
    struct npm_release r = {
        .package = "@s/n",
        .version = version,
        .user = "joe",
        .now_ms = 1700000000123,
        .manifest = json_pack("{s:s, s:{s:s}, s:s, s:{s:s}}", "description", version, "dependencies", "a",
                              "^1.0.0", "readme", "long", "scripts", "postinstall", "x"),
        .tags = json_pack("{s:s}", tag, version),
        .facts = { .file_count = 2, .unpacked_bytes = 100 },
    };

    assert_int_equal(npm_doc_publish(doc, &r, &why), OK);
    assert_int_equal(npm_doc_publish(doc, &r, &why), ERR_AGAIN);
    json_decref(r.manifest);
    json_decref(r.tags);
}

static const char *tag_of(const json_t *doc, const char *tag)
{
    const char *v = json_string_value(json_object_get(json_object_get(doc, "dist-tags"), tag));

    return v ? v : "";
}

static json_t *document(void)
{
    struct why why = { "" };
    json_t *doc;

    assert_int_equal(npm_doc_load("@s/n", NULL, 0, &doc, &why), OK);
    publish(doc, "1.0.0-rc.1", "next");
    publish(doc, "1.0.0", "latest");
    publish(doc, "1.1.0", "latest");
    publish(doc, "2.0.0", "beta");
    return doc;
}

static void documents_change(void **state)
{
    json_t *doc = document(), *wanted, *removed = json_array();
    struct why why = { "" };
    struct buf b;
    char *revision;

    assert_string_equal(tag_of(doc, "latest"), "1.1.0");
    assert_string_equal(json_string_value(json_object_get(doc, "description")), "1.1.0");
    assert_int_equal(npm_doc_tag(doc, "old", "1.0.0", &why), OK);
    assert_int_equal(npm_doc_tag(doc, "old", "9.0.0", &why), ERR_NOT_FOUND);
    assert_int_equal(npm_doc_tag(doc, "1.x", "1.0.0", &why), ERR_BAD_REQUEST);
    assert_int_equal(npm_doc_tag(doc, "latest", NULL, &why), ERR_BAD_REQUEST);
    assert_int_equal(npm_doc_tag(doc, "old", NULL, &why), OK);
    buf_init(&b, 1 << 20);
    assert_int_equal(npm_doc_store(doc, 1700000000123, &b, &why), OK);
    buf_free(&b);
    revision = strdup(json_string_value(json_object_get(doc, "_rev")));

    /* A deprecation, and nothing goes without a revision. */
    wanted = json_pack("{s:{s:{s:s}}}", "versions", "1.0.0", "deprecated", "use another");
    assert_int_equal(npm_doc_replace(doc, wanted, NULL, false, removed, &why), OK);
    assert_int_equal(json_object_size(json_object_get(doc, "versions")), 4);
    assert_int_equal(npm_doc_replace(doc, wanted, "1-x", true, removed, &why), ERR_CONFLICT);
    assert_int_equal(npm_doc_replace(doc, wanted, revision, false, removed, &why), ERR_FORBIDDEN);
    json_array_clear(removed);
    assert_int_equal(npm_doc_replace(doc, wanted, revision, true, removed, &why), OK);
    assert_int_equal(json_array_size(removed), 3);
    assert_int_equal(json_object_size(json_object_get(doc, "versions")), 1);
    assert_string_equal(tag_of(doc, "latest"), "1.0.0");
    assert_int_equal(npm_doc_remove(doc, "1.0.0", &why), OK);
    buf_init(&b, 1 << 20);
    assert_int_equal(npm_doc_store(doc, 1700000000123, &b, &why), OK);
    assert_int_equal(b.length, 0);
    buf_free(&b);
    free(revision);
    json_decref(wanted);
    json_decref(removed);
    json_decref(doc);
}

static void digests_are_compared(void **state)
{
    static const char text[] = "hello";
    struct digester *d = digester_new(DIGEST_SHA1 | DIGEST_SHA512);
    struct digest_values got;
    struct why why = { "" };
    static const struct {
        const char *key, *value;
        enum err e;
    } rows[] = {
        { "shasum", "aaf4c61ddcc5e8a2dabede0f3b482cd9aea9434d", OK },
        { "shasum", "AAF4C61DDCC5E8A2DABEDE0F3B482CD9AEA9434D", OK },
        { "shasum", "aaf4c61ddcc5e8a2dabede0f3b482cd9aea9434e", ERR_DIGEST_MISMATCH },
        { "integrity",
          "sha512-m3HSJL1i83hdltRq0+o9czGb+8KJDKra4t/3JRlnPKcjI8PZm6XBHXx6zG4UuMXaDEZjR1wuXDre9G9zvN7AQw==",
          OK },
        { "integrity", "sha1-qvTGHdzF6KLavt4PO0gs2a6pQ00=", OK },
        { "integrity", "sha1-qvTGHdzF6KLavt4PO0gs2a6pQ00= sha256-x", OK },
        { "integrity", "sha1-qvTGHdzF6KLavt4PO0gs2a6pQ04=", ERR_DIGEST_MISMATCH },
        { "integrity", "sha512-AAAA", ERR_BAD_REQUEST },
        { "integrity",
          "sha512-m3HSJL1i83hdltRq0+o9czGb+8KJDKra4t/3JRlnPKcjI8PZm6XBHXx6zG4UuMXaDEZjR1wuXDre9G9zvN7ARw==",
          ERR_DIGEST_MISMATCH },
    };

    digester_update(d, text, 5);
    digester_final(d, &got);
    digester_free(d);
    for (unsigned i = 0; i < sizeof rows / sizeof *rows; i++) {
        json_t *m = json_pack("{s:{s:s}}", "dist", rows[i].key, rows[i].value);
        assert_int_equal(npm_dist_check(m, &got, &why), rows[i].e);
        json_decref(m);
    }
}

static void times_are_read(void **state)
{
    char text[32];

    assert_string_equal(npm_time_text(1700000000123, text), "2023-11-14T22:13:20.123Z");
}

/* --- what is read of it --- */

static json_t *compose_of(const char *const *documents, unsigned count, const char *variant,
                          enum err expected)
{
    struct document_source sources[4] = { 0 };
    struct document_answer answer = { 0 };
    struct why why = { "" };
    struct arena a;
    struct document_request q = {
        .repo = "npm", .base = "http://h/npm", .package = "@s/n", .variant = variant, .arena = &a
    };
    struct buf b;
    json_t *got = NULL;

    arena_init(&a);
    buf_init(&b, 1 << 20);
    for (unsigned i = 0; i < count; i++)
        sources[i] =
            (struct document_source){ .repo = "m", .data = documents[i], .size = strlen(documents[i]) };
    assert_int_equal(npm_compose(&q, sources, count, &b, &answer, &why), expected);
    if (!expected) {
        got = json_loadb(b.data, b.length, 0, NULL);
        assert_non_null(got);
        assert_non_null(answer.content_type);
    }
    buf_free(&b);
    arena_release(&a);
    return got;
}

static const char *at(const json_t *o, const char *a, const char *b, const char *c, const char *d)
{
    const json_t *v = json_object_get(json_object_get(o, a), b);

    v = c ? json_object_get(v, c) : v;
    v = d ? json_object_get(v, d) : v;
    return json_is_string(v) ? json_string_value(v) : "";
}

static void answers_are_composed(void **state)
{
    json_t *doc = document(), *got;
    char *text = json_dumps(doc, 0);
    const char *one[] = { text };

    got = compose_of(one, 1, NPM_FULL, OK);
    assert_string_equal(at(got, "versions", "1.1.0", "dist", "tarball"), "http://h/npm/@s/n/-/n-1.1.0.tgz");
    assert_string_equal(at(got, "versions", "1.1.0", "description", NULL), "1.1.0");
    assert_string_equal(at(got, "time", "1.1.0", NULL, NULL), "2023-11-14T22:13:20.123Z");
    json_decref(got);
    got = compose_of(one, 1, NPM_SHORT, OK);
    assert_string_equal(at(got, "versions", "1.1.0", "description", NULL), "");
    assert_string_equal(at(got, "versions", "1.1.0", "dependencies", "a"), "^1.0.0");
    assert_true(json_is_true(
        json_object_get(json_object_get(json_object_get(got, "versions"), "1.1.0"), "hasInstallScript")));
    assert_string_equal(at(got, "time", "1.1.0", NULL, NULL), "2023-11-14T22:13:20.123Z");
    json_decref(got);
    got = compose_of(one, 1, NPM_ONE "next", OK);
    assert_string_equal(json_string_value(json_object_get(got, "version")), "1.0.0-rc.1");
    json_decref(got);
    got = compose_of(one, 1, NPM_TAG_LIST, OK);
    assert_string_equal(json_string_value(json_object_get(got, "beta")), "2.0.0");
    json_decref(got);
    assert_null(compose_of(one, 1, NPM_ONE "7.0.0", ERR_NOT_FOUND));
    free(text);
    json_decref(doc);
}

static void several_are_joined(void **state)
{
    static const char *const docs[] = {
        "{\"versions\":{\"1.0.0\":{\"from\":\"a\",\"dist\":{\"tarball\":\"x\"}}},\"time\":{\"1.0.0\":\"2020-"
        "01-01T00:00:00Z\"},"
        "\"dist-tags\":{\"latest\":\"1.0.0\"}}",
        "{\"versions\":{\"1.0.0\":{\"from\":\"b\",\"dist\":{}},\"2.0.0\":{\"from\":\"b\",\"dist\":{},"
        "\"description\":\"half \\ud83d, whole \\ud83d\\ude00, not \\\\ud83d\"},\"3.0.0\":{\"from\":\"no "
        "dist\"}},"
        "\"time\":{\"2.0.0\":\"2021-01-01T00:00:00Z\"},\"dist-tags\":{\"latest\":\"2.0.0\",\"next\":\"2.0."
        "0\"}}",
        "no JSON",
    };
    json_t *got = compose_of(docs, 2, NPM_FULL, OK);

    assert_string_equal(at(got, "versions", "1.0.0", "from", NULL), "a");
    assert_string_equal(at(got, "versions", "2.0.0", "from", NULL), "b");
    assert_string_equal(at(got, "versions", "2.0.0", "dist", "tarball"), "http://h/npm/@s/n/-/n-2.0.0.tgz");
    assert_string_equal(at(got, "versions", "2.0.0", "description", NULL),
                        "half \xef\xbf\xbd, whole \xf0\x9f\x98\x80, not \\ud83d");
    assert_int_equal(json_object_size(json_object_get(got, "versions")), 2);
    assert_string_equal(at(got, "dist-tags", "latest", NULL, NULL), "1.0.0");
    assert_string_equal(at(got, "dist-tags", "next", NULL, NULL), "2.0.0");
    json_decref(got);
    assert_null(compose_of(docs, 3, NPM_FULL, ERR_UPSTREAM));
}

static void move_in(json_t *doc, const char *version)
{
    struct why why = { "" };
    struct npm_release r = { .package = "n",
                             .version = version,
                             .user = "joe",
                             .now_ms = 1700000000123,
                             .manifest = json_object(),
                             .facts.digests.sha1[0] = 7,
                             .moved = true };

    assert_int_equal(npm_doc_publish(doc, &r, &why), OK);
    assert_int_equal(npm_doc_publish(doc, &r, &why), ERR_AGAIN);
    r.facts.digests.sha1[0] = r.facts.digests.sha512[0] = 8;
    assert_int_equal(npm_doc_publish(doc, &r, &why), ERR_CONFLICT);
    json_decref(r.manifest);
}

static const char *latest(const json_t *doc)
{
    return json_string_value(json_object_get(json_object_get(doc, "dist-tags"), "latest"));
}

/* The highest that is no prerelease, whatever comes first; else what the other registry says, as soon as it
 * is there. */
static void versions_move_in(void **state)
{
    static const char *const orders[][4] = { { "1.9.0", "1.10.0", "2.0.0-rc.1", "0.1.0" },
                                             { "2.0.0-rc.1", "1.10.0", "0.1.0", "1.9.0" } };
    struct why why = { "" };
    json_t *doc, *said;
    struct buf omitted;

    (void)state;
    buf_init(&omitted, 1000);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(npm_doc_load("n", NULL, 0, &doc, &why), OK);
        for (unsigned k = 0; k < 4; k++)
            move_in(doc, orders[i][k]);
        assert_string_equal(latest(doc), "1.10.0");
        json_decref(doc);
    }
    assert_int_equal(npm_doc_load("n", NULL, 0, &doc, &why), OK);
    said = json_pack("{s:{s:s, s:s, s:s}, s:{s:{}, s:{s:s}, s:{}}, s:{s:s}}", "dist-tags", "latest", "1.9.0",
                     "beta", "3.0.0", "none", "9.9.9", "versions", "1.9.0", "2.0.0", "deprecated", "no",
                     "3.0.0", "time", "2.0.0", "2020-01-01T00:00:00.000Z");
    assert_int_equal(npm_doc_move(doc, said, &omitted, &why), OK);
    assert_string_equal(omitted.data, "the tag 'none' (version '9.9.9' does not exist); ");
    move_in(doc, "2.0.0");
    assert_string_equal(latest(doc), "2.0.0"); /* there must be one */
    move_in(doc, "1.9.0");
    assert_string_equal(latest(doc), "1.9.0");
    assert_non_null(json_object_get(doc, "_moved"));
    move_in(doc, "3.0.0");
    assert_string_equal(latest(doc), "1.9.0"); /* the other registry knew of it */
    assert_null(json_object_get(doc, "_moved"));
    assert_int_equal(json_object_size(json_object_get(doc, "dist-tags")), 2);
    assert_string_equal(json_string_value(json_object_get(
                            json_object_get(json_object_get(doc, "versions"), "2.0.0"), "deprecated")),
                        "no");
    assert_string_equal(json_string_value(json_object_get(json_object_get(doc, "time"), "2.0.0")),
                        "2020-01-01T00:00:00.000Z");
    move_in(doc, "4.0.0");
    assert_string_equal(latest(doc), "4.0.0");
    assert_int_equal(npm_doc_move(doc, json_null(), &omitted, &why), ERR_BAD_REQUEST);
    buf_free(&omitted);
    json_decref(said);
    json_decref(doc);
}

/* --- lists of npm audit --- */

static void assert_sent(const char *list, bool bulk, const char *names, const char *expected)
{
    json_t *given = json_loads(list, 0, NULL), *found = npm_audit_names(given, bulk);
    json_t *hidden = json_pack("{s:s}", "@corp/x", "p1"), *sent = npm_audit_without(given, bulk, hidden);
    char *text = json_dumps(sent, JSON_COMPACT), *said = json_dumps(found, JSON_COMPACT);

    assert_string_equal(said, names);
    assert_string_equal(text, expected);
    free(text);
    free(said);
    json_decref(sent);
    json_decref(hidden);
    json_decref(found);
    json_decref(given);
}

/* A hidden name is nowhere in what upstream gets: as a key, a requirement, an alias, a URL, the project. */
static void audits_hide_names(void **state)
{
    assert_sent("{\"lodash\": [\"4.0.0\", \"npm:@corp/x@1.0.0\", 7], \"@corp/x\": [\"1.0.0\"]}", true,
                "{\"lodash\":true,\"@corp/x\":true}", "{\"lodash\":[\"4.0.0\"]}");
    assert_sent("{\"@corp/x\": [\"1.0.0\"]}", true, "{\"@corp/x\":true}", "{}");
    assert_sent("{\"name\": \"@corp/x\", \"version\": \"1.0.0\", \"install\": [\"@corp/x@1\"],"
                " \"requires\": {\"@corp/x\": \"^1\", \"y\": \"npm:@corp/x@1\"}, \"dependencies\": {"
                " \"@corp/x\": {\"version\": \"1.0.0\", \"resolved\": \"https://r/@corp/x\","
                " \"dependencies\": {\"z\": {\"version\": \"2.0.0\", \"dev\": true}}},"
                " \"y\": {\"version\": \"npm:@corp/x@1.0.0\", \"requires\": true}}}",
                false, "{\"@corp/x\":true,\"y\":true,\"z\":true}",
                "{\"requires\":{\"p1\":\"^1\",\"y\":\"*\"},\"dependencies\":{"
                "\"p1\":{\"requires\":{},\"dependencies\":{\"z\":{\"requires\":{},\"dependencies\":{},"
                "\"version\":\"2.0.0\",\"dev\":true}},\"version\":\"1.0.0\"},"
                "\"y\":{\"requires\":{},\"dependencies\":{},\"version\":\"0.0.0-0\"}},"
                "\"install\":[],\"remove\":[],\"metadata\":{}}");
}

static void an_older_prerelease_stands_in_for_a_prerelease(void **state)
{
    json_t *doc = json_pack("{s:{s:{}, s:{}, s:{}}}", "versions", "0.0.1+b", "1.0.0-beta.8", "4.0.0-1");

    assert_string_equal(npm_doc_newest(doc, "1.0.0-beta.9"), "1.0.0-beta.8");
    assert_string_equal(npm_doc_newest(doc, "1.0.0"), "0.0.1+b");
    assert_string_equal(npm_doc_newest(doc, NULL), "0.0.1+b");
    json_object_del(json_object_get(doc, "versions"), "0.0.1+b");
    assert_string_equal(npm_doc_newest(doc, "1.0.0-beta.9"), "1.0.0-beta.8");
    json_decref(doc);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_older_prerelease_stands_in_for_a_prerelease),
        cmocka_unit_test(names_are_judged),
        cmocka_unit_test(versions_are_ordered),
        cmocka_unit_test(tags_are_no_ranges),
        cmocka_unit_test(paths_are_read),
        cmocka_unit_test(documents_change),
        cmocka_unit_test(digests_are_compared),
        cmocka_unit_test(times_are_read),
        cmocka_unit_test(answers_are_composed),
        cmocka_unit_test(several_are_joined),
        cmocka_unit_test(versions_move_in),
        cmocka_unit_test(audits_hide_names),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
