/* SPDX-License-Identifier: Apache-2.0 */
/* The keys that secrets in the replica are sealed with. The first one seals; the others only open what
 * was sealed before. They are never in the log: the leader sends its list to each member until the
 * member has confirmed it, so every member can open what any of them has sealed.
 *
 * Rotation: when all members have the present list, the leader adds a new key behind the first one. When
 * all members have it, it becomes the first one. When all members use it, the operation secrets.reseal seals
 * all secrets again. No key is ever dropped, because a backup anywhere may need it. The new key is
 * random, or the first one of the operator's file (key_file.c). */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "cluster/internal.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/meta/sealed_url.h"

enum { TELL_EVERY_MS = 1000, ROTATE_MS = 8000, ID_CHARS = 8, KEY_FRAME_BYTES = MOST_KEYS * 64 };

/* --- the list --- */

static void add(struct key_list *l, const struct seal_key *k)
{
    for (unsigned i = 0; i < l->count; i++)
        if (strcmp(l->keys[i].id, k->id) == 0)
            return;
    if (l->count < MOST_KEYS)
        l->keys[l->count++] = *k;
}

static void add_all(struct key_list *l, const struct seal_key *k)
{
    for (; k; k = k->next)
        add(l, k);
}

static void ids_of(const struct key_list *l, char ret[KEY_IDS])
{
    *ret = '\0';
    for (unsigned i = 0; i < l->count; i++)
        memcpy(ret + strlen(ret), l->keys[i].id, sizeof l->keys[i].id);
}

void keys_text(const struct seal_key *k, char ret[CLUSTER_KEY_FILE_BYTES])
{
    char hex[65];
    size_t size = 0;
    for (unsigned i = 0; k && i < MOST_KEYS; k = k->next, i++) {
        hex_encode(k->key, sizeof k->key, hex);
        size += (size_t)snprintf(ret + size, CLUSTER_KEY_FILE_BYTES - size, "%s %s\n", k->id, hex);
    }
}

/* Other threads may still read the old list, so it stays until the end. */
void keys_use(struct cluster *c, const struct key_list *l)
{
    struct key_list *used = calloc(1, sizeof *used);
    check(used != NULL && l->count);
    *used = *l;
    for (unsigned i = 0; i < l->count; i++)
        used->keys[i].next = i + 1 < l->count ? &used->keys[i + 1] : NULL;
    ids_of(used, used->ids);
    used->older = c->key_list;
    c->key_list = used;
    url_keys_add(used->keys);
    atomic_store(&c->keys, used->keys);
}

void keys_free(struct cluster *c)
{
    for (struct key_list *l = c->key_list, *older; l; l = older) {
        older = l->older;
        explicit_bzero(l, sizeof *l);
        free(l);
    }
}

/* --- from the leader to the members --- */

bool keys_received(struct cluster *c, int from, const void *data, size_t size)
{
    struct key_list l = { 0 };
    struct cursor at = cursor_of(data, size);
    char ids[KEY_IDS], after[KEY_IDS];
    int leader = node_leader(c);
    if (!c->running || (leader && leader != from))
        return true;
    while (cursor_left(&at)) {
        struct seal_key k = { .next = NULL };
        size_t id_size, key_size;
        const char *id = cursor_blob(&at, &id_size), *key = cursor_blob(&at, &key_size);
        if (at.bad || id_size != sizeof k.id - 1 || key_size != sizeof k.key || l.count == MOST_KEYS)
            return false;
        memcpy(k.id, id, id_size);
        memcpy(k.key, key, key_size);
        l.keys[l.count++] = k;
    }
    if (!l.count)
        return false;
    ids_of(&l, ids);
    add_all(&l, cluster_seal_key(c));
    ids_of(&l, after);
    if (strcmp(c->key_list->ids, after) != 0) {
        keys_use(c, &l);
        identity_save(c);
    }
    struct buf b;
    buf_init(&b, KEY_IDS);
    buf_puts(&b, ids);
    peer_send(c, from, FRAME_KEYS_KEPT, &b);
    buf_free(&b);
    return true;
}

bool keys_kept(struct cluster *c, int from, const void *data, size_t size)
{
    struct peer *p = peer_find(c, from);
    if (size >= sizeof p->key_ids)
        return false;
    if (p)
        snprintf(p->key_ids, sizeof p->key_ids, "%.*s", (int)size, (const char *)data);
    return true;
}

static bool has_confirmed(const struct cluster *c, const struct peer *p)
{
    size_t size = (size_t)c->key_list->count * ID_CHARS;
    return strlen(p->key_ids) == size && memcmp(p->key_ids, c->key_list->ids, size) == 0;
}

static void send_keys(struct cluster *c, const struct peer *p)
{
    struct buf b;
    buf_init(&b, KEY_FRAME_BYTES);
    for (unsigned i = 0; i < c->key_list->count; i++) {
        const struct seal_key *k = &c->key_list->keys[i];
        buf_blob(&b, k->id, strlen(k->id));
        buf_blob(&b, k->key, sizeof k->key);
    }
    peer_send(c, p->id, FRAME_KEYS, &b);
    buf_free(&b);
}

/* Returns the id of a member that has not confirmed the list yet, or 0. */
static int tell_members(struct cluster *c)
{
    const struct raft_configuration *conf = &c->raft.configuration;
    int missing = 0;
    uint64_t now = clock_mono_us();
    bool due = now >= c->keys_told_us;
    for (unsigned i = 0; i < conf->n; i++) {
        int id = (int)conf->servers[i].id;
        struct peer *p = peer_find(c, id);
        if (id == c->options->id)
            continue;
        if (p && !p->up)
            *p->key_ids = '\0';
        if (p && has_confirmed(c, p))
            continue;
        missing = id;
        if (due && p && p->up)
            send_keys(c, p);
    }
    if (due && missing)
        c->keys_told_us = now + TELL_EVERY_MS * 1000;
    return missing;
}

/* --- rotation --- */

struct rotation {
    struct proposal proposal; /* secrets.reseal */
    struct cluster *cluster;
    struct proposal *command;
    struct seal_key key;
    bool added; /* the key is in the list */
    uint64_t until_us;
};

static void end(struct rotation *r, enum err e, const struct why *why)
{
    struct cluster *c = r->cluster;
    c->change_busy = false;
    json_t *result = NULL;
    if (e == OK)
        result = json_pack("{s:s, s:b}", "key", r->key.id, "from_file", c->key_file != NULL);
    proposal_finish(c, r->command, e, why, result, 0);
    explicit_bzero(r->key.key, sizeof r->key.key);
    free(r);
}

static void reseal_step(struct rotation *r, json_t *after);

static void on_resealed(struct proposal *done)
{
    struct rotation *r = container_of(done, struct rotation, proposal);
    json_t *result = done->result;

    if (json_is_true(json_object_get(result, "more")))
        reseal_step(r, json_incref(json_object_get(result, "after")));
    else
        end(r, done->err, &done->why);
    json_decref(result);
}

/* Takes `after`. */
static void reseal_step(struct rotation *r, json_t *after)
{
    r->proposal = (struct proposal){ .op = "secrets.reseal",
                                     .args = json_pack("{s:o}", "after", after),
                                     .home = &r->cluster->loop,
                                     .on_done = on_resealed };
    cluster_propose(r->cluster, &r->proposal);
}

void keys_rotate(struct cluster *c, struct proposal *command)
{
    struct rotation *r = calloc(1, sizeof *r);
    check(r != NULL);
    r->cluster = c;
    r->command = command;
    r->until_us = clock_mono_us() + ROTATE_MS * 1000;
    c->change_busy = true;
    c->rotation = r;
    key_file_refresh(c);
}

/* CONFLICT: one more key would push the oldest one out of a member's list. */
static enum err room_for_key(struct cluster *c, struct why *why)
{
    if (c->key_list->count == MOST_KEYS)
        return fail(why, ERR_CONFLICT,
                    "the cluster has reached the limit of %d keys; back up cluster.key, stop all nodes, and "
                    "delete the oldest keys (the last lines) from that file on every node",
                    MOST_KEYS);
    return OK;
}

static enum err choose_key(struct cluster *c, struct seal_key *ret, struct why *why)
{
    if (key_file_is_pending(c))
        return fail(
            why, ERR_CONFLICT,
            "timed out reading meta.secrets.key_file on node %d; check the volume that contains the file",
            c->options->id);
    if (c->key_file)
        return key_file_new_key(c, ret, why);
    seal_key_new(ret);
    return OK;
}

/* Call it only when all members answer, so that a refused rotation leaves no useless key behind. */
static void add_key(struct cluster *c, struct rotation *r)
{
    struct key_list l = { 0 };
    struct why why = { "" };
    if (key_file_is_pending(c) && clock_mono_us() < r->until_us)
        return;
    if (room_for_key(c, &why) != OK || choose_key(c, &r->key, &why) != OK) {
        c->rotation = NULL;
        end(r, ERR_CONFLICT, &why);
        return;
    }
    add(&l, cluster_seal_key(c));
    add(&l, &r->key);
    add_all(&l, cluster_seal_key(c));
    keys_use(c, &l);
    identity_save(c);
    c->keys_told_us = 0;
    r->added = true;
}

static void rotate_on(struct cluster *c, int missing)
{
    struct rotation *r = c->rotation;
    struct why why = { "" };
    if (!c->leader || c->stopping || (missing && clock_mono_us() >= r->until_us)) {
        c->rotation = NULL;
        if (missing)
            fail(&why, ERR_CONFLICT,
                 "member %d has not confirmed the new key; start that node, or remove it from the cluster",
                 missing);
        else
            fail(&why, ERR_CONFLICT, "the leader has changed; try again");
        end(r, ERR_CONFLICT, &why);
    } else if (!missing && !r->added) {
        add_key(c, r);
    } else if (!missing && strcmp(cluster_seal_key(c)->id, r->key.id) != 0) {
        struct key_list l = { 0 };
        add(&l, &r->key);
        add_all(&l, cluster_seal_key(c));
        keys_use(c, &l);
        identity_save(c);
        c->keys_told_us = 0;
    } else if (!missing) {
        c->rotation = NULL;
        log_info("cluster", "re-encrypting all secrets with the new key %s", r->key.id);
        reseal_step(r, json_object());
    }
}

void keys_step(struct cluster *c)
{
    int missing = c->leader ? tell_members(c) : 0;
    if (c->rotation)
        rotate_on(c, missing);
    key_file_step(c);
    identity_step(c);
}
