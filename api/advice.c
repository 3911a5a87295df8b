/* SPDX-License-Identifier: Apache-2.0 */
/* The warnings of api/advice.h. They treat a repository that is hidden from the caller as a missing one. */
#include "api/advice.h"

#include <string.h>

#include "api/internal.h"
#include "api/policy/exception_targets.h"
#include "pantera/blob.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/json.h"
#include "pantera/base/url_mask.h"
#include "pantera/base/text.h"
#include "pantera/format/pattern_warning.h"
#include "pantera/format/policies.h"
#include "pantera/meta/draft.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/parts.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/range.h"
#include "pantera/meta/policy/third_party.h"
#include "pantera/base/clock.h"
#include "pantera/meta/artifacts/deleted.h"
#include "pantera/meta/artifacts/deletion.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/meta/repositories/group.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/store_usage.h"

const char *api_repository_type(struct http_request *req, const char *name)
{
    struct repository_row row;

    if (!name || !may_see(principal_of(req), name) ||
        repository_get(worker_of(req)->reader, &req->arena, name, &row) != OK)
        return NULL;
    return row.type;
}

static void pattern_advise(struct http_request *req, const char *field, const char *type,
                           enum pattern_use use, const char *prefix, const char *text)
{
    const char *warning = pattern_warning(&req->arena, type, use, prefix, text);

    if (warning)
        reply_warn(req, "%s: %s", field, warning);
}

/* --- rights --- */

/* True if `rights` allow writing to the repository, or to a part of it. */
static bool rights_write(struct arena *a, const json_t *rights, const char *repo)
{
    const char *key;
    json_t *actions;

    json_object_foreach ((json_t *)rights, key, actions) {
        const char *name = arena_strndup(a, key, strcspn(key, "/"));
        if ((strcmp(name, repo) == 0 || strcmp(name, "*") == 0) && repo_actions_of(actions) & REPO_WRITE)
            return true;
    }
    return false;
}

static void write_advise(struct http_request *req, const json_t *rights, const struct repository_row *repo)
{
    const json_t *config = json_in(&req->arena, json_loads(repo->config, 0, NULL));
    const char *target = json_string_value(json_get_nested(config, "repo.upload_to"));

    if (!target && repo->type[type_format_length(repo->type)])
        reply_warn(req, "'write' on '%s' does not allow publishing: only hosted repositories store uploads",
                   repo->name);
    else if (target && !rights_write(&req->arena, rights, target))
        reply_warn(
            req,
            "'write' on the group '%s' does not allow publishing: uploads require 'write' on its member '%s'",
            repo->name, may_see(req->principal, target) ? target : "(hidden)");
}

/* `key` is "REPOSITORY" or "REPOSITORY/PATTERN". A right may be older than its repository, but usually the
 * name is misspelled. */
static void right_advise(struct http_request *req, const json_t *rights, const char *key)
{
    struct arena *a = &req->arena;
    const char *name = arena_strndup(a, key, strcspn(key, "/")), *slash = strchr(key, '/');
    struct repository_row row, *repo = NULL;

    if (may_see(req->principal, name) && repository_get(worker_of(req)->reader, a, name, &row) == OK)
        repo = &row;
    if (!repo && strcmp(name, "*") != 0 && !call_assumes(req, "repository", name))
        reply_warn(req, "repository '%s' does not exist", name);
    if (slash)
        pattern_advise(req, "permissions", repo ? repo->type : NULL, PATTERN_OF_ROLE,
                       arena_printf(a, "%s/", name), slash + 1);
    if (repo && repo_actions_of(json_object_get(rights, key)) & REPO_WRITE)
        write_advise(req, rights, repo);
}

void advise_role(struct http_request *req, const json_t *permissions)
{
    const char *key, *inner;
    json_t *value, *action;
    size_t i;

    json_array_foreach (json_object_get(permissions, "*"), i, action)
        if (strcmp(json_string_value(action), "*") == 0)
            reply_warn(req, "'*' on '*' grants administrator access, like all_permission; to grant access "
                            "only to the files in all repositories, use read, write and delete on '*'");
    json_object_foreach ((json_t *)permissions, key, value) {
        json_object_foreach (value, inner, action)
            right_advise(req, value, inner);
        if (json_is_array(value) && (strchr(key, '/') || !text_has_suffix(key, "_permissions")))
            right_advise(req, permissions, key);
    }
}

void advise_scope(struct http_request *req, const json_t *repositories)
{
    const char *name;
    json_t *actions, *action;
    size_t i;

    json_object_foreach ((json_t *)repositories, name, actions) {
        right_advise(req, repositories, name);
        json_array_foreach (actions, i, action)
            if (!json_is_string(action) || !repo_actions_parse(json_string_value(action))) {
                reply_warn(req, "action %zu on '%s' is unknown and grants nothing; use read, write or delete",
                           i + 1, name);
                break;
            }
    }
}

/* --- repositories and policies --- */

static void patterns_advise(struct http_request *req, const json_t *repo, const char *key,
                            enum pattern_use use)
{
    const json_t *item;
    size_t i;

    json_array_foreach (json_object_get(repo, key), i, item)
        pattern_advise(req, key, json_get_text(repo, "type"), use, "", json_string_value(item));
}

static void age_advise(struct http_request *req, size_t number, const json_t *rule, const char *key)
{
    const char *age = json_get_text(rule, key);
    int digits = (int)strspn(age, "0123456789");

    if (strcmp(age + digits, "m") == 0)
        reply_warn(req,
                   "retention rule %zu: %s \"%s\" means %.*s minutes. If you mean "
                   "months, change it to \"%.*s months\" now, before it deletes files",
                   number, key, age, digits, age, digits, age);
}

/* A sample is enough, because a database rates most of its records or hardly any. */
static void advisory_rule_advise(struct http_request *req, const json_t *repo)
{
    enum { SAMPLE_PACKAGES = 50 };
    struct meta_reader *r = worker_of(req)->reader;
    const char *type = json_get_text(repo, "type");
    struct repo_settings settings = repo_settings_read(repo);
    struct advisory_rule rule = advisory_rule_read(0, type, &settings);
    unsigned unrated = 0;

    if (!advisory_rule_refuses(&rule))
        return;
    if (format_ignores_setting(type, "advisories")) {
        reply_warn(req, "'advisories' has no effect, because there are no advisories for this format%s",
                   format_enforces(type, FORMAT_PULL_RULE) ? "; to reject vulnerable images, use 'pulls'"
                                                           : "");
        return;
    }
    bool gates_downloads = format_enforces(type, FORMAT_ADVISORIES) && config_is_third_party(type, &settings);
    if (gates_downloads && !advisories_cover(r, type))
        reply_warn(
            req,
            "no advisory source covers this format, so the advisory rule will not block vulnerable versions");
    struct findings sample = findings_of_family(r, &req->arena, type, "", SAMPLE_PACKAGES);
    for (unsigned i = 0; i < sample.count; i++)
        unrated += sample.items[i].severity == SEVERITY_UNKNOWN && !sample.items[i].is_informational;
    if (unrated && !rule.refuses_unknown)
        reply_warn(req,
                   "%u of %u sampled findings have no severity, so advisories.refuse_from does not block "
                   "them; set advisories.refuse_unknown, or add a source that rates them",
                   unrated, sample.count);
}

void advise_cooldown(struct http_request *req, const char *type, const json_t *rule)
{
    if (json_is_true(json_object_get(rule, "enabled")) && type_cooldown_is_opt_in(type))
        reply_warn(req,
                   "this does not turn on the cooldown of %s repositories; for each of them, run "
                   "'pantera repo edit NAME --set cooldown.enabled=true'",
                   type);
}

void advise_repository(struct http_request *req, const json_t *repo)
{
    const json_t *rule, *remote;
    size_t i;

    if (req->call->draft && !may_repo(req->principal, req->params[0], REPO_READ))
        reply_warn(req,
                   "your roles don't grant 'read' on '%s'. Without that permission, the next `pantera config "
                   "apply` will fail with \"already exists\", and --prune will ignore this repository",
                   req->params[0]);
    advisory_rule_advise(req, repo);
    patterns_advise(req, repo, "deny_upstream", PATTERN_OF_GROUP);
    patterns_advise(req, repo, "only_upstream", PATTERN_OF_GROUP);
    patterns_advise(req, repo, "allow_upstream", PATTERN_OF_GROUP);
    patterns_advise(req, repo, "write_policy_except", PATTERN_OF_WRITE_POLICY);
    json_array_foreach (json_object_get(repo, "retention"), i, rule) {
        age_advise(req, i + 1, rule, "older_than");
        age_advise(req, i + 1, rule, "unused_for");
    }
    json_array_foreach (json_object_get(repo, "remotes"), i, remote)
        if (url_has_credentials(json_get_text(remote, "url")))
            reply_warn(req,
                       "the URL of remote %zu seems to contain a user name and password, but they are parsed "
                       "as a host, port and path. Set the credentials in their own fields. If the '@' is "
                       "part of the path, encode it as %%40",
                       i + 1);
}

void advise_storage_change(struct http_request *req, const char *name, const char *storage)
{
    struct meta_reader *reader = worker_of(req)->reader;
    struct repository_row row;

    if (!storage || !may_see(req->principal, name) || repository_get(reader, &req->arena, name, &row) != OK)
        return;
    if (row.storage && strcmp(row.storage, storage) != 0 && repository_has_files(reader, row.id))
        reply_warn(req,
                   "only new files are written to the storage '%s'; existing files stay where they are until "
                   "you run `pantera repo relocate %s %s`",
                   storage, name, storage);
}

void advise_images_in_use(struct http_request *req, const char *name)
{
    struct meta_reader *reader = worker_of(req)->reader;
    const struct meta_draft *draft = req->call ? req->call->draft : NULL;
    struct repository_row row;

    if (repository_get(reader, &req->arena, name, &row) != OK)
        return;
    struct image_need need = image_need_below(reader, &req->arena, row.id, "");
    if (draft && meta_draft_is_preview(draft)) /* It runs with permissions that its caller may lack. */
        need.detail = need.summary;
    registry_warn_of_need(req, name, need);
}

void advise_repository_deletion(struct http_request *req, const char *name)
{
    struct meta_reader *reader = worker_of(req)->reader;
    struct repository_row row;

    if (repository_get(reader, &req->arena, name, &row) != OK || !repository_has_files(reader, row.id))
        return;
    struct store_usage usage = repository_usage_get(reader, row.id);
    const json_t *config = json_in(&req->arena, json_loads(row.config, 0, NULL));
    const char *period = json_string_value(json_get_nested(config, "repo.keep_deleted"));
    const char *files = usage.files == 1 ? "file" : "files";
    bool is_cache = type_is_proxy(row.type) || repository_is_build_cache(reader, row.id);
    if (!is_cache && keeping_period_ms(period) > 0)
        reply_warn(req, "this deletes %lld %s (%lld bytes); the deletion can be undone for %s",
                   (long long)usage.files, files, (long long)usage.bytes,
                   period ? period : KEEP_DELETED_DEFAULT);
    else
        reply_warn(req,
                   "this permanently deletes %lld %s (%lld bytes) and any previously deleted files that can "
                   "still be restored",
                   (long long)usage.files, files, (long long)usage.bytes);
}

void advise_keep_deleted(struct http_request *req, const char *name, const json_t *repo)
{
    struct meta_reader *reader = worker_of(req)->reader;
    struct arena *a = &req->arena;
    struct repository_row row;

    if (!may_repo(req->principal, name, REPO_READ) || repository_get(reader, a, name, &row) != OK)
        return;
    const json_t *old = json_in(a, json_loads(row.config, 0, NULL));
    int64_t period_ms = keeping_period_ms(json_string_at(repo, "keep_deleted"));
    if (period_ms == keeping_period_ms(json_string_value(json_get_nested(old, "repo.keep_deleted"))))
        return;
    struct deleted_sum sum =
        deleted_add_up(reader, a, row.id, "", period_ms ? clock_wall_ms() - period_ms : INT64_MAX);
    if (sum.bytes > 0 || sum.files > 0 || sum.is_partial)
        reply_warn(req, "with this 'keep_deleted', %s%lld deleted %s (%lld bytes) will be purged for good",
                   sum.is_partial ? "at least " : "", (long long)sum.files, sum.files == 1 ? "file" : "files",
                   (long long)sum.bytes);
}

void advise_storage_deletion(struct http_request *req, int64_t repo_id, const char *name)
{
    struct store_usage spare =
        store_spare_get(worker_of(req)->reader, alias_store(&req->arena, repo_id, name));

    if (spare.files > 0)
        reply_warn(req,
                   "this purges %lld deleted %s (%lld bytes), whose deletion can then no longer be undone",
                   (long long)spare.files, spare.files == 1 ? "file" : "files", (long long)spare.bytes);
    int64_t count = repo_id ? 0 : deleted_repositories_in_storage(worker_of(req)->reader, name);
    if (count > 0)
        reply_warn(req,
                   "%lld deleted %s this storage. To undo such a deletion, you must keep the storage's files "
                   "and create it again. Backups no longer include those files",
                   (long long)count, count == 1 ? "repository needs" : "repositories need");
}

void advise_storage_location(struct http_request *req, int64_t repo_id, const char *name,
                             const json_t *config)
{
    struct alias_row row;

    if (alias_get(worker_of(req)->reader, &req->arena, repo_id, name, &row) == OK &&
        !blob_same_location(json_in(&req->arena, json_loads(row.config, 0, NULL)), config))
        reply_warn(req,
                   "this change points the storage at a different folder or bucket; make sure that no "
                   "other server uses the new location. The change is accepted only if all of the storage's "
                   "objects are there, which a dry run does not check");
}

static void on_group(const char *name, const char *type, void *names)
{
    json_array_append_new(names, json_string(name));
}

/* Each member decides for itself, so an exemption reaches all users of the member's groups. */
static void exempt_group_advise(struct http_request *req, const char *name, const json_t *exempt)
{
    struct meta_reader *reader = worker_of(req)->reader;
    struct arena *a = &req->arena;
    struct repository_row row;

    if (!may_see(req->principal, name) || repository_get(reader, a, name, &row) != OK)
        return;
    struct group group = group_resolve(reader, a, row.type, json_in(a, json_loads(row.config, 0, NULL)));
    for (unsigned i = 0; i < group.member_count; i++)
        if (json_has_text(exempt, group.members[i].name)) {
            reply_warn(req,
                       "the group '%s' still serves the blocked content, because its member '%s' is exempt",
                       name, group.members[i].name);
            return;
        }
    if (json_has_text(exempt, name))
        reply_warn(req, "exempting the group '%s' has no effect; exempt one of its members", name);
}

void advise_block_exempt(struct http_request *req, const json_t *exempt)
{
    json_t *groups = json_in(&req->arena, json_array()), *name;
    size_t i;

    if (json_array_size(exempt))
        repository_each(worker_of(req)->reader, "-group", NULL, on_group, groups);
    json_array_foreach (groups, i, name)
        exempt_group_advise(req, json_string_value(name), exempt);
}

void advise_block(struct http_request *req, const json_t *args)
{
    const char *format = json_get_text(args, "format");
    const char *name = package_split(&req->arena, format, json_get_text(args, "package")).name;
    struct block_subject subject;

    pattern_advise(req, "package", format, PATTERN_OF_BLOCK, "", name);
    if (block_subject_read(&req->arena, args, &subject, NULL) == OK &&
        range_omits_epoch(format, subject.versions))
        reply_warn(req,
                   "the range has an upper bound but no epoch, so it does not match versions of '%s' with an "
                   "epoch, such as 1:9.2",
                   name);
    advise_block_exempt(req, json_object_get(args, "exempt"));
}

void advise_exemption(struct http_request *req, const char *repo, const char *package)
{
    const char *type = api_repository_type(req, repo);

    if (!type)
        return;
    const struct repo *group = exception_group(req, repo);
    bool stands_for_proxies = false;
    for (const struct repo **m = group ? exception_members(req, group, package) : NULL; m && *m; m++)
        stands_for_proxies |= repository_kind(*m) == REPO_PROXY;
    if (!type_is_proxy(type) && !stands_for_proxies)
        reply_warn(req, "'%s' is not a proxy, so it has no cooldown, and the exception has no effect", repo);
}
