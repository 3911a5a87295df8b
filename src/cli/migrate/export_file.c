/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the files of an export, and lists them. A file gets its name only when it has the right digest,
 * and a second run keeps the files that are right.
 *
 *   export_since_read     reads the list of --since, and marks its entries as "earlier" (export_list.h)
 *   export_folder_claim   reads the list that an earlier run left in this folder, as `previous`
 *   files_write           checks that the policy allows stored files and upstream still has them, and
 *                         downloads several at a time
 *   text_file_write       writes an index or a manifest
 *   export_list_write     deals with the files that are no longer exported, and writes the new list */
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/cli/migrate/export.h"

enum { BATCH_FILES = 256 }; /* are checked together, and then written */

bool file_sha256_read(FILE *file, char ret_hex[65])
{
    struct digester *d = digester_new(DIGEST_SHA256);
    struct digest_values values;
    char block[16384];
    size_t n;

    while ((n = fread(block, 1, sizeof block, file)) > 0)
        digester_update(d, block, n);
    digester_final(d, &values);
    digester_free(d);
    hex_encode(values.sha256, 32, ret_hex);
    return !ferror(file);
}

const char *text_sha256(struct arena *a, const char *text)
{
    unsigned char digest[32];
    char *hex = arena_alloc(a, 2 * sizeof digest + 1);

    sha256(text, strlen(text), digest);
    hex_encode(digest, sizeof digest, hex);
    return hex;
}

/* --- writing --- */

struct draft { /* a file under a temporary name */
    struct exported *file;
    const char *path, *partial;
    FILE *stream;
};

/* `slot` tells apart the drafts that are open together. */
static const char *draft_path(struct export_run *x, size_t slot)
{
    return arena_printf(&x->arena, "%s/" EXPORT_DRAFT_NAME "-%zu", x->folder, slot);
}

/* Prints the error and returns false on failure. */
static bool draft_open(struct export_run *x, struct exported *e, size_t slot, struct draft *ret)
{
    *ret = (struct draft){ .file = e,
                           .path = arena_printf(&x->arena, "%s/%s", x->folder, e->path),
                           .partial = draft_path(x, slot) };
    cli_folders_make(&x->arena, ret->path);
    ret->stream = fopen(ret->partial, "w+e");
    if (!ret->stream)
        migration_fail(&x->m, "%s: %s", ret->path, strerror(errno));
    return ret->stream != NULL;
}

/* Verifies and dates what has been written. Returns NULL, or the error. */
static const char *draft_complete(const struct export_run *x, const struct draft *d)
{
    const struct exported *e = d->file;
    char hex[65];

    if (fflush(d->stream) || ferror(d->stream) || fseek(d->stream, 0, SEEK_SET) ||
        !file_sha256_read(d->stream, hex))
        return "cannot write the file; is the disk full?";
    if (e->sha256 && strcmp(hex, e->sha256) != 0)
        return x->is_cache
                   ? "the download does not match the listed digest. If an upstream has just supplied "
                     "another file, run the export again"
                   : "the download does not match the listed digest";
    struct timespec time = { .tv_sec = e->time_ms / 1000, .tv_nsec = e->time_ms > 0 ? 0 : UTIME_NOW };
    return futimens(fileno(d->stream), (struct timespec[]){ time, time }) ? strerror(errno) : NULL;
}

/* Gives the draft its name and sets `is_listed`, or prints the error. `error`: of the download, or NULL. */
static void draft_close(struct export_run *x, const struct draft *d, const char *error)
{
    if (!error)
        error = draft_complete(x, d);
    if (fclose(d->stream) || (!error && rename(d->partial, d->path)))
        error = strerror(errno);
    if (error) {
        (void)unlink(d->partial);
        migration_fail(&x->m, "%s: %s", d->path, error);
    }
    d->file->is_listed = !error;
}

static void text_write(struct export_run *x, struct exported *e)
{
    struct draft draft;

    if (!draft_open(x, e, 0, &draft))
        return;
    (void)fputs(e->text, draft.stream);
    draft_close(x, &draft, NULL);
}

/* The server may have to wait for its bucket, so the files of a round are downloaded at the same time. */
static void round_download(struct export_run *x, struct exported *const *files, size_t count)
{
    struct draft drafts[QUESTIONS_AT_ONCE];
    struct question questions[QUESTIONS_AT_ONCE];
    struct answer answers[QUESTIONS_AT_ONCE];
    size_t opened = 0;

    for (size_t i = 0; i < count; i++) {
        if (!draft_open(x, files[i], opened, &drafts[opened]))
            continue;
        questions[opened] =
            (struct question){ .url = files[i]->url, .ours = true, .to = drafts[opened].stream };
        opened++;
    }
    ask_together(x->m.cli, &x->arena, questions, opened, answers);
    for (size_t i = 0; i < opened; i++)
        draft_close(x, &drafts[i], answers[i].status == 200 ? NULL : answer_error(&x->arena, &answers[i]));
}

/* --- choosing and listing --- */

void export_withhold(struct export_run *x, const char *name, const char *reason)
{
    json_t *carried = json_object_get(x->since, name);

    cli_say_tamed("%s was left out: %s", name, reason);
    x->withheld++;
    if (x->is_cache && json_object_del(x->previous, name) == 0)
        (void)unlink(arena_printf(&x->arena, "%s/%s", x->folder, name));
    if (!carried)
        carried = json_object_get(x->since_tags, name);
    if (carried && !json_flag_at(carried, "withdrawn")) {
        json_object_set_new(carried, "withdrawn", json_true());
        json_object_set_new(carried, "reason", json_text_foreign(reason, strlen(reason)));
    }
}

/* For a file whose HEAD request has failed. Only GET has the reason for a refusal. */
static bool download_is_allowed(struct export_run *x, const struct exported *e)
{
    const struct question q = { .url = e->url, .ours = true, .header = "Range: bytes=0-0" };
    struct answer r = ask(x->m.cli, &x->arena, q);

    if (r.status == 200 || r.status == 206 || r.status == 416) /* An empty file has no first byte. */
        return true;
    if (r.status == 403)
        export_withhold(x, e->path, answer_error(&x->arena, &r));
    else if (r.status == 404 && !e->sha256 && x->is_cache) /* The tree has no digests for such a file. */
        export_withhold(
            x, e->path,
            "its name is excluded from this proxy, or another member of the group owns the version");
    else
        migration_fail(&x->m, "%s/%s: %s", x->folder, e->path, answer_error(&x->arena, &r));
    return false;
}

/* Returns a new entry for a list. If `since` has the same content, the entry gets the flag `history`. */
static json_t *entry_new(const json_t *since, const char *key, const char *sha256, const char *history)
{
    json_t *entry = json_pack("{s:s}", "sha256", sha256);

    if (export_list_has(since, key, sha256)) {
        json_object_set_new(entry, history, json_true());
        json_object_set(entry, "export", json_object_get(json_object_get(since, key), "export"));
    }
    return entry;
}

void tag_export(struct export_run *x, const char *name, const char *sha256)
{
    json_object_set_new(x->tags, name, entry_new(x->since_tags, name, sha256, "earlier"));
}

static void file_list(struct export_run *x, const struct exported *e)
{
    json_t *entry = entry_new(x->since, e->path, e->sha256, e->is_needed ? "repeated" : "earlier");

    if (e->is_generated)
        json_object_set_new(entry, "generated", json_true());
    if (e->stored)
        json_object_set_new(entry, "published_ms", json_integer(e->time_ms));
    json_object_set_new(x->files, e->path, entry);
}

/* Counts a file that an earlier export has carried, or that the folder already has. */
static bool is_exported(struct export_run *x, const struct exported *e)
{
    if (!e->is_needed && export_list_has(x->since, e->path, e->sha256))
        x->earlier++;
    else if (file_has_sha256(arena_printf(&x->arena, "%s/%s", x->folder, e->path), e->sha256))
        x->present++;
    else
        return false;
    return true;
}

static void allowed_export(struct export_run *x, struct exported *const *files, size_t count)
{
    struct exported *downloads[BATCH_FILES];
    size_t download_count = 0;

    for (size_t i = 0; i < count; i++) {
        struct exported *e = files[i];
        e->is_listed = is_exported(x, e);
        if (e->is_listed)
            continue;
        if (e->url) {
            downloads[download_count++] = e;
        } else {
            text_write(x, e);
            x->written += e->is_listed;
        }
    }
    for (size_t first = 0; first < download_count; first += QUESTIONS_AT_ONCE)
        round_download(x, downloads + first, round_size(download_count - first));
    for (size_t i = 0; i < download_count; i++)
        x->written += downloads[i]->is_listed;
    for (size_t i = 0; i < count; i++)
        if (files[i]->is_listed)
            file_list(x, files[i]);
    arena_reset(&x->arena);
}

/* Prints the error and returns false if the export cannot have a file at this path. */
static bool path_is_usable(struct export_run *x, const char *path)
{
    if (strstr(arena_printf(&x->arena, "/%s/", path), "/../"))
        migration_fail(&x->m, "%s/%s: the path points outside the export folder", x->folder, path);
    else if (strcmp(path, EXPORT_LIST_NAME) == 0)
        migration_fail(&x->m, "%s/%s: the export needs this name for its list; download the file by itself",
                       x->folder, path);
    else if (export_is_draft(path))
        migration_fail(&x->m,
                       "%s/%s: the export needs this name while it writes; download the file by itself",
                       x->folder, path);
    else
        return true;
    return false;
}

/* The policy may have changed since an earlier run, so this asks even about files that are not downloaded.
 * HEAD does not count as a download. Moves the allowed files to the front, and returns their number. */
static size_t allowed_keep(struct export_run *x, struct exported **files, size_t count)
{
    struct question questions[QUESTIONS_AT_ONCE];
    struct answer answers[QUESTIONS_AT_ONCE];
    size_t kept = 0;

    for (size_t first = 0; first < count; first += QUESTIONS_AT_ONCE) {
        size_t size = round_size(count - first);
        for (size_t i = 0; i < size; i++)
            questions[i] = (struct question){ .method = "HEAD", .url = files[first + i]->url, .ours = true };
        ask_together(x->m.cli, &x->arena, questions, size, answers);
        for (size_t i = 0; i < size; i++)
            if (answers[i].status == 200 || download_is_allowed(x, files[first + i]))
                files[kept++] = files[first + i];
        arena_reset(&x->arena);
    }
    return kept;
}

/* Moves the files that their upstream still has to the front, and returns their number. */
static size_t offered_keep(struct export_run *x, struct exported **files, size_t count)
{
    size_t kept = 0;

    takedowns_find(x, files, count);
    for (size_t i = 0; i < count; i++) {
        if (files[i]->takedown) {
            export_withhold(x, files[i]->path, files[i]->takedown);
            x->taken_down++;
        } else {
            files[kept++] = files[i];
        }
    }
    return kept;
}

/* The policy comes first, so that the upstream is not asked about a name that it must not learn. */
static void batch_export(struct export_run *x, struct exported *files, size_t count)
{
    struct exported *chosen[BATCH_FILES] = { 0 };
    size_t chosen_count = 0;

    for (struct exported *e = files; e < files + count; e++)
        if (path_is_usable(x, e->path))
            chosen[chosen_count++] = e;
    if (files->stored)
        chosen_count = allowed_keep(x, chosen, chosen_count);
    if (files->stored && x->is_cache)
        chosen_count = offered_keep(x, chosen, chosen_count);
    allowed_export(x, chosen, chosen_count);
}

void files_write(struct export_run *x, struct exported *files, size_t count)
{
    for (size_t first = 0; first < count; first += BATCH_FILES)
        batch_export(x, files + first, count - first < BATCH_FILES ? count - first : BATCH_FILES);
}

void text_file_write(struct export_run *x, struct exported e)
{
    e.sha256 = text_sha256(&x->arena, e.text);
    files_write(x, &e, 1);
}

/* Earlier releases let a hosted repository share a folder with other exports, so that is only a warning. */
bool export_folder_claim(struct export_run *x)
{
    if (!export_list_exists(&x->m.cli->arena, x->folder))
        return true;
    const json_t *list = export_list_read(x->m.cli, x->folder);
    if (strcmp(json_get_text(list, "repository"), x->repo) == 0) {
        x->previous = json_object_get(list, "files");
        return true;
    }
    if (x->is_cache)
        cli_say("%s contains another export; choose a new folder", x->folder);
    else
        cli_say("warning: %s contains another export, whose files stay there but are no longer listed",
                x->folder);
    return !x->is_cache;
}

/* `name`: of the export that has these entries, or NULL. */
static void entries_age(json_t *entries, json_t *name)
{
    const char *key;
    json_t *entry;
    void *next;

    json_object_foreach_safe (entries, next, key, entry) {
        if (json_flag_at(entry, "left_over") && !json_flag_at(entry, "earlier")) {
            json_object_del(entries, key);
            continue;
        }
        if (!json_flag_at(entry, "earlier") && !json_flag_at(entry, "repeated"))
            json_object_set(entry, "export", name);
        json_object_set_new(entry, "earlier", json_true());
        json_object_del(entry, "repeated");
        json_object_del(entry, "left_over");
    }
}

bool export_since_read(struct export_run *x, const char *path)
{
    const json_t *list = export_list_read(x->m.cli, path);
    int64_t since_ms = json_integer_value(json_object_get(list, "exported_ms"));

    x->since = json_object_get(list, "files");
    x->since_tags = json_object_get(list, "tags");
    entries_age(x->since, json_object_get(list, "name"));
    entries_age(x->since_tags, json_object_get(list, "name"));
    if (since_ms >= x->exported_ms && since_ms < INT64_MAX) /* The clock is behind. */
        x->exported_ms = since_ms + 1;
    return list != NULL;
}

/* A file that an earlier run wrote into this folder may have been blocked since. After a failure, it is not
 * known which files are gone, so they stay listed for the next run. */
static void outdated_files_remove(struct export_run *x)
{
    const char *path;
    json_t *entry;

    if (x->m.failed)
        json_object_update_missing(x->files, x->previous);
    json_object_foreach (x->previous, path, entry)
        if (!json_object_get(x->files, path))
            (void)unlink(arena_printf(&x->arena, "%s/%s", x->folder, path));
}

/* The folder of a hosted repository may be somebody's only backup, so nothing is deleted from it. */
static void outdated_files_mark(struct export_run *x)
{
    int64_t count = 0;
    const char *path;
    json_t *entry;

    json_object_foreach (x->previous, path, entry) {
        if (json_object_get(x->files, path) ||
            access(arena_printf(&x->arena, "%s/%s", x->folder, path), F_OK))
            continue;
        json_object_update_missing(entry, json_object_get(x->since, path));
        json_object_set_new(entry, "left_over", json_true());
        json_object_set(x->files, path, entry);
        count += !json_flag_at(entry, "generated");
    }
    if (count)
        cli_say("note: %lld of the files in %s are no longer exported. They stay there, but an import skips "
                "them unless you add --restore",
                (long long)count, x->folder);
}

static json_t *folder_name(const struct export_run *x)
{
    char *path = realpath(x->folder, NULL);
    const char *name = path_file_name(path ? path : x->folder);
    json_t *text = json_text_foreign(name, strlen(name));

    free(path);
    return text;
}

void export_list_write(struct export_run *x)
{
    const char *path = arena_printf(&x->arena, "%s/" EXPORT_LIST_NAME, x->folder);

    for (size_t slot = 0; slot < QUESTIONS_AT_ONCE; slot++) /* An interrupted run leaves its drafts behind. */
        (void)unlink(draft_path(x, slot));
    if (x->is_cache)
        outdated_files_remove(x);
    else
        outdated_files_mark(x);
    /* The other side still has the files and tags that have left the repository. */
    json_object_update_missing(x->files, x->since);
    json_object_update_missing(x->tags, x->since_tags);
    json_t *list = json_pack("{s:s, s:o, s:I, s:O, s:O}", "repository", x->repo, "name", folder_name(x),
                             "exported_ms", (json_int_t)x->exported_ms, "files", x->files, "tags", x->tags);
    struct exported file = { .path = EXPORT_LIST_NAME, .text = json_text(&x->arena, list) };
    if (strlen(file.text) <= MIB(EXPORT_LIST_MIB_MAX)) {
        text_write(x, &file);
        return;
    }
    (void)unlink(path); /* An earlier run's list would not match the folder. */
    migration_fail(
        &x->m,
        "%s was not written, because it would be larger than the %d MiB that an import accepts. You "
        "can import the folder without it, but unverified. To get a shorter list, export without "
        "--since, or export the members of a group separately",
        path, EXPORT_LIST_MIB_MAX);
}
