/* SPDX-License-Identifier: Apache-2.0 */
/* Makes index.yaml of a proxy or group in two steps, so that an upload or a new block parses no large index.
 * Each member's index is prepared once, as a line for each entry; the merge only chooses among these lines.
 *
 *     NAME <tab> VERSION <tab> CREATED_MS <tab> SHA256 <tab> JSON
 *
 * lines_compose prepares. index_compose reads the lines of all members, keeps one allowed line for each
 * version, adds the charts that a proxy still lists although upstream has dropped them
 * (pantera/registry/recall.h), and writes the result. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/parse/folded.h"
#include "pantera/registry/admit.h"
#include "pantera/registry/recall.h"
#include "src/formats/helm/helm.h"

void helm_line_write(struct arena *a, const char *name, const json_t *theirs, struct buf *ret)
{
    const char *version = json_get_text(theirs, "version"), *digest = json_get_text(theirs, "digest");

    if (budget_spent() || !helm_version_good(version))
        return;
    json_t *entry = helm_entry_read(theirs);
    json_object_set_new(entry, "name", json_string(name));
    json_object_set_new(entry, "urls", json_pack("[s]", helm_chart_path(a, name, version)));
    (void)buf_printf(ret, "%s\t%s\t%lld\t%s\t", name, version,
                     (long long)rfc3339_ms(json_get_text(theirs, "created")),
                     strpbrk(digest, "\t\n") ? "" : digest);
    (void)json_write(ret, entry, JSON_SORT_KEYS);
    (void)buf_puts(ret, "\n");
    json_decref(entry);
}

/* Parses one entry at a time. */
static void versions_write(const char *name, json_t *folded, struct spool *spool, struct buf *ret)
{
    json_t *list = folded_open(folded), *entry;
    struct arena scratch;
    size_t i;

    arena_init(&scratch);
    json_array_foreach (list, i, entry) {
        helm_line_write(&scratch, name, json_in(&scratch, folded_parse(entry)), ret);
        arena_reset(&scratch);
        spool_drain(spool, ret);
    }
    arena_release(&scratch);
    json_decref(list);
}

static enum err lines_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    json_t *index, *list;
    const char *name;
    struct why cause = { "" };
    enum err e = sources->proxied ? helm_index_read(sources->data, sources->size, &index, &cause)
                                  : helm_index_open(sources->data, sources->size, &index, &cause);

    if (e != OK)
        return fail(why, ERR_UPSTREAM, "'%.60s' returned a chart index that this node cannot read: %s",
                    sources->repo, cause.text);
    (void)buf_puts(ret, "");
    json_object_foreach (json_object_get(index, "entries"), name, list)
        if (helm_name_good(name))
            versions_write(name, list, q->spool, ret);
    json_decref(index);
    return buf_err(ret);
}

struct chart_line {
    const struct document_source *source;
    const char *name, *version, *digest, *json;
    size_t json_size, position;
    int64_t created_ms;
};

struct chart_merge {
    const struct document_request *request;
    struct chart_line *lines;
    size_t count, positions;
    json_t *hosted; /* the set of the hosted members' names, which count in any order of the members */
};

static const char *line_field(struct arena *a, const char **at)
{
    size_t length = strcspn(*at, "\t\n");
    const char *field = arena_strndup(a, *at, length);

    *at += length + ((*at)[length] == '\t');
    return field;
}

static void lines_read(struct chart_merge *m, const struct document_source *source, const char *text,
                       size_t size)
{
    struct arena *a = m->request->arena;
    const char *end = text + size;

    for (const char *at = text, *stop; (stop = memchr(at, '\n', (size_t)(end - at))); at = stop + 1) {
        struct chart_line line = { .source = source, .position = m->positions++ };
        line.name = line_field(a, &at);
        line.version = line_field(a, &at);
        line.created_ms = strtoll(line_field(a, &at), NULL, 10);
        line.digest = line_field(a, &at);
        line.json = at;
        line.json_size = (size_t)(stop - at);
        m->lines = arena_grow(a, m->lines, m->count, sizeof *m->lines);
        m->lines[m->count++] = line;
        if (source->is_own)
            json_object_set_new(m->hosted, line.name, json_true());
    }
}

/* By name, then the highest version first, then in the order of the members. */
static int lines_compare(const void *left, const void *right)
{
    const struct chart_line *a = left, *b = right;
    int order = strcmp(a->name, b->name);

    if (!order)
        order = helm_version_compare(b->version, a->version);
    if (!order)
        order = (a->source > b->source) - (a->source < b->source);
    return order ? order : (a->position > b->position) - (a->position < b->position);
}

static bool line_admit(const struct chart_merge *m, const struct chart_line *line, bool is_listed)
{
    const struct document_request *q = m->request;
    const struct digest_values digests = digests_of_sha256(line->digest);
    struct index_entry entry = { .package = line->name,
                                 .version = line->version,
                                 .digests = &digests,
                                 .released_ms = line->created_ms,
                                 .is_listed = is_listed };

    if (q->owners)
        entry.unit = entry.path = helm_chart_path(q->arena, line->name, line->version);
    return index_admit(&(struct admission){ q->owners, q->variant, m->hosted }, line->source, &entry).allowed;
}

/* Sorts the lines, and keeps one for each version whose owner's chart is allowed. */
static void lines_choose(struct chart_merge *m)
{
    json_t *seen = json_in(m->request->arena, json_object());
    const char *name = "";
    size_t kept = 0;

    if (m->count)
        qsort(m->lines, m->count, sizeof *m->lines, lines_compare);
    for (size_t i = 0; i < m->count && !budget_spent(); i++) {
        const struct chart_line line = m->lines[i];
        if (strcmp(line.name, name) != 0) {
            name = line.name;
            json_object_clear(seen);
        }
        if (!line_admit(m, &line, json_object_get(seen, line.version) != NULL))
            continue;
        json_object_set_new(seen, line.version, json_true());
        m->lines[kept++] = line;
    }
    m->count = kept;
}

/* "generated" is the date of the newest chart, so that every node composes the same bytes and ETag. */
static void merge_write(const struct chart_merge *m, struct buf *ret)
{
    int64_t now_ms = clock_wall_ms(), newest_ms = 0;
    char time[32];

    (void)buf_puts(ret, "{\"apiVersion\":\"v1\",\"entries\":{");
    for (size_t i = 0; i < m->count; i++) {
        const struct chart_line *line = &m->lines[i];
        if (i > 0 && strcmp(line->name, line[-1].name) == 0)
            (void)buf_puts(ret, ",");
        else
            (void)buf_printf(ret, "%s\"%s\":[", i > 0 ? "]," : "", line->name);
        (void)buf_add(ret, line->json, line->json_size);
        spool_drain(m->request->spool, ret);
        if (line->created_ms > newest_ms && line->created_ms <= now_ms)
            newest_ms = line->created_ms;
    }
    (void)buf_printf(ret, "%s},\"generated\":\"%s\"}\n", m->count ? "]" : "", clock_rfc3339(newest_ms, time));
}

static enum err index_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why)
{
    struct chart_merge m = { .request = q, .hosted = json_in(q->arena, json_object()) };

    for (unsigned i = 0; i < count; i++)
        lines_read(&m, &sources[i], sources[i].data, sources[i].size);
    lines_choose(&m);
    size_t chosen = m.count;
    for (unsigned i = 0; i < count; i++)
        for (const struct served_entry *entry; (entry = recall_next(sources[i].recall));)
            lines_read(&m, &sources[i], entry->text, strlen(entry->text));
    if (m.count > chosen)
        lines_choose(&m);
    merge_write(&m, ret);
    answer->content_type = "application/x-yaml";
    return buf_err(ret);
}

static const struct document_kind lines_kind = {
    .name = "helm-lines",
    .limit = HELM_UPSTREAM_INDEX_LIMIT,
    .streamed = true,
    .catalog = true,
    .rewrites_dates = true,
    .compose = lines_compose,
};

const struct document_kind helm_index_kind = {
    .name = "helm-index",
    .limit = HELM_UPSTREAM_INDEX_LIMIT,
    .catalog = true,
    .rewrites_dates = true,
    .audience = DOCUMENT_FILTERED,
    .like_file = true,
    .recalls = true,
    .prepared = &lines_kind,
    .compose = index_compose,
};
