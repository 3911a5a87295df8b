/* SPDX-License-Identifier: Apache-2.0 */
/* Recovery when most members are lost for good: one remaining member continues alone, with
 * everything in its log. The command only checks the data folder and leaves a marker file. The next
 * start writes the new configuration into the log. A running node starts over when it finds the marker.
 *
 * A lost member that comes back would not know of the recovery, and might even find a majority
 * of the old configuration. So each recovery increments a number in node.json, which HELLO
 * carries. A node that receives a higher number from a member gives up its own data and joins
 * again, unless it is part of a working majority (rival.c). */
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"
#include "pantera/cluster/survivors.h"

enum { LOOK_EVERY_US = 500000 };

static survivor_check_fn *rule_out_survivors;
static _Atomic bool is_just_recovered;

bool cluster_is_just_recovered(void)
{
    return is_just_recovered;
}

void cluster_set_survivor_check(survivor_check_fn *survivor_check)
{
    rule_out_survivors = survivor_check;
}

static enum err refuse_beside(int id, const char *address, struct why *why)
{
    return fail(why, ERR_CONFLICT,
                "node %d is responding at %s and may have newer data; let the nodes reconnect, or keep the "
                "one with the newest data and stop the others first (docs/operate/recovery.md)",
                id, address);
}

/* Members behind a broken link do not respond either, but their storage shows that they work. */
static enum err storage_consult(const struct cluster_options *o, struct why *why)
{
    char cluster_id[37];

    identity_peek(o, cluster_id);
    return rule_out_survivors ? rule_out_survivors(o->data_dir, cluster_id, why) : OK;
}

/* Empty nodes may run: they have no vote, and found no cluster while a peer has data or is down. */
static enum err others_are_lost(const struct cluster_options *o, struct why *why)
{
    struct tls_context *context;
    struct arena a;
    const struct cluster_peer *members = NULL;
    unsigned count = 0;

    if (!o->cert_file || !o->key_file || !o->ca_file)
        return fail(why, ERR_BAD_REQUEST, "cluster.cert, cluster.key and cluster.ca are all required");
    enum err e = tls_context_new(false, o->cert_file, o->key_file, o->ca_file, &context, why);
    if (e)
        return e;
    arena_init(&a);
    e = roster_read(&a, o, &members, &count, why);
    for (unsigned i = 0; i < count && e == OK; i++)
        if (members[i].id != o->id && probe_peer(context, &members[i]) == PROBE_MAY_HAVE_DATA)
            e = refuse_beside(members[i].id, members[i].address, why);
    bool has_others = count > 1 || (count == 1 && members[0].id != o->id);
    if (e == OK && has_others) /* A copy that knows no others may be recovered beside its original. */
        e = storage_consult(o, why);
    arena_release(&a);
    tls_context_free(context);
    return e;
}

enum err cluster_recover(const struct cluster_options *o, bool replace_keys, struct why *why)
{
    if (!o->listen)
        return fail(why, ERR_BAD_REQUEST, "--recover only applies to cluster members (meta.cluster.listen)");
    bool has_log = folder_has(o, "node.json") && folder_has(o, "raft") &&
                   (folder_has(o, META_FILE) || folder_has(o, "resync"));
    if (!has_log && !new_log_is_needed(o))
        return fail(why, ERR_NOT_FOUND,
                    "'%s' contains no member data; run the recovery on a node that still has its data folder",
                    o->data_dir);
    enum err e = others_are_lost(o, why);
    if (e == OK && folder_has(o, "resync") && !new_log_is_needed(o))
        e = suspect_check_for_recovery(o, why);
    if (e)
        return e;
    if ((replace_keys && !folder_mark(o, "replace-keys")) || !folder_mark(o, "recover")) {
        folder_drop(o, "replace-keys"); /* the next recovery may want to keep the keys */
        return fail(why, ERR_IO, "cannot write to '%s': %s", o->data_dir, strerror(errno));
    }
    return OK;
}

/* Runs before raft starts. After a crash it runs again and adds the same
 * configuration once more. */
void recover_if_asked(struct cluster *c)
{
    struct raft_configuration alone;
    if (!folder_has(c->options, "recover"))
        return;
    raft_configuration_init(&alone);
    int status = raft_configuration_add(&alone, (raft_id)c->options->id, c->address, RAFT_VOTER);
    if (!status)
        status = raft_recover(&c->raft, &alone);
    raft_configuration_close(&alone);
    if (status)
        log_fatal("cluster", "cannot recover: %s (%s)", raft_strerror(status), c->io.errmsg);
    if (folder_has(c->options, "replace-keys")) {
        meta_drop_signing_keys(c->writer.meta);
        log_warn("cluster", "the token signing keys were deleted; all users must sign in again");
    }
    c->recoveries++;
    is_just_recovered = true;
    c->is_restored = false;
    identity_save(c);
    folder_drop(c->options, "replace-keys");
    folder_drop(c->options, "recover"); /* last: after a crash all of this runs again */
    log_warn("cluster",
             "recovered: this node is now the only member; start the others with empty data folders");
}

void recover_cancel(struct cluster *c, const char *reason)
{
    if (!folder_has(c->options, "recover"))
        return;
    log_error("cluster", "the recovery was canceled: %s", reason);
    folder_drop(c->options, "recover");
    folder_drop(c->options, "replace-keys");
}

/* A member may have come back since the command's check, or from another address. */
static enum err no_peer_has_data(struct cluster *c, struct why *why)
{
    int id = members_peer_with_data(c);

    return id ? refuse_beside(id, peer_address(peer_find(c, id)), why) : OK;
}

void recover_step(struct cluster *c)
{
    if (c->stopping || clock_mono_us() < c->recover_look_at_us)
        return;
    c->recover_look_at_us = clock_mono_us() + LOOK_EVERY_US;
    if (!folder_has(c->options, "recover"))
        return;
    struct why why;
    if (no_peer_has_data(c, &why) != OK)
        recover_cancel(c, node_leader(c) ? "the cluster has a leader" : why.text);
    else if (!c->suspect.is_kept) /* otherwise suspect.c does that after an inspection */
        node_restart("to continue without the lost members");
}

/* --- "cluster.recover" --- */

struct rescue {
    struct work work;
    struct cluster *cluster;
    struct proposal *command;
    enum err err;
    struct why why;
};

static void ask_others(struct work *work)
{
    struct rescue *r = container_of(work, struct rescue, work);
    r->err = cluster_recover(r->cluster->options, false, &r->why);
}

static void others_asked(struct work *work)
{
    struct rescue *r = container_of(work, struct rescue, work);
    struct cluster *c = r->cluster;
    c->change_busy = false;
    proposal_finish(c, r->command, r->err, &r->why, NULL, 0);
    c->recover_look_at_us = clock_mono_us() + LOOK_EVERY_US; /* the reply leaves first */
    free(r);
}

void recover_running(struct cluster *c, struct proposal *command)
{
    struct why why = { "" };
    if (c->change_busy || node_leader(c)) {
        fail(&why, ERR_CONFLICT,
             "cannot start a recovery: the cluster has a leader, or another change is in progress");
        proposal_finish(c, command, ERR_CONFLICT, &why, NULL, 0);
        return;
    }
    if (no_peer_has_data(c, &why) != OK) {
        proposal_finish(c, command, ERR_CONFLICT, &why, NULL, 0);
        return;
    }
    struct rescue *r = calloc(1, sizeof *r);
    check(r != NULL);
    r->cluster = c;
    r->command = command;
    c->change_busy = true;
    c->recover_look_at_us = UINT64_MAX;
    work_submit_to(WORK_UPKEEP, &r->work, &c->loop, ask_others, others_asked);
}
