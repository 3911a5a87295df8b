/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera job ...` and the commands that start long jobs. They wait for the end and show the progress,
 * unless --no-wait is given. The job goes on if the command is interrupted. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "src/cli/cli.h"

enum { LOOK_EVERY_MS = 500 };

/* "objects 120, bytes 4096": the members of `progress` */
static const char *progress_text(struct cli *cli, const json_t *job)
{
    json_t *progress = json_object_get(job, "progress"), *value;
    struct strbuf text = strbuf_in(&cli->arena);
    const char *name;
    json_object_foreach (progress, name, value) {
        const char *comma = text.length ? ", " : "";
        const char *size = cli_readable_size(&cli->arena, name, value);
        if (size)
            strbuf_printf(&text, "%s%s", comma, size);
        else if (json_is_integer(value))
            strbuf_printf(&text, "%s%s %lld", comma, name, (long long)json_integer_value(value));
        else if (json_is_string(value) && strcmp(name, "compared_with") != 0)
            strbuf_printf(&text, "%s%s %s", comma, name, json_string_value(value));
        else if (strcmp(name, "warnings") == 0)
            strbuf_printf(&text, "%s%s %zu", comma, name, json_array_size(value));
    }
    return text.text;
}

/* "backup 7 done: objects 120" */
static const char *line_of(struct cli *cli, const json_t *job)
{
    const char *message = json_get_text(job, "message"),
               *detail = *message ? message : progress_text(cli, job);
    return arena_printf(&cli->arena, "%s %lld %s%s%s", json_get_text(job, "kind"),
                        (long long)json_integer_value(json_object_get(job, "id")),
                        json_get_text(job, "state"), *detail ? ": " : "", detail);
}

static void show(struct cli *cli, const json_t *job)
{
    if (cli->json)
        cli_print_json(job);
    else
        puts(line_of(cli, job));
}

/* What a check has left out, and what it could not recover when it rebuilt indexes. */
static void notes_show(const json_t *progress)
{
    const json_t *notes = json_object_get(progress, "notes"), *note;
    size_t i;

    json_array_foreach (json_object_get(progress, "skipped_replicas"), i, note)
        cli_say("the replica on node %lld was not fully checked: the node is unreachable, busy, or running "
                "an older release",
                json_integer_value(note));
    json_array_foreach (notes, i, note)
        cli_say("%s%s%s: %s", json_get_text(note, "repository"), *json_get_text(note, "package") ? "/" : "",
                json_get_text(note, "package"), json_get_text(note, "note"));
    if (json_integer_value(json_object_get(progress, "incomplete")) > (json_int_t)json_array_size(notes))
        cli_say("see the leader's log for details about the remaining packages");
}

/* A command that fails prints nothing on standard output. */
static void result_line(const json_t *progress, char *text)
{
    cli_tame(text);
    if (json_object_get(progress, "lost"))
        cli_say("%s", text);
    else
        puts(text);
}

static const char *examples_text(struct cli *cli, const json_t *repository)
{
    const json_t *examples = json_object_get(repository, "examples"), *name;
    json_int_t count = json_integer_value(json_object_get(repository, "count"));
    struct strbuf text = strbuf_in(&cli->arena);
    size_t i;

    strbuf_printf(&text, "%lld in %s:", count, json_get_text(repository, "name"));
    json_array_foreach (examples, i, name)
        strbuf_printf(&text, "%s %s", i ? "," : "", json_string_value(name));
    if (count > (json_int_t)json_array_size(examples))
        strbuf_printf(&text, " and %lld more", count - (json_int_t)json_array_size(examples));
    return text.text;
}

static void difference_show(struct cli *cli, const json_t *progress, const char *kind, const char *title)
{
    const json_t *difference = json_object_get(json_object_get(progress, "differences"), kind), *repository;
    json_int_t left = json_integer_value(json_object_get(difference, "count"));
    struct arena *a = &cli->arena;
    size_t i;

    result_line(progress, arena_printf(a, "  %s: %lld", title, left));
    json_array_foreach (json_object_get(difference, "repositories"), i, repository) {
        result_line(progress, arena_printf(a, "    %s", examples_text(cli, repository)));
        left -= json_integer_value(json_object_get(repository, "count"));
    }
    if (left)
        result_line(progress, arena_printf(a, "    %lld in other repositories", left));
}

static void differences_show(struct cli *cli, const json_t *progress)
{
    const char *newest = json_string_at(progress, "compared_with");

    if (!newest)
        return;
    result_line(progress, arena_printf(&cli->arena, "compared with %s:", newest));
    difference_show(cli, progress, "lost_uploads", "uploads that are lost");
    difference_show(cli, progress, "returning_deleted", "deleted versions that return");
    difference_show(cli, progress, "returning_yanked", "yanked versions that return");
    if (json_get_nested(progress, "differences.left_out"))
        difference_show(cli, progress, "left_out",
                        "purged versions that are left out, unless you restore with --include-purged");
    if (json_get_nested(progress, "differences.purged"))
        difference_show(cli, progress, "purged", "purged versions that may be missing");
}

/* Shows which time a restore has reached, and what going back undoes. */
static void reached_show(struct cli *cli, const json_t *progress)
{
    const json_t *undone = json_object_get(progress, "undone"), *text;
    const char *reached = json_string_at(progress, "reached"), *gap = json_string_at(progress, "gap_until");
    const char *last_seen = json_string_at(progress, "last_seen");
    const char *known_until = json_string_at(progress, "known_until");
    const char *effect = json_flag_at(progress, "reapplied") ? "reapplies" : "undoes";
    json_int_t count = json_integer_value(json_object_get(progress, "undone_count"));
    struct arena *a = &cli->arena;
    size_t i;

    if (cli->json || !reached)
        return;
    result_line(progress, arena_printf(a, "restore point: %s", reached));
    if (last_seen)
        result_line(progress, arena_printf(a, "the cluster last wrote to this storage at %s", last_seen));
    if (gap)
        result_line(progress,
                    arena_printf(a, "the backup log has no entries between the restore point and %s", gap));
    differences_show(cli, progress);
    if (count)
        result_line(
            progress,
            arena_printf(
                a, "the restore %s these revocations and blocks, which were made after the restore point:",
                effect));
    json_array_foreach (undone, i, text)
        result_line(progress, arena_printf(a, "  %s", json_string_value(text)));
    if (count > (json_int_t)json_array_size(undone))
        result_line(progress, arena_printf(a, "  see the leader's log for all %lld entries", count));
    if (known_until)
        result_line(
            progress,
            arena_printf(a,
                         "the backups know nothing after %s: any later uploads are lost, and any later "
                         "deletions, revocations and blocks are undone",
                         known_until));
}

static int ended(struct cli *cli, const json_t *job)
{
    if (strcmp(json_get_text(job, "state"), "done") == 0 || json_get_nested(job, "progress.lost"))
        reached_show(cli, json_object_get(job, "progress"));
    notes_show(json_object_get(job, "progress"));
    cli_warn(cli, json_get_nested(job, "progress.warnings"));
    bool done = strcmp(json_get_text(job, "state"), "done") == 0;
    if (done && json_integer_value(json_object_get(json_object_get(job, "progress"), "lost")) == 0) {
        show(cli, job);
        return CLI_OK;
    }
    cli_say("%s", line_of(cli, job));
    if (done)
        cli_say("some objects are missing or damaged; see the leader's log for a list");
    return CLI_FAILED;
}

/* A timer that is already due fires before the loop polls. Without uv_stop, that poll would never end. */
static void on_pause(uv_timer_t *timer)
{
    *(volatile bool *)timer->data = true;
    uv_stop(timer->loop);
}

void cli_pause(struct cli *cli, unsigned ms)
{
    volatile bool over = false;
    uv_timer_t timer;
    uv_timer_init(&cli->loop.uv, &timer);
    timer.data = (void *)(uintptr_t)&over;
    uv_timer_start(&timer, on_pause, ms, 0);
    loop_run_until(&cli->loop, &over);
    uv_close((uv_handle_t *)&timer, NULL);
    uv_run(&cli->loop.uv, UV_RUN_NOWAIT);
}

#define RESTORED_COPY "sign in as a user from the backup; deletions and webhooks are paused"
#define RESTORED RESTORED_COPY " until you run `pantera backup allow-deletions`"

/* The end of a restore replaces the users of the cluster, so our session ends with it. `progress` is what the
 * job reported before the restart. */
static int restored(struct cli *cli, int code, json_t *progress)
{
    const char *losses = json_get_text(progress, "losses");
    const char *advice = json_flag_at(progress, "copy") ? RESTORED_COPY : RESTORED;

    if (code != CLI_SIGN_IN)
        return code;
    reached_show(cli, progress);
    cli_warn(cli, json_object_get(progress, "warnings"));
    if (json_flag_at(progress, "copy"))
        cli_say(CLI_COPY_NOTE);
    if (!*losses) {
        cli->result = json_in(&cli->arena, json_pack("{s:s, s:s, s:O}", "state", "done", "message", advice,
                                                     "progress", progress));
        if (!cli->json)
            printf("restored: %s\n", advice);
        return CLI_OK;
    }
    cli_say("partially restored: %s", losses);
    cli_say("%s", advice);
    return CLI_FAILED;
}

/* Nodes may restart meanwhile, so a server that does not answer is asked again. */
static int wait_for(struct cli *cli, long long id, bool shows_success)
{
    const char *path = arena_printf(&cli->arena, "/jobs/%lld", id);
    json_t *before_restart = NULL;
    bool people = !cli->json && isatty(STDERR_FILENO);
    for (;;) {
        int code;
        json_t *job = cli_must(cli, "GET", path, NULL, &code);
        const char *state = json_get_text(job, "state");
        bool active = strcmp(state, "waiting") == 0 || strcmp(state, "running") == 0;
        if (people && job)
            fprintf(stderr, "\r\033[K%s", active ? progress_text(cli, job) : "");
        if (job && !active) {
            if (shows_success || strcmp(state, "done") != 0)
                code = ended(cli, job);
            else
                cli_warn(cli, json_get_nested(job, "progress.warnings"));
            if (strcmp(json_get_text(job, "kind"), "retention") == 0) /* for deletions_tell */
                cli->request_id = arena_printf(&cli->arena, "retention-%lld", id);
            json_decref(job);
            return code;
        }
        json_t *progress = json_object_get(job, "progress");
        if (strcmp(json_get_text(progress, "phase"), "restarting") == 0) {
            cli->restoring = true;
            before_restart = json_in(&cli->arena, json_incref(progress));
        }
        json_decref(job);
        if (!job && code != CLI_UNAVAILABLE)
            return cli->restoring ? restored(cli, code, before_restart) : code;
        cli_pause(cli, LOOK_EVERY_MS);
    }
}

int cli_job_await(struct cli *cli, long long id)
{
    return wait_for(cli, id, false);
}

int cli_job_started(struct cli *cli, const char *path, json_t *body)
{
    int code;
    json_t *answer = cli_must(cli, "POST", path, body, &code);
    long long id = json_integer_value(json_object_get(answer, "id"));
    json_decref(answer);
    if (code || !cli_option(cli, "no-wait"))
        return code ? code : wait_for(cli, id, true);
    cli_print_json(json_in(&cli->arena, json_integer(id))); /* the same with and without --json */
    return CLI_OK;
}

int cli_job_periodic(struct cli *cli, int argc, char **argv)
{
    int code;
    json_t *answer = cli_must(cli, "GET", "/periodic-work", NULL, &code);
    if (!answer)
        return code;
    json_t *rows = json_incref(json_object_get(answer, "items"));
    json_decref(answer);
    return cli_show(cli, rows,
                    (const char *const[]){ "NAME:name", "STATE:state", "LAST SUCCESS:last_success",
                                           "FAILURES:failures", "LAST ERROR:last_error", NULL });
}

int cli_job_list(struct cli *cli, int argc, char **argv)
{
    int code;
    size_t i;
    json_t *answer = cli_must(cli, "GET", "/jobs", NULL, &code), *job;
    if (!answer)
        return code;
    json_t *jobs = json_incref(json_object_get(answer, "items"));
    json_decref(answer);
    if (!cli->json)
        json_array_foreach (jobs, i, job)
            json_object_set_new(job, "progress", json_string(progress_text(cli, job)));
    return cli_show(cli, jobs,
                    (const char *const[]){ "ID:id", "KIND:kind", "STATE:state", "STARTED:created",
                                           "BY:started_by", "PROGRESS:progress", NULL });
}

/* 0: not a number; the error was printed. */
static long long job_of(const char *word)
{
    char *end;
    errno = 0;
    long long id = strtoll(word, &end, 10);
    if (!errno && !*end && id > 0)
        return id;
    cli_say("'%s' is not a valid job ID", word);
    return 0;
}

int cli_job_show(struct cli *cli, int argc, char **argv)
{
    int code;
    long long id = job_of(argv[0]);
    json_t *job = id ? cli_must(cli, "GET", arena_printf(&cli->arena, "/jobs/%lld", id), NULL, &code) : NULL;
    if (!id)
        return CLI_USAGE;
    if (job)
        show(cli, job);
    cli_warn(cli, json_get_nested(job, "progress.warnings"));
    json_decref(job);
    return code;
}

int cli_job_wait(struct cli *cli, int argc, char **argv)
{
    long long id = job_of(argv[0]);
    return id ? wait_for(cli, id, true) : CLI_USAGE;
}

int cli_job_cancel(struct cli *cli, int argc, char **argv)
{
    long long id = job_of(argv[0]);
    return id ? cli_do(cli, "DELETE", arena_printf(&cli->arena, "/jobs/%lld", id), NULL) : CLI_USAGE;
}
