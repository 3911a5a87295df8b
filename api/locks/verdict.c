/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the request that stands for an entry of a lock file, and turns its response into a verdict.
 *
 * Usually that request is the download itself. If the entry does not lead to one file, it is an index, and
 * explain_policy evaluates the version. */
#include <string.h>

#include "api/locks/locks.h"
#include "api/repository_port/explain_policy.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/format/clients.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/policy/cooldown.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/document.h"
#include "pantera/reply/explain.h"
#include "pantera/reply/held.h"
#include "pantera/worker/address.h"

#define IS_BLOCKED " is blocked"

static json_t *verdict_new(const char *verdict, const char *cause, const char *reason)
{
    return json_pack("{s:s, s:s, s:o}", "verdict", verdict, "cause", cause, "reason",
                     json_text_foreign(reason, strlen(reason)));
}

json_t *verdict_unchecked(const char *cause, const char *reason)
{
    return verdict_new("unchecked", cause, reason);
}

static json_t *verdict_passed(void)
{
    return json_pack("{s:s}", "verdict", "passed");
}

/* The refusal is a download's message. policy_refuse puts the cooldown's code in brackets, while the reason
 * of a block follows a colon. */
static bool refusal_is_by_cooldown(const char *refusal)
{
    const char *words = strstr(refusal, IS_BLOCKED);

    return words && strncmp(words, IS_BLOCKED " (", strlen(IS_BLOCKED " (")) == 0;
}

static json_t *verdict_rejected(bool is_by_cooldown, const char *reason, int64_t until_ms)
{
    json_t *verdict = verdict_new("rejected", is_by_cooldown ? "cooldown" : "block", reason);

    json_object_set_new(verdict, "until", api_time(until_ms));
    return verdict;
}

static json_t *verdict_of_reason(struct arena *a, struct written asked, const char *reason, int64_t until_ms)
{
    bool is_code = strcmp(reason, "TOO_YOUNG") == 0 || strcmp(reason, "UNKNOWN_AGE") == 0 ||
                   strcmp(reason, "FROZEN") == 0;
    const char *text = is_code
                           ? arena_printf(a, "%s %s" IS_BLOCKED " (%s)", asked.name, asked.versions, reason)
                           : arena_printf(a, "%s %s" IS_BLOCKED ": %s", asked.name, asked.versions, reason);

    return verdict_rejected(is_code, text, until_ms);
}

/* --- before the rehearsal --- */

static bool has_host(struct arena *a, const char *url, const char *host)
{
    return strcmp(url_parts(a, url).host, host) == 0;
}

static bool is_own_or_upstream(struct http_request *req, const struct repo *repo, const char *host)
{
    struct arena *a = &req->arena;
    const json_t *remote;
    size_t i;

    for (const struct repo **m = registry_members(worker_of(req)->registry, a, repo, REPO_PROXY); *m; m++)
        json_array_foreach ((*m)->settings->remotes, i, remote)
            if (has_host(a, json_get_text(remote, "url"), host))
                return true;
    return has_host(a, public_address(req, PUBLIC_REPOSITORIES).url, host) ||
           has_host(a, public_address(req, PUBLIC_THIS_PORT).url, host);
}

/* A block names a package wherever it comes from, and a client that switches to us gets it from a proxy. */
static json_t *verdict_if_blocked(struct http_request *req, const struct repo *repo, const json_t *entry)
{
    enum { LONG_AGO_MS = 1 }; /* a release date that the cooldown allows */
    struct registry *r = worker_of(req)->registry;
    const struct written asked = { json_get_text(entry, "package"), json_get_text(entry, "version") };
    struct cooldown_verdict verdict;

    if (!may_repo(principal_of(req), repo->name, REPO_READ))
        return NULL;
    for (const struct repo **m = registry_members(r, &req->arena, repo, REPO_GROUP); *m; m++) {
        cooldown_decide(r, &req->arena, *m, asked.name, asked.versions, LONG_AGO_MS, &verdict);
        if (!verdict.allowed)
            return verdict_of_reason(&req->arena, asked, verdict.reason, verdict.until_ms);
    }
    return NULL;
}

json_t *verdict_if_foreign(struct http_request *req, const struct repo *repo, const json_t *entry)
{
    struct arena *a = &req->arena;
    const char *host = json_string_at(entry, "registry");

    if (!repo)
        return verdict_unchecked(
            "format", arena_printf(a, "no %s repository was specified", json_get_text(entry, "format")));
    if (!host || is_own_or_upstream(req, repo, text_lower(a, host)))
        return NULL;
    json_t *rejection = verdict_if_blocked(req, repo, entry);
    if (rejection)
        return rejection;
    return verdict_unchecked(
        "registry", arena_printf(a, "it comes from %s, which is not an upstream of '%s'", host, repo->name));
}

const char *verdict_target(struct arena *a, const struct repo *repo, const json_t *entry)
{
    const struct format_clients *clients = format_clients(repo->format);
    const char *package = json_get_text(entry, "package");

    if (clients->version_path) {
        const char *path =
            clients->version_path(a, package, json_get_text(entry, "version"), json_string_at(entry, "file"));
        return arena_printf(a, "/%s/%s", percent_encode(a, repo->name, false), percent_encode(a, path, true));
    }
    /* An entry does not tell which folder or suite has the index of all packages. */
    bool has_own_index = !clients->index_path || strstr(clients->index_path, "{name}");
    return has_own_index ? format_index(a, repo->format, repo->name, package) : NULL;
}

/* --- after it --- */

static json_t *verdict_of_failure(const struct explanation *e, int status)
{
    const char *error = e->error ? e->error : "the request was not answered with a file";

    if (status == 403)
        return verdict_rejected(refusal_is_by_cooldown(error), error, e->until_ms);
    if (status == 404) /* The error can name an internal path. */
        return verdict_unchecked("unknown",
                                 "the repository does not offer this version; `pantera explain` shows why");
    return verdict_unchecked(status == 429 || status >= 500 ? "unavailable" : "unknown", error);
}

/* True if each proxy rejects the digest that the lock file has. */
static bool digest_is_blocked(struct http_request *req, const struct repo *repo, const char *hex,
                              struct why *why)
{
    struct registry *r = worker_of(req)->registry;
    const struct repo **proxies = registry_members(r, &req->arena, repo, REPO_PROXY);
    struct digest_values digests = { .kinds = DIGEST_SHA256 };

    if (!hex || !hex_decode(hex, 2 * sizeof digests.sha256, digests.sha256))
        return false;
    for (const struct repo **proxy = proxies; *proxy; proxy++)
        if (registry_listed_allowed(r, *proxy, &digests, why) == OK)
            return false;
    return *proxies != NULL;
}

/* A download checks the bytes last, so the rehearsal may have ended before it could see a blocked digest. */
static json_t *verdict_of_download(struct http_request *req, const struct repo *repo, const json_t *entry,
                                   int status)
{
    const struct explanation *e = req->explanation;
    const char *sha256 = json_string_at(entry, "sha256");
    struct why why;

    if ((status == 403 || e->lacks_sha256) && digest_is_blocked(req, repo, sha256, &why))
        return verdict_rejected(false, why.text, 0);
    if (status >= 400)
        return verdict_of_failure(e, status);
    if (e->lacks_sha256 && !sha256 && blocks_exist(worker_of(req)->reader, BLOCK_DIGEST))
        return verdict_unchecked(
            "digest",
            "the policy allows this version, but only a download can show whether its digest is blocked");
    return verdict_passed();
}

/* The last cooldown among the version's files that the index has left out. */
static struct cooldown_verdict held_files_verdict(struct http_request *req, const struct repo *repo,
                                                  struct written asked)
{
    struct registry *r = worker_of(req)->registry;
    struct arena *a = &req->arena;
    const struct repo **proxies = registry_members(r, a, repo, REPO_PROXY);
    char *lines = req->explanation->held ? arena_strdup(a, req->explanation->held) : NULL;
    struct cooldown_verdict last = { .allowed = true }, verdict;

    for (struct held_version h; held_next(&lines, &h);) {
        if (h.package || h.released_ms == HELD_BY_OWNER ||
            !version_is(type_rules(repo->type), h.version, asked.versions))
            continue;
        for (const struct repo **proxy = proxies; *proxy; proxy++) {
            if ((*proxy)->id != h.repo_id)
                continue;
            cooldown_decide(r, a, *proxy, asked.name, h.version, h.released_ms, &verdict);
            if (!verdict.allowed && (last.allowed || verdict.until_ms > last.until_ms))
                last = verdict;
        }
    }
    return last;
}

static json_t *verdict_of_index(struct http_request *req, const struct repo *repo, const json_t *entry,
                                int status)
{
    struct arena *a = &req->arena;
    const struct written asked = { json_get_text(entry, "package"), json_get_text(entry, "version") };
    bool is_answered = status > 0 && status < 400;

    if (!is_answered && !may_repo(principal_of(req), repo->name, REPO_READ))
        return verdict_unchecked("unknown", "your roles do not show this package");
    const struct policy_outcome outcome =
        explain_policy(req, repo, arena_printf(a, "%s@%s", asked.name, asked.versions));
    const struct cooldown_verdict held = held_files_verdict(req, repo, asked);
    if (!held.allowed)
        return verdict_of_reason(a, asked, held.reason, held.until_ms);
    if (outcome.reason && !outcome.is_stored)
        return verdict_of_reason(a, asked, outcome.reason, outcome.until_ms);
    if (status >= 400)
        return verdict_of_failure(req->explanation, status);
    if (outcome.blocked_files)
        return verdict_of_reason(a, asked, "some of its files are blocked", 0);
    if (outcome.is_stored || format_clients(repo->format)->version_path)
        return verdict_passed();
    return verdict_unchecked(
        "format",
        arena_printf(a, "no block matches, but a %s version can only be checked fully once it is cached",
                     repo->format));
}

json_t *verdict_of_rehearsal(struct http_request *rehearsal, const struct repo *repo, const json_t *entry,
                             int status)
{
    if (rehearsal->explanation->path) /* registry_file has set it */
        return verdict_of_download(rehearsal, repo, entry, status);
    return verdict_of_index(rehearsal, repo, entry, status);
}
