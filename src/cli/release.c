/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera package copy`, `move` and `delete` for a whole release: all packages that fit a pattern, at one
 * version. Each package is one commit, so the command can be repeated after any interruption.
 *
 * A promotion first tries every package in a dry run, which also tells what each one needs from the source.
 * It then promotes those needs first, so the target never offers a version that cannot be built.
 *
 * The *members* are the packages that match the pattern and have the version. A *promotion* is a copy or a
 * move, and `order` is its request. */
#include "src/cli/release.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/identity.h"

struct release_command {
    struct cli *cli;
    const char *repository, *pattern, *version;
    bool is_dry_run;
    json_t *members; /* {package: its row for the output} */
    /* Only for a promotion: */
    const json_t *order; /* the request for any of the members */
    json_t *needs;       /* {member that is not promoted yet: what it needs, as in `left_behind`} */
    json_t *managed;     /* {member: the modules that it manages as a BOM, as in `managed_left_behind`} */
    json_t *promoted;    /* the rows, in the order of promotion */
};

bool release_is_pattern(const char *package)
{
    return strchr(package, '*') != NULL;
}

static const char *version_path(struct cli *cli, const char *repository, const char *package,
                                const char *version)
{
    const char *path = cli_path(cli, "repositories", repository, "/packages/");

    return arena_printf(&cli->arena, "%s%s?version=%s", path, percent_encode(&cli->arena, package, true),
                        cli_escape(cli, version));
}

/* --- the members --- */

int release_look_up(struct cli *cli, const char *repository, const char *package, const char *version,
                    bool is_optional, struct stored_version *ret)
{
    struct arena *a = &cli->arena;
    struct cli_request r = { .method = "GET",
                             .path = version_path(cli, repository, package, version),
                             .quiet = true,
                             .precedes_change = true };
    const json_t *page = json_in(&cli->arena, cli_send(cli, &r));
    const char *type = json_get_text(page, "type");

    meta_set_formats(format_rules);
    ret->package = json_get_text(page, "title");
    ret->version = json_string_at(json_array_get(json_object_get(page, "versions"), 0), "version");
    ret->is_named = ret->version && package_is_same(a, type, ret->package, package) &&
                    version_is_same(a, type, ret->version, version);
    return (is_optional && r.status != 0) || r.status == 404 ? CLI_OK : cli_report(cli, &r, page);
}

static json_t *row_new(const struct release_command *c, const char *package, const char *version)
{
    return json_pack("{s:s, s:s, s:b}", "package", package, "version", version, "dry_run", c->is_dry_run);
}

/* Siblings share the pattern's npm scope, folder or Maven group, which includes its subgroups. */
static bool is_sibling(const char *pattern, const char *package)
{
    size_t length = strcspn(pattern, "*");

    while (length > 0 && !strchr(":/", pattern[length - 1]))
        length--;
    if (length == 0 || strncmp(package, pattern, length - 1) != 0)
        return false;
    return package[length - 1] == pattern[length - 1] ||
           (pattern[length - 1] == ':' && package[length - 1] == '.');
}

/* A few old npm packages have an asterisk in their name. Such a name stands only for itself. */
static bool is_a_name(const json_t *packages, const char *pattern)
{
    const json_t *package;
    size_t i;

    json_array_foreach (packages, i, package)
        if (strcmp(json_get_text(package, "title"), pattern) == 0)
            return true;
    return false;
}

/* Adds the packages that fit the pattern and have the version to `members`, and warns about near misses. */
static int packages_find(const struct release_command *c, const char *repository, const char *version,
                         json_t *members, json_t *warnings)
{
    struct cli *cli = c->cli;
    int code = CLI_OK;
    const char *path = cli_path(cli, "repositories", repository, "/packages?limit=1");
    const char *type = json_get_text(json_in(&cli->arena, cli_must(cli, "GET", path, NULL, &code)), "type");
    const json_t *package;
    size_t i;

    if (code != CLI_OK)
        return code;
    const json_t *packages = json_in(&cli->arena, cli_packages_fetch(cli, repository, "", &code));
    bool is_literal = is_a_name(packages, c->pattern);
    json_array_foreach (packages, i, package) {
        const char *title = json_get_text(package, "title");
        struct stored_version found = { 0 };
        bool fits = is_literal ? strcmp(title, c->pattern) == 0
                               : package_matches(&cli->arena, type, c->pattern, title);
        if (code == CLI_OK && (fits || is_sibling(c->pattern, title)))
            code = release_look_up(cli, repository, title, version, false, &found);
        const char *flaw = fits ? "spells the version differently" : "does not match the pattern";
        if (fits && found.is_named)
            json_object_set_new(members, title, row_new(c, title, found.version));
        else if (found.version)
            json_array_append_new(warnings, json_sprintf("%s %s %s, so it remains in '%s'", title,
                                                         found.version, flaw, repository));
    }
    return code;
}

/* For the dry run of a single package. */
static int package_find_one(const struct release_command *c)
{
    struct stored_version found;
    int code = release_look_up(c->cli, c->repository, c->pattern, c->version, false, &found);

    if (found.is_named)
        json_object_set_new(c->members, found.package, row_new(c, found.package, found.version));
    return code;
}

static int command_begin(struct release_command *c, struct cli *cli, char **argv)
{
    json_t *warnings = json_in(&cli->arena, json_array());

    meta_set_formats(format_rules); /* for package_matches */
    *c = (struct release_command){ .cli = cli,
                                   .repository = argv[0],
                                   .pattern = argv[1],
                                   .version = argv[2],
                                   .is_dry_run = cli_option(cli, "dry-run") != NULL,
                                   .members = json_in(&cli->arena, json_object()) };
    if (!release_is_pattern(c->pattern))
        return package_find_one(c);
    int code = packages_find(c, c->repository, c->version, c->members, warnings);
    cli_warn(cli, warnings);
    return code;
}

/* --- deleting --- */

static bool deletion_confirm(const struct release_command *c)
{
    struct strbuf warning = strbuf_in(&c->cli->arena);
    size_t count = json_object_size(c->members);
    const char *package;
    const json_t *row;

    if (c->is_dry_run || count < 2)
        return true;
    strbuf_printf(&warning, "This deletes a version of %zu packages from '%s':", count, c->repository);
    json_object_foreach (c->members, package, row) {
        char *line = arena_printf(&c->cli->arena, "%s %s", package, json_get_text(row, "version"));
        cli_tame(line);
        strbuf_printf(&warning, "\n  %s", line);
    }
    return cli_confirm_deletions(c->cli, warning.text);
}

int release_delete(struct cli *cli, char **argv)
{
    struct release_command c;
    json_t *deleted = json_in(&cli->arena, json_array()), *row;
    const char *package;
    int code = command_begin(&c, cli, argv);

    if (code == CLI_OK && !deletion_confirm(&c))
        return CLI_FAILED;
    json_object_foreach (c.members, package, row) {
        if (code == CLI_OK && !c.is_dry_run)
            code = cli_do(cli, "DELETE", version_path(cli, c.repository, package, c.version), NULL);
        if (code == CLI_OK)
            json_array_append(deleted, row);
    }
    if (code != CLI_OK && json_array_size(deleted) > 0)
        cli_say("deleted %zu of %zu packages. Fix the problem, then run the command again",
                json_array_size(deleted), json_object_size(c.members));
    if (code != CLI_OK)
        return code;
    if (json_array_size(deleted) == 0)
        cli_say("nothing to delete: '%s' has no %s %s", c.repository, c.pattern, c.version);
    return cli_show(cli, json_incref(deleted),
                    (const char *const[]){ "PACKAGE:package", "VERSION:version", NULL });
}

/* --- promoting --- */

/* What a member needs from another member does not stay behind, so it is no reason for a warning. */
static void member_warnings_drop(const struct release_command *c, json_t *warnings, const json_t *left_behind)
{
    const json_t *need;
    size_t i;

    json_array_foreach (left_behind, i, need) {
        if (!json_object_get(c->members, json_get_text(need, "package")) ||
            strcmp(json_get_text(need, "version"), c->version) != 0)
            continue;
        for (size_t k = json_array_size(warnings); k-- > 0;)
            if (json_equal(json_array_get(warnings, k), json_object_get(need, "message")))
                json_array_remove(warnings, k);
    }
}

static int member_send(const struct release_command *c, const char *package, bool is_dry_run)
{
    struct cli *cli = c->cli;
    json_t *order = json_deep_copy(c->order), *row = json_object_get(c->members, package);

    json_object_set_new(order, "package", json_string(package));
    json_object_set_new(order, "dry_run", json_boolean(is_dry_run));
    struct cli_request r = { .method = "POST",
                             .path = cli_path(cli, "repositories", c->repository, "/copy"),
                             .text = json_text(&cli->arena, order),
                             .quiet = true };
    json_t *answer = json_in(&cli->arena, cli_send(cli, &r));
    int code = cli_report(cli, &r, answer);
    if (code != CLI_OK)
        return code;
    json_t *left_behind = json_object_get(answer, "left_behind");
    json_t *managed = json_object_get(answer, "managed_left_behind");
    member_warnings_drop(c, r.warnings, left_behind);
    member_warnings_drop(c, r.warnings, managed);
    cli_warn(cli, r.warnings);
    if (is_dry_run) {
        json_object_set_new(c->needs, package, left_behind ? json_incref(left_behind) : json_array());
        json_object_set(c->managed, package, managed ? managed : json_null());
    }
    for (const char *const *key = (const char *const[]){ "files", "bytes", "transferred", NULL }; *key; key++)
        json_object_set(row, *key, json_object_get(answer, *key));
    return CLI_OK;
}

/* Adds `package` and all that it needs, directly or not, to the set `found`. */
static void needs_collect(const struct release_command *c, const char *package, json_t *found)
{
    const json_t *needs = json_object_get(c->needs, package), *need;
    size_t i;

    if (json_object_get(found, package))
        return;
    json_object_set_new(found, package, json_true());
    json_array_foreach (needs, i, need)
        needs_collect(c, json_get_text(need, "package"), found);
}

/* Makes a BOM wait for the modules that it manages, except for those that need it, such as its children. */
static void managed_needs_add(const struct release_command *c, const char *bom)
{
    json_t *modules = json_object_get(c->managed, bom), *module;
    size_t i;

    json_array_foreach (modules, i, module) {
        json_t *needed = json_object();
        needs_collect(c, json_get_text(module, "package"), needed);
        if (!json_object_get(needed, bom))
            json_array_append(json_object_get(c->needs, bom), module);
        json_decref(needed);
    }
}

/* Promotes the members that `package` needs, and then itself. Leaving c->needs first ends any cycle. */
static int member_promote(const struct release_command *c, const char *package)
{
    const json_t *needs = json_in(&c->cli->arena, json_incref(json_object_get(c->needs, package))), *need;
    int code = CLI_OK;
    size_t i;

    if (json_object_del(c->needs, package) != 0)
        return CLI_OK;
    json_array_foreach (needs, i, need)
        if (code == CLI_OK)
            code = member_promote(c, json_get_text(need, "package"));
    if (code == CLI_OK && !c->is_dry_run)
        code = member_send(c, package, false);
    if (code == CLI_OK)
        json_array_append(c->promoted, json_object_get(c->members, package));
    return code;
}

/* The source has nothing that fits. That is a success if an earlier run has moved the release. */
static int earlier_run_find(const struct release_command *c)
{
    struct arena *a = &c->cli->arena;
    const char *target = json_get_text(c->order, "to"), *renamed = json_string_at(c->order, "to_version");
    json_t *found = json_in(a, json_object());
    int code = packages_find(c, target, renamed ? renamed : c->version, found, json_in(a, json_array()));

    if (code != CLI_OK)
        return code;
    if (json_object_size(found) == 0) {
        cli_say("'%s' has no %s %s; `pantera package list %s` shows its packages", c->repository, c->pattern,
                c->version, c->repository);
        return cli_exit_code(404);
    }
    cli_say("nothing to move from '%s': '%s' already has %s %s", c->repository, target, c->pattern,
            c->version);
    return CLI_OK;
}

int release_promote(struct cli *cli, char **argv, const json_t *order)
{
    struct release_command c;
    const char *package;
    json_t *row;
    int code = command_begin(&c, cli, argv);

    c.order = order;
    c.needs = json_in(&cli->arena, json_object());
    c.managed = json_in(&cli->arena, json_object());
    c.promoted = json_in(&cli->arena, json_array());
    if (code == CLI_OK && json_object_size(c.members) == 0)
        code = earlier_run_find(&c);
    if (json_object_size(c.members) > 1 && json_string_at(order, "to_package")) {
        cli_say("--to-package applies to a single image, but the pattern matches %zu",
                json_object_size(c.members));
        return CLI_USAGE;
    }
    json_object_foreach (c.members, package, row)
        if (code == CLI_OK)
            code = member_send(&c, package, true);
    json_object_foreach (c.members, package, row)
        managed_needs_add(&c, package);
    json_object_foreach (c.members, package, row)
        if (code == CLI_OK)
            code = member_promote(&c, package);
    if (code != CLI_OK && json_object_size(c.members) > 0 && !c.is_dry_run)
        cli_say("promoted %zu of %zu packages. Fix the problem, then run the command again",
                json_array_size(c.promoted), json_object_size(c.members));
    if (code != CLI_OK)
        return code;
    return cli_show(cli, json_incref(c.promoted),
                    (const char *const[]){ "PACKAGE:package", "VERSION:version", "FILES:files", "BYTES:bytes",
                                           "TRANSFERRED:transferred", NULL });
}
