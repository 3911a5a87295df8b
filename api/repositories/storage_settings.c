/* SPDX-License-Identifier: Apache-2.0 */
/* Rotates the key of the storage `default` to the one in this node's meta.storage:
 *
 *   offer the key to the cluster → it is newer than the key in use → test it → save it
 *
 * An older key is ignored (meta/repositories/storage_key.h). If a step fails, the node starts over later,
 * because a new key can take a while to become valid. Threads: worker 0. */
#include "api/internal.h"
#include "api/repositories/storage_trial.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/log.h"
#include "pantera/blob.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/meta/config_object.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/storage_key.h"

enum { RETRY_FIRST_MS = 2000, RETRY_MAX_MS = 300000 };

static struct {
    bool is_due; /* false while an attempt runs, and after the last one */
    uint64_t due_ms, pause_ms;
    struct worker *worker;
    json_t *change;   /* the arguments of alias.put; NULL: the key is in use already */
    json_t *replaced; /* the credentials in use */
    struct proposal proposal;
    struct storage_trial trial;
    char fingerprint[KEY_FINGERPRINT_SIZE];
} rotation;

static json_t *stored_config(const struct worker *w)
{
    return alias_config_open(w->reader, cluster_seal_key(w->cluster), DEFAULT_STORAGE);
}

static const char *new_key_id(void)
{
    return storage_key_id(rotation.worker->config->storage, rotation.fingerprint);
}

static void attempt_end(void)
{
    json_decref(rotation.change);
    json_decref(rotation.replaced);
    rotation.change = rotation.replaced = NULL;
}

static void attempt_fail(const char *reason)
{
    if (rotation.change)
        log_warn("storage",
                 "cannot switch to the access key '%s' from meta.storage: %s. The storage 'default' keeps "
                 "its current key, and this node will try again",
                 new_key_id(), reason);
    attempt_end();
    rotation.is_due = true;
    rotation.due_ms = clock_mono_ms() + rotation.pause_ms;
    rotation.pause_ms = 2 * rotation.pause_ms < RETRY_MAX_MS ? 2 * rotation.pause_ms : RETRY_MAX_MS;
}

static void propose(const char *op, json_t *args, void (*done)(struct proposal *p))
{
    rotation.proposal =
        (struct proposal){ .op = op, .args = args, .home = &rotation.worker->loop, .on_done = done };
    cluster_propose(rotation.worker->cluster, &rotation.proposal);
}

static void on_backups_saved(struct proposal *p)
{
    json_decref(p->result);
    if (p->err != OK)
        log_warn("storage", "the location of the backups keeps the previous access key: %s",
                 why_text(&p->why, p->err));
}

/* `pantera backup setup` gives the location of the backups the same key, which is about to be revoked. */
static void backups_follow(struct worker *w)
{
    struct arena a;

    arena_init(&a);
    const char *name = backup_plan_get(w->reader, &a).storage;
    json_t *config =
        name ? json_in(&a, alias_config_open(w->reader, cluster_seal_key(w->cluster), name)) : NULL;
    if (json_equal(json_object_get(config, "credentials"), rotation.replaced)) {
        json_object_set_new(config, "credentials",
                            json_deep_copy(json_object_get(w->config->storage, "credentials")));
        propose("alias.put",
                json_pack("{s:s, s:o, s:o}", "name", name, "config", json_deep_copy(config), "_audit",
                          json_deep_copy(json_object_get(rotation.change, "_audit"))),
                on_backups_saved);
    }
    arena_release(&a);
}

static void on_saved(struct proposal *p)
{
    json_decref(p->result);
    if (p->err != OK) {
        attempt_fail(why_text(&p->why, p->err));
        return;
    }
    log_info("storage", "the storage 'default' now uses the access key '%s' from meta.storage", new_key_id());
    if (rotation.worker)
        backups_follow(rotation.worker);
    attempt_end();
}

static void on_tested(struct storage_trial *trial)
{
    if (!rotation.worker) /* The node is stopping. */
        attempt_end();
    else if (trial->is_unsafe || !trial->test.passed)
        attempt_fail(trial->test.warnings[0]);
    else
        propose("alias.put", json_deep_copy(rotation.change), on_saved);
}

static void on_offered(struct proposal *p)
{
    bool is_outdated = json_flag_at(p->result, "is_outdated");

    json_decref(p->result);
    if (p->err != OK) {
        attempt_fail(why_text(&p->why, p->err));
    } else if (!rotation.change || !rotation.worker) {
        attempt_end();
    } else if (!is_outdated) {
        storage_trial_start(&rotation.trial, rotation.worker, DEFAULT_STORAGE,
                            json_object_get(rotation.change, "config"), on_tested);
    } else {
        log_warn(
            "storage",
            "the access key '%s' in meta.storage is ignored, because the storage 'default' now has a newer "
            "key. Update meta.storage, or switch back to this key with `pantera storage put default`",
            new_key_id());
        attempt_end();
    }
}

/* The tag makes the leader reject the change if somebody saves the storage during the test. */
static json_t *change_new(struct worker *w, json_t *config, const char *tag)
{
    return json_pack("{s:s, s:O, s:b, s:{s:s, s:s, s:s}, s:{s:o}}", "name", DEFAULT_STORAGE, "config", config,
                     "from_settings", true, "_object", "kind", "storage", "name", DEFAULT_STORAGE, "if_match",
                     tag, "_audit", "actor",
                     json_sprintf("meta.storage on node %d", cluster_node_id(w->cluster)));
}

void storage_settings_tick(struct worker *w)
{
    if (!rotation.is_due || clock_mono_ms() < rotation.due_ms || !cluster_current(w->cluster))
        return;
    struct arena a;
    arena_init(&a);
    const char *tag = config_object_get(w->reader, &a, "storage", DEFAULT_STORAGE).tag;
    json_t *config = json_in(&a, stored_config(w));
    json_t *credentials = json_in(&a, json_deep_copy(json_object_get(w->config->storage, "credentials")));
    rotation.is_due = false;
    if (tag && config && blob_same_location(config, w->config->storage)) {
        if (!json_equal(json_object_get(config, "credentials"), credentials)) {
            rotation.replaced = json_incref(json_object_get(config, "credentials"));
            json_object_set(config, "credentials", credentials);
            rotation.change = change_new(w, config, tag);
        }
        /* The key in use is offered too, so that the cluster recognises it after the next rotation. */
        propose("storage.offer_key", json_pack("{s:o}", "credentials", json_deep_copy(credentials)),
                on_offered);
    }
    arena_release(&a);
}

void storage_settings_stop(void)
{
    rotation.worker = NULL;
}

void storage_settings_check(struct worker *w)
{
    const json_t *settings = w->config->storage;
    json_t *stored = settings ? stored_config(w) : NULL;

    if (!stored)
        return;
    /* Other kinds of credentials differ from node to node, so a test on this node proves nothing. */
    if (storage_key_id(settings, rotation.fingerprint) && blob_same_location(stored, settings)) {
        json_t *credentials = json_deep_copy(json_object_get(settings, "credentials"));
        json_object_set_new(stored, "credentials", credentials);
        rotation.worker = w;
        rotation.pause_ms = RETRY_FIRST_MS;
        rotation.is_due = true;
        storage_settings_tick(w);
    }
    if (!json_equal(stored, settings))
        log_warn("main", "meta.storage differs from the storage 'default'. After the first start, only "
                         "access key changes in meta.storage are applied. Change the storage with `pantera "
                         "storage put default`, or update meta.storage to match it");
    json_decref(stored);
}
