/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the log of a plain backup whose cluster has shipped it to another storage location. That is the usual
 * case for backups that users start themselves, because the log is in `default` unless they move it. */
#include "pantera/base/json.h"
#include "pantera/meta/backup.h"
#include "pantera/meta/repositories/alias.h"
#include "src/jobs/backup/continuous/rewind.h"

/* NOT_FOUND: this place lacks the cluster's log. Releases everything after an error. */
static enum err place_try(struct rewind *other, const json_t *config, struct why *why)
{
    struct worker *w = &other->job->worker;
    struct blob_store_options options = { .loop = &w->loop,
                                          .client = w->client,
                                          .cache_dir = w->config->cache_dir };
    enum err e = config ? blob_store_open(&options, config, &other->store, why)
                        : fail(why, ERR_NOT_FOUND, "the location is unknown");

    e = e ? e : lines_load(other->job, other->store, &other->lines, why);
    if (e == OK && !lines_have_cluster(&other->lines, other->backup->cluster))
        e = fail(why, ERR_NOT_FOUND, "it is not there");
    e = e ? e : catalog_load_bases(other->job, other->store, &other->catalog, why);
    if (e != OK)
        other_log_release(other);
    return e;
}

/* This cluster's location of that name comes first, because the backup may have an outdated access key. */
enum err other_log_open(const struct rewind *r, const char *storage, const char *path, struct rewind *ret,
                        struct why *why)
{
    struct worker *w = &r->job->worker;
    struct arena *a = &r->job->arena;
    struct meta_reader *state = meta_frozen_open(path);
    const json_t *inherited = json_in(a, alias_config_open(state, r->keys, storage));

    meta_reader_close(state);
    *ret = *r;
    ret->store = NULL;
    ret->catalog = (struct catalog){};
    ret->lines = (struct lines){};
    enum err e =
        place_try(ret, json_in(a, alias_config_open(w->reader, cluster_seal_key(w->cluster), storage)), why);
    return e == OK || e == ERR_CANCELED ? e : place_try(ret, inherited, why);
}

void other_log_release(struct rewind *other)
{
    rewind_release(other);
    blob_store_close(other->store);
    other->store = NULL;
    other->lines = (struct lines){};
}
