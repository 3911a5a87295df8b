/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/compose.c: merges the metadata of several repositories, without versions that
 * policy blocks (young.c), and reads upstream's checksums. Pool threads. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/validate.h"
#include "src/formats/maven/builds.h"
#include "src/formats/maven/maven.h"
#include "src/formats/maven/young.h"

/* --- metadata --- */

static void say_checksums(struct arena *a, const struct buf *b, struct document_answer *answer)
{
    static const struct {
        enum digest_kind kind;
        const char *header;
    } headers[] = {
        { DIGEST_SHA256, "X-Checksum-Sha256" },
        { DIGEST_SHA1, "X-Checksum-Sha1" },
        { DIGEST_MD5, "X-Checksum-Md5" },
        { DIGEST_SHA512, "X-Checksum-Sha512" },
    };
    struct digester *d = digester_new(MAVEN_DIGESTS);
    struct digest_values digests;
    char hex[129];

    digester_update(d, b->data, b->length);
    digester_final(d, &digests);
    digester_free(d);
    /* With these headers a client needs no second request for the checksum, which could already
     * belong to a newer document after a deploy. */
    for (size_t i = 0; i < sizeof headers / sizeof *headers; i++) {
        size_t n;
        const void *digest = maven_digest(&digests, headers[i].kind, &n);
        hex_encode(digest, n, hex);
        answer->headers[i][0] = headers[i].header;
        answer->headers[i][1] = arena_strdup(a, hex);
    }
}

static enum err metadata_compose(const struct document_request *q, const struct document_source *sources,
                                 unsigned count, struct buf *ret, struct document_answer *answer,
                                 struct why *why)
{
    struct maven_metadata all, rejected, part;
    enum err e = OK;

    maven_metadata_init(&all, q->arena);
    maven_metadata_init(&rejected, q->arena);
    for (unsigned i = 0; i < count; i++) {
        maven_metadata_init(&part, q->arena);
        part.keeps_unknown = sources[i].proxied;
        e = maven_metadata_read(&part, sources[i].data, sources[i].size, why);
        if (e)
            return fail(why, ERR_UPSTREAM, "'%.60s' returned an unreadable '%.120s'", sources[i].repo,
                        q->path);
        bool is_allowed = maven_build_resolve(&part, &sources[i], q->path, answer);
        maven_leave_out(&part, q->owners, &sources[i]);
        maven_metadata_finish(&part);
        maven_metadata_join(is_allowed ? &all : &rejected, &part);
    }
    if (maven_metadata_empty(&all)) /* The client's download then fails, and shows the reason. */
        all = rejected;
    maven_metadata_finish(&all);
    if (maven_metadata_empty(&all))
        return fail(why, ERR_NOT_FOUND,
                    "'%.200s' lists no available versions; run `pantera explain` to see whether a block or a "
                    "cooldown hides them",
                    q->path);
    maven_metadata_render(&all, ret);
    if ((e = buf_err(ret)))
        return e;
    answer->content_type = "text/xml";
    say_checksums(q->arena, ret, answer);
    return OK;
}

/* The metadata of a group ID has only plugins, and is merged from all members. */
static enum err find_package(const struct document_source *list, const struct file_want *want,
                             struct arena *a, struct file_facts *ret, struct why *why)
{
    struct maven_metadata m;

    maven_metadata_init(&m, a);
    if (maven_metadata_read(&m, list->data, list->size, NULL) != OK)
        return fail(why, ERR_UPSTREAM, "'%.60s' returned invalid metadata for '%.100s'", list->repo,
                    want->package);
    return m.version_count || m.snapshot_count || m.timestamp ? OK : ERR_NOT_FOUND;
}

const struct document_kind maven_metadata_kind = {
    .name = "maven-metadata",
    .limit = MAVEN_METADATA_LIMIT,
    .source = maven_rows,
    .generation = maven_rows_generation,
    .compose = metadata_compose,
    .find_package = find_package,
    .undated = maven_undated,
    .targets = maven_build_target,
};

/* --- checksums --- */

bool maven_checksum_read(const char *text, enum digest_kind kind, char ret_hex[129])
{
    struct digest_values none = { 0 };
    size_t want;

    /* "d41d…", "d41d…  lib.jar", "MD5 (lib.jar) = d41d…" */
    (void)maven_digest(&none, kind, &want);
    want *= 2;
    for (const char *at = text; *at;) {
        size_t n = strspn(at, "0123456789abcdefABCDEF");
        if (n == want) {
            for (size_t i = 0; i < n; i++)
                ret_hex[i] = (char)tolower((unsigned char)at[i]);
            ret_hex[n] = 0;
            return true;
        }
        at += n ? n : 1;
    }
    return false;
}

/* Hosted members have no checksum documents: elsewhere.c has already looked for the file itself. */
static void checksum_source(struct worker *w, const struct repo *repo, const char *path, const char *package,
                            maven_give *give, void *arg)
{
    (void)w, (void)repo, (void)path, (void)package;
    give(ERR_NOT_FOUND, NULL, NULL, 0, arg);
}

static enum err checksum_compose(const struct document_request *q, const struct document_source *sources,
                                 unsigned count, struct buf *ret, struct document_answer *answer,
                                 struct why *why)
{
    struct maven_path p;
    char hex[129];

    maven_path_parse(q->arena, q->path, &p);
    answer->content_type = "text/plain";
    for (unsigned i = 0; i < count; i++)
        if (maven_checksum_read(sources[i].data, p.checksum, hex))
            return buf_puts(ret, hex);
    return fail(why, ERR_UPSTREAM, "the upstream file '%.200s' is not a checksum", q->path);
}

static const char *checksum_listed_in(const struct document *d, struct arena *a)
{
    struct maven_path p;

    maven_path_parse(a, d->path, &p);
    return p.home ? arena_printf(a, "%s/maven-metadata.xml", p.snapshot ? p.folder : p.home) : NULL;
}

const struct document_kind maven_checksum_kind = {
    .name = "maven-checksum",
    .limit = KIB(16),
    .source = checksum_source,
    .compose = checksum_compose,
    .listed_in = checksum_listed_in,
};

/* --- responses of upstreams --- */

static enum err checksum_validate(const struct response *r, struct why *why)
{
    struct maven_path p;
    char hex[129];

    maven_path_parse(r->arena, r->path, &p);
    if (maven_checksum_read(r->text, p.checksum, hex))
        return OK;
    /* Some servers send a page instead of 404. The file is then not verified. */
    return r->copy_type ? response_reject(r, "it is not a checksum", why) : ERR_NOT_FOUND;
}

/* Some POMs that were converted from Maven 1 have another root. In UTF-16, neither name is found. */
static const char *pom_root(const struct response *r)
{
    if (memmem(r->text, r->text_size, "<project", strlen("<project")))
        return "project";
    return memmem(r->text, r->text_size, "<model", strlen("<model")) ? "model" : "project";
}

enum err maven_validate(const struct response *r, struct why *why)
{
    if (r->body.kind == &maven_checksum_kind)
        return checksum_validate(r, why);
    if (r->body.kind)
        return validate_xml(r, "metadata", why);
    if (text_has_suffix(r->path, ".pom"))
        return validate_xml(r, pom_root(r), why);
    if (!text_has_suffix(r->path, ".module") || !response_is_text(r))
        return validate_file(r, why);
    /* Gradle writes JSON, but other tools write XML. */
    return response_first(r) == '<' ? validate_xml(r, "module", why) : validate_json(r, why);
}
