/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the members' addresses in a file, for commands that run without raft. The settings do not name
 * remote members, or other nodes that an operator has added. A node can serve without the file, so a write
 * that fails is only tried again later. A folder that cannot be synced still ends the process. */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"

#define ROSTER_FILE "members.json"

enum { RETRY_MS = 60000 };

static char *members_text(const struct raft_configuration *conf)
{
    json_t *members = json_array();

    for (const struct raft_server *s = conf->servers; s < conf->servers + conf->n; s++)
        json_array_append_new(members, json_pack("{s:i, s:s}", "id", (int)s->id, "address", s->address));
    char *text = json_dumps(members, 0);
    check(text != NULL);
    json_decref(members);
    return text;
}

static void roster_write(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, roster.work);

    c->roster.error = folder_write(c->options, ROSTER_FILE, c->roster.writing) ? 0 : errno;
}

static void roster_written(struct work *work)
{
    struct roster *r = container_of(work, struct roster, work);

    free(r->writing);
    r->writing = NULL;
    if (r->error) {
        log_warn("cluster", "cannot write " ROSTER_FILE " in the data folder: %s", strerror(r->error));
        r->index = 0;
        r->retry_at_ms = clock_mono_ms() + RETRY_MS;
    }
}

void roster_step(struct cluster *c)
{
    struct roster *r = &c->roster;

    if (c->alone || c->stopping || !c->raft.configuration.n)
        return;
    if (r->writing || r->index == admission_index(c) || clock_mono_ms() < r->retry_at_ms)
        return;
    r->index = admission_index(c);
    r->writing = members_text(&c->raft.configuration);
    work_submit_to(WORK_UPKEEP, &r->work, &c->loop, roster_write, roster_written);
}

static bool is_in_settings(const struct cluster_options *o, int id)
{
    for (unsigned i = 0; i < o->peer_count; i++)
        if (o->peers[i].id == id)
            return true;
    return false;
}

static enum err unreadable(struct why *why)
{
    return fail(
        why, ERR_CONFLICT,
        "cannot read the list of members in the data folder; make sure that all other members are stopped, "
        "then delete " ROSTER_FILE " and try again");
}

enum err roster_read(struct arena *a, const struct cluster_options *o, const struct cluster_peer **ret,
                     unsigned *ret_count, struct why *why)
{
    char path[4096];
    unsigned count = 0;

    folder_path(o, ROSTER_FILE, path);
    /* Releases before 0.7.0 write no such file. */
    const json_t *members =
        json_in(a, folder_has(o, ROSTER_FILE) ? json_load_file(path, 0, NULL) : json_array());
    if (!json_is_array(members))
        return unreadable(why);
    struct cluster_peer *all = arena_alloc(a, (o->peer_count + json_array_size(members)) * sizeof *all);
    for (unsigned i = 0; i < o->peer_count; i++)
        all[count++] = o->peers[i];
    for (size_t i = 0; i < json_array_size(members); i++) {
        struct cluster_peer m;
        if (json_unpack(json_array_get(members, i), "{s:i, s:s}", "id", &m.id, "address", &m.address) != 0)
            return unreadable(why);
        if (!is_in_settings(o, m.id))
            all[count++] = m;
    }
    *ret = all;
    *ret_count = count;
    return OK;
}
