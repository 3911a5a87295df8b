/* SPDX-License-Identifier: Apache-2.0 */
/* Finds out before a recovery whether the other members still work. From one node, a broken link looks like
 * their loss, but a leader with a majority keeps renewing its markers. As before a restore, this watches for
 * new markers, and so compares no clocks.
 *
 * watches_begin opens each claimed storage, and watches_look then lists its markers again and again. The
 * first listing shows which markers exist. A newer one in a later listing means that the cluster still runs.
 *
 * It needs only the data folder, because the node may be stopped. A storage that cannot be listed proves
 * nothing, and must not prevent a recovery. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/blob.h"
#include "pantera/cluster/key.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/registry/owner.h"

enum { FIRST_LISTING_MS = 5000, LOOK_EVERY_MS = 500, LAST_LOOK_MS = 2000, POLL_US = 5000 };

struct watched {
    struct watched *next;
    char store_name[64];
    struct blob_store *store;
    struct marker newest;         /* of our cluster; `cluster` is set from the start */
    char after[MARKER_NAME_SIZE]; /* Listings begin after this name. */
    struct blob_list page;
    bool is_listing;
    bool is_renewed;    /* A marker has appeared after the first listing. */
    uint64_t listed_ms; /* monotonic; the end of the last complete listing, or 0 */
    uint64_t until_ms;  /* monotonic; the end of this watch. 0: it has ended */
};

/* A listing cannot be canceled. If it hangs, it outlives the watch, so these are never released. */
static struct {
    struct loop loop;
    struct client *client;
    struct watched *first;
} all;

static void on_listed(struct blob_list *page, enum err e, const struct why *why)
{
    struct watched *w = container_of(page, struct watched, page);
    bool has_more = e == OK && page->more && page->count;
    char last[MARKER_NAME_SIZE] = "";
    struct marker m;

    for (size_t i = 0; e == OK && i < page->count; i++) {
        memcpy(last, page->entries[i].name, sizeof last);
        if (!marker_read(last, &m) || strcmp(m.cluster, w->newest.cluster) != 0 ||
            strcmp(last, w->after) <= 0)
            continue;
        w->newest = m;
        memcpy(w->after, last, sizeof last);
        w->is_renewed = w->listed_ms != 0;
    }
    blob_list_free(page);
    w->is_listing = has_more;
    if (has_more) {
        blob_list(w->store, page, MARKER_FOLDER, last, on_listed, NULL);
    } else if (e == OK) {
        if (!w->listed_ms && w->until_ms)
            w->until_ms = clock_mono_ms() + marker_silence_ms(w->newest.interval_s);
        w->listed_ms = clock_mono_ms();
    }
}

static void unchecked_warn(const char *store_name)
{
    log_warn("registry",
             "cannot read the ownership markers in storage '%s', so the recovery cannot tell whether the "
             "other members are still running",
             store_name);
}

static void watch_add(const struct storage_claim *claim, const json_t *config, const char *cluster_id)
{
    struct blob_store_options options = { .loop = &all.loop, .client = all.client, .clustered = true };
    struct blob_store *store;
    struct why why;

    if (!config || blob_store_open(&options, config, &store, &why) != OK) {
        unchecked_warn(claim->store);
        return;
    }
    struct watched *w = malloc(sizeof *w);
    check(w != NULL);
    *w = (struct watched){ .next = all.first,
                           .store = store,
                           .newest.interval_s = MARKER_INTERVAL_MAX_S,
                           .until_ms = clock_mono_ms() + FIRST_LISTING_MS };
    snprintf(w->store_name, sizeof w->store_name, "%s", claim->store);
    snprintf(w->newest.cluster, sizeof w->newest.cluster, "%.8s", cluster_id);
    memcpy(w->after, claim->previous, sizeof w->after);
    all.first = w;
}

/* Returns NULL if the file is missing. */
static const struct seal_key *keys_read(struct arena *a, const char *data_dir)
{
    FILE *file = fopen(arena_printf(a, "%s/" CLUSTER_KEY_FILE, data_dir), "re");
    const struct seal_key *chain = NULL;
    char line[128];

    while (file && fgets(line, sizeof line, file)) {
        struct seal_key *key = arena_alloc(a, sizeof *key);
        if (!seal_key_read(line, key))
            break;
        key->next = chain;
        chain = key;
    }
    if (file)
        fclose(file);
    return chain;
}

static void watches_begin(const char *data_dir, const char *cluster_id)
{
    struct storage_claim *claims;
    struct why why;
    struct arena a;
    struct meta_reader *reader = meta_reader_open(data_dir, &why);

    if (!reader)
        return;
    arena_init(&a);
    const struct seal_key *key = keys_read(&a, data_dir);
    unsigned count = storage_claim_list(reader, &a, &claims);
    for (unsigned i = 0; i < count; i++) {
        json_t *config = key ? alias_config_open(reader, key, claims[i].store) : NULL;
        watch_add(&claims[i], config, cluster_id);
        json_decref(config);
    }
    arena_release(&a);
    meta_reader_close(reader);
}

/* AGAIN: some storage has not been watched for long enough. */
static enum err watches_look(struct why *why)
{
    enum err e = OK;

    for (struct watched *w = all.first; w; w = w->next) {
        if (!w->until_ms)
            continue;
        if (w->is_renewed)
            return fail(
                why, ERR_CONFLICT,
                "other members or a clone are still running, and write to storage '%.40s'. Nothing was "
                "changed. Repair the network between the nodes, or stop the others first "
                "(docs/operate/recovery.md)",
                w->store_name);
        if (clock_mono_ms() >= w->until_ms) {
            if (w->listed_ms + LAST_LOOK_MS < w->until_ms)
                unchecked_warn(w->store_name);
            w->until_ms = 0;
            continue;
        }
        e = ERR_AGAIN;
        if (!w->is_listing) {
            w->is_listing = true;
            blob_list(w->store, &w->page, MARKER_FOLDER, w->after, on_listed, NULL);
        }
    }
    return e;
}

static void watches_end(void)
{
    for (struct watched **at = &all.first, *w; (w = *at);) {
        w->until_ms = 0;
        if (w->is_listing) {
            at = &w->next;
            continue;
        }
        *at = w->next;
        blob_store_close(w->store);
        free(w);
    }
}

static void listings_run(void)
{
    for (uint64_t until_ms = clock_mono_ms() + LOOK_EVERY_MS; clock_mono_ms() < until_ms; usleep(POLL_US))
        uv_run(&all.loop.uv, UV_RUN_NOWAIT);
}

enum err owner_rule_out_survivors(const char *data_dir, const char *cluster_id, struct why *why)
{
    enum err e;

    if (!all.client) {
        loop_init(&all.loop, "survivors", -1);
        all.client = client_new(&all.loop);
    }
    watches_begin(data_dir, cluster_id);
    while ((e = watches_look(why)) == ERR_AGAIN)
        listings_run();
    watches_end();
    log_flush(1000); /* `panterad --recover` exits next. */
    return e;
}
