/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the stores that compete for the same free space: folders on one volume. A bucket stands alone. */
#include <string.h>

#include "pantera/base/disk.h"
#include "pantera/base/json.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/store_usage.h"
#include "src/registry/internal.h"
#include "src/registry/space/space.h"

static bool store_is_on(struct worker *w, const char *name, const struct disk *volume)
{
    struct store *store;

    if (store_ref(w->registry, name, &store, &(struct why){ "" }) != OK)
        return false;
    const struct disk *own = blob_volume(store->blobs);
    bool is_on = own && disk_is_same(own, volume);
    store_unref(w->registry, store);
    return is_on;
}

const json_t *volume_stores(struct worker *w, struct arena *a, const char *store)
{
    json_t *stores = json_in(a, json_pack("[s]", store));
    struct store *opened;
    const char **names;
    unsigned count;

    if (store_ref(w->registry, store, &opened, &(struct why){ "" }) != OK)
        return stores;
    const struct disk *volume = blob_volume(opened->blobs);
    alias_stores(w->reader, a, &names, &count);
    for (unsigned i = 0; volume && i < count; i++)
        if (strcmp(names[i], store) != 0 && store_is_on(w, names[i], volume))
            json_array_append_new(stores, json_string(names[i]));
    store_unref(w->registry, opened);
    return stores;
}

int64_t volume_lack(struct worker *w, const char *store, int64_t bytes)
{
    struct store *opened;

    if (store_ref(w->registry, store, &opened, &(struct why){ "" }) != OK)
        return 0;
    const struct disk *volume = blob_volume(opened->blobs);
    bool is_measured = volume && disk_is_same(volume, volume); /* An unknown volume equals none. */
    int64_t lacking_bytes = is_measured ? disk_lack(volume, bytes) : 0;
    if (lacking_bytes > 0 && disk_is_same(volume, w->registry->scratch_disk))
        lacking_bytes -= (int64_t)blob_cache_used(w->config->cache_dir);
    store_unref(w->registry, opened);
    return lacking_bytes > 0 ? lacking_bytes : 0;
}

bool volume_is_roomy(struct worker *w, const char *store)
{
    struct store *opened;

    if (store_ref(w->registry, store, &opened, &(struct why){ "" }) != OK)
        return false;
    const struct disk *volume = blob_volume(opened->blobs);
    bool is_roomy = volume && disk_is_roomy(volume);
    store_unref(w->registry, opened);
    return is_roomy;
}

int64_t stores_bytes(struct meta_reader *r, const json_t *stores)
{
    int64_t bytes = 0;

    for (size_t i = 0; i < json_array_size(stores); i++)
        bytes += store_usage_get(r, json_string_value(json_array_get(stores, i))).bytes;
    return bytes;
}
