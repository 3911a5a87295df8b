/* SPDX-License-Identifier: Apache-2.0 */
/* Indexes, pages and `explain` must reach the same verdict as a download. A download finds a file's
 * release date and digest in its own row, so this file loads those facts from stored files into a policy
 * view.
 *
 * A view covers either one package or, for an index of a whole repository, all of them. In that case its
 * `package` and `key` are empty, and it loads every blocked digest instead of looking up each file's. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/package.h"
#include "pantera/meta/policy/block.h"
#include "pantera/meta/repositories/alias.h"
#include "src/registry/policy/policy_view.h"

struct files_load {
    struct policy_view *view;
    struct meta_reader *reader;
    bool dates, digests;
    const char *version; /* of the current file; "" in a view of all packages */
    const char *path;    /* of that file, or NULL */
};

static void digest_add(const struct block *b, void *arg)
{
    const struct files_load *l = arg;
    struct policy_view *v = l->view;

    /* One build of a snapshot does not stand for its version. */
    if (block_exempts(b, v->repo_id) || (l->path && file_identify(&v->arena, v->type, l->path).build))
        return;
    v->digests = arena_grow(&v->arena, v->digests, v->digest_count, sizeof *v->digests);
    v->digests[v->digest_count++] = (struct policy_block){ .key = arena_strdup(&v->arena, b->key),
                                                           .versions = arena_strdup(&v->arena, l->version),
                                                           .reason = arena_strdup(&v->arena, b->reason),
                                                           .until_ms = b->until_ms };
}

static void file_add(const struct package_file_facts *file, void *arg)
{
    struct files_load *l = arg;
    struct policy_view *v = l->view;
    char hex[65];

    if (l->digests) {
        l->version = file->version;
        l->path = file->path;
        hex_encode(file->digests.sha256, sizeof file->digests.sha256, hex);
        blocks_of(l->reader, BLOCK_DIGEST, hex, digest_add, l);
    }
    if (!l->dates || file->released_ms <= 0)
        return;
    const char *version = *v->package ? arena_strdup(&v->arena, file->version)
                                      : arena_printf(&v->arena, "%s %s", file->name, file->version);
    v->dates = arena_grow(&v->arena, v->dates, v->date_count, sizeof *v->dates);
    v->dates[v->date_count++] = (struct policy_date){ version, arena_strdup(&v->arena, file->path),
                                                      file->released_ms, file->digests };
}

static int dates_compare(const void *a, const void *b)
{
    return strcmp(((const struct policy_date *)a)->version, ((const struct policy_date *)b)->version);
}

/* Not every catalog lists SHA-256 digests. So each block of a stored file is added once more, with the key
 * "PACKAGE VERSION". */
static void stored_versions_add(struct policy_view *v, struct meta_reader *r, const char *store,
                                unsigned count)
{
    unsigned char sha256[32];

    for (unsigned i = 0; i < count; i++) {
        struct policy_block block = v->digests[i];
        if (!hex_decode(block.key, 2 * sizeof sha256, sha256))
            continue;
        const char *path = artifact_twin(r, &v->arena, store, v->repo_id, NULL, sha256);
        const struct file_identity file =
            path ? file_identify(&v->arena, v->type, path) : (struct file_identity){ 0 };
        if (!file.package || !file.version)
            continue;
        block.key = arena_printf(&v->arena, "%s %s", file.package, file.version);
        v->digests = arena_grow(&v->arena, v->digests, v->digest_count, sizeof *v->digests);
        v->digests[v->digest_count++] = block;
    }
}

static void catalog_digests_load(struct files_load *l)
{
    struct policy_view *v = l->view;
    const char **stores = NULL;
    unsigned store_count = 0;

    blocks_of(l->reader, BLOCK_DIGEST, NULL, digest_add, l);
    unsigned count = v->digest_count;
    if (count)
        alias_stores(l->reader, &v->arena, &stores, &store_count);
    for (unsigned i = 0; i < store_count; i++)
        stored_versions_add(v, l->reader, stores[i], count);
}

void policy_files_load(struct policy_view *v, struct meta_reader *r, const char *key, bool dates)
{
    struct files_load l = { .view = v, .reader = r, .dates = dates && v->rule.enabled, .version = "" };

    if (*key)
        l.digests = blocks_exist(r, BLOCK_DIGEST);
    else
        catalog_digests_load(&l);
    if (l.dates || l.digests)
        package_file_facts(r, v->repo_id, v->package, key, file_add, &l);
    if (v->date_count)
        qsort(v->dates, v->date_count, sizeof *v->dates, dates_compare);
    if (v->digest_count)
        qsort(v->digests, v->digest_count, sizeof *v->digests, policy_blocks_compare);
}

/* The first date of the version, or NULL. */
static const struct policy_date *dates_find(const struct policy_view *v, const char *version)
{
    const struct policy_date wanted = { .version = version };
    const struct policy_date *found =
        v->date_count ? bsearch(&wanted, v->dates, v->date_count, sizeof *v->dates, dates_compare) : NULL;

    while (found && found > v->dates && dates_compare(found - 1, found) == 0)
        found--;
    return found;
}

bool policy_knows_files(const struct policy_view *v, const char *version)
{
    return dates_find(v, version) != NULL;
}

int64_t policy_stored_date(const struct policy_view *v, const char *version,
                           const struct digest_values *listed, const char *path)
{
    int64_t latest = 0;

    for (const struct policy_date *d = dates_find(v, version);
         d && d < v->dates + v->date_count && strcmp(d->version, version) == 0; d++)
        if (d->released_ms > latest && !(listed && digests_differ(listed, &d->digests)) &&
            (!path || strcmp(path, d->path) == 0))
            latest = d->released_ms;
    return latest;
}

static const struct policy_block *block_find(const struct policy_view *v, const char *key, int64_t now_ms)
{
    for (unsigned i = policy_blocks_from(v->digests, v->digest_count, key);
         i < v->digest_count && strcmp(v->digests[i].key, key) == 0; i++)
        if (v->digests[i].until_ms > now_ms)
            return &v->digests[i];
    return NULL;
}

const struct policy_block *policy_digest_block(const struct policy_view *v, const char *version,
                                               const struct digest_values *listed, int64_t now_ms)
{
    char hex[65];

    if (v->digest_count && listed && listed->kinds & DIGEST_SHA256) {
        hex_encode(listed->sha256, sizeof listed->sha256, hex);
        return block_find(v, hex, now_ms);
    }
    if (!*v->package)
        return listed ? block_find(v, version, now_ms) : NULL;
    for (unsigned i = 0; i < v->digest_count; i++)
        if (v->digests[i].until_ms > now_ms && strcmp(v->digests[i].versions, version) == 0)
            return &v->digests[i];
    return NULL;
}
