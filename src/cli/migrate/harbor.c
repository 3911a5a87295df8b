/* SPDX-License-Identifier: Apache-2.0 */
/* Reads Harbor, and plain registries of images. A project becomes a repository of the same name, so the names
 * of its images stay. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/scan_report.h"
#include "pantera/base/text.h"
#include "src/cli/migrate/images.h"

#define API "/api/v2.0"
/* Fields of a project that this file translates or lists, and those that only describe it. */
#define KNOWN_FIELDS                                                                                         \
    "name registry_id chart_count metadata.public metadata.retention_id metadata.prevent_vul "               \
    "metadata.severity metadata.enable_content_trust* project_id owner_* *_time repo_count "                 \
    "current_user_role_id* togglable cve_allowlist.*id metadata.reuse_sys_cve_allowlist"
enum { PAGE_SIZE = 100 };

/* All pages of a list. NULL: one is missing; the error was printed. */
static json_t *list_read(struct migration *m, struct arena *a, const char *path)
{
    json_t *items = json_in(a, json_array());

    for (unsigned number = 1;; number++) {
        const char *url = arena_printf(a, API "%s%cpage=%u&page_size=%d", path, strchr(path, '?') ? '&' : '?',
                                       number, PAGE_SIZE);
        struct answer r = ask(m->cli, a,
                              (struct question){ .url = arena_printf(a, "%s%s", m->url, url),
                                                 .authorization = m->authorization });
        if (r.status == 200 && strncmp(r.body, "null", 4) == 0) /* some versions write an empty list so */
            return items;
        json_t *page = answer_json(a, &r);
        if (!json_is_array(page)) {
            migration_fail(m, "%s%s: %s", m->url, url, answer_error(a, &r));
            return NULL;
        }
        json_array_extend(items, page);
        if (json_array_size(page) < PAGE_SIZE)
            return items;
    }
}

static const char *project_path(struct arena *a, const json_t *project, const char *rest)
{
    return arena_printf(a, "/projects/%lld%s",
                        (long long)json_integer_value(json_object_get(project, "project_id")), rest);
}

/* --- projects --- */

static bool is_on(const json_t *project, const char *key)
{
    return strcmp(json_get_text(json_object_get(project, "metadata"), key), "true") == 0;
}

/* Plans a role for each level that a member has, and notes in `held` which roles each user has. */
static void members_plan(struct migration *m, const json_t *project, json_t *held)
{
    static const struct {
        const char *name;
        unsigned actions;
    } levels[] = {
        [1] = { "admin", MAY_READ | MAY_WRITE | MAY_DELETE },
        [2] = { "developer", MAY_READ | MAY_WRITE },
        [3] = { "guest", MAY_READ },
        [4] = { "maintainer", MAY_READ | MAY_WRITE | MAY_DELETE },
        [5] = { "limited_guest", MAY_READ },
    };
    struct arena *a = &m->cli->arena;
    const json_t *members = list_read(m, a, project_path(a, project, "/members")), *member;
    const char *from = json_get_text(project, "name");
    size_t i;

    json_array_foreach (members, i, member) {
        json_int_t level = json_integer_value(json_object_get(member, "role_id"));
        const char *name = json_get_text(member, "entity_name");
        if (level < 1 || level > 5) {
            plan_leave(m, "member", name, "the level %lld in %s is unknown", (long long)level, from);
            continue;
        }
        const char *role = plan_role_name(m, arena_printf(a, "%s-%s", from, levels[level].name));
        plan_grant(m, role, plan_entry(m, from), NULL, levels[level].actions);
        if (strcmp(json_get_text(member, "entity_type"), "u") != 0) {
            plan_leave(m, "group", name, "let the sign-in provider map it to the role %s", role);
            continue;
        }
        if (!json_object_get(held, name))
            json_object_set_new(held, name, json_array());
        json_array_append_new(json_object_get(held, name), json_string(role));
    }
}

static void policies_plan(struct migration *m, const json_t *project, json_t *config)
{
    struct arena *a = &m->cli->arena;
    const json_t *rules = list_read(m, a, project_path(a, project, "/immutabletagrules")), *rule;
    const char *from = json_get_text(project, "name");
    size_t i;

    json_array_foreach (rules, i, rule)
        if (!json_is_true(json_object_get(rule, "disabled"))) {
            json_object_set_new(config, "write_policy", json_string("once"));
            json_object_set_new(config, "protect_immutable_tags", json_true());
            plan_leave(m, "immutable tags of project", from,
                       "no tag can be moved or deleted here until you list it in write_policy_except");
        }
    if (*json_get_text(json_object_get(project, "metadata"), "retention_id"))
        plan_leave(m, "retention of project", from,
                   "its rules say what to keep, and ours what to delete; write them by hand");
    if (is_on(project, "enable_content_trust") || is_on(project, "enable_content_trust_cosign"))
        plan_leave(
            m, "pull policy of project", from,
            "Harbor refuses unsigned images, also to the copy. After the last copy, set trusted_keys to "
            "your cosign.pub; Pantera then accepts only signed images, by promotion");
}

/* "Prevent vulnerable images from running" also refuses images without a scan. */
static void pull_rule_plan(struct migration *m, const json_t *project, json_t *config)
{
    const char *severity =
        text_lower(&m->cli->arena, json_get_text(json_object_get(project, "metadata"), "severity"));

    if (!is_on(project, "prevent_vul"))
        return;
    if (strcmp(severity, "medium") != 0 && strcmp(severity, "high") != 0 && strcmp(severity, "critical") != 0)
        severity = "low";
    json_object_set_new(config, "pulls",
                        json_pack("{s:s, s:b}", "refuse_from", severity, "refuse_unscanned", true));
    plan_leave(m, "scan results and CVE allowlists of project", json_get_text(project, "name"),
               "pulls are refused here until " VULNERABILITY_SCAN_COMMAND " has run; add exceptions with "
               "`pantera allow --finding`. Harbor refuses vulnerable images to the copy too");
}

static void project_plan(struct migration *m, const json_t *project, json_t *held)
{
    struct arena *a = &m->cli->arena;
    const char *from = json_get_text(project, "name");
    json_int_t registry = json_integer_value(json_object_get(project, "registry_id"));
    json_t *config = plan_repository(m, from, "docker", registry ? ENTRY_PROXY : ENTRY_HOSTED);

    if (!config)
        return;
    plan_fields(m, "project", from, project, KNOWN_FIELDS);
    if (json_integer_value(json_object_get(project, "chart_count")))
        plan_leave(m, "classic charts of project", from,
                   "download them with helm, and import them into a repository of the type helm");
    if (registry) {
        const json_t *upstream = old_get(m, a, arena_printf(a, API "/registries/%lld", (long long)registry));
        if (strcmp(json_get_text(upstream, "type"), "docker-hub") == 0)
            plan_leave(
                m, "upstream's address of project", from,
                "Harbor stores the address of Docker Hub's web site; put that of its registry into remotes");
        plan_upstream(m, from, json_get_text(upstream, "url"),
                      *json_get_text(json_object_get(upstream, "credential"), "access_key") != '\0', 0, 0);
    } else {
        const json_t *quota = json_object_get(
            old_try(m, a, arena_printf(a, API "%s", project_path(a, project, "/summary"))), "quota");
        json_object_set(plan_entry(m, from), "bytes",
                        json_object_get(json_object_get(quota, "used"), "storage"));
        policies_plan(m, project, config);
    }
    pull_rule_plan(m, project, config);
    if (is_on(project, "public"))
        plan_grant(m, "anonymous", plan_entry(m, from), NULL, MAY_READ);
    members_plan(m, project, held);
}

/* --- robots and users --- */

static unsigned robot_actions(const json_t *permission)
{
    const json_t *access;
    unsigned actions = 0;
    size_t i;

    json_array_foreach (json_object_get(permission, "access"), i, access) {
        const char *action = json_get_text(access, "action");
        if (strcmp(json_get_text(access, "effect"), "deny") == 0)
            return 0;
        if (strcmp(json_get_text(access, "resource"), "repository") == 0)
            actions |= (strcmp(action, "pull") == 0 ? MAY_READ : 0) |
                       (strcmp(action, "push") == 0 ? MAY_WRITE : 0) |
                       (strcmp(action, "delete") == 0 ? MAY_DELETE : 0);
    }
    return strcmp(json_get_text(permission, "kind"), "project") == 0 ? actions : 0;
}

static void robots_plan(struct migration *m, const char *path)
{
    const json_t *robots = list_read(m, &m->cli->arena, path), *robot, *permission, *entry;
    size_t i, k, e;

    json_array_foreach (robots, i, robot) {
        const char *name = json_get_text(robot, "name"), *role = plan_role_name(m, name);
        json_array_foreach (json_object_get(robot, "permissions"), k, permission) {
            const char *project = json_get_text(permission, "namespace");
            json_array_foreach (json_object_get(m->plan, "repositories"), e, entry)
                if (strcmp(project, "*") == 0 || strcmp(project, json_get_text(entry, "from")) == 0)
                    plan_grant(m, role, entry, NULL, robot_actions(permission));
        }
        plan_account(m, "service_accounts", name, NULL, json_pack("[s]", role),
                     !json_is_true(json_object_get(robot, "disable")));
        plan_leave(m, "secrets of robots", "", "they cannot be read; make tokens with pantera service token");
    }
}

static void users_plan(struct migration *m, const json_t *held)
{
    struct arena *a = &m->cli->arena;
    const char *mode = json_get_text(old_get(m, a, API "/systeminfo"), "auth_mode");
    const json_t *user;
    size_t i;

    if (strcmp(mode, "db_auth") != 0) {
        plan_leave(m, "users", "",
                   "they sign in by %s; add that as a sign-in provider, and give them the roles", mode);
        return;
    }
    const json_t *users = list_read(m, a, "/users");
    json_array_foreach (users, i, user) {
        const char *name = json_get_text(user, "username");
        json_t *roles = json_array();
        json_array_extend(roles, json_object_get(held, name));
        if (json_is_true(json_object_get(user, "sysadmin_flag"))) {
            plan_grant_everything(m, plan_role_name(m, "sysadmin"));
            json_array_append_new(roles, json_string(plan_role_name(m, "sysadmin")));
        }
        plan_account(m, "users", name, json_get_text(user, "email"), roles, true);
    }
}

static bool harbor_plan(struct migration *m)
{
    struct arena *a = &m->cli->arena;
    /* Lists silently omit what the caller may not see, so begin with what only administrators can read. */
    const json_t *projects = old_get(m, a, API "/configurations") ? list_read(m, a, "/projects") : NULL,
                 *project;
    json_t *held = json_in(a, json_object());
    size_t i;

    if (!projects)
        return false;
    json_array_foreach (projects, i, project)
        project_plan(m, project, held);
    robots_plan(m, "/robots");
    json_array_foreach (projects, i, project)
        if (plan_entry(m, json_get_text(project, "name")))
            robots_plan(m,
                        arena_printf(a, "/robots?q=Level%%3Dproject%%2CProjectID%%3D%lld",
                                     (long long)json_integer_value(json_object_get(project, "project_id"))));
    users_plan(m, held);
    plan_leave(m, "quotas, labels, webhooks, replication and scan results", "", "set up again what you need");
    return true;
}

/* --- images --- */

static json_t *digests_read(struct migration *m, struct arena *a, const char *project, const char *image)
{
    /* Harbor decodes the name twice. */
    const char *encoded = percent_encode(a, percent_encode(a, image, false), false);
    const json_t *artifacts = list_read(
        m, a,
        arena_printf(a, "/projects/%s/repositories/%s/artifacts?with_accessory=true", project, encoded));
    json_t *digests = json_in(a, json_array()), *artifact, *accessory, *tag;
    size_t i, k;

    json_array_foreach (artifacts, i, artifact) {
        json_array_append(digests, json_object_get(artifact, "digest"));
        image_date_note(m->image_dates, image, json_get_text(artifact, "digest"),
                        rfc3339_ms(json_get_text(artifact, "push_time")));
        json_array_foreach (json_object_get(artifact, "tags"), k, tag)
            image_date_note(m->image_dates, image, json_get_text(tag, "name"),
                            rfc3339_ms(json_get_text(tag, "push_time")));
        json_array_foreach (json_object_get(artifact, "accessories"), k, accessory)
            json_array_append(digests, json_object_get(accessory, "digest"));
    }
    return artifacts ? digests : NULL;
}

static json_t *harbor_images(struct migration *m, struct arena *a, const json_t *entry)
{
    const char *project = percent_encode(a, json_get_text(entry, "from"), false);
    const json_t *repositories = list_read(m, a, arena_printf(a, "/projects/%s/repositories", project)),
                 *repository;
    json_t *images = json_in(a, json_object());
    size_t i;

    json_array_foreach (repositories, i, repository) {
        const char *name = json_get_text(repository, "name"),
                   *image = strchr(name, '/') ? strchr(name, '/') + 1 : name;
        json_t *digests = digests_read(m, a, project, image);
        if (!digests)
            return NULL;
        json_object_set(images, image, digests);
    }
    return repositories ? images : NULL;
}

static const char *registry_url(struct migration *m, struct arena *a, const json_t *entry)
{
    const char *from = json_get_text(entry, "from");

    return arena_printf(a, "%s/v2/%s%s", m->url, percent_encode(a, from, true), *from ? "/" : "");
}

const struct old_server harbor_server = {
    .kind = "harbor",
    .password_path = API "/users/current",
    .plan = harbor_plan,
    .images = harbor_images,
    .client_url = registry_url,
};

/* --- a plain registry: all its images become one repository --- */

static bool oci_plan(struct migration *m)
{
    m->url = text_has_suffix(m->url, "/v2") ? text_without_suffix(&m->cli->arena, m->url, "/v2") : m->url;
    if (!plan_repository(m, "", "docker", ENTRY_HOSTED))
        return false;
    json_object_set_new(plan_entry(m, ""), "image_names", cli_option_list(m->cli, "image"));
    plan_leave(m, "users and permissions", "", "the registry protocol does not tell them");
    plan_leave(m, "images without a tag", "",
               "the registry protocol lists them only as referrers or as platforms");
    return true;
}

const struct old_server oci_server = {
    .kind = "oci",
    .plan = oci_plan,
    .images = registry_catalog,
    .has_catalog = true,
    .client_url = registry_url,
};
