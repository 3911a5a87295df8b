/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera scan`: chooses the images, scans one after the other, and stores each report. */
#include "src/cli/scan/scan.h"

#include <string.h>
#include <unistd.h>

#include "pantera/base/typed.h"
#include "src/cli/migrate/migrate.h"

enum { SECOND_MS = 1000, USUAL_TIMEOUT_MS = 15 * 60 * SECOND_MS };
#define DURATION_MAX_MS (3650LL * 24 * 3600 * SECOND_MS)

/* Leaves *ret_ms if the option is missing. */
static enum err duration_read(struct cli *cli, const char *name, int64_t least_ms, int64_t *ret_ms,
                              struct why *why)
{
    const char *text = cli_option(cli, name), *label = arena_printf(&cli->arena, "--%s", name);

    return text ? typed_duration_check(label, text, least_ms, DURATION_MAX_MS, ret_ms, why) : OK;
}

static enum err options_read(struct scanner *s, bool names_image, int64_t *ret_age_ms, struct why *why)
{
    struct cli *cli = s->cli;

    if (names_image && (cli_option(cli, "repo") || cli_option(cli, "older-than")))
        return fail(why, ERR_BAD_REQUEST, "--repo and --older-than cannot be used when you specify an image");
    s->program = cli_option(cli, "program") ? cli_option(cli, "program") : s->tool->name;
    s->arguments = json_in(&cli->arena, cli_option_list(cli, "tool-arg"));
    enum err e = duration_read(cli, "timeout", SECOND_MS, &s->timeout_ms, why);
    return e == OK ? duration_read(cli, "older-than", 0, ret_age_ms, why) : e;
}

static const char *tool_query(const struct scanner *s)
{
    return s->tool->finds_vulnerabilities ? "vulnerabilities=true" : "vulnerabilities=false";
}

/* Without the permission, the downloads would count as use, and no report could be stored. */
static int permission_check(struct cli *cli)
{
    int code = CLI_OK;
    const json_t *user = json_in(&cli->arena, cli_must(cli, "GET", "/auth/me", NULL, &code));

    if (!user || json_has_text(json_get_nested(user, "permissions.api_scan_permissions"), "write"))
        return code;
    cli_say("scanning requires the 'write' permission on api_scan_permissions, and a token that is not "
            "limited to specific repositories");
    return CLI_FAILED;
}

/* --- choosing --- */

/* Until the server has read a manifest, it cannot tell an image from an index or a signature. */
static bool has_unread(const json_t *due)
{
    const json_t *item;
    size_t i;

    json_array_foreach (json_object_get(due, "items"), i, item)
        if (strcmp(json_get_text(item, "reason"), "not read yet") == 0)
            return true;
    return false;
}

/* A negative age leaves the choice to the server. */
static int due_targets_add(const struct scanner *s, int64_t age_ms, json_t *targets)
{
    enum { READING_WAIT_S = 20 };
    struct cli *cli = s->cli;
    const char *path = arena_printf(&cli->arena, "/scans/due?%s", tool_query(s));
    const char *repository = cli_option(cli, "repo");
    int code = CLI_OK;

    if (repository)
        path = arena_printf(&cli->arena, "%s&repository=%s", path, cli_escape(cli, repository));
    if (age_ms >= 0)
        path = arena_printf(&cli->arena, "%s&max_age=%lld", path, (long long)(age_ms / SECOND_MS));
    const json_t *due = json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code));
    for (int waited = 0; waited < READING_WAIT_S && has_unread(due); waited++) {
        sleep(1);
        due = json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code));
    }
    json_array_extend(targets, json_object_get(due, "items"));
    return code;
}

static int named_targets_add(struct cli *cli, const char *name, json_t *targets)
{
    struct why why = { "" };
    enum err e = scan_targets_resolve(cli, name, targets, &why);

    if (e == OK)
        return CLI_OK;
    cli_tame(why.text);
    cli_say("%s: %s", name, why.text);
    return e == ERR_BAD_REQUEST ? CLI_USAGE : CLI_FAILED;
}

/* --- scanning --- */

/* Adds the server's answer to the target. */
static enum err report_store(struct scanner *s, struct arena *a, json_t *target, struct scan_report report,
                             struct why *why)
{
    const struct question put = {
        .method = "PUT",
        .url = arena_printf(a, "%s/api/v1/scans/%s?%s", s->cli->url, json_get_text(target, "digest"),
                            tool_query(s)),
        .header = "Content-Type: application/vnd.cyclonedx+json",
        .ours = true,
        .body = report.text,
        .body_size = report.size,
    };
    struct answer answer = ask(s->cli, a, put);
    json_t *stored = answer_json(a, &answer);

    if (!stored)
        return fail(why, ERR_UPSTREAM, "the report was not stored: %s", answer_error(a, &answer));
    json_object_update(target, stored);
    return OK;
}

static void target_say(struct arena *a, const json_t *target, size_t number, size_t count)
{
    const char *tag = json_string_value(json_array_get(json_object_get(target, "tags"), 0));
    const char *image = json_get_text(target, "image");

    if (tag)
        image = arena_printf(a, "%s:%s", image, tag);
    char *name = arena_printf(a, "%s/%s@%.19s %s", json_get_text(target, "repository"), image,
                              json_get_text(target, "digest"), json_get_text(target, "platform"));
    cli_tame(name);
    cli_say("[%zu/%zu] %s", number, count, typed_trim(a, name));
}

static void result_say(const struct scanner *s, struct arena *a, const json_t *target)
{
    json_int_t components = json_integer_value(json_object_get(target, "components"));
    json_int_t dropped = json_integer_value(json_object_get(target, "dropped"));
    const char *found = "not checked";

    if (s->tool->finds_vulnerabilities)
        found = arena_printf(a, "%lld", json_integer_value(json_object_get(target, "vulnerabilities")));
    cli_say("  components: %lld, dropped: %lld, vulnerabilities: %s", components, dropped, found);
}

static enum err target_scan(struct scanner *s, struct arena *a, json_t *target)
{
    struct scan_report report;
    struct why why = { "" };
    enum err e = scanner_run(s, a, target, &report, &why);

    if (e == OK)
        e = report_store(s, a, target, report, &why);
    if (e == OK) {
        result_say(s, a, target);
        return OK;
    }
    cli_tame(why.text);
    cli_say("  failed: %s", why.text);
    json_object_set_new(target, "error", json_text_foreign(why.text, strlen(why.text)));
    return e;
}

static int targets_scan(struct scanner *s, json_t *targets)
{
    size_t count = json_array_size(targets), stored = 0;

    scanner_open(s);
    for (size_t i = 0; i < count && !s->is_unusable; i++) {
        struct arena a;
        arena_init(&a);
        target_say(&a, json_array_get(targets, i), i + 1, count);
        if (target_scan(s, &a, json_array_get(targets, i)) == OK)
            stored++;
        arena_release(&a);
    }
    scanner_close(s);
    if (s->cli->json)
        cli_print_json(targets);
    if (count == 0)
        cli_say("no images are due for a scan");
    else
        cli_say("%zu of %zu scanned", stored, count);
    return stored == count ? CLI_OK : CLI_FAILED;
}

int cli_scan(struct cli *cli, int argc, char **argv)
{
    static const char *const columns[] = {
        "REPOSITORY:repository", "IMAGE:image",   "TAGS:tags", "PLATFORM:platform",
        "DIGEST:digest",         "REASON:reason", NULL
    };
    const char *tool = cli_option(cli, "tool");
    struct scanner s = { .cli = cli, .timeout_ms = USUAL_TIMEOUT_MS };
    json_t *targets = json_in(&cli->arena, json_array());
    struct why why = { "" };
    int64_t age_ms = -1;

    s.tool = scan_tool_find(tool ? typed_word(&cli->arena, tool) : "syft");
    if (!s.tool) {
        cli_say("--tool must be syft, trivy or grype; use --program to specify a path");
        return CLI_USAGE;
    }
    if (options_read(&s, argc > 0, &age_ms, &why) != OK) {
        cli_say("%s", why.text);
        return CLI_USAGE;
    }
    bool is_dry_run = cli_option(cli, "dry-run") != NULL;
    int code = is_dry_run ? CLI_OK : permission_check(cli);
    if (code == CLI_OK)
        code = argc > 0 ? named_targets_add(cli, argv[0], targets) : due_targets_add(&s, age_ms, targets);
    if (code != CLI_OK)
        return code;
    if (is_dry_run)
        return cli_show(cli, json_incref(targets), columns);
    return targets_scan(&s, targets);
}
