/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the verdicts about lock files, and chooses the exit code. */
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/lock/lock.h"

struct lock_result {
    json_t *rejected, *unchecked;
    size_t passed;
    size_t in_cooldown;
    size_t unaccepted; /* unchecked versions that make the command fail */
    bool has_outage;
    bool has_endless_rejection;
    const char *last_end; /* of the other rejections; or NULL */
};

static bool has_cause(const json_t *version, const char *cause)
{
    return strcmp(json_get_text(version, "cause"), cause) == 0;
}

bool lock_accepted_check(const struct cli *cli)
{
    static const char *const causes[] = { "git", "url", "registry", "format", "unknown" };

    for (const struct cli_option *o = cli->options; o < cli->options + cli->option_count; o++) {
        bool is_valid = strcmp(o->name, "accept") != 0;
        for (size_t i = 0; i < sizeof causes / sizeof *causes; i++)
            is_valid |= strcmp(o->value, causes[i]) == 0;
        if (!is_valid) {
            cli_say_tamed("--accept must be git, url, registry, format or unknown, not '%s'", o->value);
            return false;
        }
    }
    return true;
}

/* No change to a lock file could get rid of these, so they never make the command fail. */
static bool is_inevitable(const json_t *version)
{
    return has_cause(version, "local") || has_cause(version, "digest");
}

static void rejection_add(struct lock_result *r, json_t *version)
{
    const char *until = json_string_at(version, "until");

    json_array_append(r->rejected, version);
    r->in_cooldown += has_cause(version, "cooldown");
    r->has_endless_rejection |= !until;
    if (until && (!r->last_end || strcmp(until, r->last_end) > 0))
        r->last_end = until;
}

static struct lock_result result_of(struct cli *cli, json_t *versions)
{
    struct arena *a = &cli->arena;
    const json_t *accepted = json_in(a, cli_option_list(cli, "accept"));
    struct lock_result r = { json_in(a, json_array()), json_in(a, json_array()) };
    json_t *version;
    size_t i;

    json_array_foreach (versions, i, version) {
        const char *verdict = json_get_text(version, "verdict");
        if (strcmp(verdict, "passed") == 0) {
            r.passed++;
        } else if (strcmp(verdict, "rejected") == 0) {
            rejection_add(&r, version);
        } else {
            json_array_append(r.unchecked, version);
            r.unaccepted +=
                !is_inevitable(version) && !json_has_text(accepted, json_get_text(version, "cause"));
            r.has_outage |= has_cause(version, "unavailable") || has_cause(version, "timeout");
        }
    }
    return r;
}

/* NULL unless waiting is enough. */
static const char *passing_time(const struct lock_result *r)
{
    return r->has_endless_rejection || r->unaccepted ? NULL : r->last_end;
}

/* --- for people --- */

static void table_print(const char *title, const json_t *rows, const char *const columns[])
{
    if (json_array_size(rows) == 0)
        return;
    printf("%s:\n", title);
    cli_table(rows, columns);
    putchar('\n');
}

static size_t cause_count(const json_t *versions, const char *cause)
{
    size_t count = 0;

    for (size_t i = 0; i < json_array_size(versions); i++)
        count += has_cause(json_array_get(versions, i), cause);
    return count;
}

static void result_print(struct cli *cli, const struct lock_result *r, const json_t *allowed)
{
    json_t *listed = json_in(&cli->arena, json_array()), *version;
    size_t i, local = cause_count(r->unchecked, "local"), undigested = cause_count(r->unchecked, "digest");

    json_array_foreach (r->unchecked, i, version)
        if (!is_inevitable(version))
            json_array_append(listed, version);
    table_print("Allowed", allowed, (const char *const[]){ "PACKAGE:package", "VERSION:version", NULL });
    table_print("Rejected", r->rejected,
                (const char *const[]){ "PACKAGE:package", "VERSION:version", "CAUSE:cause", "UNTIL:until",
                                       "WHY:reason", NULL });
    table_print(
        "Not checked", listed,
        (const char *const[]){ "PACKAGE:package", "VERSION:version", "CAUSE:cause", "WHY:reason", NULL });
    printf("%zu passed, %zu rejected, %zu not checked.\n", r->passed, json_array_size(r->rejected),
           json_array_size(r->unchecked));
    if (local)
        printf("Not checked, because they are part of the project or bundled in another package: %zu\n",
               local);
    if (undigested)
        printf("Allowed by name and version, but only a download can show whether their digests are blocked: "
               "%zu\n",
               undigested);
    if (passing_time(r))
        cli_print_line(arena_printf(&cli->arena, "The check will pass at %s.", passing_time(r)));
    else if (r->has_endless_rejection)
        puts("Waiting is not enough, because some rejections do not end by themselves.");
    else if (r->last_end)
        cli_print_line(arena_printf(&cli->arena, "The last rejection ends at %s.", r->last_end));
}

static int exit_code_explain(const struct lock_result *r, bool has_allowed)
{
    fflush(stdout);
    if (json_array_size(r->rejected) > 0) {
        cli_say("the policy rejects some versions%s", r->in_cooldown && !has_allowed
                                                          ? "; to allow those in cooldown, run `pantera lock "
                                                            "allow` with the same arguments and --reason"
                                                          : "");
        return CLI_DIFFERS;
    }
    if (r->has_outage) {
        cli_say("some versions could not be checked right now; try again");
        return CLI_UNAVAILABLE;
    }
    if (r->unaccepted) {
        cli_say("some versions could not be checked; if you expect that, add --accept CAUSE");
        return CLI_FAILED;
    }
    return CLI_OK;
}

int lock_report(struct cli *cli, json_t *versions, json_t *allowed)
{
    const struct lock_result r = result_of(cli, versions);

    if (cli->json)
        cli_print_json(
            json_in(&cli->arena, json_pack("{s:I, s:O, s:O, s:s?, s:O*}", "passed", (json_int_t)r.passed,
                                           "rejected", r.rejected, "unchecked", r.unchecked, "passes_at",
                                           passing_time(&r), "allowed", allowed)));
    else
        result_print(cli, &r, allowed);
    return exit_code_explain(&r, allowed != NULL);
}
