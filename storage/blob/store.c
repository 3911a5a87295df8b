/* SPDX-License-Identifier: Apache-2.0 */
/* The functions of pantera/blob.h: they check the key and call the store's vtable. No I/O here. */
#include "store.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "file_get.h"
#include "pantera/base/clock.h"
#include "pantera/base/disk.h"
#include "pantera/base/gen.h"
#include "pantera/base/ids.h"

static const struct blob_ops *const kinds[] = { &blob_fs_ops, &blob_s3_ops, &blob_azure_ops, &blob_gcs_ops };

static const struct blob_ops *kind_of(const json_t *config, struct why *why)
{
    const char *type = json_string_value(json_object_get(config, "type"));
    for (size_t i = 0; type && i < sizeof kinds / sizeof kinds[0]; i++)
        if (strcmp(kinds[i]->type, type) == 0)
            return kinds[i];
    fail_input(why, "type", "storage: type: expected \"fs\", \"s3\", \"azure\" or \"gcs\"");
    return NULL;
}

enum err blob_config_check(const json_t *config, const char *where, const struct field *keys, struct why *why)
{
    struct why mistake;
    if (fields_check(&(struct fields){ keys, .path = where }, config, &mistake) == OK)
        return OK;
    return fail_input(why, mistake.culprit, "storage: %s", mistake.text);
}

/* Keys come from our own database, but they become parts of paths and URLs, so check them too. */
static bool key_valid(const char *key)
{
    size_t length = strlen(key);
    if (length == 0 || length >= sizeof((struct blob_delete *)0)->key || key[0] == '/' ||
        key[length - 1] == '/' || strstr(key, "..") || strstr(key, "//"))
        return false;
    return strspn(key, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_./") == length;
}

static enum err key_refused(struct why *why)
{
    return fail(why, ERR_BAD_REQUEST, "invalid blob key");
}

enum err blob_store_check(const json_t *config, bool clustered, struct why *why)
{
    if (!json_is_object(config))
        return fail(why, ERR_BAD_REQUEST, "storage: expected an object");
    const struct blob_ops *ops = kind_of(config, why);
    return ops ? ops->judge(config, clustered, why) : ERR_BAD_REQUEST;
}

enum err blob_store_open(const struct blob_store_options *o, const json_t *config, struct blob_store **ret,
                         struct why *why)
{
    enum err e = blob_store_check(config, o->clustered, why);
    if (e == OK)
        e = kind_of(config, why)->open(o, config, ret, why);
    if (e == OK) {
        (*ret)->figures = blob_figures_of(o->name ? o->name : "");
        (*ret)->health = blob_health_of(o->name ? o->name : "");
        (*ret)->name = strdup(o->name ? o->name : "");
        check((*ret)->name != NULL);
        (*ret)->parked_open = o->parked_open;
        (*ret)->parked_arg = o->parked_arg;
        (*ret)->ledger = o->ledger;
        (*ret)->ledger_arg = o->ledger_arg;
        (*ret)->config_reload = o->config_reload;
        (*ret)->reload_arg = o->reload_arg;
        (*ret)->opened_config = json_deep_copy(config);
    }
    return e;
}

void blob_store_close(struct blob_store *s)
{
    if (!s)
        return;
    free(s->name);
    json_decref(s->opened_config);
    s->ops->close(s);
}

void blob_identity_require(struct blob_store *s, blob_identity_fn *read, void *arg)
{
    s->identity_read = read;
    s->identity_arg = arg;
}

bool blob_is_down(struct blob_store *s, enum blob_op op)
{
    if (bucket_is_foreign(s))
        return true;
    return s->down_after_ms && blob_unavailable_ms(s->health, op) >= s->down_after_ms;
}

void blob_watch(struct blob_store *s, bool is_watched)
{
    if (s->ops->watch)
        s->ops->watch(s, is_watched);
}

void blob_failed(struct blob_store *s, enum blob_op op, enum err e, const char *text)
{
    struct blob_failure failure = {
        .began_ms = clock_mono_ms(), .reason = blob_failure_reason(e), .text = text, .is_final = true
    };

    blob_attempt_failed(s->figures, op, e);
    blob_health_failed(s->health, op, &failure);
}

const struct disk *blob_volume(struct blob_store *s)
{
    return s->ops->volume ? s->ops->volume(s) : NULL;
}

enum err blob_room(struct blob_store *s, int64_t size, struct why *why)
{
    const struct disk *volume = blob_volume(s);

    return volume ? disk_room(volume, size, why) : OK;
}

/* A job or a waiting upload can keep a store open while its alias gets a new address. An object that it
 * wrote to the old address would be lost. */
static bool address_is_outdated(struct blob_store *s)
{
    uint64_t stamp = gen_get(GEN_REPO, 0) + 1; /* before the alias is read */

    if (!s->config_reload || stamp == s->address_stamp)
        return false;
    json_t *config = s->config_reload(s->name, s->reload_arg);
    bool is_outdated = config && !blob_same_location(s->opened_config, config);
    json_decref(config);
    if (!is_outdated)
        s->address_stamp = stamp;
    return is_outdated;
}

enum err blob_put_begin(struct blob_store *s, struct blob_put *p, const char *key, int64_t expected,
                        unsigned digest_kinds, struct why *why)
{
    memset(p, 0, sizeof *p);
    p->store = s;
    if (!key_valid(key))
        return key_refused(why);
    if (address_is_outdated(s))
        return fail(why, ERR_UNAVAILABLE, "storage '%.100s' has just got a new address; try again", s->name);
    snprintf(p->key, sizeof p->key, "%s", key);
    return s->ops->put_begin(s, p, key, expected, digest_kinds, why);
}

void blob_put_write(struct blob_put *p, const void *data, size_t size,
                    void (*on_written)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                    void *arg)
{
    checksums_add(&p->checksums, data, size); /* on the loop, because it costs less than a copy */
    p->store->ops->put_write(p, data, size, on_written, arg);
}

void blob_put_finish(struct blob_put *p,
                     void (*on_finished)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                     void *arg)
{
    const struct blob_store *s = p->store;

    if (s->ledger && p->checksums.size > CHECKSUMS_SMALL_BYTES)
        s->ledger->note_written(s->name, p->key, &p->checksums, s->ledger_arg);
    checksums_release(&p->checksums);
    p->store->ops->put_finish(p, on_finished, arg);
}

void blob_put_digested(struct blob_put *p, int64_t size, const struct digest_values *digests, void *arg)
{
    p->size = size;
    p->digests = *digests;
    if (p->on_digested)
        p->on_digested(p, arg);
}

void blob_put_abort(struct blob_put *p)
{
    if (p->impl)
        p->store->ops->put_abort(p);
    p->impl = NULL;
    checksums_release(&p->checksums);
}

void blob_note_condition(struct blob_store *s, const char *key, enum blob_condition condition)
{
    if (s->ledger)
        s->ledger->note_condition(s->name, key, condition, s->ledger_arg);
}

void blob_note_checksums(struct blob_store *s, const char *key, const struct checksums *c)
{
    if (s->ledger && c->size > CHECKSUMS_SMALL_BYTES)
        s->ledger->note_checksums(s->name, key, c, s->ledger_arg);
}

static bool is_suspect(const struct blob_store *s, const char *key)
{
    return s->ledger && s->ledger->is_damaged(key, s->ledger_arg);
}

static enum err parked_open(struct blob_store *s, const char *key, int *ret_fd, struct why *why)
{
    return s->parked_open ? s->parked_open(s->name, key, ret_fd, why, s->parked_arg) : ERR_NOT_FOUND;
}

static enum err parked_check(struct blob_store *s, const char *key, struct why *why)
{
    int fd;
    enum err e = parked_open(s, key, &fd, why);

    if (e == OK)
        close(fd);
    return e;
}

enum err blob_get_open(struct blob_store *s, struct blob_get *g, const char *key, int64_t size,
                       int64_t offset, int64_t length, const struct blob_sink *sink, void *arg,
                       struct why *why)
{
    return blob_get_by_digest(s, g, key, NULL, size, offset, length, sink, arg, why);
}

enum err blob_get_by_digest(struct blob_store *s, struct blob_get *g, const char *key,
                            const unsigned char *sha256, int64_t size, int64_t offset, int64_t length,
                            const struct blob_sink *sink, void *arg, struct why *why)
{
    int fd;

    *g = (struct blob_get){ .store = s,
                            .sha256 = sha256,
                            .size = size,
                            .offset = offset,
                            .length = length,
                            .sink = sink,
                            .arg = arg };
    if (!key_valid(key))
        return key_refused(why);
    if (size < 0 || offset < 0 || length < 0 || offset > size || length > size - offset)
        return fail(why, ERR_RANGE, "the requested range is outside the object");
    snprintf(g->key, sizeof g->key, "%s", key);
    g->skips_cache = sink->skips_cache;
    g->is_suspect = sha256 && is_suspect(s, key);
    enum err e = parked_open(s, key, &fd, why);
    if (e == OK)
        file_get_begin(g, fd, FILE_IS_OBJECT);
    else if (e == ERR_NOT_FOUND)
        e = s->ops->get_open(g, why);
    if (e == ERR_NOT_FOUND)
        blob_note_condition(s, key, BLOB_MISSING);
    return e;
}

void blob_get_more(struct blob_get *g)
{
    if (g->impl)
        g->store->ops->get_more(g);
    if (g->file)
        file_get_more(g->file);
}

void blob_get_close(struct blob_get *g)
{
    if (g->impl)
        g->store->ops->get_close(g);
    if (g->file)
        file_get_close(g->file);
    g->impl = NULL;
    g->file = NULL;
}

int blob_open_now(struct blob_store *s, const char *key, int64_t size, const unsigned char sha256[32],
                  struct timespec *ret_changed)
{
    struct stat file;
    int fd = key_valid(key) && !is_suspect(s, key) ? s->ops->open_now(s, key) : -1;

    if (fd < 0)
        return -1;
    if (fstat(fd, &file) != 0 || file.st_size != size || !file_is_verified(s, fd, &file, key, sha256)) {
        close(fd);
        return -1;
    }
    *ret_changed = file.st_ctim;
    return fd;
}

bool blob_is_bucket(const struct blob_store *s)
{
    return s->ops != &blob_fs_ops;
}

static void on_checked(struct task *task)
{
    struct blob_check *c = container_of(task, struct blob_check, task);
    struct why why = c->why;
    c->on_done(c, c->err, &why);
}

void blob_check_end(struct blob_check *c, enum err e, const struct why *why)
{
    if (e == ERR_NOT_FOUND)
        blob_note_condition(c->store, c->key, BLOB_MISSING);
    else if (e == OK && !is_suspect(c->store, c->key)) /* It may have been missing. */
        blob_note_condition(c->store, c->key, BLOB_INTACT);
    c->err = e;
    c->why = why ? *why : (struct why){ "" };
    c->task.run = on_checked;
    loop_post(c->store->loop, &c->task);
}

static void check_begin(struct blob_store *s, struct blob_check *c, const char *key)
{
    struct why why;
    if (!key_valid(key)) {
        blob_check_end(c, key_refused(&why), &why);
        return;
    }
    snprintf(c->key, sizeof c->key, "%s", key);
    enum err e = parked_check(s, key, &why);
    if (e == ERR_NOT_FOUND)
        s->ops->is_there(s, c);
    else
        blob_check_end(c, e, e ? &why : NULL);
}

void blob_check(struct blob_store *s, struct blob_check *c, const char *key, int64_t size,
                void (*on_done)(struct blob_check *c, enum err e, const struct why *why), void *arg)
{
    *c = (struct blob_check){ .store = s, .size = size, .on_done = on_done, .arg = arg };
    check_begin(s, c, key);
}

void blob_check_briefly(struct blob_store *s, struct blob_check *c, const char *key, int64_t size,
                        void (*on_done)(struct blob_check *c, enum err e, const struct why *why), void *arg)
{
    *c = (struct blob_check){ .store = s, .size = size, .brief = true, .on_done = on_done, .arg = arg };
    check_begin(s, c, key);
}

enum err blob_delete(struct blob_store *s, struct blob_delete *d, const char *key,
                     void (*on_done)(struct blob_delete *d, enum err e, const struct why *why),
                     struct why *why)
{
    if (!key_valid(key))
        return key_refused(why);
    snprintf(d->key, sizeof d->key, "%s", key);
    d->store = s;
    d->on_done = on_done;
    d->impl = NULL;
    return s->ops->delete (s, d, why);
}

void blob_list_add(struct blob_list *l, const char *name, int64_t size)
{
    if (strlen(name) >= sizeof l->entries->name)
        return;
    if ((l->count & (l->count - 1)) == 0) { /* full: the capacity is a power of two */
        l->entries = realloc(l->entries, (l->count ? 2 * l->count : 1) * sizeof *l->entries);
        check(l->entries != NULL);
    }
    struct blob_entry *entry = &l->entries[l->count++];
    snprintf(entry->name, sizeof entry->name, "%s", name);
    entry->size = size;
}

void blob_list(struct blob_store *s, struct blob_list *l, const char *folder, const char *after,
               void (*on_done)(struct blob_list *l, enum err e, const struct why *why), void *arg)
{
    *l = (struct blob_list){ .store = s, .on_done = on_done, .arg = arg };
    check(key_valid(folder) && strlen(folder) < sizeof l->folder && strlen(after) < sizeof l->after);
    snprintf(l->folder, sizeof l->folder, "%s", folder);
    snprintf(l->after, sizeof l->after, "%s", after);
    s->ops->list(s, l);
}

void blob_list_free(struct blob_list *l)
{
    free(l->entries);
    l->entries = NULL;
    l->count = 0;
}

bool blob_has_test(const json_t *config)
{
    const struct blob_ops *ops = kind_of(config, NULL);
    return ops && ops->test;
}

void blob_test(struct blob_store *s, struct blob_test *t, void (*on_done)(struct blob_test *t))
{
    *t = (struct blob_test){ .on_done = on_done };
    if (s->ops->test)
        s->ops->test(s, t);
    else /* somebody has replaced the storage since the caller read its configuration */
        on_done(t);
}

void blob_test_warn(struct blob_test *t, const char *fmt, ...)
{
    va_list args;
    check(t->count < BLOB_TEST_WARNINGS);
    va_start(args, fmt);
    vsnprintf(t->warnings[t->count++], sizeof *t->warnings, fmt, args);
    va_end(args);
}

unsigned blob_redirect_seconds(const struct blob_store *s, int64_t size)
{
    return size >= s->redirect_bytes ? s->redirect_seconds : 0;
}

enum err blob_presign(struct blob_store *s, const char *key, unsigned seconds, struct arena *arena,
                      char **ret_url)
{
    if (!key_valid(key))
        return ERR_BAD_REQUEST;
    if (parked_check(s, key, NULL) != ERR_NOT_FOUND)
        return ERR_NOT_IMPLEMENTED;
    return s->ops->presign(s, key, seconds, arena, ret_url);
}

void blob_keys_new(char (*ret_keys)[48], unsigned count)
{
    char common[9], own[21];
    random_hex(common, 4);
    for (unsigned i = 0; i < count; i++) {
        random_hex(own, 10);
        snprintf(ret_keys[i], 48, "blobs/%.2s/%s%04x%s", common, common, i & 0xffff, own);
    }
}

void blob_key_new(char ret_key[48])
{
    char id[33];
    random_hex(id, 16);
    snprintf(ret_key, 48, "blobs/%.2s/%s", id, id);
}
