/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/conda/conda.h: conda packages and channels (the CEPs of github.com/conda/ceps).
 * A channel has a folder for each platform, its subdirs: "linux-64", "noarch". */
#ifndef FORMATS_CONDA_H
#define FORMATS_CONDA_H

#include "pantera/base/limits.h"
#include "pantera/packages/suite.h"
#include "pantera/parse/span.h"
#include "src/formats/conda/msgpack.h"

/* names.c: rules of CEP 26. */
bool conda_name(const char *s);
bool conda_version(const char *s);
int conda_version_compare(const char *a, const char *b); /* version.c: any text */
bool conda_build(const char *s);
bool conda_subdir(const char *s);
/* A subdir, perhaps below a label or a channel of upstream: "noarch", "label/dev/noarch". */
bool conda_folder(const char *s);

/* "NAME-VERSION-BUILD.conda" or ".tar.bz2" */
struct conda_file {
    const char *name, *version, *build;
    const char *suffix; /* ".conda" */
};
bool conda_file_read(struct arena *a, const char *file, struct conda_file *ret);
/* Where the file is stored: NAME/VERSION/FOLDER/FILE */
const char *conda_file_path(struct arena *a, const struct conda_file *f, const char *folder,
                            const char *file);

/* record.c: what a channel says about one file. Pure. */
enum { CONDA_WORD_MOST = 64 };
struct conda_record {
    char name[CONDA_WORD_MOST + 1], version[CONDA_WORD_MOST + 1];
    int64_t size, released_ms; /* 0: unknown */
    struct digest_values digests;
};
/* BAD_REQUEST: clients could not read the record, and some would then refuse the whole channel. `upload`:
 * also refuses what only the strictest clients cannot read. `why` may be NULL. */
enum err conda_record_read(struct span record, bool upload, struct conda_record *ret, struct why *why);
/* The same for a record in a shard. False: it has no valid name and version. */
bool conda_record_unpack(struct cursor *c, struct conda_record *ret);

/* The maps of records, in repodata.json and in shards. The newer ones are inside "v3" (CEP 48). */
struct conda_map {
    const char *name;   /* in the entries of stored files */
    const char *key;    /* in the outermost map, or in "v3" */
    const char *suffix; /* what the key of a record lacks to be its file's name */
    bool is_in_v3;
};
enum { CONDA_MAP_COUNT = 4 };
extern const struct conda_map conda_maps[CONDA_MAP_COUNT];
const struct conda_map *conda_map_of(struct span key, bool is_in_v3); /* or NULL */
/* Moves the cursor from a shard to that map. False: the shard lacks it. */
bool conda_map_enter(struct cursor *c, const struct conda_map *map);

extern const char *const conda_digest_keys[]; /* Shards have their values as bytes. For msgpack_json. */

/* visit.c: reads the records of a shard. Pure. */
struct shard_visitor {
    /* `pair`: the record's key, and then the record. */
    void (*record)(struct shard_visitor *v, const struct conda_map *map, struct cursor pair);
    /* Called for any other key whose value is not empty, except "removed". Optional. */
    void (*unknown)(struct shard_visitor *v, bool is_in_v3, struct span key);
    /* Called with the value of CONDA_MEMBER_KEY. Optional. */
    void (*member)(struct shard_visitor *v, struct span name);
};
/* The first key of a shard that split.c has made: the repository whose policy applies to its records. */
#define CONDA_MEMBER_KEY "pantera_member"
enum err conda_shard_visit(struct shard_visitor *v, const char *packed, size_t size, struct why *why);

/* checked.c: the policy's verdict on records, and on shards that it may not have seen. */
bool conda_record_is_allowed(const struct document_source *s, const struct conda_record *r); /* Pure. */
/* For file_want.here. req->context: the shard's path. */
bool conda_shard_send_checked(struct http_request *req, const struct repo *member);
/* A `compose` whose variant is a shard of split.c in base64. Returns that shard, or NOT_FOUND. */
enum err conda_replaced_shard_compose(const struct document_request *q, const struct document_source *sources,
                                      unsigned count, struct buf *ret, struct document_answer *answer,
                                      struct why *why);

/* served.c: the entries of stored files, as "MAP RECORD". */
json_t *conda_json_of(struct cursor *c); /* Reads a value of a shard. NULL: records have no use for it. */
const char *conda_entry_of_shard(struct arena *a, const char *map, struct cursor record); /* or NULL */
bool conda_entry_belongs(const char *map, const char *entry);               /* for recall_restart */
const char *conda_shard_list_path(struct arena *a, const char *shard_path); /* document_kind.whole */

/* package.c: describes an uploaded package. The entry of a release is a line `"FILE":RECORD,`. */
extern const struct publish conda_publish;

/* channel.c: the hosted indexes, and the shard of each package. */
extern const struct suite_kind conda_suite;
#define CONDA_RECORDS "records" /* an index: the entries */
#define CONDA_SHARDS "shards"   /* an index: lines "DIGEST PACKAGE" */
#define CONDA_SHARD_TYPE "application/octet-stream"
#define CONDA_SHARD_SUFFIX ".msgpack.zst"
#define CONDA_SHARD_LIST "repodata_shards" CONDA_SHARD_SUFFIX
#define CONDA_LIST_MOST MIB(64)
#define CONDA_SHARD_MOST MIB(128)
#define CONDA_HOSTED_MOST MIB(256)    /* the records of one hosted subdir */
#define CONDA_REPODATA_MOST MIB(2048) /* of an upstream, which is never in memory */
const char *conda_shard_path(struct arena *a, const char *subdir, const char *sha256);

/* sources.c: the indexes of a channel as sources of documents. Pure. */
/* The document ".index/FOLDER/INDEX", which upstream has at FOLDER/FILE. */
struct document conda_document(struct arena *a, const struct document_kind *kind, const char *folder,
                               const char *index, const char *file);
const char *conda_folder_of(struct arena *a, const char *document_path);
/* mamba ignores "no-cache": without max-age it uses its copy of an index for an hour. */
#define CONDA_CACHE_CONTROL "no-cache, max-age=0"
void conda_answer(struct document_answer *answer, const char *content_type); /* with that header */
/* For document_kind.instead: the same document as `kind`, read from upstream's `file`. */
struct document conda_other_form(const struct document *d, struct arena *a, const struct document_kind *kind,
                                 const char *index, const char *file);
#define CONDA_PACKED_REPODATA "repodata.json.zst"
/* Members of the kind of such a document, so that the next two functions can read a hosted member. */
#define CONDA_INDEX .hosted = suite_log_path, .parts = conda_index_parts
unsigned conda_index_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room);
/* Appends the text of the index. NOT_FOUND: the member has no such subdir. */
enum err conda_hosted_read(const struct document_source *s, struct arena *a, struct buf *ret,
                           struct why *why);
/* An object whose keys are the packages that hosted members have in any subdir. The arena owns it. */
enum err conda_hosted_names(const struct document_source *sources, unsigned count, struct arena *a,
                            json_t **ret, struct why *why);

/* repodata.c: repodata.json, also packed, made of all records. */
void conda_repodata_get(struct http_request *req, const struct repo *repo, const char *folder,
                        const char *file);
/* The same records as shards (split.h): their list, and the shard with the digest `hex`. */
void conda_split_list_get(struct http_request *req, const struct repo *repo, const char *folder);
void conda_split_shard_get(struct http_request *req, const struct repo *repo, const char *folder,
                           const char *hex);
#define CONDA_SPLIT_FOLDER "allowed" /* where clients find those shards, below the subdir */
/* True: clients of `repo` get upstream's repodata.json, because nothing is merged or left out. On the loop.
 */
bool conda_repodata_passes(struct http_request *req, const struct repo *repo);
/* passed.c: upstream's repodata.json in any form, with all downloads pointing at the proxy. */
extern const struct document_kind conda_passed_repodata;

/* shards.c: the list of shards, and one shard. */
void conda_shards_get(struct http_request *req, const struct repo *repo, const char *folder);
void conda_shard_get(struct http_request *req, const struct repo *repo, const char *folder, const char *file);
struct shard_list { /* that is being written */
    const char *subdir, *shards_url;
    struct msgpack_pairs shards, info, others; /* the last two: keys of upstream that are passed on */
};
void conda_shard_list_init(struct shard_list *list, const char *subdir, const char *shards_url);
enum err conda_shard_list_write(const struct shard_list *list, struct buf *ret); /* appends it, packed */
void conda_shard_list_free(struct shard_list *list);
struct shard_reader {
    /* Called for every package. Optional. */
    void (*each)(struct shard_reader *r, const char *package, const unsigned char digest[32]);
    /* Called for the other keys of upstream's list and of its "info", with their values. Optional. */
    void (*other)(struct shard_reader *r, bool is_info, const char *key, struct cursor value);
    struct arena *arena;
    const char *files_base, *shards_base; /* results: base_url and shards_base_url, or NULL */
};
/* Reads the list of a hosted member or of an upstream. NOT_FOUND: the member has no such subdir. Pure. */
enum err conda_shards_read(struct shard_reader *r, const struct document_source *s, struct why *why);
/* Upstream's shard with the digest `hex`, in the folder `shards_url`. False: `hex` is no digest. */
bool conda_shard_document(struct arena *a, const char *folder, const char *shards_url, const char *hex,
                          struct document *ret);
extern const struct document_kind conda_shard_kind; /* of such a document */
/* The URL of a file in the folder `base`, which may lack its last slash. */
const char *conda_url(struct arena *a, const char *base, const char *file);

/* joined.c: repodata.json for an upstream that has only shards. Pure. */
unsigned conda_shard_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room); /* for document_kind.parts */
/* Appends the text. `s`: upstream's list of shards, with those parts. The other keys of the shards are added
 * to `left_out`, as repodata_reader.unknown has them, and the packages without a shard to `missing`. */
enum err conda_shards_join(const struct document_source *s, struct arena *a, struct buf *ret,
                           json_t *left_out, json_t *missing, struct why *why);

/* unknown.c: decides which keys of an upstream's index are passed on. Pure. */
enum conda_passing {
    CONDA_PASS,
    CONDA_REPLACE,  /* We write it ourselves. */
    CONDA_LEAVE_OUT /* It must be reported. */
};
enum conda_passing conda_info_passing(const char *key);
/* For a key of the outermost map that is no map of records. CONDA_PASS: unless conda_may_hold_records. */
enum conda_passing conda_key_passing(const char *key);
bool conda_may_hold_records(struct span value);

/* locate.c: finds the record of a proxy's file, for file_want. `passes`: conda_repodata_passes. Pure. */
struct document conda_locate_index(struct arena *a, const char *folder, bool passes);
enum err conda_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                      struct file_facts *ret, struct why *why);

#endif
