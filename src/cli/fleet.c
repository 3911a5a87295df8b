/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera agent list`, `show` and `delete`. The agent itself is in agent/. */
#include "pantera/base/json.h"
#include "src/cli/cli.h"

/* Gives the table's columns members of their own. */
static void agent_flatten(json_t *agent)
{
    const json_t *inventory = json_object_get(agent, "inventory");
    const char *state = json_string_at(inventory, "problem") ? "outdated" : "current";

    json_object_set_new(agent, "state", json_string(json_is_object(inventory) ? state : "none"));
    json_object_set(agent, "workloads", json_object_get(inventory, "workloads"));
}

static void agents_print(struct cli *cli, json_t *agents)
{
    json_t *agent;
    size_t i;

    json_array_foreach (agents, i, agent)
        agent_flatten(agent);
    cli_table(agents, (const char *const[]){ "NAME:name", "STATUS:status", "LAST HEARTBEAT:last_heartbeat",
                                             "INVENTORY:state", "WORKLOADS:workloads", "THREATS:threat_count",
                                             "VERSION:version", "ACCOUNT:account", NULL });
    json_array_foreach (agents, i, agent) {
        const char *problem = json_string_value(json_get_nested(agent, "inventory.problem"));
        if (problem)
            cli_tell(cli, "Image retention is paused: %s", problem);
    }
}

int cli_agent_list(struct cli *cli, int argc, char **argv)
{
    int code;
    const char *path = cli_query(cli, "/agents", (const char *const[]){ "search=q", "page", "size", NULL });
    json_t *agents = json_in(&cli->arena, cli_pages(cli, path, &code));

    if (agents && cli->json)
        cli_print_json(agents);
    else if (agents)
        agents_print(cli, agents);
    return code;
}

int cli_agent_show(struct cli *cli, int argc, char **argv)
{
    struct arena *a = &cli->arena;
    int code;
    json_t *agent = json_in(a, cli_must(cli, "GET", cli_path(cli, "agents", argv[0], ""), NULL, &code));

    if (!agent)
        return code;
    const char *path = cli_query(cli, cli_path(cli, "agents", argv[0], "/workloads"),
                                 (const char *const[]){ "search=q", "page", "size", NULL });
    json_t *workloads = json_in(a, cli_pages(cli, path, &code));
    if (!workloads)
        return code;
    if (cli->json) {
        json_object_set(agent, "workloads", workloads);
        cli_print_json(agent);
        return CLI_OK;
    }
    agents_print(cli, json_in(a, json_pack("[O]", agent)));
    if (json_array_size(json_object_get(agent, "threats"))) {
        putchar('\n');
        cli_table(
            json_object_get(agent, "threats"),
            (const char *const[]){ "THREAT:type", "IMAGE:image", "SINCE:since", "REASON:reason", NULL });
    }
    putchar('\n');
    cli_table(workloads, (const char *const[]){ "NAMESPACE:namespace", "KIND:kind", "WORKLOAD:workload",
                                                "RUNNING:running", "IMAGE:image", "DIGEST:digest", NULL });
    return CLI_OK;
}

int cli_agent_delete(struct cli *cli, int argc, char **argv)
{
    const char *warning = arena_printf(
        &cli->arena,
        "This deletes the agent '%s'. Retention will no longer keep the images that it has reported.",
        argv[0]);

    if (!cli_confirm(cli, warning, argv[0]))
        return CLI_FAILED;
    return cli_do(cli, "DELETE", cli_path(cli, "agents", argv[0], ""), NULL);
}
