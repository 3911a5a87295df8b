/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/rpm.c: repositories for dnf, yum and zypper.
 * Not here: uploads (src/packages/publish/publish.c), writing and serving of indexes
 * (src/packages/suite). */
#include "src/formats/rpm/rpm.h"

#include <string.h>

#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/reply.h"
#include "pantera/sign/distributions.h"
#include "src/formats/common/clients.h"
#include "src/formats/common/validate.h"
#include "src/formats/common/verbs.h"

const char *rpm_repodata(const char *path)
{
    static const char folder[] = "repodata";
    const char *slash = strrchr(path, '/'), *at = slash ? slash - (sizeof folder - 1) : NULL;

    return slash && at >= path && strncmp(at, folder, sizeof folder - 1) == 0 && (at == path || at[-1] == '/')
               ? at
               : NULL;
}

void rpm_hosted_get(struct http_request *req, const struct repo *repo, const char *path)
{
    const char *repodata = rpm_repodata(path);
    bool root = repodata && strncmp(repodata, RPM_ROOT, strlen(RPM_ROOT)) == 0;

    if (strcmp(path, "key.asc") == 0 ||
        (root && strcmp(repodata, RPM_ROOT ".key") == 0)) { /* zypper's name */
        suite_key_get(req, repo, SUITE_KEY_OPENPGP);
        return;
    }
    struct registry_stat stat;
    if (repodata == path &&
        registry_stat(worker_of(req)->registry, &req->arena, repo, path, &stat) == ERR_NOT_FOUND) {
        rpm_empty_get(req, repo, path);
        return;
    }
    if (repodata && !root)
        http_set_header(req, "Cache-Control", "max-age=31536000, immutable");
    if (!suite_get(req, repo, path, reply_fail))
        reply_fail_text(req, ERR_NOT_FOUND, "'%.200s' not found", path);
}

static void rpm_get(struct http_request *req, const struct repo *repo, const char *path)
{
    if (repository_kind(repo) == REPO_LOCAL)
        rpm_hosted_get(req, repo, path);
    else if (strcmp(path, "key.asc") == 0 && suite_signs(repo))
        suite_key_get(req, repo, SUITE_KEY_OPENPGP);
    else
        rpm_remote_get(req, repo, path);
}

/* Such a file is stored like a package, so a pattern could match its name. */
static enum err metadata_refusal(struct why *why)
{
    return fail(
        why, ERR_FORBIDDEN,
        "permission denied: changing groups, modules or errata requires 'write' on the whole repository");
}

static void rpm_put(struct http_request *req, const struct repo *repo, const char *path)
{
    struct why why;

    if (req->reach && rpm_is_metadata(path))
        reply_fail(req, metadata_refusal(&why), &why);
    else
        package_publish(req, repo, path, rpm_is_metadata(path) ? &rpm_metadata : &rpm_publish);
}

static void rpm_delete(struct http_request *req, const struct repo *repo, const char *path)
{
    package_remove(req, repo, path, false, reply_changed);
}

static void rpm_handle(struct http_request *req, const struct repo *repo, const char *path)
{
    static const struct format_verb verbs[] = {
        { HTTP_M_GET | HTTP_M_HEAD, REPO_READ, rpm_get },
        { HTTP_M_PUT | HTTP_M_POST, REPO_WRITE, rpm_put },
        { HTTP_M_DELETE, REPO_DELETE, rpm_delete },
        { 0 },
    };

    format_dispatch(req, repo, path, verbs, reply_fail);
}

static void rpm_import(struct imported *m)
{
    struct why why;

    if (m->reach && rpm_is_metadata(m->path))
        imported_end(m, metadata_refusal(&why), &why);
    else
        package_import(m, rpm_is_metadata(m->path) ? &rpm_metadata : &rpm_publish);
}

/* With `depth`, a hosted package is stored as FOLDER/NAME. The policy knows it by its name alone. */
static const char *rpm_package_key(struct arena *a, const char *package)
{
    const char *name = path_file_name(package);

    (void)a;
    return *name ? name : package;
}

/* rpm_package_key would drop a folder, and so widen the pattern. */
static const char *rpm_pattern(struct arena *a, const char *pattern)
{
    (void)a;
    return pattern;
}

static enum err rpm_validate(const struct response *r, struct why *why)
{
    bool is_root = r->body.kind && r->body.kind->content;

    return is_root ? validate_xml(r, "repomd", why) : validate_mixed_format(r, why);
}

static const struct distribution distributions[] = {
    { "almalinux", "/etc/pki/rpm-gpg/RPM-GPG-KEY-AlmaLinux*" },
    { "centos", "/etc/pki/rpm-gpg/RPM-GPG-KEY-centosofficial*" },
    { "rocky", "/etc/pki/rpm-gpg/RPM-GPG-KEY-[Rr]ocky*" },
    { 0 },
};

const struct format rpm_format = {
    .name = "rpm",
    .clients = &rpm_clients,
    .rules.identify = identify_rpm,
    .rules.variant = variant_rpm,
    .rules.model = &rpm_model,
    .rules.validate = rpm_validate,
    .rules.signs_again = true,
    .rules.distributions = distributions,
    .rules.searches_stored_indexes = true,
    .rules.notation = &rpm_notation,
    .component = "rpm",
    .rules.stores_names_as_written = true,
    .rules.package_key = rpm_package_key,
    .rules.pattern_key = rpm_pattern,
    .rules.whole_indexes = true,
    .rules.version_compare = rpm_version_compare,
    .error = reply_error_reason, /* dnf shows only the status line */
    .caps = FORMAT_LOCAL | FORMAT_PROXY | FORMAT_GROUP,
    .handle = rpm_handle,
    .verifies_upstreams = true,
    .suite = &rpm_suite,
    .import = rpm_import,
    .import_places = true,
};
