/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera agent`: reports the images of a cluster or a host to the server. A round collects the inventory
 * and sends its hash in a heartbeat. The inventory itself follows only if the server has another one. */
#include "agent.h"

#include <glob.h>
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/digest.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "src/cli/cli.h"

enum { INTERVAL_MS = 60000, INTERVAL_MS_MIN = 100, INTERVAL_MS_MAX = 3600000, RETRY_MS = 10000 };

struct agent {
    struct cli *cli;
    const char *name;
    const char *list_path; /* NULL: it reads Kubernetes */
    struct kube_api kubernetes;
    uint64_t started_ms;
    char id[128];    /* "" until the agent has registered */
    char origin[64]; /* of its inventories; "" while that is unknown */
};

/* --- the server --- */

/* Sends a request in Panguard's dialect, and takes `body`. `*ret_data` belongs to the arena. */
static int server_post(struct agent *agent, const char *path, json_t *body, const json_t **ret_data)
{
    struct cli *cli = agent->cli;
    struct cli_request r = { .method = "POST",
                             .url = arena_printf(&cli->arena, "%s/.panguard/api/agents/%s", cli->url, path),
                             .headers = { arena_printf(&cli->arena, "Authorization: Bearer %s", cli->token) },
                             .text = json_text(&cli->arena, body) };
    const json_t *response = json_in(&cli->arena, cli_send(cli, &r));
    const char *error = json_string_at(response, "error");

    *ret_data = json_object_get(response, "data");
    if (json_is_object(*ret_data) && cli_exit_code(r.status) == CLI_OK)
        return CLI_OK;
    if (r.status)
        cli_say_tamed("%s: %s (%d)", r.url,
                      error ? error : "this URL does not point to a Pantera management API", r.status);
    return cli_exit_code(r.status) == CLI_OK ? CLI_FAILED : cli_exit_code(r.status);
}

static int agent_register(struct agent *agent)
{
    json_t *body = json_pack("{s:s, s:s, s:s}", "hostname", agent->name, "os",
                             agent->list_path ? "linux" : "kubernetes", "version", PANTERA_VERSION);
    const json_t *data;
    int code = server_post(agent, "register", body, &data);

    if (code == CLI_OK)
        (void)snprintf(agent->id, sizeof agent->id, "%s", cli_escape(agent->cli, json_get_text(data, "id")));
    return code;
}

/* `field` is "inventoryHash" or "error". */
static int heartbeat_send(struct agent *agent, const char *field, const char *text, const json_t **ret_data)
{
    json_int_t uptime = (json_int_t)(clock_mono_ms() - agent->started_ms) / 1000;
    int code = *agent->id ? CLI_OK : agent_register(agent);

    if (code != CLI_OK)
        return code;
    json_t *body = json_pack("{s:I, s:s, s:o}", "uptime", uptime, "version", PANTERA_VERSION, field,
                             json_text_foreign(text, strlen(text)));
    if (*agent->origin)
        json_object_set_new(body, "origin", json_string(agent->origin));
    code = server_post(agent, arena_printf(&agent->cli->arena, "%s/heartbeat", agent->id), body, ret_data);
    if (code == CLI_NOT_FOUND) /* It was deleted, or the server was restored. */
        *agent->id = '\0';
    return code;
}

static int report_send(struct agent *agent, const struct inventory_report *report)
{
    struct cli *cli = agent->cli;
    const json_t *data;
    int code = heartbeat_send(agent, "inventoryHash", report->hash, &data);

    if (code != CLI_OK)
        return code;
    if (strcmp(json_get_text(data, "inventoryHash"), report->hash) == 0) {
        cli_done(cli, "The inventory of '%s' has not changed.", agent->name);
        return CLI_OK;
    }
    code = cli_transfer(
        cli, (struct cli_request){ .method = "PUT",
                                   .path = arena_printf(&cli->arena, "/agents/%s/inventory", agent->id),
                                   .text = report->body.data });
    if (code == CLI_OK)
        cli_say("reported %zu images in use (agent name: '%s')", report->count, agent->name);
    return code;
}

/* --- a round --- */

/* Returns the MAC address of the first network card, or "" if there is none. Bridges and other virtual
 * interfaces have no `device`, so they are skipped. */
static const char *hardware_address(struct cli *cli)
{
    const char *address = "";
    glob_t cards;

    if (glob("/sys/class/net/*/device", 0, NULL, &cards) != 0)
        return "";
    const char *path = text_replace(&cli->arena, cards.gl_pathv[0], "/device", "/address");
    globfree(&cards);
    return cli_file_text(cli, path, &address, &(struct why){ "" }) == OK ? address : "";
}

/* Clones of a virtual machine often share its id, but not its network card. The id must not leave the
 * machine, so the origin is a hash. */
static void machine_identify(struct cli *cli, struct inventory *ret)
{
    unsigned char digest[32];
    const char *id;

    if (cli_file_text(cli, "/etc/machine-id", &id, &(struct why){ "" }) != OK || !*id)
        return;
    const char *message = arena_printf(&cli->arena, "pantera agent %s", hardware_address(cli));
    hmac_sha256(id, strlen(id), message, strlen(message), digest);
    hex_encode(digest, sizeof digest / 2, ret->origin);
}

static enum err inventory_collect(struct agent *agent, struct inventory *ret, struct why *why)
{
    const char *text;
    struct why reason;

    if (!agent->list_path)
        return workloads_collect(&agent->kubernetes, ret, why);
    machine_identify(agent->cli, ret);
    if (cli_file_text(agent->cli, agent->list_path, &text, &reason) != OK)
        return fail(why, ERR_IO, "%s: %s", agent->list_path, reason.text);
    return container_list_collect(&agent->cli->arena, text, ret, why);
}

static int round_run(struct agent *agent)
{
    struct inventory_report report = { .count = 0 };
    struct inventory inventory;
    const json_t *ignored;
    struct why why;
    int code = CLI_FAILED;

    inventory_init(&inventory);
    enum err e = inventory_collect(agent, &inventory, &why);
    if (e == OK)
        e = inventory_write(&inventory, &report, &why);
    if (e == OK && inventory.warning)
        cli_say("warning: %s", inventory.warning);
    if (*inventory.origin)
        memcpy(agent->origin, inventory.origin, sizeof agent->origin);
    inventory_release(&inventory);
    if (e == OK) {
        code = report_send(agent, &report);
    } else {
        cli_say_tamed("%s", why.text);
        (void)heartbeat_send(agent, "error", why.text, &ignored);
    }
    buf_free(&report.body);
    return code;
}

/* Commands leave their memory to the end of the process, so each round gets an arena of its own. */
static int round_run_apart(struct agent *agent)
{
    struct cli *cli = agent->cli;
    const struct cli before = *cli;

    arena_init(&cli->arena);
    cli->warned = NULL;
    int code = round_run(agent);
    arena_release(&cli->arena);
    cli->arena = before.arena;
    cli->warned = before.warned;
    cli->result = before.result;
    return code;
}

/* The first process of a container ignores signals that it does not handle. The agent has nothing to save. */
static void on_stop_signal(int number)
{
    _exit(CLI_OK);
}

static _Noreturn void rounds_run(struct agent *agent, uint64_t interval_ms)
{
    (void)signal(SIGTERM, on_stop_signal);
    (void)signal(SIGINT, on_stop_signal);
    for (;;) {
        uint64_t began_ms = clock_mono_ms();
        bool has_failed = round_run_apart(agent) != CLI_OK;
        uint64_t next_ms = began_ms + interval_ms, now_ms = clock_mono_ms();
        if (has_failed && next_ms > now_ms + RETRY_MS)
            next_ms = now_ms + RETRY_MS;
        cli_pause(agent->cli,
                  next_ms > now_ms + INTERVAL_MS_MIN ? (unsigned)(next_ms - now_ms) : INTERVAL_MS_MIN);
    }
}

/* --- the command --- */

static const char *option_or(const struct cli *cli, const char *name, const char *otherwise)
{
    return cli_option(cli, name) ? cli_option(cli, name) : otherwise;
}

static enum err agent_configure(struct agent *agent, int64_t *ret_interval_ms, struct why *why)
{
    struct cli *cli = agent->cli;
    const char *interval = cli_option(cli, "interval");
    char host[256] = "";

    agent->list_path = cli_option(cli, "from");
    if (agent->list_path && interval)
        return fail(why, ERR_BAD_REQUEST,
                    "--from cannot be combined with --interval, because the file would become outdated; run "
                    "the command "
                    "every minute instead");
    if (agent->list_path) {
        (void)gethostname(host, sizeof host - 1);
        agent->name = option_or(cli, "name", arena_strdup(&cli->arena, host));
        return OK;
    }
    agent->name = cli_option(cli, "name");
    agent->kubernetes = (struct kube_api){ .loop = &cli->loop,
                                           .client = cli->client,
                                           .url = option_or(cli, "kubernetes", kube_url_in_pod(&cli->arena)),
                                           .account = option_or(cli, "account", KUBE_ACCOUNT_FOLDER) };
    if (!agent->kubernetes.url)
        return fail(why, ERR_BAD_REQUEST,
                    "not running in a Kubernetes pod. On other hosts, run `docker ps --no-trunc | pantera "
                    "agent --from -`");
    if (!agent->name)
        return fail(why, ERR_BAD_REQUEST, "specify a name for the cluster with --name");
    if (!interval)
        return OK;
    return typed_duration_check("--interval", interval, INTERVAL_MS_MIN, INTERVAL_MS_MAX, ret_interval_ms,
                                why);
}

int cli_agent(struct cli *cli, int argc, char **argv)
{
    struct agent agent = { .cli = cli, .started_ms = clock_mono_ms() };
    int64_t interval_ms = INTERVAL_MS;
    struct why why;

    if (agent_configure(&agent, &interval_ms, &why) != OK) {
        cli_say("%s", why.text);
        return CLI_USAGE;
    }
    int code = cli_sign_in(cli);
    if (code != CLI_OK)
        return code;
    work_pool_start(1);
    if (!agent.list_path && !cli_option(cli, "once"))
        rounds_run(&agent, (uint64_t)interval_ms);
    code = round_run(&agent);
    work_pool_stop();
    return code;
}
