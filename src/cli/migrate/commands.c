/* SPDX-License-Identifier: Apache-2.0 */
/* The commands of `pantera migrate`, and the plan as a file and on the screen. docs/guide/moving-in.md. */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/cli/migrate/migrate.h"

static const struct old_server *const servers[] = { &nexus_server, &artifactory_server, &harbor_server,
                                                    &oci_server };

static const char *plan_path(const struct cli *cli)
{
    return cli_option(cli, "plan") ? cli_option(cli, "plan") : "migration.json";
}

/* --- showing the plan --- */

static const char *content_text(struct arena *a, const json_t *entry)
{
    const json_t *config = json_object_get(entry, "repo");
    const json_t *bytes = json_object_get(entry, "bytes"), *images = json_object_get(entry, "images");

    if (entry_kind(entry) == ENTRY_PROXY)
        return json_get_text(json_array_get(json_object_get(config, "remotes"), 0), "url");
    if (entry_kind(entry) == ENTRY_GROUP)
        return arena_printf(a, "%zu members", json_array_size(json_object_get(config, "members")));
    if (!json_is_true(json_object_get(entry, "copy")))
        return "not copied";
    if (json_object_get(entry, "image_names"))
        return arena_printf(a, "%zu images", json_array_size(json_object_get(entry, "image_names")));
    return arena_printf(a, "%lld %s%s%s",
                        (long long)json_integer_value(images ? images : json_object_get(entry, "files")),
                        images ? "images" : "files", bytes ? ", " : "",
                        bytes ? cli_size_text(a, (double)json_integer_value(bytes)) : "");
}

static const char *permissions_text(struct arena *a, json_t *permissions)
{
    struct strbuf text = strbuf_in(a);
    json_t *actions, *action;
    const char *key;
    size_t i;

    json_object_foreach (permissions, key, actions) {
        strbuf_printf(&text, "%s%s", text.length ? " " : "", key);
        json_array_foreach (actions, i, action)
            strbuf_printf(&text, "%c%s", i ? ',' : '=',
                          json_is_string(action) ? json_string_value(action) : "?");
    }
    return text.text;
}

static void table_show(const json_t *rows, const char *const columns[])
{
    if (!json_array_size(rows))
        return;
    cli_table(rows, columns);
    putchar('\n');
}

static void plan_show(struct migration *m)
{
    struct arena *a = &m->cli->arena;
    json_t *entries = json_in(a, json_array()), *roles = json_in(a, json_array()), *value;
    json_int_t bytes = 0;
    const char *name;
    size_t i;

    if (m->cli->json) {
        cli_print_json(m->plan);
        return;
    }
    json_array_foreach (json_object_get(m->plan, "repositories"), i, value) {
        json_array_append_new(entries, json_pack("{s:s, s:s, s:s, s:s}", "from", json_get_text(value, "from"),
                                                 "name", json_get_text(value, "name"), "type",
                                                 entry_type(value), "content", content_text(a, value)));
        if (json_is_true(json_object_get(value, "copy")))
            bytes += json_integer_value(json_object_get(value, "bytes"));
    }
    json_object_foreach (json_object_get(m->plan, "roles"), name, value)
        json_array_append_new(roles,
                              json_pack("{s:s, s:s}", "name", name, "grants", permissions_text(a, value)));
    table_show(entries, (const char *const[]){ "REPOSITORY:from", "BECOMES:name", "TYPE:type",
                                               "CONTENT:content", NULL });
    table_show(roles, (const char *const[]){ "ROLE:name", "GRANTS:grants", NULL });
    table_show(json_object_get(m->plan, "users"),
               (const char *const[]){ "USER:name", "ENABLED:enabled", "ROLES:roles", NULL });
    table_show(json_object_get(m->plan, "service_accounts"),
               (const char *const[]){ "SERVICE ACCOUNT:name", "ENABLED:enabled", "ROLES:roles", NULL });
    json_array_foreach (json_object_get(m->plan, "not_carried"), i, value)
        cli_print_line(arena_printf(a, "not carried over: %s: %s", json_get_text(value, "what"),
                                    json_get_text(value, "why")));
    cli_print_line(arena_printf(a,
                                "%s: %s to copy, plus any content whose size is unknown. Review or edit the "
                                "plan, then run: pantera migrate run",
                                plan_path(m->cli), cli_size_text(a, (double)bytes)));
}

/* --- making the plan --- */

static bool plan_write(const struct migration *m)
{
    const char *path = plan_path(m->cli);
    /* The operator may add the passwords of upstreams. */
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    bool good = fd >= 0 && json_dumpfd(m->plan, fd, JSON_INDENT(2)) == 0 && write(fd, "\n", 1) == 1;

    if (fd >= 0 && close(fd) != 0)
        good = false;
    if (!good)
        cli_say("%s: %s", path, strerror(errno));
    return good;
}

/* Sets m->url to the address without a slash at its end. */
static bool url_take(struct migration *m, const char *address)
{
    struct client_url url;

    if (client_url(&m->cli->arena, NULL, address, &url, NULL)) {
        cli_say("the source server's URL must look like https://old.example and cannot contain a user name");
        return false;
    }
    size_t n = strcspn(url.text, "?");
    while (url.text[n - 1] == '/')
        n--;
    m->url = arena_strndup(&m->cli->arena, url.text, n);
    return true;
}

/* True if the plan has each repository that --repo names. `key`: "from" or "name". */
static bool chosen_exist(const struct migration *m, const char *key)
{
    json_t *chosen = json_in(&m->cli->arena, cli_option_list(m->cli, "repo")), *name, *entry;
    size_t i, k;

    json_array_foreach (chosen, i, name) {
        bool found = false;
        json_array_foreach (json_object_get(m->plan, "repositories"), k, entry)
            found = found || json_equal(json_object_get(entry, key), name);
        if (!found) {
            cli_say("--repo %s: this repository does not exist or cannot be migrated",
                    json_string_value(name));
            return false;
        }
    }
    return true;
}

static int plan_make(struct cli *cli, const struct old_server *server, const char *address)
{
    const char *user = cli_option(cli, "source-user");
    struct migration m = { .cli = cli,
                           .server = server,
                           .authorization = import_source_authorization(cli, user) };

    if (!url_take(&m, address))
        return CLI_USAGE;
    if (!cli_option(cli, "force") && access(plan_path(cli), F_OK) == 0) {
        cli_say("%s already exists; overwrite it with --force, or choose another file with --plan",
                plan_path(cli));
        return CLI_USAGE;
    }
    json_t *source =
        json_pack("{s:s, s:s, s:s*, s:s*, s:o*}", "kind", server->kind, "url", m.url, "user", user,
                  "auth_host", cli_option(cli, "auth-host"), "only", cli_option_list(cli, "repo"));
    if (!plan_translate(&m, source) || !plan_content(&m) || m.failed)
        return CLI_FAILED;
    if (!chosen_exist(&m, "from"))
        return CLI_NOT_FOUND;
    json_object_set_new(json_object_get(m.plan, "source"), "url", json_string(m.url));
    if (!plan_write(&m))
        return CLI_FAILED;
    plan_show(&m);
    return CLI_OK;
}

int cli_migrate_nexus(struct cli *cli, int argc, char **argv)
{
    return plan_make(cli, &nexus_server, argv[0]);
}

int cli_migrate_artifactory(struct cli *cli, int argc, char **argv)
{
    return plan_make(cli, &artifactory_server, argv[0]);
}

int cli_migrate_harbor(struct cli *cli, int argc, char **argv)
{
    return plan_make(cli, &harbor_server, argv[0]);
}

int cli_migrate_oci(struct cli *cli, int argc, char **argv)
{
    return plan_make(cli, &oci_server, argv[0]);
}

/* --- reading the plan --- */

static bool plan_read(struct cli *cli, struct migration *ret)
{
    *ret = (struct migration){ .cli = cli, .plan = cli_file_object(cli, plan_path(cli)) };
    const json_t *source = json_object_get(ret->plan, "source");

    if (!ret->plan)
        return false;
    for (size_t i = 0; i < sizeof servers / sizeof(void *); i++)
        if (strcmp(servers[i]->kind, json_get_text(source, "kind")) == 0)
            ret->server = servers[i];
    const char *mistake = plan_mistake(ret, &cli->arena);
    if (mistake) {
        cli_say("%s: %s", plan_path(cli), mistake);
        return false;
    }
    ret->authorization = import_source_authorization(cli, json_string_value(json_object_get(source, "user")));
    return url_take(ret, json_get_text(source, "url")) && chosen_exist(ret, "name");
}

int cli_migrate_plan(struct cli *cli, int argc, char **argv)
{
    struct migration m;

    if (!plan_read(cli, &m))
        return CLI_USAGE;
    plan_check_here(&m);
    if (m.failed)
        return CLI_USAGE;
    plan_show(&m);
    return CLI_OK;
}

/* --- run, verify, passwords --- */

static bool is_copied(const struct migration *m, const json_t *entry)
{
    return json_is_true(json_object_get(entry, "copy")) && entry_chosen(m, json_get_text(entry, "name"));
}

int cli_migrate_run(struct cli *cli, int argc, char **argv)
{
    struct migration m;
    struct import *im = plan_read(cli, &m) ? import_new(cli) : NULL;
    json_t *ready = json_in(&cli->arena, json_array()), *entry;
    size_t i;

    if (!im)
        return CLI_USAGE;
    im->names_repo = true;
    json_array_foreach (json_object_get(m.plan, "repositories"), i, entry) {
        if (entry_kind(entry) == ENTRY_GROUP || !entry_chosen(&m, json_get_text(entry, "name")))
            continue;
        if (!entry_create(&m, entry))
            im->not_tried[IMPORT_REPOSITORIES] += is_copied(&m, entry);
        else if (is_copied(&m, entry))
            json_array_append(ready, entry);
    }
    groups_create(&m);
    /* After an error, a name in a role might mean a repository that the plan did not make. */
    if (m.failed)
        cli_say("skipped roles and users; they will be created once all repositories in the plan exist");
    else if (!cli_option(cli, "repo"))
        accounts_create(&m);
    json_array_foreach (ready, i, entry) {
        if (im->stop == CLI_UNAVAILABLE || im->stop == CLI_SIGN_IN) {
            im->not_tried[IMPORT_REPOSITORIES]++;
            continue;
        }
        im->stop = CLI_OK; /* other errors end only one repository, and were counted */
        entry_copy(&m, im, entry);
    }
    im->failed += m.failed;
    import_summary(im);
    int code = im->failed ? CLI_FAILED : CLI_OK;
    if (im->stop == CLI_UNAVAILABLE || im->stop == CLI_SIGN_IN)
        code = im->stop;
    import_free(im);
    return code;
}

/* Adds the values of --accept to the plan's file. */
static bool accepted_add(struct migration *m)
{
    json_t *added = json_in(&m->cli->arena, cli_option_list(m->cli, "accept")), *text;
    size_t i;

    if (!json_object_get(m->plan, "accepted"))
        json_object_set_new(m->plan, "accepted", json_array());
    json_array_foreach (added, i, text)
        if (!texts_have(json_object_get(m->plan, "accepted"), json_string_value(text)))
            json_array_append(json_object_get(m->plan, "accepted"), text);
    return !added || plan_write(m);
}

int cli_migrate_verify(struct cli *cli, int argc, char **argv)
{
    struct migration m;
    json_t *entry;
    size_t i;

    if (!plan_read(cli, &m))
        return CLI_USAGE;
    if (!accepted_add(&m))
        return CLI_FAILED;
    m.skipped_kinds = json_in(&cli->arena, json_object());
    m.listed = json_in(&cli->arena, json_object());
    source_verify(&m);
    json_t *rows = json_array();
    json_array_foreach (json_object_get(m.plan, "repositories"), i, entry) {
        struct migration before = m;
        if (!entry_chosen(&m, json_get_text(entry, "name")))
            continue;
        entry_verify(&m, entry);
        json_array_append_new(rows,
                              json_pack("{s:s, s:I, s:I, s:I, s:I}", "name", json_get_text(entry, "name"),
                                        "compared", (json_int_t)(m.compared - before.compared), "differences",
                                        (json_int_t)(m.failed - before.failed), "accepted",
                                        (json_int_t)(m.accepted - before.accepted), "not_compared",
                                        (json_int_t)(m.skipped - before.skipped)));
    }
    if (!cli_option(cli, "repo"))
        accounts_verify(&m);
    cli_show(cli, rows,
             (const char *const[]){ "REPOSITORY:name", "COMPARED:compared", "DIFFERENCES:differences",
                                    "ACCEPTED:accepted", "NOT COMPARED:not_compared", NULL });
    if (!cli->json)
        verify_summary(&m);
    return m.failed ? CLI_FAILED : CLI_OK;
}

int cli_migrate_passwords(struct cli *cli, int argc, char **argv)
{
    const char *period = cli_option(cli, "period");
    int code = CLI_OK;

    if (period && cli_option(cli, "end")) {
        cli_say("specify either --period or --end");
        return CLI_USAGE;
    }
    json_t *now = json_in(&cli->arena, cli_must(cli, "GET", "/old-server", NULL, &code));
    if (!code && period && !*json_get_text(now, "url")) {
        cli_say("Pantera is not set up to accept passwords from the source server. In the plan, set "
                "\"passwords\" to a duration, then run `pantera migrate run`");
        return CLI_NOT_FOUND;
    }
    if (!code && (period || cli_option(cli, "end"))) {
        code = period ? passwords_period_set(cli, json_get_text(now, "url"), period)
                      : cli_do(cli, "DELETE", "/old-server", NULL);
        now = code ? NULL : json_in(&cli->arena, cli_must(cli, "GET", "/old-server", NULL, &code));
    }
    if (!code && cli->json)
        cli_print_json(now);
    else if (!code)
        cli_table(json_in(&cli->arena, json_pack("[O]", now)),
                  (const char *const[]){ "ACTIVE:active", "UNTIL:until", "CHECKED AT:url", "WAITING:waiting",
                                         NULL });
    return code;
}
