/* SPDX-License-Identifier: Apache-2.0 */
/* src/jobs/check.h: shared by the jobs that find missing and damaged objects, and those that repair them. */
#ifndef JOBS_CHECK_H
#define JOBS_CHECK_H

#include "pantera/meta/artifacts/blob.h"
#include "pantera/meta/artifacts/object_notes.h"
#include "src/jobs/backup/backup.h"

struct bad_object {
    struct bad_object *next;
    char name[33]; /* 32 hex digits; the key is blobs/<2 hex>/<name> */
    int64_t size;
    unsigned char sha256[32];
    bool damaged, archived; /* neither: the store does not have it */
};

/* Where good copies may be. */
struct repair {
    struct job *job;
    const char **stores; /* of the cluster, by name */
    unsigned store_count;
    struct backup_source *sources;
};
void repair_open(struct repair *r, struct job *j);
/* Lets it use the backups in a storage. NOT_FOUND: there are none. */
enum err repair_add_backups(struct repair *r, const char *store, struct why *why);
void repair_close(struct repair *r);
/* Puts a good copy in the place of a bad object. *ret_from: where it was found; NULL: nowhere. */
enum err repair_object(struct repair *r, struct blob_store *to, const char *store,
                       const struct bad_object *bad, const char **ret_from, struct why *why);
/* For an object without a good copy: forgets the deleted files that `keep_deleted` holds with it, because
 * they would fail every check and backup until their time is over. Acts only if backups were searched. */
enum err repair_give_up(struct repair *r, const char *store, const struct bad_object *bad, struct why *why);

/* scrub.c */
enum err scrub_state_put(struct job *j, const char *store, const struct scrub_state *state, struct why *why);

/* replicas.c. CONFLICT: the rows of this node cannot be trusted. */
enum err replicas_check(struct job *j, struct why *why);

/* rebuild.c */
/* False: the object was replaced, or no row needs it any more. */
bool object_is_needed(struct job *j, const char *store, const struct bad_object *bad);
/* Computes the files of hosted repositories again that consist of the object, as far as that is possible. */
enum err rebuild_object(struct job *j, const char *store, const struct bad_object *bad, struct why *why);
/* Reports the files that rebuilds have left out, and what else they could not recover. With `repairs`, it
 * lists the files whose objects are back, and clears the notes. */
enum err rebuilds_review(struct job *j, bool repairs, struct why *why);

#endif
