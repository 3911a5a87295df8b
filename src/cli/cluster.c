/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera cluster ...`: shows and changes members and leader. Works through any node. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "src/cli/cli.h"

enum { RESTART_LOOK_MS = 2000, MIGRATION_LOOK_MS = 100 };

/* Prints nothing between upgrades, because scripts read the table to the end of the output. */
static void print_upgrade(const json_t *status)
{
    const json_t *upgrade = json_object_get(status, "upgrade"),
                 *rewrite = json_object_get(upgrade, "rewrite");
    const json_t *obstacle, *obstacles = json_object_get(upgrade, "waits_for");
    const char *state = json_get_text(upgrade, "state"), *version = json_get_text(status, "version");
    size_t i;

    if (strcmp(state, "done") == 0 && !json_is_true(json_object_get(upgrade, "hold")))
        return;
    printf("\ncluster version %s: nodes can run this release or a later one\n", version);
    if (json_array_size(obstacles))
        printf("the upgrade to %s is waiting:\n", json_get_text(upgrade, "target_version"));
    else if (strcmp(state, "migrating") == 0)
        printf("migrating to schema %lld\n", json_integer_value(json_object_get(upgrade, "target_schema")));
    else if (json_is_true(json_object_get(upgrade, "hold")))
        printf("upgrades are on hold: the next upgrade will wait for `pantera cluster upgrade finalize`\n");
    json_array_foreach (obstacles, i, obstacle)
        printf("  %s\n", json_get_text(obstacle, "message"));
    if (json_is_true(json_object_get(rewrite, "failed")))
        printf("the job that rewrites %s failed and will be retried; see `pantera job list`\n",
               json_get_text(rewrite, "name"));
    else if (rewrite)
        printf("rewriting %s: %lld rows, %lld %%\n", json_get_text(rewrite, "name"),
               json_integer_value(json_object_get(rewrite, "rows")),
               json_integer_value(json_object_get(rewrite, "percent")));
}

static void print_failure(struct arena *a, json_int_t node, const json_t *failure)
{
    const char *name = json_get_text(failure, "name"), *remote = json_get_text(failure, "remote");
    const char *subject = *remote ? arena_printf(a, "upstream %s of '%s'", remote, name)
                                  : arena_printf(a, "storage '%s'", name);

    cli_print_line(arena_printf(a, "node %lld: %s has been failing since %s (%s): %s", node, subject,
                                json_get_text(failure, "since"), json_get_text(failure, "reason"),
                                json_get_text(failure, "message")));
}

static void print_member_problems(const json_t *member)
{
    json_int_t node = json_integer_value(json_object_get(member, "id"));
    const json_t *failure;
    struct arena a;
    size_t i;

    arena_init(&a);
    if (json_object_get(member, "problem"))
        printf("node %lld: %s\n", node, json_get_text(member, "problem"));
    if (json_is_true(json_object_get(member, "slow")))
        printf("node %lld: too slow; not serving traffic until it catches up\n", node);
    if (json_object_get(member, "lost_storage"))
        printf("node %lld: not serving traffic until it can use storage '%s' again\n", node,
               json_get_text(member, "lost_storage"));
    json_array_foreach (json_object_get(member, "failures"), i, failure)
        print_failure(&a, node, failure);
    arena_release(&a);
}

static void print_problems(const json_t *status)
{
    const json_t *member;
    size_t i;

    json_array_foreach (json_object_get(status, "members"), i, member)
        print_member_problems(member);
    cli_print_line(json_string_value(json_object_get(status, "dispute")));
    cli_print_line(json_string_at(status, "superseded"));
}

static void print_source(const json_t *status)
{
    const json_t *members = json_object_get(status, "members"), *member;
    size_t i, reached = 0;

    json_array_foreach (members, i, member)
        reached += json_is_true(json_object_get(member, "reachable"));
    cli_say("showing the status as seen by node %lld, which can reach %zu of %zu members, including itself",
            json_integer_value(json_object_get(status, "node")), reached, json_array_size(members));
}

static void print_status(const struct cli *cli, json_t *status)
{
    if (strcmp(json_get_text(status, "view"), "local") == 0)
        print_source(status);
    if (cli->json) {
        cli_print_json(status);
        return;
    }
    printf("cluster %s, term %lld, schema %lld\n", json_string_value(json_object_get(status, "cluster_id")),
           (long long)json_integer_value(json_object_get(status, "term")),
           (long long)json_integer_value(json_object_get(status, "schema")));
    cli_table(json_object_get(status, "members"),
              (const char *const[]){ "ID:id", "ADDRESS:address", "ROLE:role", "LEADER:leader",
                                     "REACHABLE:reachable", "APPLIED:applied", "VERSION:version",
                                     "RTT_MS:round_trip_ms", NULL });
    print_problems(status);
    print_upgrade(status);
}

/* Sends the request of any cluster command, and prints the members if the response has them. */
static int finish(struct cli *cli, const char *method, const char *path, json_t *body)
{
    int code;
    json_t *answer = cli_must(cli, method, path, body, &code);
    if (json_object_get(answer, "members"))
        print_status(cli, answer);
    json_decref(answer);
    return code;
}

/* Reads a member's id. 0: the word is not one; the error was printed. */
static int member_of(const char *word)
{
    char *end;
    errno = 0;
    long id = strtol(word, &end, 10);
    if (!errno && !*end && id > 0 && id <= 1000000)
        return (int)id;
    cli_say("'%s' is not a valid member ID", word);
    return 0;
}

static int show_status(struct cli *cli)
{
    return finish(cli, "GET", "/cluster", NULL);
}

/* Without a majority nobody can sign in, so the request carries the password, or a token that exists. */
static void show_view_of_node(struct cli *cli)
{
    int http_status;

    cli->direct = true;
    json_t *status = cli_call(cli, "GET", "/cluster/view", NULL, &http_status);
    if (json_object_get(status, "members")) {
        print_status(cli, status);
    } else if (http_status == 401 || http_status == 403) {
        cli_say("to see which members this node can reach, provide an administrator's password or API token");
    } else if (http_status == 503) {
        cli_say("%s", json_get_text(status, "message"));
    }
    json_decref(status);
}

/* The exit code still tells scripts that the node does not serve. */
int cli_cluster_status(struct cli *cli, int argc, char **argv)
{
    int code = cli_sign_in(cli);

    if (code == CLI_OK)
        code = show_status(cli);
    if (code == CLI_UNAVAILABLE && cli->was_answered)
        show_view_of_node(cli);
    return code;
}

static void rollback_steps_print(struct cli *cli, const json_t *progress)
{
    struct arena *a = &cli->arena;

    cli_print_line(
        arena_printf(a,
                     "This backup has the revocations and blocks up to %s. The rollback undoes later "
                     "ones without a warning, so if anyone makes one, run this command again.",
                     json_get_text(progress, "reapplied_until")));
    cli_print_line(
        arena_printf(a,
                     "A rollback loses all uploads and other changes after the restore point. To go "
                     "ahead, stop all nodes now, start %s with a new database, and run:",
                     json_get_text(progress, "version")));
    cli_print_line(arena_printf(a, "  pantera backup restore %s %s --keep-storages --key-file cluster.key",
                                json_get_text(progress, "storage"), json_get_text(progress, "backup")));
}

static int rollback_prepare(struct cli *cli)
{
    int code = cli_job_started(cli, "/cluster/upgrade/prepare-rollback", NULL);

    if (code != CLI_OK || cli->json)
        return code;
    const json_t *jobs = json_in(&cli->arena, cli_must(cli, "GET", "/jobs", NULL, &code)), *job;
    size_t i;
    json_array_foreach (json_object_get(jobs, "items"), i, job)
        if (strcmp(json_get_text(job, "kind"), "prepare_rollback") == 0) {
            rollback_steps_print(cli, json_object_get(job, "progress"));
            break;
        }
    return code;
}

static bool upgrade_is(const json_t *status, const char *state)
{
    return strcmp(json_get_text(json_object_get(status, "upgrade"), "state"), state) == 0;
}

/* Only the leader knows that the backup fails, and only the node itself knows that it has migrated. */
static json_t *upgrade_look(struct cli *cli, int *ret_code)
{
    json_t *status = cli_must(cli, "GET", "/cluster", NULL, ret_code);

    if (!status || upgrade_is(status, "waiting"))
        return status;
    json_decref(status);
    return cli_must(cli, "GET", "/cluster/view", NULL, ret_code);
}

/* Waits for the migrations, but not for rewrites, because nothing depends on their end. */
int cli_cluster_upgrade(struct cli *cli, int argc, char **argv)
{
    int code;

    if (strcmp(argv[0], "prepare-rollback") == 0)
        return rollback_prepare(cli);
    if (strcmp(argv[0], "hold") != 0 && strcmp(argv[0], "finalize") != 0) {
        cli_say("expected 'hold', 'finalize' or 'prepare-rollback', not '%s'", argv[0]);
        return CLI_USAGE;
    }
    json_t *status =
        cli_must(cli, "POST", arena_printf(&cli->arena, "/cluster/upgrade/%s", argv[0]), NULL, &code);
    while (upgrade_is(status, "migrating")) {
        json_decref(status);
        cli_pause(cli, MIGRATION_LOOK_MS);
        status = upgrade_look(cli, &code);
    }
    if (status)
        print_status(cli, status);
    bool finalizes = strcmp(argv[0], "finalize") == 0;
    if (finalizes && upgrade_is(status, "waiting"))
        code = CLI_FAILED;
    else if (finalizes && status && !cli->json)
        printf("the cluster version is now %s; nodes can no longer run older releases\n",
               json_get_text(status, "version"));
    json_decref(status);
    return code;
}

int cli_cluster_add(struct cli *cli, int argc, char **argv)
{
    int id = member_of(argv[0]);
    return id ? finish(cli, "POST", "/cluster/members",
                       json_pack("{s:i, s:s, s:o*}", "id", id, "address", argv[1], "remote",
                                 cli_option(cli, "remote") ? json_true() : NULL))
              : CLI_USAGE;
}

int cli_cluster_remove(struct cli *cli, int argc, char **argv)
{
    int id = member_of(argv[0]);
    return id ? finish(cli, "DELETE", arena_printf(&cli->arena, "/cluster/members/%d", id), NULL) : CLI_USAGE;
}

/* --- resize --- */

static const json_t *member_with(const json_t *status, int id)
{
    size_t i;
    const json_t *member;
    json_array_foreach (json_object_get(status, "members"), i, member)
        if (json_integer_value(json_object_get(member, "id")) == id)
            return member;
    return NULL;
}

/* Lets a node that stays lead, if the leader is about to be removed. */
static int lead_below(struct cli *cli, const json_t *status, int count)
{
    if (json_integer_value(json_object_get(status, "leader")) <= count)
        return CLI_OK;
    for (int id = 1; id <= count; id++) {
        const json_t *member = member_with(status, id);
        if (json_is_true(json_object_get(member, "reachable")))
            return cli_do(cli, "POST", "/cluster/transfer", json_pack("{s:i}", "id", id));
    }
    cli_say("cannot transfer leadership: no member with an ID from 1 to %d is reachable", count);
    return CLI_FAILED;
}

/* Puts the id into "node-{id}.example:7070". */
static const char *numbered(struct cli *cli, const char *pattern, int id)
{
    const char *mark = strstr(pattern, "{id}");
    return arena_printf(&cli->arena, "%.*s%d%s", (int)(mark - pattern), pattern, id, mark + strlen("{id}"));
}

/* For installers with numbered nodes, such as the Helm chart: call it before new nodes start and
 * before surplus nodes stop. The result of a second call is the same. */
int cli_cluster_resize(struct cli *cli, int argc, char **argv)
{
    int count = member_of(argv[0]), code;
    if (!count || !strstr(argv[1], "{id}")) {
        cli_say("expected a node count and an address template like node-{id}.example:7070");
        return CLI_USAGE;
    }
    json_t *status = cli_must(cli, "GET", "/cluster", NULL, &code);
    if (!code)
        code = lead_below(cli, status, count);
    size_t i;
    json_t *member;
    json_array_foreach (json_object_get(status, "members"), i, member) {
        int id = (int)json_integer_value(json_object_get(member, "id"));
        if (!code && id > count && !json_flag_at(member, "remote"))
            code = cli_do(cli, "DELETE", arena_printf(&cli->arena, "/cluster/members/%d", id), NULL);
    }
    for (int id = 1; !code && id <= count; id++)
        if (!member_with(status, id))
            code = cli_do(cli, "POST", "/cluster/members",
                          json_pack("{s:i, s:s}", "id", id, "address", numbered(cli, argv[1], id)));
    json_decref(status);
    return code ? code : show_status(cli);
}

int cli_cluster_transfer(struct cli *cli, int argc, char **argv)
{
    int id = argc ? member_of(argv[0]) : 0;
    return argc && !id ? CLI_USAGE : finish(cli, "POST", "/cluster/transfer", json_pack("{s:i}", "id", id));
}

int cli_cluster_rotate_key(struct cli *cli, int argc, char **argv)
{
    int code;
    json_t *answer = cli_must(cli, "POST", "/cluster/rotate-key", NULL, &code);
    if (answer && cli->json)
        cli_print_json(answer);
    else if (json_is_true(json_object_get(answer, "from_file")))
        printf("all secrets are encrypted with key %s from meta.secrets.key_file\n",
               json_string_value(json_object_get(answer, "key")));
    else if (answer)
        printf("all secrets are encrypted with key %s; save the new cluster.key from any node (panterad "
               "--print-cluster-key)\n",
               json_string_value(json_object_get(answer, "key")));
    json_decref(answer);
    return code;
}

/* Without a majority nobody can sign in, so the request carries the password, or the token of an earlier
 * session. The node restarts; this waits until it answers again. */
int cli_cluster_recover(struct cli *cli, int argc, char **argv)
{
    cli->direct = true;
    int code = cli_sign_in(cli);
    if (!code)
        code = cli_do(cli, "POST", "/cluster/recover", NULL);
    if (code)
        return code;
    cli_say("the node is restarting and will continue as a single-node cluster");
    do {
        cli_pause(cli, RESTART_LOOK_MS);
        code = show_status(cli);
    } while (code == CLI_UNAVAILABLE);
    return code;
}
