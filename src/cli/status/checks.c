/* SPDX-License-Identifier: Apache-2.0 */
/* What `pantera status` checks. The thresholds match those of the console's home page. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "src/cli/status/status.h"

enum {
    DAY_SECONDS = 86400,
    BACKUP_LAG_SECONDS = 60,
    CERTIFICATE_WARNING_DAYS = 30,
    CERTIFICATE_FAILING_DAYS = 7,
    DISK_FREE_PERCENT = 10,
};

static bool field_is(const json_t *object, const char *key, const char *text)
{
    return strcmp(json_get_text(object, key), text) == 0;
}

static double days_until(const json_t *unix_seconds)
{
    return (json_number_value(unix_seconds) - (double)clock_wall_ms() / 1000) / DAY_SECONDS;
}

static void job_failure_note(struct status_run *run, const char *kind)
{
    if (json_number_value(json_object_get(status_metric(run, "pantera_job_last_failed", "kind"), kind)) > 0)
        status_note(run, STATUS_FAILING, "The last %s job failed; see `pantera job list`", kind);
}

/* --- nodes --- */

static void cluster_evaluate(struct status_run *run)
{
    const json_t *cluster = status_get(run, "/cluster"), *member, *obstacle;
    size_t i;

    if (json_string_at(cluster, "superseded"))
        status_note(run, STATUS_FAILING, "%s", json_get_text(cluster, "superseded"));
    json_array_foreach (json_object_get(cluster, "members"), i, member) {
        json_int_t id = json_integer_value(json_object_get(member, "id"));
        if (json_is_false(json_object_get(member, "reachable")))
            status_note(run, STATUS_FAILING, "Node %lld is unreachable", id);
        else if (json_string_at(member, "problem"))
            status_note(run, STATUS_FAILING, "Node %lld: %s", id, json_get_text(member, "problem"));
        else if (json_flag_at(member, "slow") || json_string_at(member, "lost_storage"))
            status_note(run, STATUS_FAILING, "Node %lld is not serving traffic; see `pantera cluster status`",
                        id);
        else if (!json_flag_at(member, "reachable"))
            status_note(run, STATUS_UNKNOWN, "Node %lld has not reported its state", id);
    }
    if (field_is(cluster, "view", "local"))
        status_note(run, STATUS_UNKNOWN, "The leader's status is not available; this is node %lld's own view",
                    json_integer_value(json_object_get(cluster, "node")));
    if (json_string_at(cluster, "dispute"))
        status_note(run, STATUS_FAILING, "%s", json_get_text(cluster, "dispute"));
    json_array_foreach (json_get_nested(cluster, "upgrade.waits_for"), i, obstacle)
        status_note(run, field_is(obstacle, "kind", "backup") ? STATUS_FAILING : STATUS_WARNING,
                    "The upgrade is waiting: %s", json_get_text(obstacle, "message"));
}

/* What the operator can do about a shortage. */
static const char *shortage_advice(struct arena *a, const json_t *shortage)
{
    const json_t *purge = json_object_get(shortage, "largest_purge");
    json_int_t deletion_id = json_integer_value(json_object_get(purge, "deletion"));

    if (!purge)
        return "To make room, add space or delete files";
    const char *size = cli_size_text(a, json_number_value(json_object_get(purge, "bytes")));
    if (deletion_id)
        return arena_printf(a, "To give up a deleted repository of %s, run `pantera deletion purge %lld`",
                            size, deletion_id);
    return arena_printf(a, "To give up %s of deleted files, run `pantera repo purge %s`", size,
                        json_get_text(purge, "repository"));
}

static void shortage_note(struct status_run *run, const char *storage, const json_t *shortage)
{
    const char *advice = shortage_advice(&run->cli->arena, shortage);
    double age_ms = (double)clock_wall_ms() - json_number_value(json_object_get(shortage, "reported_ms"));

    if (json_flag_at(shortage, "freeing"))
        advice = arena_printf(&run->cli->arena, "Some space is waiting for garbage collection. %s", advice);
    if (json_flag_at(shortage, "full"))
        status_note(run, STATUS_FAILING, "'%s' is full. %s", storage, advice);
    else
        status_note(run, STATUS_WARNING, "'%s' had no room for a file %.0f min ago. %s", storage,
                    age_ms > 0 ? age_ms / 60000 : 0, advice);
}

static void storage_evaluate(struct status_run *run)
{
    const json_t *members = json_object_get(status_get(run, "/cluster"), "members"), *member, *failure;
    size_t i, k;

    const json_t *storages = status_get(run, "/storages"), *storage;
    json_array_foreach (storages, i, storage)
        if (json_object_get(storage, "shortage"))
            shortage_note(run, json_get_text(storage, "name"), json_object_get(storage, "shortage"));
    job_failure_note(run, "check");
    json_array_foreach (members, i, member) {
        json_int_t id = json_integer_value(json_object_get(member, "id"));
        double free_bytes = json_number_value(json_get_nested(member, "disk.free"));
        double size_bytes = json_number_value(json_get_nested(member, "disk.size"));
        if (!json_object_get(member, "disk") || !json_flag_at(member, "reachable"))
            status_note(run, STATUS_UNKNOWN, "Node %lld has not reported its state", id);
        else if (free_bytes * 100 < size_bytes * DISK_FREE_PERCENT)
            status_note(run, STATUS_WARNING, "Node %lld has only %s free on its data disk", id,
                        cli_size_text(&run->cli->arena, free_bytes));
        json_array_foreach (json_object_get(member, "failures"), k, failure)
            if (field_is(failure, "kind", "storage"))
                status_note(run, STATUS_FAILING, "'%s' is failing on node %lld: %s",
                            json_get_text(failure, "name"), id, json_get_text(failure, "message"));
    }
}

/* Describes how recently a storage location's content was verified. */
static const char *verification_text(struct arena *a, const json_t *storage)
{
    const char *name = json_get_text(storage, "name"), *listed = json_string_at(storage, "listed");
    const char *verified = json_string_at(storage, "verified");
    json_int_t percent = json_integer_value(json_object_get(storage, "round_percent"));

    if (!listed)
        return arena_printf(a, "'%s' has not been verified yet", name);
    if (verified)
        return arena_printf(a, "'%s' was listed on %.10s, and all content verified since %.10s", name, listed,
                            verified);
    return arena_printf(a, "'%s' was listed on %.10s, and %lld%% of its content verified", name, listed,
                        percent);
}

static void integrity_evaluate(struct status_run *run)
{
    const json_t *state = status_get(run, "/check"), *problems = json_object_get(state, "problems"), *item;
    json_int_t count = json_integer_value(json_object_get(state, "problem_count"));
    json_int_t scrub = json_integer_value(json_object_get(state, "incomplete_scrub"));
    size_t i;

    json_array_foreach (problems, i, item)
        status_note(run, json_flag_at(item, "is_needed") ? STATUS_FAILING : STATUS_WARNING,
                    "'%s' is %s; upload it again, or run `pantera check --repair`",
                    json_get_text(item, "path"), json_get_text(item, "problem"));
    if (count > (json_int_t)json_array_size(problems))
        status_note(run, STATUS_FAILING, "%lld objects are missing or damaged; run `pantera check --repair`",
                    count);
    if (scrub)
        status_note(run, STATUS_WARNING,
                    "The last scrub could not verify everything; see `pantera job show %lld`", scrub);
    json_array_foreach (json_object_get(state, "storages"), i, item)
        status_note(run, STATUS_OK, "%s%s", count ? "" : "No known damage; ",
                    verification_text(&run->cli->arena, item));
}

static void certificates_evaluate(struct status_run *run)
{
    json_t *expiries = status_metric(run, "pantera_certificate_expires_seconds", "file"), *expiry;
    const char *file;

    if (expiries && json_object_size(expiries) == 0)
        status_note(run, STATUS_OK, "This node uses no certificates");
    json_object_foreach (expiries, file, expiry) {
        double days = days_until(expiry);
        enum status_state state = days < CERTIFICATE_FAILING_DAYS ? STATUS_FAILING : STATUS_WARNING;
        if (days < 0)
            status_note(run, state, "%s has expired", file);
        else if (days < CERTIFICATE_WARNING_DAYS)
            status_note(run, state, "%s expires in %.1f days", file, days);
    }
}

/* --- repositories --- */

static void quota_note(struct status_run *run, const json_t *repo)
{
    struct arena *a = &run->cli->arena;
    const char *name = json_get_text(repo, "name");

    status_note(run, STATUS_WARNING, "'%s' uses %s of its %s quota; see `pantera storage usage %s`", name,
                cli_size_text(a, json_number_value(json_object_get(repo, "size"))),
                cli_size_text(a, json_number_value(json_object_get(repo, "quota"))), name);
}

static void shared_names_note(struct status_run *run, const json_t *repo)
{
    const json_t *names = json_object_get(repo, "shared_names"), *name;
    const char *group = json_get_text(repo, "name");
    size_t i;

    json_array_foreach (names, i, name) {
        const char *quoted = shell_quote(&run->cli->arena, json_string_value(name));
        status_note(
            run, STATUS_WARNING,
            "'%s' serves %s from a private proxy and from another one; review it. If both are yours, run "
            "`pantera repo edit %s --allow-upstream %s`. If not, run `pantera package free %s %s '*'`",
            group, quoted, group, quoted, group, quoted);
    }
}

static void repositories_evaluate(struct status_run *run)
{
    const json_t *page, *repo;
    const char *name = "";
    size_t i;

    do {
        page = status_get(run, arena_printf(&run->cli->arena, "/dashboard/repositories?after=%s",
                                            cli_escape(run->cli, name)));
        json_array_foreach (json_object_get(page, "items"), i, repo) {
            const json_t *upstream = json_object_get(repo, "upstream");
            name = json_get_text(repo, "name");
            if (json_flag_at(upstream, "offline"))
                status_note(run, STATUS_WARNING, "'%s' is offline", name);
            else if (field_is(upstream, "state", "failing"))
                status_note(run, STATUS_FAILING, "The upstream of '%s' is failing", name);
            if (json_integer_value(json_object_get(repo, "suspended_rules")) > 0)
                status_note(run, STATUS_WARNING, "'%s' has suspended retention rules", name);
            if (json_flag_at(repo, "lacks_dates"))
                status_note(run, STATUS_WARNING,
                            "The upstream of '%s' gives no release dates, so the cooldown holds nothing "
                            "back. Use another upstream, or "
                            "accept that with `pantera repo edit %s --set cooldown.unknown=allow`",
                            name, name);
            if (json_flag_at(repo, "nearly_full"))
                quota_note(run, repo);
            shared_names_note(run, repo);
        }
    } while (json_flag_at(page, "hasMore") && i > 0);
}

static void writes_evaluate(struct status_run *run)
{
    const json_t *modes = json_object_get(status_get(run, "/read-only"), "items"), *mode;
    size_t i;

    json_array_foreach (modes, i, mode) {
        if (json_string_at(mode, "repository"))
            status_note(run, STATUS_WARNING, "'%s' is read-only", json_get_text(mode, "repository"));
        else
            status_note(run, STATUS_WARNING, "All repositories are read-only");
    }
}

/* --- background work --- */

static void full_backups_evaluate(struct status_run *run, const json_t *full)
{
    enum status_state if_bad = field_is(full, "state", "failed") ? STATUS_FAILING : STATUS_WARNING;

    if (full)
        status_note(run, field_is(full, "state", "good") ? STATUS_OK : if_bad, "%s",
                    json_get_text(full, "message"));
}

static void backups_evaluate(struct status_run *run)
{
    const json_t *continuous = status_get(run, "/backups/continuous"), *claim;
    double lag_seconds = json_number_value(json_object_get(continuous, "lag_seconds"));
    size_t i;

    full_backups_evaluate(run, json_object_get(continuous, "full_backups"));
    if (field_is(continuous, "state", "failing") || field_is(continuous, "state", "foreign_log"))
        status_note(run, STATUS_FAILING, "The continuous backup is failing; see `pantera backup status`");
    else if (json_string_at(continuous, "problem"))
        status_note(run, STATUS_WARNING, "%s", json_get_text(continuous, "problem"));
    else if (lag_seconds > BACKUP_LAG_SECONDS)
        status_note(run, STATUS_WARNING, "The continuous backup is %.1f seconds behind", lag_seconds);
    if (json_flag_at(continuous, "copy"))
        status_note(run, STATUS_WARNING,
                    "This cluster is a copy of another one; see `pantera backup status`");
    json_array_foreach (json_object_get(continuous, "claims"), i, claim)
        if (field_is(claim, "state", "disputed") || field_is(claim, "state", "yielded"))
            status_note(run, STATUS_FAILING, "Another cluster has claimed '%s'; see `pantera backup status`",
                        json_get_text(claim, "storage"));
}

static void jobs_evaluate(struct status_run *run)
{
    const json_t *tasks = json_object_get(status_get(run, "/periodic-work"), "items"), *task;
    json_t *failures = status_metric(run, "pantera_job_last_failed", "kind"), *failed;
    const json_t *held = json_object_get(status_metric(run, "pantera_deletions_held", ""), "");
    const char *kind;
    size_t i;

    json_object_foreach (failures, kind, failed)
        job_failure_note(run, kind);
    json_array_foreach (tasks, i, task) {
        if (field_is(task, "state", "unknown"))
            status_note(run, STATUS_UNKNOWN, "The leader has not reported on all periodic tasks yet");
        else if (!field_is(task, "state", "ok"))
            status_note(run, STATUS_FAILING, "The task '%s' is %s; see `pantera job periodic`",
                        json_get_text(task, "name"), json_get_text(task, "state"));
    }
    if (json_number_value(held) > 0)
        status_note(run, STATUS_WARNING, "Deletions are still paused after a restore");
}

/* --- other systems --- */

/* For a list whose items have a name and, while they fail, a problem. */
static void problems_note(struct status_run *run, const char *path, const char *if_empty)
{
    const json_t *items = json_object_get(status_get(run, path), "items"), *item;
    size_t i;

    if (items && json_array_size(items) == 0)
        status_note(run, STATUS_OK, "%s", if_empty);
    json_array_foreach (items, i, item)
        if (*json_get_text(item, "problem") && !json_is_false(json_object_get(item, "enabled")))
            status_note(run, STATUS_FAILING, "%s: %s", json_get_text(item, "name"),
                        json_get_text(item, "problem"));
}

static void advisories_evaluate(struct status_run *run)
{
    problems_note(run, "/advisory-sources", "No feeds are set up");
}

static void webhooks_evaluate(struct status_run *run)
{
    problems_note(run, "/webhooks", "No webhooks are set up");
}

static void directory_evaluate(struct status_run *run)
{
    const json_t *failure = json_object_get(status_get(run, "/auth-providers"), "comparison_failure");

    if (json_is_object(failure))
        status_note(run, STATUS_FAILING, "Directory sync is failing: %s", json_get_text(failure, "message"));
}

static void scim_evaluate(struct status_run *run)
{
    const json_t *response = status_get(run, "/auth-providers"), *item;
    const json_t *problems = json_object_get(response, "scim_problems");
    bool uses_scim = false;
    size_t i;

    json_array_foreach (json_object_get(response, "providers"), i, item)
        uses_scim |= json_get_nested(item, "config.scim-account") != NULL;
    if (response && !uses_scim)
        status_note(run, STATUS_OK, "No provider uses SCIM");
    else if (response && !problems)
        status_note(run, STATUS_UNKNOWN, "Not checked: this needs permission to read users");
    json_array_foreach (problems, i, item) {
        const char *message = json_get_text(item, "message");
        enum status_state state = field_is(item, "severity", "failing") ? STATUS_FAILING : STATUS_WARNING;
        if (*message)
            status_note(run, state, "%c%s", toupper((unsigned char)*message), message + 1);
    }
}

static void agents_evaluate(struct status_run *run)
{
    if (json_string_at(status_get(run, "/agents?size=1"), "retention_paused"))
        status_note(run, STATUS_WARNING, "Retention is waiting for an agent; see `pantera agent list`");
}

const struct status_check status_checks[] = {
    { "cluster", cluster_evaluate, "All nodes are reachable" },
    { "storage", storage_evaluate, "No reported failures, and the data disks have space" },
    { "integrity", integrity_evaluate, "No files are stored yet" },
    { "certificates", certificates_evaluate, "None of this node's certificates expires soon" },
    { "encryption", encryption_evaluate,
      "No credentials have crossed a network without TLS in the last day" },
    { "repositories", repositories_evaluate, "No reported upstream failures in those that you can read" },
    { "writes", writes_evaluate, "No repository that you can read is read-only" },
    { "backups", backups_evaluate, "There is a recent backup" },
    { "jobs", jobs_evaluate, "No job or periodic task is failing" },
    { "advisories", advisories_evaluate, "No feed is failing" },
    { "blocks", blocks_evaluate, "No block needs to be widened" },
    { "webhooks", webhooks_evaluate, "No webhook is failing" },
    { "directory", directory_evaluate, "No reported LDAP sync failures" },
    { "scim", scim_evaluate, "SCIM has a valid token, and covers all linked users" },
    { "tokens", tokens_evaluate, "No tokens are about to be suspended" },
    { "agents", agents_evaluate, "No agent is holding up retention" },
    { 0 },
};
