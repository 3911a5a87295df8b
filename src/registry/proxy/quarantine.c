/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps a proxy's quarantines in step with its upstream, and keeps mirrors from bypassing them. */
#include "src/registry/proxy/quarantine.h"

#include "pantera/base/text.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/meta/upgrade.h"
#include "src/registry/policy/policy_view.h"
#include "src/registry/proxy/flying.h"

bool repo_has_quarantines(const struct repo *repo)
{
    const struct meta_format *format = type_rules(repo->type);

    return format && format->has_quarantines;
}

/* --- groups --- */

static bool member_has_quarantine(struct registry *r, const struct group_member *m, const char *package)
{
    const struct repo *proxy = m->proxy ? member_repo(r, m) : NULL;

    return proxy && policy_quarantine_remote(r, proxy, package) != 0;
}

/* Attackers publish the names of private packages, so a public upstream's quarantine says nothing about the
 * package that a private proxy has under that name. */
bool quarantine_excludes(struct registry *r, const struct repo *repo, const char *package,
                         const struct members *members, const struct group_member *m)
{
    if (!package || !m->proxy || members->count < 2 || !repo_has_quarantines(repo))
        return false;
    for (const struct group_member *other = members->list; other < members->list + members->count; other++)
        if (other != m && (other->is_private || !m->is_private) && member_has_quarantine(r, other, package))
            return !member_has_quarantine(r, m, package);
    return false;
}

/* A member with a quarantine is always kept, so the rest of the list is judged the same after each move. */
void quarantine_drop_mirrors(struct registry *r, const struct repo *repo, const char *package,
                             struct members *members)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < members->count; i++)
        if (!quarantine_excludes(r, repo, package, members, &members->list[i]))
            members->list[kept++] = members->list[i];
    members->count = kept;
}

/* --- fetching an index --- */

/* A remote's URL can contain a token, so a block has only this number. It is never 0. */
static uint32_t remote_number(const char *url)
{
    return (uint32_t)hash_text(url) | 1;
}

static bool may_report_quarantine(const struct flight *f, const struct repo *proxy)
{
    return proxy && f->order.document && f->document.package && repo_has_quarantines(proxy);
}

bool quarantine_skips_remote(struct flight *f, const struct repo *proxy)
{
    const struct repo_rules *rules = &repo_entry_of(proxy)->rules;

    if (rules->remote_count < 2 || !may_report_quarantine(f, proxy))
        return false;
    uint32_t reporter = policy_quarantine_remote(f->worker->registry, proxy, f->document.package);
    for (unsigned i = 0; i < rules->remote_count; i++)
        if (remote_number(rules->remotes[i].url) == reporter)
            return i != f->remote;
    return false;
}

/* Releases up to 0.8.0 stored an index without reading its quarantine. */
bool quarantine_may_be_unread(struct flight *f, const struct upstream_row *index)
{
    return may_report_quarantine(f, flight_repo(f)) &&
           index->checked_ms < meta_upgraded_ms(f->worker->reader);
}

void quarantine_attach(const struct flight *f, json_t *args)
{
    bool is_on = f->validation.quarantine == QUARANTINE_ON;

    if (f->validation.quarantine != QUARANTINE_UNTOLD)
        json_object_set_new(args, "quarantine",
                            json_pack("{s:s, s:b, s:I}", "package", f->document.package, "on", is_on,
                                      "remote", (json_int_t)remote_number(f->remote_url)));
}
