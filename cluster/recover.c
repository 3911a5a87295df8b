/* SPDX-License-Identifier: Apache-2.0 */
/* Recovery when most members are lost for good: one remaining member continues alone, with
 * everything in its log. The command only checks the data folder and leaves a marker file. The next
 * start writes the new configuration into the log. `panterad --recover` does this for a stopped node,
 * the API for a running one.
 *
 * A lost member that comes back would not know of the recovery, and might even find a majority
 * of the old configuration. So each recovery increments a number in node.json, which HELLO
 * carries. A node that receives a higher number from a member gives up its own data and joins
 * again (history.c). */
#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "cluster/internal.h"
#include "pantera/base/log.h"
#include "pantera/base/work.h"

enum { ANSWER_MS = 2000, CLOSED_MS = 500 };

/* Does a node run there? It would wait for our TLS handshake, while a proxy in front of a stopped
 * node closes the connection. */
static bool connects(const struct addrinfo *to)
{
    int error = 0, fd = socket(to->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    socklen_t size = sizeof error;
    if (fd < 0)
        return false;
    struct pollfd wait = { .fd = fd, .events = POLLOUT };
    bool good = connect(fd, to->ai_addr, to->ai_addrlen) == 0 ||
                (errno == EINPROGRESS && poll(&wait, 1, ANSWER_MS) == 1 &&
                 getsockopt(fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0);
    wait.events = POLLIN;
    good = good && poll(&wait, 1, CLOSED_MS) == 0;
    close(fd);
    return good;
}

static bool answers(const char *address)
{
    char host[128];
    struct addrinfo hints = { .ai_socktype = SOCK_STREAM }, *found;
    snprintf(host, sizeof host, "%s", address);
    char *colon = strrchr(host, ':'), *name = host;
    if (!colon)
        return false;
    *colon = 0;
    if (host[0] == '[' && colon > host && colon[-1] == ']') {
        colon[-1] = 0;
        name++;
    }
    if (getaddrinfo(name, colon + 1, &hints, &found))
        return false;
    bool good = connects(found);
    freeaddrinfo(found);
    return good;
}

enum err cluster_recover(const struct cluster_options *o, bool replace_keys, struct why *why)
{
    if (!o->listen)
        return fail(why, ERR_BAD_REQUEST, "--recover is for members of a cluster (meta.cluster.listen)");
    if (!folder_has(o, "node.json") || !folder_has(o, META_FILE) || !folder_has(o, "raft"))
        return fail(why, ERR_NOT_FOUND, "'%s' holds no member's data", o->data_dir);
    if (folder_has(o, "resync") || folder_has(o, "rejoin") || folder_has(o, META_DIVERGED))
        return fail(why, ERR_CONFLICT, "the replica in '%s' is incomplete: this node was fetching another",
                    o->data_dir);
    for (unsigned i = 0; i < o->peer_count; i++)
        if (o->peers[i].id != o->id && answers(o->peers[i].address))
            return fail(why, ERR_CONFLICT,
                        "node %d answers at %s: start this node normally, or stop that "
                        "one first",
                        o->peers[i].id, o->peers[i].address);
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
        log_warn("cluster", "the keys that signed tokens are deleted: everybody has to sign in again");
    }
    c->recoveries++;
    identity_save(c);
    folder_drop(c->options, "replace-keys");
    folder_drop(c->options, "recover"); /* last: after a crash all of this runs again */
    log_warn("cluster", "recovered: this node is the only member now; start the others with empty folders");
}

/* --- the same for a running node: it asks the others, answers its caller, and starts over --- */

enum { REPLY_MS = 500 };

struct rescue {
    struct work work;
    struct cluster *cluster;
    struct proposal *command;
    enum err err;
    struct why why;
    uv_timer_t replied;
};

static void on_replied(uv_timer_t *timer)
{
    node_restart("to go on without the lost members");
}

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
    if (r->err) {
        free(r);
        return;
    }
    check(uv_timer_init(&c->loop.uv, &r->replied) == 0);
    uv_timer_start(&r->replied, on_replied, REPLY_MS, 0);
}

void recover_running(struct cluster *c, struct proposal *command)
{
    struct why why = { "" };
    if (!c->running || c->change_busy || node_leader(c)) {
        fail(&why, ERR_CONFLICT, "the cluster has a leader, or this node is busy");
        proposal_finish(c, command, ERR_CONFLICT, &why, NULL, 0);
        return;
    }
    struct rescue *r = calloc(1, sizeof *r);
    check(r != NULL);
    r->cluster = c;
    r->command = command;
    c->change_busy = true;
    work_submit_to(WORK_UPKEEP, &r->work, &c->loop, ask_others, others_asked);
}
