/* SPDX-License-Identifier: Apache-2.0 */
/* The files that a node keeps beside its replica: node.json says which cluster it belongs
 * to, and cluster.key (0600) is the cluster's sealing key, which is never in the log, a
 * snapshot or a copy. */
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"

#define SEE_RECOVERY ": see \"A bad disk\" in docs/operate/recovery.md"

enum { CHECKSUM_BYTES = 8, CHECKSUM_TEXT_BYTES = 2 * CHECKSUM_BYTES + 1 };

static void key_checksum(const struct seal_key *key, char ret[CHECKSUM_TEXT_BYTES])
{
    unsigned char digest[32];
    sha256(key->key, sizeof key->key, digest);
    hex_encode(digest, CHECKSUM_BYTES, ret);
}

/* {id: checksum} for node.json. The format of cluster.key is fixed, because operators keep copies. */
static json_t *key_checksums(const struct cluster *c)
{
    json_t *checksums = json_object();
    char checksum[CHECKSUM_TEXT_BYTES];
    for (const struct seal_key *key = cluster_seal_key(c); key; key = key->next) {
        key_checksum(key, checksum);
        json_object_set_new(checksums, key->id, json_string(checksum));
    }
    return checksums;
}

/* A key is damaged if only its id or only its checksum is known. A wholly unknown key is new, because a node
 * can end between writing cluster.key and node.json. */
static bool key_is_damaged(const struct seal_key *key, json_t *checksums)
{
    char checksum[CHECKSUM_TEXT_BYTES];
    const char *id;
    json_t *known = json_object_get(checksums, key->id);
    key_checksum(key, checksum);
    if (json_is_string(known))
        return strcmp(json_string_value(known), checksum) != 0;
    json_object_foreach (checksums, id, known) {
        if (json_is_string(known) && strcmp(json_string_value(known), checksum) == 0)
            return true;
    }
    return false;
}

void identity_save(struct cluster *c)
{
    char text[CLUSTER_KEY_FILE_BYTES];
    keys_text(cluster_seal_key(c), text);
    folder_must_write(c->options, CLUSTER_KEY_FILE, text);
    json_t *node = json_pack("{s:s, s:i, s:I, s:I, s:I, s:o, s:b}", "cluster_id", c->cluster_id, "id",
                             c->options->id, "recoveries", (json_int_t)c->recoveries, "copied_index",
                             (json_int_t)c->copied.index, "copied_term", (json_int_t)c->copied.term,
                             "key_checksums", key_checksums(c), "is_restored", c->is_restored);
    size_t size = json_dumpb(node, text, sizeof text, 0);
    check(size > 0 && size < sizeof text);
    text[size] = '\0';
    json_decref(node);
    folder_must_write(c->options, "node.json", text);
}

/* --- a lost cluster.key, of which the running node may have the last copy --- */

enum { KEY_LOOK_EVERY_US = 2 * 1000 * 1000 };

/* Without node.json, the folder may be the mount point of a missing volume, which must not get the key. */
static void key_look(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, key_watch.work);
    char path[4096];
    struct stat file;
    folder_path(c->options, CLUSTER_KEY_FILE, path);
    bool is_missing = stat(path, &file) == 0 ? file.st_size == 0 : errno == ENOENT;
    folder_path(c->options, "node.json", path);
    c->key_watch.is_lost = is_missing && stat(path, &file) == 0;
}

/* Writes on the loop, as identity_save does, so that it cannot replace the keys of a rotation. */
static void on_key_looked(struct work *work)
{
    struct cluster *c = container_of(work, struct cluster, key_watch.work);
    struct key_watch *watch = &c->key_watch;
    char text[CLUSTER_KEY_FILE_BYTES];
    watch->is_looking = false;
    if (!watch->is_lost || c->stopping)
        return;
    keys_text(cluster_seal_key(c), text);
    bool is_written = folder_write(c->options, CLUSTER_KEY_FILE, text);
    if (is_written)
        log_warn("cluster",
                 "'%s/" CLUSTER_KEY_FILE "' was missing or empty, and has been restored from memory. Make "
                 "sure that you have a copy elsewhere (`panterad --print-cluster-key`)",
                 c->options->data_dir);
    else if (!watch->has_failed)
        log_error("cluster",
                  "'%s/" CLUSTER_KEY_FILE "' is missing, and cannot be restored: %s. Do not stop this node "
                  "until it has written the file",
                  c->options->data_dir, strerror(errno));
    watch->has_failed = !is_written;
    explicit_bzero(text, sizeof text);
}

void identity_step(struct cluster *c)
{
    struct key_watch *watch = &c->key_watch;
    if (watch->is_looking || c->stopping || !cluster_seal_key(c) || clock_mono_us() < watch->due_us)
        return;
    watch->due_us = clock_mono_us() + KEY_LOOK_EVERY_US;
    watch->is_looking = true;
    work_submit(&watch->work, &c->loop, key_look, on_key_looked);
}

/* --- a new or stored identity --- */

/* The marker lets raft bootstrap once. */
void identity_found(struct cluster *c)
{
    c->copied.index = c->copied.term = 0; /* a new log begins */
    folder_must_write(c->options, "founding", "");
    identity_save(c);
}

/* The folder may have lost its other files, and this key may be the only one that opens the backups. */
static void old_key_keep(const struct cluster *c)
{
    char name[64];

    if (!folder_has(c->options, CLUSTER_KEY_FILE))
        return;
    snprintf(name, sizeof name, CLUSTER_KEY_FILE ".before-%.8s", c->cluster_id);
    folder_rename(c->options, CLUSTER_KEY_FILE, name);
    log_warn("cluster",
             "creating a new cluster, because node.json is missing. The previous key is now '%s/%s'",
             c->options->data_dir, name);
}

/* Creates the identity of a new cluster. */
void identity_new(struct cluster *c)
{
    random_uuid(c->cluster_id);
    old_key_keep(c);
    struct key_list l = { .count = 1 };
    if (c->key_file)
        l = *key_file_keys(c);
    else
        seal_key_new(l.keys);
    keys_use(c, &l);
    identity_found(c);
}

void identity_read_keys(struct cluster *c, const char *name)
{
    char path[4096], line[128];
    struct key_list l = { 0 };
    folder_path(c->options, name, path);
    FILE *f = fopen(path, "re");
    while (f && l.count < MOST_KEYS && fgets(line, sizeof line, f) && seal_key_read(line, &l.keys[l.count]))
        l.count++;
    if (!l.count)
        log_fatal("cluster", "'%s' is missing or is not a valid cluster key" SEE_RECOVERY, path);
    fclose(f);
    keys_use(c, &l);
}

void identity_peek(const struct cluster_options *o, char ret_cluster_id[37])
{
    char path[4096];
    folder_path(o, folder_has(o, "node.json") ? "node.json" : LEFT_FILE, path);
    json_t *node = json_load_file(path, 0, NULL);
    snprintf(ret_cluster_id, 37, "%s", json_get_text(node, "cluster_id"));
    json_decref(node);
}

bool identity_load(struct cluster *c)
{
    char path[4096];
    snprintf(path, sizeof path, "%s/node.json", c->options->data_dir);
    if (!folder_has(c->options, "node.json"))
        return false;
    json_t *node = json_load_file(path, 0, NULL);
    const char *cluster_id = json_string_value(json_object_get(node, "cluster_id"));
    int id = (int)json_integer_value(json_object_get(node, "id"));
    if (!cluster_id || strlen(cluster_id) >= sizeof c->cluster_id)
        log_fatal("cluster", "'%s' is not a valid node identity file" SEE_RECOVERY, path);
    if (id != c->options->id)
        log_fatal("cluster", "'%s' belongs to node %d, but this is node %d", c->options->data_dir, id,
                  c->options->id);
    snprintf(c->cluster_id, sizeof c->cluster_id, "%s", cluster_id);
    c->recoveries = (unsigned)json_integer_value(json_object_get(node, "recoveries"));
    c->is_restored = json_flag_at(node, "is_restored");
    c->copied.index = (uint64_t)json_integer_value(json_object_get(node, "copied_index"));
    c->copied.term = (uint64_t)json_integer_value(json_object_get(node, "copied_term"));
    identity_read_keys(c, CLUSTER_KEY_FILE);
    json_t *checksums = json_object_get(node, "key_checksums");
    for (const struct seal_key *key = cluster_seal_key(c); key; key = key->next)
        if (key_is_damaged(key, checksums))
            log_fatal("cluster", CLUSTER_KEY_FILE " does not match its checksum in '%s'" SEE_RECOVERY, path);
    if (!checksums) /* releases before 0.4.0 write none */
        identity_save(c);
    json_decref(node);
    return true;
}
