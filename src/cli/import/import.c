/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera import DIR|URL REPOSITORY[/FOLDER]`: uploads all files below a folder or an HTML listing
 * to /.import. The user can interrupt it and run it again at any time. docs/reference/import.md. */
#include "src/cli/import/import.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/export_names.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/base/url.h"
#include "pantera/format.h"
#include "pantera/format/clients.h"
#include "src/cli/migrate/images.h"
#include "src/cli/migrate/export_intake.h"

enum { DOWNLOAD_JOBS = 8, TICK_MS = 100 };

/* --- the target --- */

/* Without --repo-url and PANTERA_REPO_URL: port 8080 if the management API is on 8086, otherwise
 * the same URL. */
const char *import_repo_url(struct cli *cli)
{
    const char *set = cli_option(cli, "repo-url"), *port;
    if (!set)
        set = getenv("PANTERA_REPO_URL");
    if (!set || !*set) {
        size_t n = strlen(cli->url);
        port = n > 5 ? cli->url + n - 5 : "";
        return strcmp(port, ":8086") == 0 ? arena_printf(&cli->arena, "%.*s:8080", (int)(n - 5), cli->url)
                                          : cli->url;
    }
    size_t n = strlen(set);
    while (n && set[n - 1] == '/')
        n--;
    return arena_strndup(&cli->arena, set, n);
}

/* The repository's type: from --type, otherwise from its configuration. If the user may not read
 * that, "file". */
static int type_of(struct cli *cli, struct import *im)
{
    int status;
    im->type = cli_option(cli, "type");
    if (im->type)
        return CLI_OK;
    const char *path = arena_printf(&cli->arena, "/repositories/%s", cli_escape(cli, im->repo));
    json_t *answer = cli_call(cli, "GET", path, NULL, &status);
    const char *type = json_string_value(json_object_get(json_object_get(answer, "repo"), "type"));
    im->type = type ? arena_strdup(&cli->arena, type) : "file";
    json_decref(answer);
    if (status == 404)
        cli_say("repository '%s' not found", im->repo);
    return !status ? CLI_UNAVAILABLE : status == 404 ? CLI_NOT_FOUND : CLI_OK;
}

/* For a format without an import, the server stores the files, but no index lists them. */
static void type_warn(const char *type)
{
    const struct format *format = format_find(type);

    if (format && !format->import && format->clients->no_copy)
        cli_say("warning: clients will not be able to find these files: %s", format->clients->no_copy);
}

static bool target_of(struct cli *cli, const char *word, struct import *im)
{
    size_t n = strcspn(word, "/"), end = strlen(word);
    while (end > n && word[end - 1] == '/')
        end--;
    im->repo = arena_strndup(&cli->arena, word, n);
    im->folder = end > n ? arena_strndup(&cli->arena, word + n + 1, end - n - 1) : "";
    if (name_valid(im->repo))
        return true;
    cli_say("'%s' is not a valid repository name", im->repo);
    return false;
}

static bool jobs_of(struct cli *cli, struct import *im)
{
    const char *text = cli_option(cli, "jobs");
    char *end;
    long n = text ? strtol(text, &end, 10) : DOWNLOAD_JOBS;
    if (n < 1 || n > IMPORT_JOBS || (text && *end)) {
        cli_say("--jobs must be a number from 1 to %d", IMPORT_JOBS);
        return false;
    }
    im->job_count = (unsigned)n;
    return true;
}

static bool rate_of(struct cli *cli, struct import *im)
{
    const char *text = cli_option(cli, "rate");
    if (!text || (typed_size(text, &im->rate) == TYPED_GOOD && im->rate >= 1000))
        return true;
    cli_say("--rate must be at least 1kB (per second); for example, 20MB");
    return false;
}

/* --- the source --- */

void import_list_add(struct import_list *list, struct arena *a, struct import_item item, int64_t size)
{
    list->items = arena_grow(a, list->items, list->count, sizeof item);
    item.path = strdup(item.path);
    item.from = strdup(item.from);
    check(item.path && item.from);
    list->items[list->count++] = item;
    list->source.files++;
    list->source.bytes += size;
}

static bool list_next(struct import_source *source, struct import_item *ret)
{
    struct import_list *list = container_of(source, struct import_list, source);
    if (list->at == list->count)
        return false;
    *ret = list->items[list->at++];
    return true;
}

void import_list_run(struct import *im, struct import_list *list)
{
    list->source.next = list_next;
    if (list->count)
        import_run(im, &list->source);
}

const char *import_source_authorization(struct cli *cli, const char *user)
{
    const char *token = getenv("PANTERA_SOURCE_TOKEN"), *pass = getenv("PANTERA_SOURCE_PASS");
    if (user) {
        const char *both = arena_printf(&cli->arena, "%s:%s", user, pass ? pass : "");
        return arena_printf(&cli->arena, "Authorization: Basic %s",
                            base64_encode(&cli->arena, both, strlen(both)));
    }
    return token && *token ? arena_printf(&cli->arena, "Authorization: Bearer %s", token) : NULL;
}

/* Credentials for the source. Sends the session's token only if the source is the same server. */
static const char *authorization_of(struct cli *cli, const struct import *im, const char *url)
{
    const char *given = import_source_authorization(cli, cli_option(cli, "source-user"));
    size_t n = strlen(im->repo_url);
    if (!given && strncmp(url, im->repo_url, n) == 0 && url[n] == '/')
        return arena_printf(&cli->arena, "Authorization: Bearer %s", cli->token);
    return given;
}

static struct import_source *source_of(struct cli *cli, struct import *im, const char *word)
{
    if (!url_is_web(word))
        return import_dir_open(word);
    im->source_authorization = authorization_of(cli, im, word);
    return import_url_open(cli, word, im->source_authorization);
}

/* --- the run --- */

static void on_tick(uv_timer_t *timer)
{
    struct import *im = timer->data;
    uint64_t now = clock_mono_ms();
    int64_t share = im->rate * TICK_MS / 1000;
    im->allowance = im->allowance > 0 ? share : im->allowance + share;
    for (unsigned i = 0; i < im->job_count; i++) {
        /* Each tick begins with another job, so that no download waits until it times out. */
        struct import_job *job = &im->jobs[(i + now / TICK_MS) % im->job_count];
        if (job->step == JOB_FETCH && job->paused && im->allowance > 0) {
            job->paused = false;
            client_resume(&job->request);
        }
        if (job->step == JOB_WAIT && job->due_ms <= now && !im->sign_in && !im->stop)
            import_job_again(job);
    }
    import_draw(im, false);
}

static unsigned count_of(const struct import *im, bool running)
{
    unsigned n = 0;
    for (unsigned i = 0; i < im->job_count; i++)
        n += running ? import_job_running(&im->jobs[i]) : im->jobs[i].step != JOB_IDLE;
    return n;
}

/* Files that need their package wait in im->late, until all others have been uploaded. */
static bool item_next(struct import *im, struct import_item *ret)
{
    const struct format *format = im->type ? format_find(im->type) : NULL;
    const char *ending = format ? format->clients->imported_last : NULL;

    if (im->takes_late) {
        if (im->late_count == 0)
            return false;
        *ret = im->late[--im->late_count];
        return true;
    }
    while (im->source->next(im->source, ret)) {
        if (im->intake && !ret->is_blob && !export_intake_file_take(im->intake, ret)) {
            import_item_free(ret);
            continue;
        }
        if (!ending || !text_has_suffix(ret->path, ending))
            return true;
        im->late = arena_grow(&im->cli->arena, im->late, im->late_count, sizeof *ret);
        im->late[im->late_count++] = *ret;
        *ret = (struct import_item){ .path = NULL };
    }
    return false;
}

/* Gives every idle job an artifact. False: the source has no more. */
static bool fill(struct import *im)
{
    for (unsigned i = 0; i < im->job_count && !im->stop && !im->sign_in; i++)
        while (im->jobs[i].step == JOB_IDLE && !im->stop && !im->sign_in) {
            struct import_item item = { .path = NULL };
            if (!item_next(im, &item))
                return false;
            import_job_start(&im->jobs[i], &item);
        }
    return true;
}

/* Counts the jobs that wait for another attempt as failed. */
static void give_up(struct import *im)
{
    for (unsigned i = 0; i < im->job_count; i++)
        if (im->jobs[i].step == JOB_WAIT)
            import_job_give_up(&im->jobs[i]);
}

static void rest_count(struct import *im)
{
    struct import_item item = { .path = NULL };
    im->source->stopped = true;
    for (; item_next(im, &item); import_item_free(&item))
        im->not_tried[IMPORT_FILES]++;
    if (!im->takes_late)
        im->not_tried[IMPORT_FOLDERS] += im->source->unlisted;
}

static void run(struct import *im)
{
    struct cli *cli = im->cli;
    bool more = true;
    for (;;) {
        im->wake = false;
        if (im->sign_in && !count_of(im, true)) {
            im->stop = im->stop ? im->stop : cli_sign_in(cli);
            im->sign_in = false;
        }
        if (im->stop && !count_of(im, true))
            give_up(im);
        if (more && !im->stop && !im->sign_in)
            more = fill(im);
        if (!count_of(im, false) && (!more || im->stop))
            break;
        if (!im->wake)
            loop_run_until(&cli->loop, &im->wake);
    }
    if (more)
        rest_count(im);
}

static void on_closed(uv_handle_t *handle)
{
    *(volatile bool *)handle->data = true;
}

void import_run(struct import *im, struct import_source *source)
{
    uv_timer_t timer;
    volatile bool closed = false;
    im->source = source;
    im->files_before = im->created + im->present + im->failed;
    im->bytes_before = im->bytes;
    uv_timer_init(&im->cli->loop.uv, &timer);
    timer.data = im;
    uv_timer_start(&timer, on_tick, TICK_MS, TICK_MS);
    run(im);
    im->takes_late = true;
    if (im->late_count > 0)
        run(im);
    im->takes_late = false;
    timer.data = (void *)(uintptr_t)&closed;
    uv_close((uv_handle_t *)&timer, on_closed);
    loop_run_until(&im->cli->loop, &closed);
    im->source = NULL;
}

struct import *import_new(struct cli *cli)
{
    struct import *im = calloc(1, sizeof *im);
    check(im != NULL);
    im->cli = cli;
    im->folder = "";
    im->overwrite = cli_option(cli, "overwrite") != NULL;
    im->includes_purged = cli_option(cli, "include-purged") != NULL;
    im->repo_url = import_repo_url(cli);
    im->terminal = isatty(STDERR_FILENO) && !cli->json;
    im->began_ms = clock_mono_ms();
    for (unsigned i = 0; i < IMPORT_JOBS; i++)
        im->jobs[i].im = im;
    if (!jobs_of(cli, im) || !rate_of(cli, im)) {
        free(im);
        return NULL;
    }
    work_pool_start(0);
    return im;
}

void import_free(struct import *im)
{
    work_pool_stop();
    free(im);
}

/* What a listing hides are files. A folder's links and devices have no content, so they only get warnings. */
static int exit_code_of(const struct import *im, const struct import_source *source)
{
    bool lacks_files = source->remote && im->skipped && !cli_option(im->cli, "allow-skipped");
    if (lacks_files)
        cli_say("The import is incomplete. If you do not need what was skipped, add --allow-skipped.");
    if (im->stop)
        return im->stop;
    return im->failed || lacks_files ? CLI_FAILED : CLI_OK;
}

int cli_import(struct cli *cli, int argc, char **argv)
{
    struct import *im = import_new(cli);
    struct import_source *source = NULL;
    if (!im)
        return CLI_USAGE;
    int code = target_of(cli, argv[1], im) ? type_of(cli, im) : CLI_USAGE;
    if (code == CLI_OK)
        type_warn(im->type);
    if (!code && !(source = source_of(cli, im, argv[0])))
        code = CLI_USAGE;
    if (!code && !source->remote && !export_intake_begin(im, argv[0]))
        code = CLI_FAILED;
    if (!code) {
        const char *local_origin = im->intake ? IMPORT_ORIGIN_EXPORT : "folder";
        im->origin = source->remote ? argv[0] : local_origin;
        /* No other server must be spared, and uploads that arrive together share a commit. */
        if (!source->remote && !cli_option(cli, "jobs"))
            im->job_count = IMPORT_JOBS;
        if (strcmp(im->type, "docker") == 0 && !source->remote)
            layouts_import(im, source);
        else
            import_run(im, source);
        if (im->intake)
            export_intake_finish(im->intake);
        im->failed += source->failed;
        im->skipped += source->skipped;
        import_summary(im);
        code = exit_code_of(im, source);
    }
    if (source)
        source->close(source);
    import_free(im);
    return code;
}
