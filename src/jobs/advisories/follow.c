/* SPDX-License-Identifier: Apache-2.0 */
/* The job `advisories` reads each source: the records that its list of changes names, or else its archive.
 * Notes in the progress: source, records, stored, withdrawn.
 * The position of a source is {cursor_ms: the newest change that was read, archive_ms: when the archive was
 * last asked for, condition: for that request, skipped: a text about the malformed records that were read
 * last, has_relations: the archive was read by a cluster that keeps related records}. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/format/osv.h"
#include "pantera/meta/advisories/advisory.h"
#include "src/jobs/advisories/advisories.h"

enum {
    LIST_BYTES = 256 << 10,                  /* with more changes than fit, the archive is faster */
    OVERLAP_MS = 3600 * 1000,                /* a record can enter the list after a newer one */
    ARCHIVE_EVERY_MS = 7 * 24 * 3600 * 1000, /* brings what the list has missed */
    /* A batch is an entry of the log, and every node keeps hundreds of entries in memory. */
    BATCH_RECORDS = 64,
    BATCH_BYTES = 96 << 10, /* with prose */
};

struct follower {
    struct job *job;
    struct upstream *upstream;
    const char *url, *source; /* Only requests get the URL, because it can have a token. */
    json_t *position;
    struct buf batch;
    unsigned batch_count;
    int64_t records, skipped, newest_ms;
    const char *first_skipped;
};

static int64_t number_at(const json_t *object, const char *key)
{
    return json_integer_value(json_object_get(object, key));
}

/* --- storing --- */

static void results_note(struct follower *f, const json_t *read)
{
    const json_t *item;
    size_t i;

    json_array_foreach (json_object_get(read, "problems"), i, item) {
        job_lose(f->job, "%s", json_string_value(item));
        if (f->skipped++ == 0)
            f->first_skipped = arena_strdup(&f->job->arena, json_string_value(item));
    }
    json_array_foreach (json_object_get(read, "records"), i, item) {
        int64_t modified_ms = number_at(item, "modified_ms");
        if (modified_ms > f->newest_ms && modified_ms <= clock_wall_ms())
            f->newest_ms = modified_ms;
        f->records++;
    }
    job_add(f->job, "records", (int64_t)json_array_size(json_object_get(read, "records")));
}

static enum err batch_store(struct follower *f, struct why *why)
{
    json_t *read = NULL, *args = NULL, *result = NULL;
    struct arena a;

    if (!f->batch_count)
        return OK;
    arena_init(&a);
    enum err e = osv_read(&a, &f->batch, false, &read, why);
    if (e == OK) {
        results_note(f, read);
        args = json_pack("{s:s, s:b, s:O}", "source", f->source, "followed", true, "records",
                         json_object_get(read, "records"));
    }
    arena_release(&a);
    buf_clear(&f->batch);
    f->batch_count = 0;
    if (e == OK)
        e = job_propose(f->job, "advisory.import", args, &result, why);
    job_add(f->job, "stored", number_at(result, "stored"));
    job_add(f->job, "withdrawn", number_at(result, "withdrawn"));
    json_decref(result);
    return e == OK ? job_step(f->job, why) : e;
}

static enum err batch_add(struct follower *f, const char *name, const struct buf *text, struct why *why)
{
    (void)buf_add(&f->batch, name, strlen(name) + 1);
    osv_batch_append(&f->batch, text->data, text->length);
    buf_u8(&f->batch, 0);
    f->batch_count++;
    return f->batch_count < BATCH_RECORDS && f->batch.length < BATCH_BYTES ? OK : batch_store(f, why);
}

/* --- the archive --- */

/* Reads up to the next NUL. Unlike getdelim it has a limit, because the file comes from the sandbox. */
static bool field_read(FILE *file, struct buf *field)
{
    char piece[4096];
    int c = 1;

    buf_clear(field);
    while (c > 0 && buf_err(field) == OK) {
        size_t size = 0;
        while (size < sizeof piece && (c = getc_unlocked(file)) > 0)
            piece[size++] = (char)c;
        (void)buf_add(field, piece, size);
    }
    return c == 0 && buf_err(field) == OK;
}

static enum err unpacked_store(struct follower *f, FILE *file, struct why *why)
{
    struct buf name, text;
    enum err e = fseek(file, 0, SEEK_SET) == 0 ? OK : ERR_IO;

    buf_init(&name, OSV_FILE_MOST);
    buf_init(&text, OSV_FILE_MOST);
    while (e == OK && field_read(file, &name) && field_read(file, &text))
        e = batch_add(f, name.length ? name.data : "", &text, why);
    buf_free(&name);
    buf_free(&text);
    if (e == OK && !feof(file))
        return fail(why, ERR_IO, "cannot read the advisories extracted from the archive");
    return e == OK ? batch_store(f, why) : e;
}

static enum err archive_store(struct follower *f, int archive_fd, struct why *why)
{
    int fd = scratch_file(f->job, why);

    if (fd < 0)
        return ERR_IO;
    FILE *file = fdopen(fd, "r");
    check(file != NULL);
    enum err e = osv_unpack(archive_fd, fd, why);
    if (e == OK)
        e = unpacked_store(f, file, why);
    fclose(file);
    if (e == OK && !f->records && !f->skipped)
        return fail(why, ERR_UPSTREAM, "the archive contains no OSV records");
    return e;
}

static enum err archive_follow(struct follower *f, struct why *why)
{
    struct feed_fetch fetch = { .url = f->url, .fd = scratch_file(f->job, why) };

    if (fetch.fd < 0)
        return ERR_IO;
    snprintf(fetch.condition, sizeof fetch.condition, "%s", json_get_text(f->position, "condition"));
    enum err e = feed_fetch(f->job, f->upstream, &fetch, why);
    if (e == OK && !fetch.is_unchanged)
        e = archive_store(f, fetch.fd, why);
    close(fetch.fd);
    json_object_set_new(f->position, "condition", json_string(fetch.condition));
    json_object_set_new(f->position, "archive_ms", json_integer(clock_wall_ms()));
    return e;
}

/* --- the list of changes: lines "TIME,ID" or "TIME,ECOSYSTEM/ID", the newest first --- */

static enum err sibling_fetch(struct follower *f, const char *name, struct buf *text, struct why *why)
{
    struct arena *a = &f->job->arena;
    int folder_length = (int)(path_file_name(f->url) - f->url);
    struct feed_fetch fetch = {
        .url = arena_printf(a, "%.*s%s", folder_length, f->url, percent_encode(a, name, true)), .text = text
    };

    buf_clear(text);
    return feed_fetch(f->job, f->upstream, &fetch, why);
}

/* The files of the changed records. NULL: the list is malformed, or ends before it reaches the cursor. */
static json_t *changes_parse(struct follower *f, char *list)
{
    int64_t cursor_ms = number_at(f->position, "cursor_ms"), line_ms = INT64_MAX;
    json_t *files = json_in(&f->job->arena, json_array());

    while (strchr(list, '\n')) {
        char *id = strsep(&list, "\n");
        id[strcspn(id, "\r")] = 0;
        line_ms = rfc3339_ms(strsep(&id, ","));
        if (line_ms <= 0 || !id || strstr(id, ".."))
            return NULL;
        if (line_ms < cursor_ms - OVERLAP_MS)
            break;
        if (line_ms > advisory_modified_ms(f->job->worker.reader, path_file_name(id)))
            json_array_append_new(files, json_sprintf("%s.json", id));
    }
    return line_ms <= cursor_ms ? files : NULL;
}

/* NULL: only the archive can tell. */
static json_t *changes_get(struct follower *f)
{
    json_t *files = NULL;
    struct why ignored;
    struct buf list;

    if (!text_has_suffix(f->url, "/all.zip") ||
        llabs(clock_wall_ms() - number_at(f->position, "archive_ms")) > ARCHIVE_EVERY_MS)
        return NULL;
    buf_init(&list, LIST_BYTES);
    if (sibling_fetch(f, "modified_id.csv", &list, &ignored) == OK && list.length)
        files = changes_parse(f, list.data);
    buf_free(&list);
    return files;
}

/* A missing record must not hold back the others, but the source fails, so that it is asked for again. */
static enum err changes_follow(struct follower *f, const json_t *files, struct why *why)
{
    const char *missing = NULL;
    struct buf text;
    enum err e = OK;

    buf_init(&text, OSV_FILE_MOST);
    for (size_t i = 0; e == OK && i < json_array_size(files); i++) {
        const char *name = json_string_value(json_array_get(files, i));
        e = sibling_fetch(f, name, &text, why);
        if (e == OK) {
            e = batch_add(f, name, &text, why);
        } else if (e == ERR_NOT_FOUND) {
            missing = name;
            e = OK;
        }
    }
    buf_free(&text);
    if (e == OK)
        e = batch_store(f, why);
    if (e == OK && missing)
        return fail(why, ERR_UPSTREAM, "modified_id.csv lists %.150s, which is missing from the source",
                    missing);
    return e;
}

/* --- sources --- */

static enum err source_report(struct job *j, const char *source, const char *problem, const char *position,
                              struct why *why)
{
    return job_propose(j, "advisory.report",
                       json_pack("{s:s, s:o, s:s*}", "source", source, "problem",
                                 json_text_foreign(problem, strlen(problem)), "position", position),
                       NULL, why);
}

static enum err source_follow(struct job *j, struct upstream *upstream, const char *url, struct why *why)
{
    const char *source = advisory_source_name(j->worker.reader, &j->arena, url);
    json_t *position = json_loads(advisory_source_get(j->worker.reader, &j->arena, source).position, 0, NULL);
    struct follower f = { .job = j,
                          .upstream = upstream,
                          .url = url,
                          .source = source,
                          .newest_ms = number_at(position, "cursor_ms") };
    struct why cause = { "" };

    f.position = json_in(&j->arena, position ? position : json_object());
    if (!json_flag_at(f.position, "has_relations"))
        f.position = json_in(&j->arena, json_pack("{s:b}", "has_relations", true));
    json_object_set_new(j->progress, "source", json_string(source));
    buf_init(&f.batch, (size_t)2 * OSV_FILE_MOST);
    const json_t *files = changes_get(&f);
    enum err e = files ? changes_follow(&f, files, &cause) : archive_follow(&f, &cause);
    buf_free(&f.batch);
    if (job_step(j, why) != OK)
        return ERR_CANCELED;
    if (e != OK) {
        job_lose(j, "%s (%s)", source, why_text(&cause, e));
        return source_report(j, source, why_text(&cause, e), NULL, why);
    }
    json_object_set_new(f.position, "cursor_ms", json_integer(f.newest_ms));
    if (f.skipped)
        json_object_set_new(f.position, "skipped",
                            json_sprintf("%lld malformed, first %s", (long long)f.skipped, f.first_skipped));
    else if (f.records)
        json_object_del(f.position, "skipped");
    return source_report(j, source, json_get_text(f.position, "skipped"),
                         json_text(&j->arena, json_incref(f.position)), why);
}

enum err job_advisories(struct job *j, struct why *why)
{
    const json_t *urls = advisory_feed_urls(j->worker.reader, &j->arena);
    struct client *client = client_new(&j->worker.loop);
    struct upstream *upstream = upstream_new(&j->worker.loop, client);
    enum err e = OK;

    /* Noting the attempts first keeps a canceled job from starting again at once. */
    for (size_t i = 0; e == OK && i < json_array_size(urls); i++) {
        const char *source =
            advisory_source_name(j->worker.reader, &j->arena, json_string_value(json_array_get(urls, i)));
        e = source_report(j, source, advisory_source_get(j->worker.reader, &j->arena, source).problem, NULL,
                          why);
    }
    for (size_t i = 0; e == OK && i < json_array_size(urls); i++)
        e = source_follow(j, upstream, json_string_value(json_array_get(urls, i)), why);
    client_free(client);
    upstream_free(upstream);
    return e;
}

bool advisory_sources_due(struct meta_reader *r, struct arena *a)
{
    int64_t interval_ms = advisory_sources_interval_ms(r);
    const json_t *urls = advisory_sources_followed(r, a), *url;
    size_t i;

    json_array_foreach (urls, i, url)
        if (llabs(clock_wall_ms() - advisory_source_get(r, a, json_string_value(url)).tried_ms) >=
            interval_ms)
            return true;
    return false;
}
