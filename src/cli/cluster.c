/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera cluster ...`: shows and changes members and leader. Works through any node. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "src/cli/cli.h"

enum { RESTART_LOOK_MS = 2000 };

static void print_status(const struct cli *cli, json_t *status)
{
    if (cli->json) {
        cli_print_json(status);
        return;
    }
    printf("cluster %s, term %lld, schema %lld\n", json_string_value(json_object_get(status, "cluster_id")),
           (long long)json_integer_value(json_object_get(status, "term")),
           (long long)json_integer_value(json_object_get(status, "schema")));
    cli_table(json_object_get(status, "members"),
              (const char *const[]){ "ID:id", "ADDRESS:address", "ROLE:role", "LEADER:leader",
                                     "REACHABLE:reachable", "APPLIED:applied", NULL });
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
    cli_say("'%s' is not a member's id", word);
    return 0;
}

int cli_cluster_status(struct cli *cli, int argc, char **argv)
{
    return finish(cli, "GET", "/cluster", NULL);
}

int cli_cluster_add(struct cli *cli, int argc, char **argv)
{
    int id = member_of(argv[0]);
    return id ? finish(cli, "POST", "/cluster/members", json_pack("{s:i, s:s}", "id", id, "address", argv[1]))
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
    cli_say("none of the nodes 1 to %d is a reachable member", count);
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
        cli_say("expected a number of nodes and an address like node-{id}.example:7070");
        return CLI_USAGE;
    }
    json_t *status = cli_must(cli, "GET", "/cluster", NULL, &code);
    if (!code)
        code = lead_below(cli, status, count);
    size_t i;
    json_t *member;
    json_array_foreach (json_object_get(status, "members"), i, member) {
        int id = (int)json_integer_value(json_object_get(member, "id"));
        if (!code && id > count)
            code = cli_do(cli, "DELETE", arena_printf(&cli->arena, "/cluster/members/%d", id), NULL);
    }
    for (int id = 1; !code && id <= count; id++)
        if (!member_with(status, id))
            code = cli_do(cli, "POST", "/cluster/members",
                          json_pack("{s:i, s:s}", "id", id, "address", numbered(cli, argv[1], id)));
    json_decref(status);
    return code ? code : cli_cluster_status(cli, 0, NULL);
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
    else if (answer)
        printf(
            "key %s seals all secrets: save the new cluster.key of any node (panterad --print-cluster-key)\n",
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
    cli_say("the node starts over and goes on alone");
    do {
        cli_pause(cli, RESTART_LOOK_MS);
        code = cli_cluster_status(cli, 0, NULL);
    } while (code == CLI_UNAVAILABLE);
    return code;
}
