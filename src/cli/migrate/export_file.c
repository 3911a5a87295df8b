/* SPDX-License-Identifier: Apache-2.0 */
/* Writes one file of an export, and lists it. A file gets its name only when it has the right digest, and a
 * second run keeps the files that are right.
 *
 *   export_since_read     reads the list of --since, and marks its entries as "earlier" (export_list.h)
 *   export_folder_claim   reads the list that an earlier run left in this folder, as `previous`
 *   stored_files_export   checks that the policy allows each file and upstream still has it, and writes it
 *   file_export           writes a file that needs neither check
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

/* Returns NULL, or the error. */
static const char *content_write(struct export_run *x, const struct exported *e, FILE *file)
{
    struct answer r = { .status = 200 };
    char hex[65];

    if (e->url)
        r = ask(x->m.cli, &x->arena, (struct question){ .url = e->url, .ours = true, .to = file });
    else if (e->text)
        (void)fputs(e->text, file);
    if (r.status != 200)
        return answer_error(&x->arena, &r);
    if (fflush(file) || ferror(file) || fseek(file, 0, SEEK_SET) || !file_sha256_read(file, hex))
        return "cannot write the file; is the disk full?";
    if (e->sha256 && strcmp(hex, e->sha256) != 0)
        return x->is_cache
                   ? "the download does not match the listed digest. If an upstream has just supplied "
                     "another file, run the export again"
                   : "the download does not match the listed digest";
    struct timespec time = { .tv_sec = e->time_ms / 1000, .tv_nsec = e->time_ms > 0 ? 0 : UTIME_NOW };
    return futimens(fileno(file), (struct timespec[]){ time, time }) ? strerror(errno) : NULL;
}

/* Prints the error and returns false if the file could not be written. */
static bool file_write(struct export_run *x, const struct exported *e, const char *path)
{
    const char *partial = arena_printf(&x->arena, "%s/.pantera-export", x->folder);

    cli_folders_make(&x->m.cli->arena, path);
    FILE *file = fopen(partial, "w+e");
    const char *error = file ? content_write(x, e, file) : strerror(errno);
    if (file && (fclose(file) || (!error && rename(partial, path))))
        error = strerror(errno);
    if (error) {
        (void)unlink(partial);
        migration_fail(&x->m, "%s: %s", path, error);
    }
    return !error;
}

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

/* The policy may have changed since an earlier run, so this asks even about a file that is not downloaded.
 * HEAD does not count as a download, but only GET has the reason for a refusal. */
static bool policy_allows(struct export_run *x, const struct exported *e)
{
    struct question q = { .method = "HEAD", .url = e->url, .ours = true };

    if (ask(x->m.cli, &x->arena, q).status == 200)
        return true;
    q.method = NULL;
    q.header = "Range: bytes=0-0";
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

static void allowed_export(struct export_run *x, const struct exported *e)
{
    const char *path = arena_printf(&x->arena, "%s/%s", x->folder, e->path);

    if (!e->is_needed && export_list_has(x->since, e->path, e->sha256))
        x->earlier++;
    else if (file_has_sha256(path, e->sha256))
        x->present++;
    else if (file_write(x, e, path))
        x->written++;
    else
        return;
    json_t *entry = entry_new(x->since, e->path, e->sha256, e->is_needed ? "repeated" : "earlier");
    if (e->is_generated)
        json_object_set_new(entry, "generated", json_true());
    if (e->stored)
        json_object_set_new(entry, "published_ms", json_integer(e->time_ms));
    json_object_set_new(x->files, e->path, entry);
}

/* Prints the error and returns false if the export cannot have a file at this path. */
static bool path_is_usable(struct export_run *x, const char *path)
{
    if (strstr(arena_printf(&x->arena, "/%s/", path), "/../"))
        migration_fail(&x->m, "%s/%s: the path points outside the export folder", x->folder, path);
    else if (strcmp(path, EXPORT_LIST_NAME) == 0)
        migration_fail(&x->m, "%s/%s: the export needs this name for its list; download the file by itself",
                       x->folder, path);
    else
        return true;
    return false;
}

void file_export(struct export_run *x, struct exported e)
{
    if (e.text && !e.sha256)
        e.sha256 = text_sha256(&x->arena, e.text);
    if (path_is_usable(x, e.path))
        allowed_export(x, &e);
    arena_reset(&x->arena);
}

/* The policy comes first, so that the upstream is not asked about a name that it must not learn. */
static void batch_export(struct export_run *x, struct exported *files, size_t count)
{
    struct exported *allowed[BATCH_FILES];
    size_t allowed_count = 0;

    for (size_t i = 0; i < count; i++) {
        if (path_is_usable(x, files[i].path) && policy_allows(x, &files[i]))
            allowed[allowed_count++] = &files[i];
        arena_reset(&x->arena);
    }
    if (x->is_cache)
        takedowns_find(x, allowed, allowed_count);
    for (size_t i = 0; i < allowed_count; i++) {
        const struct exported *e = allowed[i];
        if (e->takedown) {
            export_withhold(x, e->path, e->takedown);
            x->taken_down++;
        } else {
            allowed_export(x, e);
        }
        arena_reset(&x->arena);
    }
}

void stored_files_export(struct export_run *x, struct exported *files, size_t count)
{
    for (size_t first = 0; first < count; first += BATCH_FILES)
        batch_export(x, files + first, count - first < BATCH_FILES ? count - first : BATCH_FILES);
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

    if (x->is_cache)
        outdated_files_remove(x);
    else
        outdated_files_mark(x);
    /* The other side still has the files and tags that have left the repository. */
    json_object_update_missing(x->files, x->since);
    json_object_update_missing(x->tags, x->since_tags);
    json_t *list = json_pack("{s:s, s:o, s:I, s:O, s:O}", "repository", x->repo, "name", folder_name(x),
                             "exported_ms", (json_int_t)x->exported_ms, "files", x->files, "tags", x->tags);
    const struct exported file = { .text = json_text(&x->arena, list) };
    if (strlen(file.text) <= MIB(EXPORT_LIST_MIB_MAX)) {
        (void)file_write(x, &file, path);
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
