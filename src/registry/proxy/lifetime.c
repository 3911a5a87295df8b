/* SPDX-License-Identifier: Apache-2.0 */
/* Decides for how long a proxy's copy of a file is fresh (lifetime.h).
 *
 *   lifetime_of_response     the lifetime to store with a file that has just been fetched
 *   copy_rules               the rules for a stored copy, which say whether and when it expires
 *   copy_follow_companions   lets a copy expire together with its *companions*: a download site's file and
 *                            its checksums and signatures, which must match each other */
#include "src/registry/proxy/lifetime.h"

#include <fnmatch.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/query_path.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/site.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/stage.h"
#include "src/registry/proxy/flying.h"

enum { LIFETIME_MAX_MS = 24 * 3600 * 1000 };

static int64_t clamp(int64_t value, int64_t min, int64_t max)
{
    return value > max ? max : value < min ? min : value;
}

int64_t lifetime_of_response(struct flight *f, const struct repo *proxy)
{
    const struct upstream_request *r = &f->request;
    int64_t ttl_ms = path_rules_of(proxy).ttl_ms, lifetime_ms = r->lifetime_ms;

    if (f->order.file.expected.kinds || f->facts.digests.kinds) /* A digest fixes the content. */
        return TTL_FOREVER;
    if (r->may_move && (lifetime_ms == LIFETIME_UNKNOWN || lifetime_ms > ttl_ms))
        return ttl_ms;
    /* Without a validator, every check is a whole download. */
    bool is_costly = !f->etag && !f->last_modified && (r->length < 0 || r->length >= LARGE_FILE_BYTES);
    if (lifetime_ms == LIFETIME_UNKNOWN)
        return lifetime_ms;
    return clamp(lifetime_ms, is_costly ? ttl_ms : 0, LIFETIME_MAX_MS);
}

static bool path_expires(struct arena *a, const struct repo *proxy, const char *path)
{
    const json_t *pattern;
    size_t i;

    json_array_foreach (proxy->settings->expiring_paths, i, pattern) {
        const char *text = json_is_string(pattern) ? json_string_value(pattern) : "";
        bool names_folders = strchr(text, '/') != NULL;
        if (fnmatch(text + (*text == '/'), names_folders ? path : path_file_name(path), 0) == 0)
            return true;
    }
    return file_identify(a, proxy->type, path).kind == FILE_CHANGING;
}

static int64_t stored_lifetime_ms(struct worker *w, struct arena *a, const struct repo *proxy,
                                  const char *path)
{
    int64_t lifetime_ms = upstream_lifetime_get(w->reader, proxy->id, path);
    struct upstream_row row = { 0 };

    if (lifetime_ms != LIFETIME_UNKNOWN)
        return lifetime_ms;
    if (upstream_row_get(w->reader, a, proxy->id, path, &row) != OK || !row.released_ms)
        return LIFETIME_MAX_MS;
    /* RFC 9111 §4.2.2: a file that has just changed is likely to change again soon. */
    return clamp((row.checked_ms - row.released_ms) / 10, path_rules_of(proxy).ttl_ms, LIFETIME_MAX_MS);
}

struct path_rules copy_rules(struct worker *w, struct arena *a, const struct repo *proxy,
                             const struct file_want *want)
{
    struct path_rules rules = path_rules_of(proxy);
    const char *path = file_path_without_query(a, want->path);

    if (want->expected.kinds) {
        rules.ttl_ms = TTL_FOREVER;
    } else if (want->change != FILE_EXPIRES && !path_expires(a, proxy, path)) {
        bool is_revalidated = want->change == FILE_MAY_CHANGE && repo_entry_of(proxy)->rules.revalidates &&
                              !registry_accepted(proxy, want->path).kinds;
        rules.ttl_ms = is_revalidated ? stored_lifetime_ms(w, a, proxy, want->path) : TTL_FOREVER;
        rules.keeps_vanished = true; /* Builds still need a release that the site has removed. */
    }
    return rules;
}

static int64_t shortest_lifetime_ms(struct worker *w, struct arena *a, const struct repo *proxy,
                                    const char **paths, int64_t own_ms)
{
    int64_t shortest_ms = own_ms;

    for (; *paths; paths++) {
        const struct file_want companion = { .path = *paths, .change = FILE_MAY_CHANGE };
        int64_t ttl_ms = copy_rules(w, a, proxy, &companion).ttl_ms;
        if (ttl_ms < shortest_ms)
            shortest_ms = ttl_ms;
    }
    return shortest_ms;
}

int64_t copy_follow_companions(struct worker *w, struct arena *a, const struct repo *proxy,
                               const struct file_want *want, struct path_rules *rules)
{
    int64_t now_ms = clock_wall_ms(), next_ms = 0;
    struct upstream_row row;
    struct registry_stat copy;

    if (rules->ttl_ms == TTL_FOREVER || upstream_row_get(w->reader, a, proxy->id, want->path, &row) != OK ||
        registry_stat(w->registry, a, proxy, want->path, &copy) != OK)
        return 0;
    if (row.outdated_ms > row.checked_ms)
        path_doubt(proxy->id, want->path, row.outdated_ms);
    bool is_check_a_download =
        (!row.etag && !row.last_modified) || path_is_always_resent(proxy->id, want->path);
    if (is_check_a_download && copy.size >= LARGE_FILE_BYTES)
        return 0; /* Only a change is worth that. */

    /* Nodes do not tell each other of a check, so the companions' expiry times alone would not be enough. */
    const char **companions = site_companions(w->reader, a, proxy->id, proxy->type, want->path);
    rules->ttl_ms = shortest_lifetime_ms(w, a, proxy, companions, rules->ttl_ms);
    for (const char **path = companions; *path; path++) {
        int64_t checked_ms = path_record_read(w, proxy, *path, true).checked_ms;
        int64_t expiry_ms = checked_ms ? checked_ms + rules->ttl_ms : 0;
        if (expiry_ms > now_ms)
            next_ms = clock_earlier(next_ms, expiry_ms);
        else if (expiry_ms > 0)
            path_doubt(proxy->id, want->path, expiry_ms - 1);
    }
    return next_ms;
}
