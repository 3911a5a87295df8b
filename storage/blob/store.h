/* SPDX-License-Identifier: Apache-2.0 */
/* The vtable behind pantera/blob.h, for storage/blob only. For another kind of store, write a
 * `struct blob_ops` and add it to the list in store.c. store.c has checked the key before it calls
 * any of these functions. */
#ifndef BLOB_STORE_H
#define BLOB_STORE_H

#include "figures.h"
#include "health.h"
#include "pantera/base/release.h"
#include "pantera/base/field.h"
#include "pantera/blob.h"
#include "pantera/blob/identity.h"

struct blob_ops {
    const char *type;
    enum err (*judge)(const json_t *config, bool clustered, struct why *why);
    enum err (*open)(const struct blob_store_options *o, const json_t *config, struct blob_store **ret,
                     struct why *why);
    void (*close)(struct blob_store *s);
    const struct disk *(*volume)(struct blob_store *s); /* or NULL */
    enum err (*put_begin)(struct blob_store *s, struct blob_put *p, const char *key, int64_t expected,
                          unsigned digest_kinds, struct why *why);
    void (*put_write)(struct blob_put *p, const void *data, size_t size,
                      void (*on_written)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                      void *arg);
    void (*put_finish)(struct blob_put *p,
                       void (*on_finished)(struct blob_put *p, enum err e, const struct why *why, void *arg),
                       void *arg);
    void (*put_abort)(struct blob_put *p);
    enum err (*get_open)(struct blob_get *g, struct why *why); /* sets g->impl, or calls file_get_begin */
    void (*get_more)(struct blob_get *g);
    void (*get_close)(struct blob_get *g);
    int (*open_now)(struct blob_store *s, const char *key); /* the local file, unverified; or -1 */
    void (*drop_copy)(struct blob_store *s,
                      const char *key); /* it is damaged; only for stores with a cache */
    void (*is_there)(struct blob_store *s, struct blob_check *c); /* must call blob_check_end */
    enum err (*delete)(struct blob_store *s, struct blob_delete *d, struct why *why);
    void (*list)(struct blob_store *s, struct blob_list *l); /* calls l->on_done later */
    void (*test)(struct blob_store *s, struct blob_test *t); /* calls t->on_done later; or NULL */
    void (*watch)(struct blob_store *s, bool is_watched);    /* or NULL */
    enum err (*presign)(struct blob_store *s, const char *key, unsigned seconds, struct arena *arena,
                        char **ret_url);
};

/* First member of every store. */
struct blob_store {
    const struct blob_ops *ops;
    struct loop *loop;
    struct blob_figures *figures;
    struct blob_health *health;
    unsigned down_after_ms; /* for blob_is_down; 0: never */
    /* Downloads of this size or more get a link that lives so long. Both are 0 unless the operator wants
     * that. */
    int64_t redirect_bytes;
    unsigned redirect_seconds;
    char *name; /* for parked_open and the ledger */
    const struct blob_ledger *ledger;
    void *ledger_arg;
    blob_parked_fn *parked_open;
    void *parked_arg;
    /* See blob_store_options.config_reload. `address_stamp` is GEN_REPO + 1 at the last reload. */
    json_t *(*config_reload)(const char *name, void *arg);
    void *reload_arg;
    json_t *opened_config;
    uint64_t address_stamp;
    blob_identity_fn *identity_read; /* NULL: the store accepts any folder or bucket */
    void *identity_arg;
};

bool bucket_is_foreign(struct blob_store *s); /* according to this node's last test */

/* Call it once, after put_finish and before a good on_finished. The put may be aborted when it returns. */
void blob_put_digested(struct blob_put *p, int64_t size, const struct digest_values *digests, void *arg);

/* A request has failed, and is not retried. Counts it for the metrics and for the store's health. */
void blob_failed(struct blob_store *s, enum blob_op op, enum err e, const char *text);

void blob_check_end(struct blob_check *c, enum err e, const struct why *why); /* calls on_done later */

void blob_test_warn(struct blob_test *t, const char *fmt, ...) PRINTF_LIKE(2, 3);

/* Adds an entry to a list that is being filled. Any thread. */
void blob_list_add(struct blob_list *l, const char *name, int64_t size);

extern const struct blob_ops blob_fs_ops, blob_s3_ops, blob_azure_ops, blob_gcs_ops;

/* `where` is put before the key's name in `why`: "" or "credentials.". The list ends with NULL. */
enum err blob_config_check(const json_t *config, const char *where, const struct field *keys,
                           struct why *why);

#endif
