/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera block import`: finds the OSV records of malware in an archive or a folder, and sends them
 * to the server in batches. An import that is repeated changes only what is new. */
#include <errno.h>
#include <fts.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "src/cli/cli.h"

/* Other writes wait while the leader stores a batch, so it is small. */
#define BATCH_BYTES KIB(32)

struct feed {
    struct cli *cli;
    struct buf file; /* of the archive's current member */
    json_t *batch;
    size_t batch_bytes;
    json_int_t records, added, removed, invalid;
    json_int_t foreign; /* the invalid entries of ecosystems that this server cannot serve */
    bool has_skipped;   /* something that should be blocked may not be */
    int code;
};

static bool is_json(const char *path)
{
    const char *dot = strrchr(path, '.');
    return dot && strcasecmp(dot, ".json") == 0;
}

static void batch_send(struct feed *f)
{
    if (f->code || !f->batch_bytes)
        return;
    json_t *answer =
        cli_must(f->cli, "POST", "/block-imports", json_pack("{s:O}", "records", f->batch), &f->code);
    f->added += json_integer_value(json_object_get(answer, "added"));
    f->removed += json_integer_value(json_object_get(answer, "removed"));
    f->invalid += json_integer_value(json_object_get(answer, "invalid"));
    json_decref(answer);
    json_array_clear(f->batch);
    f->batch_bytes = 0;
}

static void not_a_record(struct feed *f, const char *path, const json_error_t *error)
{
    char *shown = error->line > 0 && *error->text
                      ? arena_printf(&f->cli->arena, "%s (line %d: %s)", path, error->line, error->text)
                      : arena_strdup(&f->cli->arena, path);
    cli_tame(shown);
    cli_say("%s is not an OSV record", shown);
    f->invalid++;
    f->has_skipped = true;
}

/* The server only counts the entries that give no block, so this names their file. */
static void entries_check(struct feed *f, const char *path, const json_t *record)
{
    const json_t *subject;
    struct arena a;
    size_t i;

    arena_init(&a);
    const json_t *subjects = json_in(&a, format_osv_subjects(&a, record));
    bool complete = json_array_size(subjects) > 0;
    json_array_foreach (subjects, i, subject) {
        if (json_object_get(subject, "unknown_ecosystem"))
            f->foreign++;
        else if (!*json_get_text(subject, "package"))
            complete = false;
    }
    if (!complete) {
        char *shown = arena_strdup(&a, path);
        cli_tame(shown);
        cli_say("%s: an entry gives no block, because it names no package or no versions", shown);
        f->has_skipped = true;
    }
    arena_release(&a);
}

/* Most of a record is prose, which the server does not need. */
static void prose_remove(json_t *holder, const char *needed)
{
    json_t *kept = json_object_get(json_object_get(holder, "database_specific"), needed);

    if (kept)
        json_object_set_new(holder, "database_specific", json_pack("{s:O}", needed, kept));
    else
        json_object_del(holder, "database_specific");
}

/* Adds the record in f->file. Feeds also have records of vulnerabilities, and other JSON files. */
static void record_add(struct feed *f, const char *path)
{
    const char *text = f->file.length ? (const char *)f->file.data : "";
    size_t mark = typed_mark(text, f->file.length);
    json_error_t error = { 0 };
    json_t *record = json_read_foreign(text + mark, f->file.length - mark, 0, &error);
    buf_clear(&f->file);
    bool is_malware = format_osv_is_malware(record);
    if (!is_malware || !name_valid(json_get_text(record, "id"))) {
        if (!record || is_malware || strncmp(path_file_name(path), "MAL-", 4) == 0)
            not_a_record(f, path, &error);
        json_decref(record);
        return;
    }
    if (!json_is_string(json_object_get(record, "withdrawn")))
        entries_check(f, path, record);
    json_t *affected = json_object_get(record, "affected"), *item;
    size_t i;
    json_array_foreach (affected, i, item)
        prose_remove(item, "categories");
    prose_remove(record, "cwe_ids");
    json_t *needed = json_pack(
        "{s:s, s:O*, s:O*, s:O*, s:O*, s:O*}", "id", json_string_value(json_object_get(record, "id")),
        "withdrawn", json_object_get(record, "withdrawn"), "affected", affected, "modified",
        json_object_get(record, "modified"), "aliases", json_object_get(record, "aliases"),
        "database_specific", json_object_get(record, "database_specific"));
    json_decref(record);
    size_t size = json_dumpb(needed, NULL, 0, JSON_COMPACT);
    if (f->batch_bytes + size > BATCH_BYTES)
        batch_send(f);
    json_array_append_new(f->batch, needed);
    f->batch_bytes += size;
    f->records++;
}

static enum archive_step on_member(const struct archive_member *m, void *arg)
{
    const struct feed *f = arg;
    return f->code ? ARCHIVE_STOP : m->file && is_json(m->path) ? ARCHIVE_READ : ARCHIVE_SKIP;
}

static enum err on_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                        struct why *why)
{
    struct feed *f = arg;
    if (data)
        return buf_add(&f->file, data, size);
    record_add(f, m->path);
    return OK;
}

static void archive_import(struct feed *f, const char *source)
{
    static const struct archive_limits limits = { .members = 10000000,
                                                  .unpacked_bytes = 64ll << 30,
                                                  .any_time = true };
    bool remote = strstr(source, "://") != NULL;
    FILE *file = remote ? tmpfile() : fopen(source, "re");
    struct why why = { "" };
    if (!file) {
        cli_say("%s: %s", source, strerror(errno));
        f->code = CLI_USAGE;
        return;
    }
    if (remote)
        f->code = cli_transfer(f->cli, (struct cli_request){ .method = "GET", .url = source, .to = file });
    struct archive_visit visit = { on_member, on_data, f };
    enum err e = f->code ? OK : archive_walk(fileno(file), ARCHIVE_ZIP | ARCHIVE_TAR, &limits, &visit, &why);
    if (e) {
        cli_say("%s: %s", source, why_text(&why, e));
        f->code = CLI_FAILED;
    }
    fclose(file);
}

static void file_import(struct feed *f, const char *path)
{
    FILE *file = fopen(path, "re");
    char piece[4096];
    size_t size;
    if (!file) {
        cli_say("%s: %s", path, strerror(errno));
        f->code = CLI_FAILED;
        return;
    }
    while ((size = fread(piece, 1, sizeof piece, file)) > 0 && !buf_add(&f->file, piece, size))
        ;
    fclose(file);
    record_add(f, path);
}

static void folder_import(struct feed *f, char *folder)
{
    FTS *tree = fts_open((char *[]){ folder, NULL }, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    check(tree != NULL);
    for (const FTSENT *entry; !f->code && (entry = fts_read(tree));) {
        if (entry->fts_info == FTS_F && is_json(entry->fts_name)) {
            file_import(f, entry->fts_path);
        } else if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS) {
            cli_say("%s: %s", entry->fts_path, strerror(entry->fts_errno));
            f->code = CLI_FAILED;
        }
    }
    fts_close(tree);
}

int cli_block_import(struct cli *cli, int argc, char **argv)
{
    struct feed f = { .cli = cli, .batch = json_in(&cli->arena, json_array()) };
    struct stat st;
    cli->lenient = true;
    buf_init(&f.file, MIB(16));
    bool exists = stat(argv[0], &st) == 0;
    if (exists && S_ISDIR(st.st_mode))
        folder_import(&f, argv[0]);
    else if (exists && is_json(argv[0]))
        file_import(&f, argv[0]);
    else
        archive_import(&f, argv[0]);
    batch_send(&f);
    buf_free(&f.file);
    if (f.code)
        return f.code;
    if (!f.records) {
        cli_say("%s has no records of malicious packages, such as MAL-*.json", argv[0]);
        return CLI_FAILED;
    }
    if (f.foreign)
        cli_say("warning: %lld entries gave no block, because their ecosystem has no format here",
                (long long)f.foreign);
    cli_show(cli,
             json_pack("[{s:I, s:I, s:I, s:I}]", "records", f.records, "added", f.added, "removed", f.removed,
                       "invalid", f.invalid),
             (const char *const[]){ "RECORDS:records", "BLOCKS ADDED:added", "REMOVED:removed",
                                    "INVALID:invalid", NULL });
    if (!f.has_skipped && f.invalid <= f.foreign)
        return CLI_OK;
    cli_say("the import is incomplete; all valid entries were applied");
    return CLI_FAILED;
}
