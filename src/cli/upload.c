/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera file upload`: works out where each file goes, and then uploads one after the other. Nothing is
 * uploaded unless the whole command line has exactly one meaning.
 *
 * The last argument can be the target or one more file to upload, and last_word_read decides which. plan_make
 * then lists every file with its path in the repository, and file_upload sends each. */
#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/cli/cli.h"
#include "src/cli/import/import.h"

enum { PROGRESS_INTERVAL_MS = 100 };

struct upload_plan {
    struct cli *cli;
    const char *repository;
    json_t *sources; /* {path in the repository: index in `files`}, in the order of the uploads */
    char **files;    /* on this machine; their names need not be UTF-8 */
    size_t count;
    unsigned skipped; /* entries of folders that cannot be uploaded; each has been named */
};

/* --- the target --- */

static bool ends_with_slash(const char *path)
{
    return *path && path[strlen(path) - 1] == '/';
}

static bool are_in_same_folder(const char *a, const char *b)
{
    size_t length = (size_t)(basename(a) - a);

    return length == (size_t)(basename(b) - b) && strncmp(a, b, length) == 0;
}

enum last_word { LAST_IS_SOURCE, LAST_IS_TARGET, LAST_IS_AMBIGUOUS };

/* Without permission to read, the answer is yes, because that is the careful one. */
static bool may_be_stored(const struct upload_plan *plan, const char *path)
{
    struct cli *cli = plan->cli;
    const char *query =
        arena_printf(&cli->arena, "/artifact?path=%s", percent_encode(&cli->arena, path, true));
    int status;

    json_decref(cli_call(cli, "GET", cli_path(cli, "repositories", plan->repository, query), NULL, &status));
    return status != 404;
}

/* Scripts name the target after the files, where a shell's wildcard puts another file. */
static enum last_word last_word_read(const struct upload_plan *plan, int count, char **words)
{
    const char *first = words[0], *last = words[count - 1];
    struct stat first_stat, last_stat;

    if (count == 1)
        return LAST_IS_SOURCE;
    if (strcmp(first, "-") == 0)
        return LAST_IS_TARGET;
    if (stat(last, &last_stat) != 0) /* It can also be a mistyped file, or a wildcard without a match. */
        return (count == 2 && !strchr(last, '*')) || ends_with_slash(last) ? LAST_IS_TARGET : LAST_IS_SOURCE;
    if (count > 2 || stat(first, &first_stat) != 0 || S_ISDIR(first_stat.st_mode))
        return ends_with_slash(last) && !ends_with_slash(first) ? LAST_IS_AMBIGUOUS : LAST_IS_SOURCE;
    if (ends_with_slash(last) || strcmp(first, last) == 0)
        return LAST_IS_TARGET;
    /* Two neighbours usually come from a wildcard. But if the repository has a file with that name, a script
     * may mean to replace it, and the local one is stale. */
    bool are_neighbours = S_ISREG(last_stat.st_mode) && are_in_same_folder(first, last);
    return are_neighbours && !may_be_stored(plan, last) ? LAST_IS_SOURCE : LAST_IS_AMBIGUOUS;
}

/* --- the plan --- */

static bool file_add(struct upload_plan *plan, const char *file, const char *path)
{
    struct arena *a = &plan->cli->arena;
    const json_t *earlier = json_object_get(plan->sources, path);

    plan->files = arena_grow(a, plan->files, plan->count, sizeof *plan->files);
    if (earlier) {
        cli_say_tamed("%s and %s would both be stored as %s; upload their folders instead, or use --to",
                      plan->files[json_integer_value(earlier)], file, path);
        return false;
    }
    if (json_object_set_new(plan->sources, path, json_integer((json_int_t)plan->count)) != 0) {
        cli_say_tamed("the name of %s is not UTF-8; give it another one with --to", file);
        return false;
    }
    plan->files[plan->count++] = arena_strdup(a, file);
    return true;
}

/* A folder's .git or .env is rarely meant to be published. */
static bool is_hidden(const char *path)
{
    return *path == '.' || strstr(path, "/.") != NULL;
}

/* `prefix` is empty, or ends with a slash. */
static bool folder_add(struct upload_plan *plan, const char *folder, const char *prefix)
{
    struct arena *a = &plan->cli->arena;
    const char *root = ends_with_slash(folder) ? folder : arena_printf(a, "%s/", folder);
    struct import_source *source = import_dir_open(arena_printf(a, "%s.", root)); /* it can be a link */
    struct import_item item = { 0 };
    bool is_good = source != NULL;
    const char *first_hidden = NULL;
    unsigned hidden = 0;

    while (is_good && source->next(source, &item)) {
        const char *file = arena_printf(a, "%s%s", root, item.path);
        if (!is_hidden(item.path))
            is_good = file_add(plan, file, arena_printf(a, "%s%s", prefix, item.path));
        else if (hidden++ == 0)
            first_hidden = file;
        import_item_free(&item);
    }
    if (hidden)
        cli_say_tamed(
            "hidden files are uploaded only if you name them, so %s was left out (hidden files in total: %u)",
            first_hidden, hidden);
    if (source) {
        plan->skipped += source->skipped + source->failed;
        source->close(source);
    }
    return is_good;
}

/* The last part of a path, or "" if that is no name, as in "." and "..". */
static const char *name_of(struct arena *a, const char *source)
{
    char *path = arena_strdup(a, source);

    while (ends_with_slash(path))
        path[strlen(path) - 1] = '\0';
    const char *name = basename(path);
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ? "" : name;
}

/* A target that is empty or ends with a slash is a folder. Any other is the source's new name. */
static bool source_add(struct upload_plan *plan, const char *source, const char *target)
{
    struct arena *a = &plan->cli->arena;
    bool keeps_name = !*target || ends_with_slash(target);
    const char *path = keeps_name ? arena_printf(a, "%s%s", target, name_of(a, source)) : target;
    struct stat st = { 0 };

    if (strcmp(source, "-") != 0 && stat(source, &st) != 0) {
        cli_say("%s: %s", source, strerror(errno));
        return false;
    }
    if (!S_ISDIR(st.st_mode))
        return file_add(plan, source, path);
    return folder_add(plan, source, !*path || ends_with_slash(path) ? path : arena_printf(a, "%s/", path));
}

/* False: the error was printed. */
static bool plan_make(struct upload_plan *plan, int count, char **words)
{
    const char *target = cli_option(plan->cli, "to");
    enum last_word last = target ? LAST_IS_SOURCE : last_word_read(plan, count, words);

    if (last == LAST_IS_AMBIGUOUS) {
        cli_say("'%s' exists on this machine, so it could be the target or something to upload. Name the "
                "target with --to, or use `--to /` to upload it too",
                words[count - 1]);
        return false;
    }
    if (last == LAST_IS_TARGET)
        target = words[--count];
    if (!target || strcmp(target, "/") == 0)
        target = "";
    if (count > 1 && *target && !ends_with_slash(target))
        target = arena_printf(&plan->cli->arena, "%s/", target);
    for (int i = 0; i < count; i++)
        if (!source_add(plan, words[i], target))
            return false;
    if (plan->count == 0)
        cli_say("there are no files to upload");
    return plan->count > 0;
}

/* --- uploading --- */

struct transfer {
    struct cli_request request;
    const char *label; /* "app.zip (2 of 5)" */
    off_t size;        /* 0: unknown */
    uint64_t sent, drawn_ms;
};

static void progress_draw(struct cli_request *request, size_t bytes)
{
    struct transfer *transfer = container_of(request, struct transfer, request);
    struct arena a;

    transfer->sent += bytes;
    if (clock_mono_ms() < transfer->drawn_ms + PROGRESS_INTERVAL_MS || !isatty(STDERR_FILENO))
        return;
    transfer->drawn_ms = clock_mono_ms();
    arena_init(&a);
    (void)fprintf(stderr, "\033[K%s: %s", transfer->label, cli_size_text(&a, (double)transfer->sent));
    if (transfer->size)
        (void)fprintf(stderr, " of %s", cli_size_text(&a, (double)transfer->size));
    (void)fputc('\r', stderr);
    arena_release(&a);
}

/* Leaves the response in cli->result. */
static int file_upload(const struct upload_plan *plan, size_t index, const char *path)
{
    struct cli *cli = plan->cli;
    struct arena *a = &cli->arena;
    const char *file = plan->files[index];
    FILE *from = strcmp(file, "-") == 0 ? stdin : fopen(file, "re");
    struct stat st;

    if (!from) {
        cli_say_tamed("%s: %s", file, strerror(errno));
        return CLI_USAGE;
    }
    char *label = arena_printf(a, "%.40s (%zu of %zu)", basename(file), index + 1, plan->count);
    const char *query = arena_printf(a, "/artifact?path=%s", percent_encode(a, path, true));
    struct transfer transfer = { .request = { .method = "PUT",
                                              .path = cli_path(cli, "repositories", plan->repository, query),
                                              .from = from,
                                              .on_sent = progress_draw,
                                              .quiet = true },
                                 .label = label,
                                 .size = fstat(fileno(from), &st) == 0 ? st.st_size : 0,
                                 .drawn_ms = clock_mono_ms() };
    uint64_t started_ms = transfer.drawn_ms;

    cli_tame(label);
    cli->result = json_in(a, cli_send(cli, &transfer.request));
    (void)fclose(from);
    if (transfer.drawn_ms != started_ms)
        (void)fputs("\033[K", stderr);
    cli_warn(cli, transfer.request.warnings);
    int code = cli_report(cli, &transfer.request, cli->result);
    if (json_string_at(cli->result, "omitted"))
        cli_say_tamed("warning: %s was stored without %s", file, json_get_text(cli->result, "omitted"));
    json_object_set_new(cli->result, "path", json_string(path));
    if (code == CLI_OK)
        cli_done(cli, "Uploaded %s (%s) to '%s'%s.", from == stdin ? "standard input" : file,
                 cli_size_text(a, (double)transfer.sent), plan->repository,
                 strcmp(path, basename(file)) == 0 ? "" : arena_printf(a, " as %s", path));
    else if (plan->count > 1)
        cli_say_tamed("%s was not uploaded", file);
    return code;
}

int cli_file_upload(struct cli *cli, int argc, char **argv)
{
    struct upload_plan plan = { cli, argv[0], .sources = json_in(&cli->arena, json_object()) };
    json_t *uploaded = json_in(&cli->arena, json_array()), *index;
    const char *path;
    int code = CLI_OK;

    if (!plan_make(&plan, argc - 1, argv + 1))
        return CLI_USAGE;
    json_object_foreach (plan.sources, path, index) {
        int result = file_upload(&plan, (size_t)json_integer_value(index), path);
        if (result == CLI_OK)
            json_array_append(uploaded, cli->result ? cli->result : json_null());
        else
            code = result;
        if (result == CLI_SIGN_IN || result == CLI_NOT_FOUND || result == CLI_UNAVAILABLE)
            break; /* the other files would fail in the same way */
    }
    if (plan.count == 1 && !plan.skipped)
        return code;
    cli->result = json_in(&cli->arena, json_pack("{s:O}", "files", uploaded));
    if (code == CLI_OK && !plan.skipped) {
        cli_done(cli, "Uploaded %zu files.", plan.count);
        return CLI_OK;
    }
    cli_say("uploaded %zu of %zu files", json_array_size(uploaded), plan.count + plan.skipped);
    return code == CLI_OK ? CLI_FAILED : code;
}
