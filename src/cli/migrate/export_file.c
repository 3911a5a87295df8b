/* SPDX-License-Identifier: Apache-2.0 */
/* Writes one file of an export, and lists it. A file gets its name only when it has the right digest, and a
 * second run keeps the files that are right. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/text.h"
#include "src/cli/migrate/export.h"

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
    else
        (void)fputs(e->text, file);
    if (r.status != 200)
        return answer_error(&x->arena, &r);
    if (fflush(file) || ferror(file) || fseek(file, 0, SEEK_SET) || !file_sha256_read(file, hex))
        return "cannot write the file; is the disk full?";
    if (e->sha256 && strcmp(hex, e->sha256) != 0)
        return "the download does not match the listed digest";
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
    char *text = arena_printf(&x->arena, "%s was left out: %s", name, reason);

    cli_tame(text);
    cli_say("%s", text);
    x->withheld++;
}

/* The policy may have changed since an earlier run, so this asks even about a file that is not downloaded. */
static bool policy_allows(struct export_run *x, const struct exported *e, const char *path)
{
    if (!x->is_cache || e->is_generated || e->text)
        return true;
    struct answer r = ask(x->m.cli, &x->arena,
                          (struct question){ .url = e->url, .ours = true, .header = "Range: bytes=0-0" });
    if (r.status == 200 || r.status == 206 || r.status == 416) /* An empty file has no first byte. */
        return true;
    bool is_hidden = r.status == 404 && !e->sha256; /* The tree has no digests for such a file. */
    if (r.status == 403 || is_hidden) {
        export_withhold(x, e->path,
                        is_hidden ? "the group does not take this name from a proxy"
                                  : answer_error(&x->arena, &r));
        if (json_object_del(x->previous, e->path) == 0)
            (void)unlink(path);
    } else {
        migration_fail(&x->m, "%s: %s", path, answer_error(&x->arena, &r));
    }
    return false;
}

static void allowed_export(struct export_run *x, const struct exported *e, const char *path)
{
    bool is_earlier = !e->is_needed && export_list_has(x->since, e->path, e->sha256);

    if (is_earlier)
        x->earlier++;
    else if (file_has_sha256(path, e->sha256))
        x->present++;
    else if (file_write(x, e, path))
        x->written++;
    else
        return;
    json_object_set_new(x->files, e->path,
                        json_pack("{s:s, s:o*, s:o*}", "sha256", e->sha256, "earlier",
                                  is_earlier ? json_true() : NULL, "generated",
                                  e->is_generated ? json_true() : NULL));
    if (e->url && !e->is_generated)
        json_object_set_new(json_object_get(x->files, e->path), "published_ms", json_integer(e->time_ms));
}

void file_export(struct export_run *x, struct exported e)
{
    const char *path = arena_printf(&x->arena, "%s/%s", x->folder, e.path);

    if (e.text && !e.sha256)
        e.sha256 = text_sha256(&x->arena, e.text);
    if (strstr(arena_printf(&x->arena, "/%s/", e.path), "/../"))
        migration_fail(&x->m, "%s: the path points outside the export folder", path);
    else if (strcmp(e.path, EXPORT_LIST_NAME) == 0)
        migration_fail(&x->m, "%s: the export needs this name for its list; download the file by itself",
                       path);
    else if (policy_allows(x, &e, path))
        allowed_export(x, &e, path);
    arena_reset(&x->arena);
}

bool export_folder_claim(struct export_run *x)
{
    if (access(arena_printf(&x->m.cli->arena, "%s/" EXPORT_LIST_NAME, x->folder), F_OK) != 0)
        return true;
    const json_t *list = export_list_read(x->m.cli, x->folder);
    if (strcmp(json_get_text(list, "repository"), x->repo) != 0) {
        cli_say("%s contains another export; choose a new folder", x->folder);
        return false;
    }
    x->previous = json_object_get(list, "files");
    return true;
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

/* The other side still has the files that have left the repository. */
static void earlier_files_add(struct export_run *x)
{
    const char *path;
    json_t *entry;

    json_object_foreach (x->since, path, entry)
        json_object_set_new(entry, "earlier", json_true());
    json_object_update_missing(x->files, x->since);
}

void export_list_write(struct export_run *x)
{
    const char *path = arena_printf(&x->arena, "%s/" EXPORT_LIST_NAME, x->folder);

    outdated_files_remove(x);
    earlier_files_add(x);
    struct exported list = { .text = json_text(&x->arena, json_pack("{s:s, s:O}", "repository", x->repo,
                                                                    "files", x->files)) };
    if (!file_has_sha256(path, text_sha256(&x->arena, list.text)))
        (void)file_write(x, &list, path);
}
