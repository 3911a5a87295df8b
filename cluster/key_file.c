/* SPDX-License-Identifier: Apache-2.0 */
/* The operator's file with the cluster's keys (meta.secrets.key_file), which outlives the data folders. A
 * new cluster and each rotation take their keys from it. A node never writes the file, so it reads the
 * file again regularly and warns if a restore would miss a key. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"

#define SETTING "meta.secrets.key_file"

enum { READ_EVERY_MS = 10000 };

struct key_file {
    struct work work;
    struct cluster *cluster;
    bool reading; /* a pool thread owns `keys`, `err` and `why` */
    struct key_list keys;
    enum err err;
    struct why why;
    uint64_t due_us;                 /* The next read is due then; 0 marks the last result as outdated. */
    const struct key_list *compared; /* the node's keys at the last comparison */
    struct why warning;              /* the last one in the log; empty while the file is complete */
};

static const struct seal_key *key_find(const struct key_list *list, const char *id)
{
    for (unsigned i = 0; i < list->count; i++)
        if (strcmp(list->keys[i].id, id) == 0)
            return &list->keys[i];
    return NULL;
}

static bool key_is_in(const struct key_list *list, const struct seal_key *key)
{
    const struct seal_key *found = key_find(list, key->id);
    return found && memcmp(found->key, key->key, sizeof key->key) == 0;
}

/* Returns what is wrong with the line, or NULL. Lines may repeat, so that operators can join two files. */
static const char *key_line_add(struct key_list *list, const char *line)
{
    struct seal_key key;
    char extra;

    if (sscanf(line, " %c", &extra) != 1)
        return NULL;
    if (strspn(line, "0123456789abcdef") != sizeof key.id - 1 || !seal_key_read(line, &key) ||
        sscanf(line, "%*8s %*64s %c", &extra) == 1)
        return "expected 8 hex digits, a space and 64 hex digits, as printed by `panterad --new-cluster-key`";
    if (key_is_in(list, &key))
        return NULL;
    if (key_find(list, key.id))
        return "this key ID is already used by a different key earlier in the file";
    if (list->count == MOST_KEYS)
        return "the file has too many keys";
    list->keys[list->count++] = key;
    return NULL;
}

/* Does blocking file I/O. */
static enum err key_file_read(const char *path, struct key_list *ret, struct why *why)
{
    char line[128];
    const char *mistake = NULL;
    unsigned number = 0;
    FILE *stream = fopen(path, "re");

    ret->count = 0;
    if (!stream)
        return fail(why, ERR_IO, SETTING ": cannot read '%.100s': %s", path, strerror(errno));
    for (; !mistake && fgets(line, sizeof line, stream); number++)
        mistake = key_line_add(ret, line);
    int error = ferror(stream) ? errno : 0;
    fclose(stream);
    explicit_bzero(line, sizeof line);
    if (error)
        return fail(why, ERR_IO, SETTING ": cannot read '%.100s': %s", path, strerror(error));
    if (mistake)
        return fail(why, ERR_BAD_REQUEST, SETTING ": line %u: %s", number, mistake);
    if (!ret->count)
        return fail(why, ERR_BAD_REQUEST,
                    SETTING " is empty; generate a key with `panterad --new-cluster-key`");
    return OK;
}

enum err key_file_open(struct cluster *c, struct why *why)
{
    if (!c->options->seal_key_file)
        return OK;
    c->key_file = calloc(1, sizeof *c->key_file);
    check(c->key_file != NULL);
    c->key_file->cluster = c;
    return key_file_read(c->options->seal_key_file, &c->key_file->keys, why);
}

void key_file_close(struct cluster *c)
{
    if (c->key_file)
        explicit_bzero(c->key_file, sizeof *c->key_file);
    free(c->key_file);
}

const struct key_list *key_file_keys(const struct cluster *c)
{
    return &c->key_file->keys;
}

/* CONFLICT: the last read failed, or did not find every key of this node. */
static enum err key_file_compare(const struct cluster *c, struct why *why)
{
    const struct key_file *file = c->key_file;

    if (file->err != OK)
        return fail(why, ERR_CONFLICT, "%s", file->why.text);
    for (const struct seal_key *key = cluster_seal_key(c); key; key = key->next)
        if (!key_is_in(&file->keys, key))
            return fail(why, ERR_CONFLICT,
                        SETTING " lacks key %s, which is needed to restore backups. Run `panterad "
                                "--print-cluster-key` on node %d, and add the output to that file",
                        key->id, c->options->id);
    return OK;
}

static void key_file_read_run(struct work *work)
{
    struct key_file *file = container_of(work, struct key_file, work);
    file->err = key_file_read(file->cluster->options->seal_key_file, &file->keys, &file->why);
}

static void key_file_read_done(struct work *work)
{
    struct key_file *file = container_of(work, struct key_file, work);
    struct cluster *c = file->cluster;
    struct why warning = { "" };
    bool incomplete = key_file_compare(c, &warning) != OK;

    file->reading = false;
    file->compared = c->key_list;
    atomic_store(&c->key_file_incomplete, incomplete);
    if (strcmp(warning.text, file->warning.text) == 0)
        return;
    file->warning = warning;
    if (incomplete)
        log_warn("cluster", "%s", warning.text);
    else
        log_info("cluster", SETTING " now contains all keys");
}

void key_file_step(struct cluster *c)
{
    struct key_file *file = c->key_file;

    if (!file || file->reading || c->stopping)
        return;
    uint64_t now = clock_mono_us();
    if (now < file->due_us && file->compared == c->key_list)
        return;
    file->due_us = now + (uint64_t)READ_EVERY_MS * 1000;
    file->reading = true;
    work_submit(&file->work, &c->loop, key_file_read_run, key_file_read_done);
}

void key_file_refresh(struct cluster *c)
{
    if (c->key_file)
        c->key_file->due_us = 0;
}

bool key_file_is_pending(const struct cluster *c)
{
    return c->key_file && (c->key_file->reading || !c->key_file->due_us);
}

/* The comparison comes first: the first key of an outdated file is one that the cluster has retired. */
enum err key_file_new_key(const struct cluster *c, struct seal_key *ret, struct why *why)
{
    const struct seal_key *first = c->key_file->keys.keys;

    if (key_file_compare(c, why) != OK)
        return ERR_CONFLICT;
    if (strcmp(first->id, cluster_seal_key(c)->id) == 0)
        return fail(why, ERR_CONFLICT,
                    SETTING
                    " on node %d has no new key to rotate to. Generate one key with `panterad "
                    "--new-cluster-key`, add it as the first line of that file on every node, and try again",
                    c->options->id);
    *ret = *first;
    return OK;
}
