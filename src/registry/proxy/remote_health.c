/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which answers say something about the health of a remote. Each proxy has its own state for each of
 * its remotes, because two proxies can use different credentials for one URL.
 *
 * Many refusals are ordinary. Registries answer 401 or 403 for names that are private or missing, and 403 or
 * 451 for single packages that they withhold. */
#include "src/registry/proxy/remote_health.h"

#include <stdlib.h>

#include "pantera/base/clock.h"
#include "pantera/base/shared_cache.h"
#include "pantera/base/text.h"
#include "pantera/registry/usage.h"
#include "src/registry/proxy/flying.h"

enum {
    REQUESTS_LIFETIME_MS = 10 * 60 * 1000,    /* shorter than the wait of the alert */
    CREDENTIALS_LIFETIME_MS = 60 * 60 * 1000, /* Credentials rarely recover by themselves. */
};

enum activity { ACTIVITY_SIGN_IN, ACTIVITY_REQUESTS };

/* --- notes that steer later requests. Workers may lose each other's counts, which does no harm. --- */

enum { SILENCE_KEPT_MS = 60000, STREAK_LONG = 32 };
enum note_kind { NOTE_SILENT = 1, NOTE_REFUSED, NOTE_LIMITED, NOTE_STREAK, NOTE_KINDS };

/* The notes of paths have positive keys in this cache. */
static struct cache_key note_key(enum note_kind kind, int64_t repo_id, const char *url)
{
    return cache_key_of_text(-(repo_id * NOTE_KINDS + kind), url);
}

static int64_t note_get(enum note_kind kind, int64_t repo_id, const char *url)
{
    int64_t value;

    return shared_cache_get(CACHE_UPSTREAM, note_key(kind, repo_id, url), &value, sizeof value) ? value : 0;
}

static void note_set(enum note_kind kind, int64_t repo_id, const char *url, int64_t value)
{
    if (value != note_get(kind, repo_id, url))
        shared_cache_put(CACHE_UPSTREAM, note_key(kind, repo_id, url), &value, sizeof value);
}

void remote_silence_note(int64_t repo_id, const char *url, bool is_silent)
{
    note_set(NOTE_SILENT, repo_id, url, is_silent ? (int64_t)clock_mono_ms() + SILENCE_KEPT_MS : 0);
}

bool remote_is_silent(int64_t repo_id, const char *url)
{
    return note_get(NOTE_SILENT, repo_id, url) > (int64_t)clock_mono_ms();
}

void rate_limit_note(int64_t repo_id, int64_t until_ms)
{
    note_set(NOTE_LIMITED, repo_id, "", until_ms);
}

int64_t rate_limit_until_ms(int64_t repo_id)
{
    return note_get(NOTE_LIMITED, repo_id, "");
}

void absence_streak_note(int64_t repo_id, bool is_absent)
{
    if (!is_absent || !absence_streak_is_long(repo_id))
        note_set(NOTE_STREAK, repo_id, "", is_absent ? note_get(NOTE_STREAK, repo_id, "") + 1 : 0);
}

bool absence_streak_is_long(int64_t repo_id)
{
    return note_get(NOTE_STREAK, repo_id, "") >= STREAK_LONG;
}

/* True if the remote has refused several different paths in a row. The note is a set with one bit for each
 * path. Paths that share a bit only delay the result. */
static bool refusal_streak_add(const struct flight *f)
{
    enum { PATH_BITS = 63, PATHS_MIN = 3 };
    int64_t bit = INT64_C(1) << (hash_text(f->order.file.path) % PATH_BITS);
    int64_t paths = note_get(NOTE_REFUSED, f->repo.id, f->remote_url) | bit;

    note_set(NOTE_REFUSED, f->repo.id, f->remote_url, paths);
    return __builtin_popcountll((uint64_t)paths) >= PATHS_MIN;
}

/* --- health --- */

static struct dependency remote_of(const struct flight *f)
{
    return (struct dependency){ .kind = DEPENDENCY_UPSTREAM, .name = f->repo.name, .remote = f->remote_url };
}

static uint64_t config_hash(const struct repo *repo)
{
    char *text = repo ? json_dumps(repo->config, JSON_COMPACT) : NULL;
    uint64_t hash = text ? hash_text(text) : 0;

    free(text);
    return hash;
}

static uint64_t config_hash_by_name(const char *name, void *registry)
{
    return config_hash(registry_repo(registry, name));
}

void remote_health_review(struct registry *r)
{
    dependencies_review(DEPENDENCY_UPSTREAM, config_hash_by_name, r);
}

void remote_failure_note(struct flight *f, enum failure_reason reason, const char *message)
{
    const struct repo *repo = flight_repo(f);
    struct failure failure = {
        .activity = ACTIVITY_REQUESTS,
        .reason = reason,
        .message = message,
        .lifetime_ms = REQUESTS_LIFETIME_MS,
        .config_hash = config_hash(repo),
    };

    if (!repo)
        return;
    if (reason == FAILURE_CREDENTIALS) {
        failure.activity = ACTIVITY_SIGN_IN;
        failure.lifetime_ms = CREDENTIALS_LIFETIME_MS;
    }
    dependency_failed(remote_of(f), &failure);
    usage_upstream_note(repo, false);
}

static bool is_answer(const struct flight *f)
{
    const struct upstream_request *r = &f->request;

    /* A remote with refuses_unknown also refuses good credentials, but not for a path that it has sent. */
    if (r->concealed)
        return !(r->credentials_status && f->record.has_copy);
    return r->outcome == UPSTREAM_OK || r->outcome == UPSTREAM_NOT_MODIFIED ||
           r->outcome == UPSTREAM_NOT_FOUND;
}

void remote_answer_note(struct flight *f)
{
    if (!is_answer(f))
        return;
    dependency_worked(remote_of(f), ACTIVITY_REQUESTS);
    if (!f->request.credentials_status) {
        dependency_worked(remote_of(f), ACTIVITY_SIGN_IN);
        note_set(NOTE_REFUSED, f->repo.id, f->remote_url, 0);
    }
    usage_upstream_note(flight_repo(f), true);
}

/* The remote has not been asked, because this node's policy, its full queue or a cancellation prevented it.
 * An open breaker does count, and is known by its time to wait. */
static bool is_local_error(const struct upstream_request *r)
{
    if (r->outcome == UPSTREAM_REFUSED)
        return r->err != ERR_UPSTREAM_REFUSED;
    return r->err == ERR_CANCELED || r->err == ERR_TOO_MANY ||
           (r->err == ERR_UNAVAILABLE && !r->status && !r->retry_after_ms);
}

static bool may_concern_only_path(const struct flight *f)
{
    const struct upstream_request *r = &f->request;

    if (r->credentials_status)
        return r->credentials_status == 403 && !f->record.has_copy;
    return r->status / 100 == 4 && r->status != 401 && r->status != 407 && r->status != 429;
}

static enum failure_reason reason_of(const struct upstream_request *r)
{
    if (r->credentials_status)
        return FAILURE_CREDENTIALS;
    if (r->outcome == UPSTREAM_TOO_MANY)
        return FAILURE_RATE_LIMIT;
    if (r->err == ERR_UPSTREAM_TIMEOUT)
        return FAILURE_TIMEOUT;
    return r->err == ERR_UPSTREAM_REFUSED ? FAILURE_OTHER : FAILURE_UNAVAILABLE;
}

void remote_error_note(struct flight *f)
{
    const struct upstream_request *r = &f->request;

    if (is_answer(f) || is_local_error(r))
        return;
    if (may_concern_only_path(f) && !refusal_streak_add(f))
        return;
    remote_failure_note(f, reason_of(r), why_text(&r->why, r->err));
}
