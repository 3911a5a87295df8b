/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a storage's configuration before it is saved, and decides whether it may replace the stored one.
 * Threads: the worker's loop. */
#ifndef API_STORAGE_TRIAL_H
#define API_STORAGE_TRIAL_H

#include "pantera/blob.h"
#include "pantera/worker.h"

struct storage_trial {
    /* out */
    struct blob_test test; /* of the new configuration */
    bool is_unsafe;        /* saving it could break a storage that works; test.warnings says why */
    /* private */
    struct worker *worker;
    json_t *stored; /* the configuration that is in use for the same location, or NULL */
    bool must_work; /* the storage has files, and gets another key */
    bool must_pass; /* the storage has files, and gets another address */
    struct blob_store *store;
    struct blob_test stored_test;
    void (*done)(struct storage_trial *trial);
};

/* `config` has its secrets in the clear, and is not used after the call. `done` runs once, maybe inside the
 * call. */
void storage_trial_start(struct storage_trial *trial, struct worker *w, const char *store,
                         const json_t *config, void (*done)(struct storage_trial *trial));

/* The id of the access key in a configuration whose secrets are in the clear, or NULL. Azure's keys have no
 * ids, so they get a fingerprint, which is written to `ret`. */
enum { KEY_FINGERPRINT_SIZE = sizeof "sha256:01234567" };
const char *storage_key_id(const json_t *config, char ret[KEY_FINGERPRINT_SIZE]);

#endif
