/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/repodata.c: repodata.json (CEP 36), for clients that do not know shards. It is made when
 * somebody asks for it, and cached. A proxy passes upstream's on (passed.c), unless a policy applies. */
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/text.h"
#include "pantera/reply.h"
#include "src/formats/conda/conda.h"

struct merge {
    const struct document_request *q;
    const char *rules; /* registry_name_rules */
    json_t *hosted;    /* conda_hosted_names */
    json_t *owners;    /* by package: the number of the source whose records are used */
    int source;
    const struct document_source *from; /* that source */
    struct document_answer *answer;
    struct buf packages, conda; /* records of .tar.bz2 and .conda files */
};

/* All records of a package come from one member: clients would choose among all of them by version only, and
 * builds of different channels do not fit together. */
static bool is_taken(struct merge *m, const char *package)
{
    const json_t *owner = json_object_get(m->owners, package);

    if (!owner) {
        bool allowed = !m->from->proxied ||
                       name_rules_allow(m->rules, package, json_object_get(m->hosted, package) != NULL);
        json_object_set_new(m->owners, package, json_integer(allowed ? m->source : -1));
        return allowed;
    }
    return json_integer_value(owner) == m->source;
}

static void record_take(struct merge *m, struct span file, struct span record)
{
    struct conda_record r;

    if (conda_record_read(record, false, &r, NULL) || !is_taken(m, r.name) ||
        !package_file_allowed(m->from, r.name, r.version, r.released_ms, m->answer))
        return;
    bool old = file.size > 8 && memcmp(file.at + file.size - 8, ".tar.bz2", 8) == 0;
    struct buf *b = old ? &m->packages : &m->conda;
    (void)buf_printf(b, "%s\"%.*s\":", b->length ? ",\n" : "", (int)file.size, file.at);
    (void)buf_add(b, record.at, record.size);
}

static void records_take(struct merge *m, struct span records)
{
    struct span_walk w = span_walk(records);

    for (struct span file, record; !budget_spent() && span_next(&w, &file, &record);)
        record_take(m, file, record);
}

static enum err upstream_take(struct merge *m, struct why *why)
{
    struct span all;

    if (!span_read(m->from->data, m->from->size, &all) || !span_object(all))
        return fail(why, ERR_UPSTREAM, "the repodata.json of '%.60s' is not a JSON object", m->from->repo);
    records_take(m, span_get(all, "packages"));
    records_take(m, span_get(all, "packages.conda"));
    return OK;
}

/* Lines `"FILE":RECORD,`. Each is checked alone, because earlier releases accepted unreadable records. */
static enum err hosted_take(struct merge *m, struct why *why)
{
    struct buf text;

    buf_init(&text, CONDA_REPODATA_MOST);
    enum err e = conda_hosted_read(m->from, m->q->arena, &text, why);
    for (char *rest = text.data, *line; !e && !budget_spent() && (line = strsep(&rest, "\n")) && *line;) {
        const char *colon = strchr(line, ':');
        struct span record;
        if (colon && span_read(colon + 1, strlen(colon + 1) - strlen(","), &record))
            record_take(m, (struct span){ line + 1, (size_t)(colon - line) - 2 }, record);
    }
    buf_free(&text);
    return e;
}

/* Hosted members come first. NOT_FOUND: no member has the subdir. */
static enum err members_take(struct merge *m, const struct document_source *sources, unsigned count,
                             struct why *why)
{
    unsigned read = 0;

    for (unsigned pass = 0; pass < 2; pass++)
        for (m->source = 0; m->source < (int)count; m->source++) {
            m->from = &sources[m->source];
            if (m->from->proxied != (pass == 1))
                continue;
            enum err e = m->from->proxied ? upstream_take(m, why) : hosted_take(m, why);
            if (e && e != ERR_NOT_FOUND)
                return e;
            read += !e;
        }
    return read ? OK : ERR_NOT_FOUND;
}

static enum err render(const char *folder, const struct buf *packages, const struct buf *conda, bool packed,
                       struct buf *ret)
{
    struct buf all;

    buf_init(&all, CONDA_REPODATA_MOST);
    (void)buf_printf(&all, "{\"info\":{\"subdir\":\"%s\"},\"packages\":{", path_file_name(folder));
    (void)buf_add(&all, packages->data, packages->length);
    (void)buf_puts(&all, "},\n\"packages.conda\":{");
    (void)buf_add(&all, conda->data, conda->length);
    (void)buf_puts(&all, "},\n\"removed\":[],\"repodata_version\":1}\n");
    enum err e = buf_err(packages) || buf_err(conda) ? ERR_TOO_BIG : buf_err(&all);
    if (!e)
        e = packed ? archive_zstd(all.data, all.length, ret) : buf_add(ret, all.data, all.length);
    buf_free(&all);
    return e;
}

static const char *content_type(bool packed)
{
    return packed ? "application/zstd" : "application/json";
}

/* The variant: "json\n" or "zst\n", and registry_name_rules. */
static enum err repodata_compose(const struct document_request *q, const struct document_source *sources,
                                 unsigned count, struct buf *ret, struct document_answer *answer,
                                 struct why *why)
{
    struct merge m = {
        .q = q, .rules = strchr(q->variant, '\n') + 1, .owners = json_object(), .answer = answer
    };
    bool packed = strncmp(q->variant, "zst", 3) == 0;

    buf_init(&m.packages, CONDA_REPODATA_MOST);
    buf_init(&m.conda, CONDA_REPODATA_MOST);
    enum err e = conda_hosted_names(sources, count, q->arena, &m.hosted, why);
    if (!e)
        e = members_take(&m, sources, count, why);
    if (!e && (e = render(conda_folder_of(q->arena, q->path), &m.packages, &m.conda, packed, ret)))
        fail(why, e, "the channel is too large for one document; use a client that reads shards");
    conda_answer(answer, content_type(packed));
    buf_free(&m.packages);
    buf_free(&m.conda);
    json_decref(m.owners);
    return e;
}

static const struct document_kind repodata_kind = { .name = "conda-repodata",
                                                    .limit = CONDA_REPODATA_MOST,
                                                    CONDA_INDEX,
                                                    .catalog = true,
                                                    .compose = repodata_compose };

struct asked {
    const char *subdir;
    bool packed;
};

/* A channel must exist before its first package. */
static void empty_or_fail(struct http_request *req, enum err e, const struct why *why)
{
    const struct asked *asked = req->context;
    const struct buf none = { 0 };
    struct buf empty;

    buf_init(&empty, KIB(256));
    http_set_header(req, "Cache-Control", CONDA_CACHE_CONTROL);
    if (e == ERR_NOT_FOUND && !render(asked->subdir, &none, &none, asked->packed, &empty))
        http_reply(req, 200, content_type(asked->packed), arena_memdup(&req->arena, empty.data, empty.length),
                   empty.length);
    else
        reply_fail(req, e, why);
    buf_free(&empty);
}

bool conda_repodata_passes(struct http_request *req, const struct repo *repo)
{
    return repository_kind(repo) == REPO_PROXY && !registry_judges(worker_of(req), repo, NULL, NULL);
}

void conda_repodata_get(struct http_request *req, const struct repo *repo, const char *folder,
                        const char *file)
{
    struct arena *a = &req->arena;
    struct asked asked = { arena_strdup(a, folder), text_has_suffix(file, ".zst") };
    struct document d = conda_document(a, &conda_passed_repodata, folder, file, file);

    if (!conda_repodata_passes(req, repo)) {
        d = conda_document(a, &repodata_kind, folder, CONDA_RECORDS, "repodata.json");
        d.variant = arena_printf(a, "%s\n%s", asked.packed ? "zst" : "json",
                                 registry_name_rules(worker_of(req)->registry, a, repo));
    }
    req->context = arena_memdup(a, &asked, sizeof asked);
    registry_document(req, repo, &d,
                      repository_kind(repo) != REPO_PROXY && conda_subdir(folder) ? empty_or_fail
                                                                                  : reply_fail);
}
