/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the metadata of the whole cluster by a restored file. This node restarts as the founder of a
 * new log with that replica, and as its only member. The other members find a higher number of
 * recoveries (recover.c), give up their own data and join again.
 *
 * The order is a marker file that holds the keys of the restored secrets. The next start carries it out;
 * after a crash it does all of it again. */
#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cluster/internal.h"
#include "pantera/base/log.h"

#define MARKER "restore"

struct replacement {
    struct task task;
    struct cluster *cluster;
    char keys[CLUSTER_KEY_FILE_BYTES];
};

static void on_replace(struct task *task)
{
    struct replacement *r = container_of(task, struct replacement, task);
    folder_must_write(r->cluster->options, MARKER, r->keys);
    node_restart("with the restored metadata");
}

void cluster_replace(struct cluster *c, const struct seal_key *key)
{
    static struct replacement r; /* the process ends before a second one */
    r = (struct replacement){ .task = { .run = on_replace }, .cluster = c };
    keys_text(key, r.keys);
    loop_post(&c->loop, &r.task);
}

static void file_move(const struct cluster_options *from, const struct cluster_options *to, const char *name)
{
    char source[4096], target[4096];
    folder_path(from, name, source);
    folder_path(to, name, target);
    if (rename(source, target) && errno != ENOENT)
        log_fatal("cluster", "cannot move '%s' to '%s': %s", source, target, strerror(errno));
}

/* Until the marker is written, the node refuses to start, and the restore can be repeated. */
void cluster_replace_folder(struct cluster *scratch, const char *data_dir, const char *aside_dir)
{
    static const char *const old_files[] = { "raft",           META_FILE, META_FILE "-wal",
                                             META_FILE "-shm", "resync",  META_DIVERGED };
    const struct cluster_options node = { .data_dir = data_dir }, aside = { .data_dir = aside_dir };
    char keys[CLUSTER_KEY_FILE_BYTES], identity[4096], kept[4096];

    if (mkdir(aside_dir, 0700) != 0)
        log_fatal("cluster", "cannot create '%s': %s", aside_dir, strerror(errno));
    folder_drop(&node, MARKER);
    for (size_t i = 0; i < sizeof old_files / sizeof *old_files; i++)
        file_move(&node, &aside, old_files[i]);
    folder_path(&node, "node.json", identity);
    folder_path(&aside, "node.json", kept);
    if (link(identity, kept) != 0) /* A folder without the file would start a new cluster, with a new key. */
        file_move(&node, &aside, "node.json");
    folder_sync(&aside);
    file_move(scratch->options, &node, "node.json");
    file_move(scratch->options, &node, CLUSTER_RESTORED);
    keys_text(cluster_seal_key(scratch), keys);
    folder_must_write(&node, CLUSTER_KEY_FILE, keys);
    folder_must_write(&node, MARKER, keys);
}

void restore_if_asked(struct cluster *c)
{
    char from[4096], to[4096];
    if (!folder_has(c->options, MARKER))
        return;
    identity_load(c);
    identity_read_keys(c, MARKER);
    folder_path(c->options, CLUSTER_RESTORED, from);
    folder_path(c->options, META_FILE, to);
    if (folder_has(c->options, CLUSTER_RESTORED)) {
        folder_drop(c->options, META_FILE "-wal");
        folder_drop(c->options, META_FILE "-shm");
        if (rename(from, to))
            log_fatal("cluster", "cannot move '%s' into place: %s", to, strerror(errno));
    }
    history_drop_log(c);
    c->recoveries++;
    c->is_restored = true;
    identity_found(c);
    folder_drop(c->options, MARKER);
    folder_sync(c->options);
    log_warn("cluster", "the metadata was restored from a backup; the other members will fetch a copy of it");
}
