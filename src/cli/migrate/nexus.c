/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the repositories and the content of Nexus Repository 3.
 *
 * nexus_plan translates each repository, and nexus_access.c the accounts. `old` is a repository's
 * configuration in Nexus. Its files are listed as *assets*, and the names of images as *components*. */
#include <string.h>
#include <strings.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "src/cli/migrate/images.h"

#define REST "/service/rest/v1"
enum { UNUSED_DAYS_MAX = 366 };

/* Fields of a repository that this file translates, or lists with a reason of their own. */
#define TRANSLATED                                                                                           \
    "name format type online routingRuleName storage.writePolicy storage.latestPolicy cleanup.policyNames "  \
    "maven.versionPolicy apt.distribution aptSigning.* yumSigning.* yum.repodataDepth group.memberNames "    \
    "group.writableMember proxy.remoteUrl proxy.metadataMaxAge proxy.contentMaxAge negativeCache.enabled "   \
    "negativeCache.timeToLive httpClient.blocked httpClient.authentication.* docker.httpPort "               \
    "docker.httpsPort docker.subdomain "
/* Fields without which clients get the same packages: storage, connections, and checks of uploads. */
#define HARMLESS                                                                                             \
    "url storage.blobStoreName storage.strictContentTypeValidation maven.layoutPolicy yum.deployPolicy "     \
    "*.contentDisposition component.proprietaryComponents httpClient.autoBlock "                             \
    "httpClient.connection.retries httpClient.connection.timeout httpClient.connection.userAgentSuffix "     \
    "docker.forceBasicAuth docker.pathEnabled dockerProxy.index* nugetProxy.queryCacheItemMaxAge "           \
    "nugetProxy.nugetVersion=V3"

/* --- repositories --- */

/* Our retention rule for a clean-up policy. NULL: no rule of ours deletes only what the policy deletes. */
static json_t *retention_rule(const json_t *policy, const json_t *entry)
{
    json_int_t older = json_integer_value(json_object_get(policy, "criteriaLastBlobUpdated"));
    json_int_t unused = json_integer_value(json_object_get(policy, "criteriaLastDownloaded"));
    json_int_t retain = json_integer_value(json_object_get(policy, "retain"));
    const char *release_type = json_get_text(policy, "criteriaReleaseType");
    bool snapshots = strcmp(release_type, "PRERELEASES") == 0 && entry_is(entry, "maven");

    /* Nexus can retain by version order; keep_versions goes by date. */
    if ((!older && !unused) || unused > UNUSED_DAYS_MAX || retain || (*release_type && !snapshots) ||
        *json_get_text(policy, "criteriaAssetRegex"))
        return NULL;
    /* A file that was never downloaded counts from its upload there. */
    return json_pack("{s:s*, s:o, s:o*}", "match", snapshots ? "*-SNAPSHOT/*" : NULL, "older_than",
                     json_sprintf("%lldd", (long long)(older > unused ? older : unused)), "unused_for",
                     unused ? json_sprintf("%lldd", (long long)unused) : NULL);
}

static void cleanup_plan(struct migration *m, const json_t *old, const json_t *policies)
{
    const char *from = json_get_text(old, "name");
    json_t *entry = plan_entry(m, from), *rules = json_in(&m->cli->arena, json_array());
    const json_t *name, *policy;
    size_t i, k;

    json_array_foreach (json_object_get(json_object_get(old, "cleanup"), "policyNames"), i, name) {
        json_t *rule = NULL;
        json_array_foreach (policies, k, policy)
            if (!rule && json_equal(json_object_get(policy, "name"), name))
                rule = retention_rule(policy, entry);
        if (rule)
            json_array_append_new(rules, rule);
        else if (json_is_string(name))
            plan_leave(m, "clean-up of repository", from,
                       "no retention rule deletes exactly what the policy %s deletes; write one by hand",
                       json_string_value(name));
    }
    if (json_array_size(rules))
        json_object_set(json_object_get(entry, "repo"), "retention", rules);
}

static const char *write_policy_word(const char *nexus_policy)
{
    if (strcasecmp(nexus_policy, "ALLOW") == 0)
        return "allow";
    return strcasecmp(nexus_policy, "DENY") == 0 ? "never" : "once";
}

static void hosted_plan(const json_t *old, json_t *config)
{
    const json_t *storage = json_object_get(old, "storage");
    const char *policy = json_get_text(storage, "writePolicy");
    const char *versions = json_get_text(json_object_get(old, "maven"), "versionPolicy");
    const char *suite = json_get_text(json_object_get(old, "apt"), "distribution");
    const char *word = write_policy_word(policy);

    json_object_set_new(config, "write_policy", json_string(word));
    if (strcmp(word, "once") == 0 && json_is_true(json_object_get(storage, "latestPolicy")))
        json_object_set_new(config, "write_policy_except", json_pack("[s]", "latest"));
    if (strcasecmp(versions, "RELEASE") == 0)
        json_object_set_new(config, "snapshots", json_false());
    if (strcasecmp(versions, "SNAPSHOT") == 0)
        json_object_set_new(config, "releases", json_false());
    if (*suite)
        json_object_set_new(config, "suite", json_string(suite));
    json_int_t depth = json_integer_value(json_get_nested(old, "yum.repodataDepth"));
    if (depth)
        json_object_set_new(config, "depth", json_integer(depth));
    if (strcmp(json_get_text(config, "type"), "file") == 0)
        json_object_set_new(config, "index_html", json_true());
}

static void proxy_plan(struct migration *m, const json_t *old)
{
    const json_t *proxy = json_object_get(old, "proxy"), *negative = json_object_get(old, "negativeCache");
    const json_t *client = json_object_get(old, "httpClient");
    const char *from = json_get_text(old, "name");
    const char *url = json_get_text(proxy, "remoteUrl");

    if (entry_is(plan_entry(m, from), "pypi"))
        url = pypi_index_url(&m->cli->arena, url, "simple");
    else
        url = plan_index_url(&m->cli->arena, plan_entry(m, from), url);
    if (entry_is(plan_entry(m, from), "file") &&
        json_integer_value(json_object_get(proxy, "contentMaxAge")) >= 0)
        plan_leave(m, "expiry of files in repository", from,
                   "files follow upstream's caching headers here; list those that change without them in "
                   "expiring_paths");
    if (patterns_match("RELEASE SNAPSHOT", json_get_text(json_object_get(old, "maven"), "versionPolicy"), 0))
        plan_leave(m, "version policy of repository", from, "the proxy here fetches releases and snapshots");
    plan_upstream(m, from, url, json_is_object(json_object_get(client, "authentication")),
                  60 * json_integer_value(json_object_get(proxy, "metadataMaxAge")),
                  60 * json_integer_value(json_object_get(negative, "timeToLive")));
    if (json_is_true(json_object_get(client, "blocked")))
        plan_offline(m, from);
    if (json_is_false(json_object_get(negative, "enabled")))
        json_object_update_recursive(
            json_object_get(plan_entry(m, from), "repo"),
            json_in(&m->cli->arena, json_pack("{s:{s:{s:b}}}", "cache", "negative", "enabled", 0)));
}

/* Why a copy of the repository would serve more than the original does. NULL: it would not. */
static const char *restriction_of(const json_t *old)
{
    if (json_is_false(json_object_get(old, "online")))
        return "it is offline, so Nexus does not serve its files; set it online and plan again";
    if (*json_get_text(old, "routingRuleName"))
        return "without its routing rule it would ask upstream for more names; create it by hand, in a group "
               "with deny_upstream";
    return NULL;
}

static enum entry_kind entry_kind_of(const char *type)
{
    if (strcmp(type, "group") == 0)
        return ENTRY_GROUP;
    return strcmp(type, "proxy") == 0 ? ENTRY_PROXY : ENTRY_HOSTED;
}

static void repository_plan(struct migration *m, const json_t *old, const json_t *policies)
{
    const char *from = json_get_text(old, "name"), *type = json_get_text(old, "type");
    const json_t *group = json_object_get(old, "group"), *docker = json_object_get(old, "docker");
    enum entry_kind kind = entry_kind_of(type);

    if (restriction_of(old) && entry_chosen(m, from)) {
        plan_leave(m, "repository", from, "%s", restriction_of(old));
        return;
    }
    json_t *config = plan_repository(m, from, json_get_text(old, "format"), kind);
    if (!config)
        return;
    plan_fields(m, "repository", from, old, TRANSLATED HARMLESS);
    if (kind == ENTRY_HOSTED)
        hosted_plan(old, config);
    else if (kind == ENTRY_PROXY)
        proxy_plan(m, old);
    else
        json_object_update_new(config, json_pack("{s:O?, s:s, s:s}", "members",
                                                 json_object_get(group, "memberNames"), "order", "listed",
                                                 "upload_to", json_get_text(group, "writableMember")));
    if (kind != ENTRY_GROUP)
        cleanup_plan(m, old, policies);
    if (json_is_integer(json_object_get(docker, "httpPort")) ||
        json_is_integer(json_object_get(docker, "httpsPort")) || *json_get_text(docker, "subdomain"))
        plan_leave(m, "port or subdomain of repository", from,
                   "it depends on the new server's addresses; set it by hand");
}

static bool nexus_plan(struct migration *m)
{
    struct arena *a = &m->cli->arena;
    /* Other lists silently omit what the caller may not see, so this one comes first: it is refused. */
    if (!old_get(m, a, REST "/security/anonymous"))
        return false;
    const json_t *all = old_get(m, a, REST "/repositorySettings"), *old;
    const json_t *policies = old_try(m, a, "/service/rest/internal/cleanup-policies");
    size_t i;

    json_array_foreach (all, i, old)
        repository_plan(m, old, policies);
    plan_groups_finish(m);
    return all && nexus_access_plan(m);
}

/* --- content --- */

/* Calls `add` for each item of "assets" or "components". False: a page is missing. */
static bool pages_read(struct migration *m, const char *list, const json_t *entry, json_t *to,
                       void (*add)(json_t *to, const json_t *item))
{
    json_t *token = NULL;
    bool good = true;
    struct arena a;

    arena_init(&a);
    do {
        const char *path = arena_printf(&a, REST "/%s?repository=%s%s%s", list,
                                        percent_encode(&a, json_get_text(entry, "from"), false),
                                        token ? "&continuationToken=" : "",
                                        token ? percent_encode(&a, json_string_value(token), false) : "");
        const json_t *page = old_get(m, &a, path), *item;
        size_t i;
        good = json_is_array(json_object_get(page, "items"));
        if (page && !good)
            migration_fail(m, "%s%s: the response has no \"items\" list", m->url, path);
        json_array_foreach (json_object_get(page, "items"), i, item)
            add(to, item);
        json_decref(token);
        token = good && *json_get_text(page, "continuationToken")
                    ? json_incref(json_object_get(page, "continuationToken"))
                    : NULL;
        arena_release(&a);
    } while (token);
    return good;
}

static void file_add(json_t *files, const json_t *asset)
{
    const json_t *checksums = json_object_get(asset, "checksum");
    const char *path = json_get_text(asset, "path");

    json_array_append_new(
        files, json_pack("{s:s, s:I, s:s, s:s, s:I, s:s, s:s}", "path", path + (*path == '/'), "size",
                         json_integer_value(json_object_get(asset, "fileSize")), "sha256",
                         json_get_text(checksums, "sha256"), "sha1", json_get_text(checksums, "sha1"),
                         "created", (json_int_t)rfc3339_ms(json_get_text(asset, "lastModified")), "owner",
                         json_get_text(asset, "uploader"), "type", json_get_text(asset, "contentType")));
}

static json_t *nexus_files(struct migration *m, struct arena *a, const json_t *entry)
{
    json_t *files = json_in(a, json_array());

    return pages_read(m, "assets", entry, files, file_add) ? files : NULL;
}

static void component_add(json_t *images, const json_t *component)
{
    json_object_set_new(images, json_get_text(component, "name"), json_array());
}

/* Each tag and digest is an asset v2/IMAGE/manifests/REFERENCE. */
static void manifest_asset_add(json_t *files, const json_t *asset)
{
    if (patterns_match("v2/?*/manifests/?* /v2/?*/manifests/?*", json_get_text(asset, "path"), 0))
        file_add(files, asset);
}

/* Notes the date, and adds digests, because a manifest without a tag is no component. */
static void manifest_add(struct migration *m, struct arena *a, json_t *images, const json_t *file)
{
    const char *path = json_get_text(file, "path") + strlen("v2/"), *reference = path_file_name(path);
    const char *ending = arena_printf(a, "/manifests/%s", reference);

    if (!text_has_suffix(path, ending))
        return;
    const char *name = text_without_suffix(a, path, ending);
    image_date_note(m->image_dates, name, reference, json_integer_value(json_object_get(file, "created")));
    if (!patterns_match("sha256:*", reference, 0))
        return;
    if (!json_object_get(images, name))
        json_object_set_new(images, name, json_array());
    json_array_append_new(json_object_get(images, name), json_string(reference));
}

static json_t *nexus_images(struct migration *m, struct arena *a, const json_t *entry)
{
    json_t *images = json_in(a, json_object()), *manifests = json_in(a, json_array()), *file;
    size_t i;

    if (!pages_read(m, "components", entry, images, component_add) ||
        !pages_read(m, "assets", entry, manifests, manifest_asset_add))
        return NULL;
    json_array_foreach (manifests, i, file)
        manifest_add(m, a, images, file);
    return images;
}

static const char *nexus_url(struct migration *m, struct arena *a, const json_t *entry)
{
    return arena_printf(a, "%s/repository/%s/%s", m->url,
                        percent_encode(a, json_get_text(entry, "from"), false),
                        entry_is(entry, "docker") ? "v2/" : "");
}

const struct old_server nexus_server = {
    .kind = "nexus",
    .password_path = REST "/repositories",
    .plan = nexus_plan,
    .files = nexus_files,
    .images = nexus_images,
    .files_url = nexus_url,
    .client_url = nexus_url,
};
