/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera advisory import` and `pantera block import`: finds the OSV records in an archive or a folder, and
 * sends them to the server in batches. An import that is repeated changes only what is new. */
#include <errno.h>
#include <fts.h>
#include <libgen.h>
#include <string.h>
#include <sys/stat.h>

#include "pantera/archive.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/base/url_mask.h"
#include "pantera/base/url_token.h"
#include "pantera/format/osv.h"
#include "src/cli/cli.h"

struct feed {
    struct cli *cli;
    const char *source; /* NULL: only malware counts, which servers of every release take */
    struct buf file;    /* of the archive's current member */
    json_t *batch;
    size_t batch_bytes;
    json_int_t records, stored, withdrawn, added, removed, invalid;
    json_int_t foreign; /* the invalid entries of ecosystems that this server cannot serve */
    bool has_skipped;   /* something that should be blocked may not be */
    int code;
};

static void batch_send(struct feed *f)
{
    if (f->code || !f->batch_bytes)
        return;
    json_t *answer = cli_must(f->cli, "POST", f->source ? "/advisory-imports" : "/block-imports",
                              json_pack("{s:O, s:s*}", "records", f->batch, "source", f->source), &f->code);
    f->stored += json_integer_value(json_object_get(answer, "stored"));
    f->withdrawn += json_integer_value(json_object_get(answer, "withdrawn"));
    f->added += json_integer_value(json_object_get(answer, "added"));
    f->removed += json_integer_value(json_object_get(answer, "removed"));
    f->invalid += json_integer_value(json_object_get(answer, "invalid"));
    json_decref(answer);
    json_array_clear(f->batch);
    f->batch_bytes = 0;
}

/* Most of a record is prose, which the server does not need. */
static void batch_add(struct feed *f, const struct osv_reading *reading)
{
    size_t size = json_dumpb(reading->shortened, NULL, 0, JSON_COMPACT);

    if (f->batch_bytes + size > OSV_BATCH_BYTES)
        batch_send(f);
    json_array_append(f->batch, reading->shortened);
    f->batch_bytes += size;
    f->records++;
    f->foreign += reading->foreign;
}

/* Adds the record in f->file. The server knows no files, so this names those that have a problem. */
static void record_add(struct feed *f, const char *path)
{
    struct arena a;

    arena_init(&a);
    struct osv_reading reading =
        osv_record_read(&a, path, f->file.length ? f->file.data : "", f->file.length);
    bool is_wanted = f->source || reading.is_malware || !reading.shortened;
    buf_clear(&f->file);
    if (is_wanted && reading.problem) {
        char *shown = arena_printf(&a, "%s: %s", path, reading.problem);
        cli_tame(shown);
        cli_say("%s", shown);
        f->invalid += !reading.result || !reading.is_malware; /* the server counts the entries of malware */
        f->has_skipped = true;
    }
    if (is_wanted && reading.warning) {
        char *shown = arena_printf(&a, "warning: %s has %s", path, reading.warning);
        cli_tame(shown);
        cli_say("%s", shown);
    }
    if (is_wanted && reading.result)
        batch_add(f, &reading);
    arena_release(&a);
}

static enum archive_step on_member(const struct archive_member *m, void *arg)
{
    const struct feed *f = arg;
    return f->code ? ARCHIVE_STOP : m->file && osv_is_record_file(m->path) ? ARCHIVE_READ : ARCHIVE_SKIP;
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
    bool remote = url_after_scheme(source) != NULL;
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
        if (entry->fts_info == FTS_F && osv_is_record_file(entry->fts_name)) {
            file_import(f, entry->fts_path);
        } else if (entry->fts_info == FTS_DNR || entry->fts_info == FTS_ERR || entry->fts_info == FTS_NS) {
            cli_say("%s: %s", entry->fts_path, strerror(entry->fts_errno));
            f->code = CLI_FAILED;
        }
    }
    fts_close(tree);
}

static void counts_show(const struct feed *f)
{
    static const char *const of_blocks[] = { "RECORDS:records", "BLOCKS ADDED:added", "REMOVED:removed",
                                             "INVALID:invalid", NULL };
    static const char *const of_all[] = { "RECORDS:records",
                                          "NEW OR CHANGED:stored",
                                          "WITHDRAWN:withdrawn",
                                          "BLOCKS ADDED:added",
                                          "REMOVED:removed",
                                          "INVALID:invalid",
                                          NULL };
    json_t *counts = json_pack("{s:I, s:I, s:I, s:I}", "records", f->records, "added", f->added, "removed",
                               f->removed, "invalid", f->invalid);

    if (f->source)
        json_object_update_new(counts,
                               json_pack("{s:I, s:I}", "stored", f->stored, "withdrawn", f->withdrawn));
    cli_show(f->cli, json_pack("[o]", counts), f->source ? of_all : of_blocks);
}

static int feed_import(struct cli *cli, char *place, const char *source)
{
    struct feed f = { .cli = cli, .source = source, .batch = json_in(&cli->arena, json_array()) };
    struct stat st;
    buf_init(&f.file, OSV_FILE_MOST);
    bool exists = stat(place, &st) == 0;
    if (exists && S_ISDIR(st.st_mode))
        folder_import(&f, place);
    else if (exists && osv_is_record_file(place))
        file_import(&f, place);
    else
        archive_import(&f, place);
    batch_send(&f);
    buf_free(&f.file);
    if (f.code)
        return f.code;
    if (!f.records) {
        cli_say("%s contains no %s", place,
                source ? "OSV records" : "records of malicious packages, such as MAL-*.json");
        return CLI_FAILED;
    }
    if (f.foreign)
        cli_say("warning: skipped %lld entries because their ecosystem is not supported",
                (long long)f.foreign);
    counts_show(&f);
    if (!f.has_skipped && f.invalid <= f.foreign)
        return CLI_OK;
    cli_say("the import is incomplete; all valid entries were applied");
    return CLI_FAILED;
}

int cli_block_import(struct cli *cli, int argc, char **argv)
{
    int code = feed_import(cli, argv[0], NULL);

    if (code != CLI_OK && (text_has_suffix(argv[0], ".csv") || text_has_suffix(argv[0], ".txt")))
        cli_say(
            "this command takes OSV records; for a list of packages, use `pantera block add --from FILE`");
    return code;
}

/* Every reader of a finding sees its source, so the name has no secrets, query or local folders. */
static const char *source_name(struct arena *a, const char *place)
{
    if (!url_after_scheme(place))
        return basename(arena_strdup(a, place));
    const char *url = url_without_credentials(a, place, NULL);
    return url_tokens_hide(a, arena_strndup(a, url, strcspn(url, "?#")), url);
}

int cli_advisory_import(struct cli *cli, int argc, char **argv)
{
    const char *source = cli_option(cli, "source");

    source = source ? source : source_name(&cli->arena, argv[0]);
    return feed_import(cli, argv[0], utf8_valid(source, strlen(source)) ? source : "import");
}
