/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of `pantera config`, and what they print. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/typed.h"
#include "pantera/format.h"
#include "pantera/meta/repositories/format.h"
#include "src/cli/config/config.h"
#include "src/cli/config/differences.h"

enum { WAIT_PAUSE_MS = 1000, WAIT_MAX_MS = 24 * 3600 * 1000 };

static const struct {
    const char *planned, *done;
} change_words[CONFIG_CHANGES] = {
    [CONFIG_CREATE] = { "create", "created" },    [CONFIG_UPDATE] = { "update", "updated" },
    [CONFIG_DELETE] = { "delete", "deleted" },    [CONFIG_ADOPT] = { "adopt", "adopted" },
    [CONFIG_RELEASE] = { "release", "released" },
};

static struct config_run run_new(struct cli *cli)
{
    struct arena *a = &cli->arena;
    struct config_run run = {
        .cli = cli,
        .arena = a,
        .positions = json_in(a, json_object()),
        .mistakes = json_in(a, json_array()),
        .marks = json_in(a, json_object()),
        .schemas = json_in(a, json_object()),
    };

    meta_set_formats(format_rules); /* for the names of blocks */
    return run;
}

static struct config_run run_begin(struct cli *cli)
{
    struct config_run run = run_new(cli);

    config_marks_load(&run);
    return run;
}

int cli_config_export(struct cli *cli, int argc, char **argv)
{
    struct config_run run = run_begin(cli);
    json_t *document = config_export(&run);

    if (run.failure)
        return run.failure;
    if (cli->json) {
        cli_print_json(document);
    } else if (!yaml_file_write(stdout, document)) {
        cli_say("cannot write the output");
        return CLI_FAILED;
    }
    return CLI_OK;
}

int cli_config_schema(struct cli *cli, int argc, char **argv)
{
    struct config_run run = run_begin(cli);
    const json_t *schema = config_document_schema(&run);

    if (!run.failure)
        cli_print_json(schema);
    return run.failure;
}

int cli_config_unmanaged(struct cli *cli, int argc, char **argv)
{
    struct config_run run = run_begin(cli);
    json_t *items = json_in(run.arena, json_array());

    for (enum config_kind_id kind = 0; kind < CONFIG_KINDS; kind++)
        config_list(&run, kind, true);
    if (run.failure)
        return run.failure;
    for (size_t i = 0; i < run.objects.count; i++) {
        const struct config_item *o = run.objects.items[i];
        const struct config_kind *kind = &config_kinds[o->kind];
        if (config_mark(&run, o) || (kind->is_configuration && !kind->is_configuration(o->listed)))
            continue;
        json_array_append_new(items, json_pack("{s:s, s:s}", "kind", kind->name, "name", o->name));
        if (!cli->json)
            printf("%s\n", config_title(&run, o));
    }
    if (cli->json)
        cli_print_json(items);
    if (json_array_size(items) == 0)
        cli_done(cli, "There are no unmanaged objects.");
    return CLI_OK;
}

/* --- validate, diff and apply --- */

struct report {
    bool applies;
    json_t *changes;
    int counts[CONFIG_CHANGES];
};

static void step_report(struct config_run *run, struct report *report, const struct config_item *o)
{
    const char *planned = change_words[o->change].planned;
    size_t i;

    json_t *warnings = json_array(), *warning;
    json_array_foreach (o->verdict.warnings, i, warning)
        if (json_is_string(warning))
            json_array_append_new(warnings,
                                  json_string(config_without_secrets(run, o, json_string_value(warning))));
    json_array_append_new(report->changes,
                          json_pack("{s:s, s:s, s:s, s:O*, s:o}", "change", planned, "kind",
                                    config_kinds[o->kind].name, "name", config_shown_name(run, o),
                                    "differences", o->differences, "warnings", warnings));
    if (run->cli->json)
        return;
    printf("%s %s\n", report->applies ? change_words[o->change].done : planned, config_title(run, o));
    if (!report->applies || o->change != CONFIG_CREATE)
        differences_print(run->arena, o->differences, stdout);
    (void)fflush(stdout); /* a killed run has shown what it did; cli_main looks for errors */
}

static void steps_take(struct config_run *run, struct report *report)
{
    for (size_t i = 0; i < run->steps.count; i++) {
        struct config_item *o = run->steps.items[i];
        if (o->change == CONFIG_NONE) {
            report->counts[CONFIG_NONE] += o->file != NULL;
            continue;
        }
        config_warn(run, o, o->verdict.warnings);
        if (report->applies)
            config_write(run, o);
        if (run->failure)
            return;
        report->counts[o->change]++;
        step_report(run, report, o);
    }
}

static void mistakes_print(const struct config_run *run)
{
    const json_t *mistake;
    size_t i;

    json_array_foreach (run->mistakes, i, mistake) {
        struct strbuf text = strbuf_in(run->arena);
        strbuf_puts(&text, json_get_text(mistake, "file"));
        if (json_object_get(mistake, "line"))
            strbuf_printf(&text, ":%d", (int)json_integer_value(json_object_get(mistake, "line")));
        strbuf_printf(&text, "%s%s", text.length ? ": " : "", json_get_text(mistake, "message"));
        cli_tame(text.text);
        cli_say("%s", text.text);
    }
}

static void summary_print(const struct report *report)
{
    for (int change = CONFIG_CREATE; change < CONFIG_CHANGES; change++)
        if (report->counts[change] && report->applies)
            printf("%d %s, ", report->counts[change], change_words[change].done);
        else if (report->counts[change])
            printf("%d to %s, ", report->counts[change], change_words[change].planned);
    printf("%d unchanged\n", report->counts[CONFIG_NONE]);
}

static bool deletions_confirm(struct config_run *run)
{
    struct strbuf warning = strbuf_in(run->arena);
    size_t count = 0;

    strbuf_puts(&warning, "This deletes:");
    for (size_t i = 0; i < run->steps.count; i++)
        if (run->steps.items[i]->change == CONFIG_DELETE) {
            strbuf_printf(&warning, "\n  %s", config_title(run, run->steps.items[i]));
            count++;
        }
    return count < 2 || cli_confirm_deletions(run->cli, warning.text);
}

/* Reads and checks everything, and then shows or takes the steps. */
static int files_run(struct cli *cli, const json_t *paths, bool applies)
{
    struct config_run run = run_begin(cli);
    struct report report = { .applies = applies, .changes = json_in(run.arena, json_array()) };

    cli_say("plan for %s", cli->url);
    config_judge_choose(&run, !applies);
    if (run.failure)
        return run.failure;
    config_read(&run, paths);
    config_plan(&run);
    if (run.failure)
        return run.failure;
    size_t mistakes = json_array_size(run.mistakes);
    if (!mistakes && applies && !deletions_confirm(&run))
        return CLI_FAILED;
    if (!mistakes)
        steps_take(&run, &report);
    mistakes_print(&run);
    if (cli->json)
        cli_print_json(json_in(run.arena, json_pack("{s:s, s:O, s:i, s:O}", "server", cli->url, "changes",
                                                    report.changes, "unchanged", report.counts[CONFIG_NONE],
                                                    "mistakes", run.mistakes)));
    if (mistakes) {
        cli_say("%zu %s; nothing was changed", mistakes, mistakes == 1 ? "error" : "errors");
        return CLI_USAGE;
    }
    if (run.failure) {
        cli_say("stopped early; run the same command again to apply the remaining changes");
        return run.failure;
    }
    if (!cli->json)
        summary_print(&report);
    bool differs = report.counts[CONFIG_CREATE] || report.counts[CONFIG_UPDATE] ||
                   report.counts[CONFIG_DELETE] || run.leftovers;
    return differs && !applies ? CLI_DIFFERS : CLI_OK;
}

/* With --wait: until the server answers. A token needs no sign-in, so another request finds that out. */
static int sign_in_waiting(struct cli *cli)
{
    const char *wait = cli_option(cli, "wait");
    int64_t wait_ms = 0;
    struct why why;

    if (wait && typed_duration_check("--wait", wait, 0, WAIT_MAX_MS, &wait_ms, &why) != OK) {
        cli_say("%s", why.text);
        return CLI_USAGE;
    }
    uint64_t end_ms = clock_mono_ms() + (uint64_t)wait_ms;
    int code;
    while ((code = cli_sign_in(cli)) == CLI_UNAVAILABLE && clock_mono_ms() < end_ms)
        cli_pause(cli, WAIT_PAUSE_MS);
    while (code == CLI_OK && clock_mono_ms() < end_ms) {
        int status;
        json_decref(cli_call(cli, "GET", "/config/objects", NULL, &status));
        if (status == 200 || status == 401 || status == 403)
            break;
        cli_pause(cli, WAIT_PAUSE_MS);
    }
    return code;
}

/* NULL: there is no path, and the error is printed. */
static const json_t *paths_read(struct cli *cli)
{
    const json_t *paths = json_in(&cli->arena, cli_option_list(cli, "file"));

    if (json_array_size(paths))
        return paths;
    cli_say("specify the configuration with -f: a file, a folder, or - for standard input");
    return NULL;
}

int cli_config_validate(struct cli *cli, int argc, char **argv)
{
    const json_t *paths = paths_read(cli);
    struct config_run run = run_new(cli);
    int count = 0;

    if (!paths)
        return CLI_USAGE;
    run.judge = CONFIG_OFFLINE;
    config_read(&run, paths);
    config_plan(&run);
    mistakes_print(&run);
    for (size_t i = 0; i < run.objects.count; i++)
        count += run.objects.items[i]->file != NULL;
    bool is_valid = json_array_size(run.mistakes) == 0;
    if (cli->json)
        cli_print_json(
            json_in(run.arena, json_pack("{s:i, s:O}", "objects", count, "mistakes", run.mistakes)));
    else if (is_valid)
        printf("no errors in %d %s\n", count, count == 1 ? "object" : "objects");
    return is_valid ? CLI_OK : CLI_USAGE;
}

static int files_command(struct cli *cli, bool applies)
{
    const json_t *paths = paths_read(cli);

    if (!paths)
        return CLI_USAGE;
    if (cli_option(cli, "delete-files") && !cli_option(cli, "prune")) {
        cli_say("--delete-files requires --prune");
        return CLI_USAGE;
    }
    int code = sign_in_waiting(cli);
    return code == CLI_OK ? files_run(cli, paths, applies) : code;
}

int cli_config_diff(struct cli *cli, int argc, char **argv)
{
    return files_command(cli, false);
}

int cli_config_apply(struct cli *cli, int argc, char **argv)
{
    return files_command(cli, true);
}
