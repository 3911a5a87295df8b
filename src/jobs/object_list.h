/* SPDX-License-Identifier: Apache-2.0 */
/* src/jobs/object_list.h: the objects that a backup consists of, as a file of records in the order of
 * their ids. The file is mapped into memory, so millions of objects need no heap. */
#ifndef JOBS_OBJECT_LIST_H
#define JOBS_OBJECT_LIST_H

#include "pantera/meta/backup.h"
#include "src/jobs/job.h"

struct object_record {    /* little-endian, like all machines that we run on */
    unsigned char id[16]; /* the key is "blobs/<2 hex>/<32 hex>" */
    unsigned char sha256[32];
    int64_t size;
    uint32_t store; /* an index; each backup has its own list of stores */
    uint32_t unused;
};
_Static_assert(sizeof(struct object_record) == 64, "the record is a file format");

struct object_list {
    const struct object_record *records; /* NULL: there are none */
    size_t count;
};
/* Maps a file, whose descriptor may be closed afterwards. */
enum err object_list_map(int fd, struct object_list *ret, struct why *why);
void object_list_close(struct object_list *l); /* also a zeroed one */

/* The names of the stores that records refer to. */
enum { LIST_STORES = 64 };
struct store_names {
    const char *names[LIST_STORES]; /* in the job's arena */
    unsigned count;
};
/* Writes the objects that a copy of the metadata names into the empty file `fd`, and maps it. Notes in the
 * job's progress: objects, bytes. */
enum err object_list_make(struct job *j, struct meta_reader *metadata, enum object_scope scope, int fd,
                          struct object_list *ret, struct store_names *ret_stores, struct why *why);
/* The records whose ids begin with the byte `first`. */
const struct object_record *object_list_range(const struct object_list *l, unsigned first, size_t *ret_count);
bool object_list_has(const struct object_list *l, const unsigned char id[16]);
/* A record with these bytes, or NULL. Looks at all of them. */
const struct object_record *object_list_find(const struct object_list *l, const unsigned char sha256[32]);

/* A store of the cluster, or the backups of a cluster in a storage. */
struct place {
    struct blob_store *store;
    const char *cluster; /* the first digits of the cluster's id; NULL: the store is in use */
};
void place_key(const struct place *p, const unsigned char id[16], char ret[96]);
void place_folder(const struct place *p, unsigned first, char ret[32]); /* of ids that begin with it */

/* The size that an object has in the listing of its folder; -1: it is not there. */
int64_t listed_bytes(const struct blob_list *folder, const struct object_record *r);

/* --- objects.c: gives a place a good copy of each object of a list --- */
struct copying {
    struct job *job;
    const struct object_list *objects;
    struct meta_reader *metadata; /* names the files whose objects are lost */
    /* Sets t->from and t->from_key. NOT_FOUND: there is no source. It is called in the order of folders. */
    enum err (*source)(struct copying *c, const struct object_record *r, struct transfer *t, struct why *why);
    struct place to;
    bool is_dry_run; /* reads the sources, but writes and deletes nothing */
    bool one_store;  /* leaves out the records of all stores but `store_index` */
    uint32_t store_index;
    /* Copies that the place has already are read in at least this share of the folders, beginning with
     * verify_folder, which then names the first folder that was not read. */
    unsigned verify_percent, verify_folder;
    /* out */
    size_t lost_count;
    int64_t planned_bytes; /* the space that the copies of a dry run would take in a folder */
    /* private */
    unsigned char *states; /* one for each record */
};
/* An object that has no good source, is archived or cannot be replaced does not end the copying, because the
 * others are worth it: it goes to job_lose, unless only proxies have it. Notes in the job's progress: copied,
 * copied_bytes, verified, replaced, left_to_upstream, percent. */
enum err objects_copy(struct copying *c, struct why *why);
bool copying_lost(const struct copying *c, const struct object_record *r);
bool copying_left_to_upstream(const struct copying *c, const struct object_record *r);
void copying_release(struct copying *c); /* after each objects_copy */

#endif
