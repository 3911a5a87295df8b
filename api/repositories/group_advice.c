/* SPDX-License-Identifier: Apache-2.0 */
/* Warns when a change of a group's members affects the versions that the group has served. A group records
 * which proxy has served a version, its *owner*, and keeps serving it from there. */
#include <string.h>

#include "api/advice.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/file_owner.h"
#include "pantera/meta/repositories/group.h"
#include "pantera/meta/repositories/name_source.h"
#include "pantera/meta/repositories/repository.h"
#include "pantera/meta/repositories/store_usage.h"

/* How many proxies come before this one. -1: it is not a member. */
static int proxy_rank(const struct group *group, int64_t id)
{
    int rank = 0;

    for (unsigned i = 0; i < group->member_count; i++) {
        if (group->members[i].id == id)
            return rank;
        rank += group->members[i].proxy;
    }
    return -1;
}

static void leavers_advise(struct http_request *req, const char *name, const struct group *before,
                           const struct group *after)
{
    for (unsigned i = 0; group_proxy_count(after) > 0 && i < before->member_count; i++) {
        const struct group_member *member = &before->members[i];
        if (!group_member_find(after, member->id) && may_see(req->principal, member->name) &&
            member_has_names(worker_of(req)->reader, member))
            reply_warn(req,
                       "the package names of '%s' stay protected, so public upstreams cannot supply them. To "
                       "give them up, run `pantera repo free %s %s`",
                       member->name, name, member->name);
    }
}

void advise_group_members(struct http_request *req, const char *name, const json_t *config)
{
    struct meta_reader *reader = worker_of(req)->reader;
    struct arena *a = &req->arena;
    struct repository_row row;

    if (!may_see(req->principal, name) || repository_get(reader, a, name, &row) != OK)
        return;
    struct group before = group_resolve(reader, a, row.type, json_in(a, json_loads(row.config, 0, NULL)));
    struct group after = group_resolve(reader, a, row.type, config);
    leavers_advise(req, name, &before, &after);

    bool has_records = file_owners_exist(reader, row.id);
    bool loses_proxy = false, demotes_proxy = false;
    int kept = 0; /* proxies so far that stay members; one with a higher rank than that has moved back */

    for (unsigned i = 0; i < before.member_count; i++) {
        const struct group_member *member = &before.members[i];
        if (!member->proxy)
            continue;
        int rank = proxy_rank(&after, member->id);
        if (rank < 0)
            loses_proxy = true;
        else if (rank > kept++ && (has_records || repository_has_files(reader, member->id)))
            demotes_proxy = true;
    }
    if (loses_proxy && has_records)
        reply_warn(req,
                   "versions that this group has served from a removed proxy will now come from its other "
                   "members, and may have different content");
    if (demotes_proxy)
        reply_warn(
            req,
            "versions that this group has already served keep coming from the same proxy. To apply the "
            "new order to them too, run `pantera package free %s '*' '*'`",
            name);
}
