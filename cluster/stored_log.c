/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the Raft log of a stopped node (pantera/cluster/stored_log.h). libraft crashes on some damaged files,
 * so a child process loads the log, and sends its entries through a pipe. */
#include "pantera/cluster/stored_log.h"

#include <errno.h>
#include <fcntl.h>
#include <raft.h>
#include <raft/uv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cluster/wire.h"
#include "pantera/base/limits.h"

enum { ENTRY_BYTES_MAX = LIMIT_ENTRY + ENTRY_RECEIPTS_MAX + KIB(1) }; /* with the head and the padding */

/* The pipe carries one extent, and then a size_t and so many bytes for each entry. */
struct extent {
    raft_index first;
    size_t count;
};

/* --- the child --- */

static int transport_init(struct raft_uv_transport *t, raft_id id, const char *address)
{
    return 0;
}

/* The process ends afterwards, so this releases nothing. */
static bool log_send(const char *dir, FILE *out)
{
    struct raft_uv_transport transport = { .init = transport_init };
    struct raft_io io = { 0 };
    struct raft_snapshot *snapshot;
    struct raft_entry *entries;
    struct extent extent;
    uv_loop_t loop;
    raft_term term;
    raft_id vote;

#ifdef RAFT_VERSION_MINOR /* libraft 0.17 and later */
    transport.version = 1;
#endif
    if (!out || uv_loop_init(&loop) || raft_uv_init(&io, &loop, dir, &transport))
        return false;
    raft_uv_set_auto_recovery(&io, false);
    if (io.init(&io, 1, "") || io.load(&io, &term, &vote, &snapshot, &extent.first, &entries, &extent.count))
        return false;
    fwrite(&extent, sizeof extent, 1, out);
    for (size_t i = 0; i < extent.count; i++) {
        size_t size = entries[i].type == RAFT_COMMAND ? entries[i].buf.len : 0;
        fwrite(&size, sizeof size, 1, out);
        if (size)
            fwrite(entries[i].buf.base, 1, size, out);
    }
    return fflush(out) == 0;
}

/* --- the parent --- */

struct follower {
    struct meta_history *at;
    stored_entry_fn *visit;
    void *arg;
};

static enum err unreadable(struct why *why)
{
    return fail(why, ERR_IO, "the node's Raft log is missing or damaged");
}

static enum err unrelated(struct why *why)
{
    return fail(why, ERR_CONFLICT, "the node's Raft log does not continue the backup");
}

static enum err entry_follow(const struct follower *f, uint64_t index, const void *data, size_t size,
                             struct why *why)
{
    struct entry e;

    if (!entry_decode(data, size, &e))
        return unreadable(why);
    if (index == f->at->index && e.batch_id != f->at->batch_id)
        return unrelated(why);
    if (index <= f->at->index || e.kind == ENTRY_NOOP)
        return OK;
    if (e.kind == ENTRY_CHAINED && e.chain != f->at->chain)
        return unrelated(why);
    struct log_entry change = {
        .index = index, .batch_id = e.batch_id, .changeset = e.payload, .size = e.payload_size
    };
    if (e.kind == ENTRY_MIGRATE && !entry_migration(&e, &change.migration))
        return unreadable(why);
    enum err result = f->visit(&change, f->arg, why);
    if (result == OK)
        history_advance(f->at, &change);
    return result;
}

static enum err entry_receive(const struct follower *f, FILE *in, uint64_t index, struct why *why)
{
    size_t size;

    if (fread(&size, sizeof size, 1, in) != 1 || size > ENTRY_BYTES_MAX)
        return unreadable(why);
    if (size == 0) /* a barrier or a configuration */
        return OK;
    void *data = malloc(size);
    check(data != NULL);
    enum err e = fread(data, size, 1, in) == 1 ? entry_follow(f, index, data, size, why) : unreadable(why);
    free(data);
    return e;
}

static enum err log_receive(const struct follower *f, FILE *in, struct why *why)
{
    struct extent extent;
    enum err e = OK;

    if (fread(&extent, sizeof extent, 1, in) != 1)
        return unreadable(why);
    if (extent.first > f->at->index + 1 || extent.first + extent.count <= f->at->index)
        return unrelated(why);
    for (size_t i = 0; e == OK && i < extent.count; i++)
        e = entry_receive(f, in, extent.first + i, why);
    return e;
}

enum err stored_log_follow(const char *data_dir, struct meta_history *at, stored_entry_fn *visit, void *arg,
                           struct why *why)
{
    char dir[4096];
    int ends[2];

    snprintf(dir, sizeof dir, "%s/raft", data_dir);
    if (pipe2(ends, O_CLOEXEC) != 0)
        return fail(why, ERR_IO, "the node's Raft log cannot be read: %s", strerror(errno));
    pid_t child = fork();
    if (child == 0) {
        close(ends[0]);
        _exit(log_send(dir, fdopen(ends[1], "w")) ? 0 : 1);
    }
    close(ends[1]);
    FILE *in = fdopen(ends[0], "r");
    check(in != NULL);
    enum err e = log_receive(&(struct follower){ at, visit, arg }, in, why);
    fclose(in);
    if (child > 0)
        waitpid(child, NULL, 0);
    return e;
}
