/* SPDX-License-Identifier: Apache-2.0 */
/* Reads, copies and compares container images: in a registry by the OCI distribution protocol, or in a folder
 * as an OCI image layout. Manifests are passed on byte for byte, so digests and signatures stay valid. */
#ifndef SRC_CLI_MIGRATE_IMAGES_H
#define SRC_CLI_MIGRATE_IMAGES_H

#include "pantera/image.h"
#include "src/cli/migrate/migrate.h"

#define OCI_TAG_ANNOTATION "org.opencontainers.image.ref.name"
#define OCI_CREATED_ANNOTATION "org.opencontainers.image.created"

struct registry_end {
    struct cli *cli;
    const char *url;               /* what comes before an image's name: ".../v2/" or ".../v2/PROJECT/" */
    const char *folder;            /* instead of `url`: the layout of one image */
    bool ours;                     /* Pantera, with the session's token */
    bool obeys_policy;             /* Manifests that Pantera refuses are left out. */
    bool is_cache;                 /* a proxy or a group, whose rules for pulls apply too */
    const char *credentials;       /* the header, or NULL */
    const char *auth_host;         /* another host that may get the credentials for a token, or NULL */
    const char *token, *challenge; /* the header with a token of the registry, and what asked for it */
    uint64_t token_ms;
};
struct registry_end our_registry(struct cli *cli, const char *repo);
/* `path` follows the registry's URL. Gets a token if the registry asks for one. */
struct answer registry_ask(struct registry_end *r, struct arena *a, const char *path, struct question q);
/* The same in two steps, to send several requests at a time. The responses belong to the arena. */
struct question registry_question(const struct registry_end *r, struct arena *a, const char *path,
                                  struct question q);
struct answer *registry_ask_all(struct registry_end *r, struct arena *a, struct question *list, size_t count);
/* The header for a download, or NULL. Renews a token that may expire soon. */
const char *registry_authorization(struct registry_end *r, struct arena *a);
/* Appends the array `member` of all pages to `to`. Returns NULL, or the error. */
const char *registry_list_read(struct registry_end *r, struct arena *a, const char *path, const char *member,
                               json_t *to);
json_t *registry_catalog(struct migration *m, struct arena *a,
                         const json_t *entry); /* as old_server.images */

bool image_digest_valid(const char *digest); /* only SHA-256 */

/* All tags of one image name, and everything that they lead to. */
struct image {
    struct registry_end *from;
    struct arena *arena;
    const char *name;
    json_t *tags;        /* {TAG: DIGEST} */
    json_t *manifests;   /* {DIGEST: {type, text, built_ms?}}; each comes after the manifests that it lists */
    json_t *blobs;       /* {DIGEST: size} */
    json_t *dates;       /* {TAG or DIGEST: when it was pushed to the source, in ms}, as far as known */
    json_t *errors;      /* texts: what could not be read */
    json_t *withheld;    /* {TAG or DIGEST: the reason} */
    unsigned stale_tags; /* that a proxy could not check with its upstream */
    bool no_referrers;   /* the registry lacks the referrers API */
};
struct image image_new(struct registry_end *from, struct arena *a, const char *name);
void image_add(struct image *image, const char *reference, const char *type); /* a tag or a digest */
void image_add_all(struct image *image, const json_t *references);
/* registry_question for the manifest of a tag or a digest. */
struct question manifest_question(const struct registry_end *r, const struct image *image,
                                  const char *reference, struct question q);
/* The path of a tag or a digest in our management API. */
const char *image_stored_path(const struct image *image, const char *reference);
/* Reads all tags, the digests in `untagged`, the platforms of each index, and all referrers. */
struct image image_read(struct registry_end *from, struct arena *a, const char *name, const json_t *untagged);

/* --- image_push.c --- */
/* Sends what im->repo lacks: the layers by the import's jobs, then manifests, then tags. It also
 * adds the dates that an earlier import has left out. */
void image_push(struct import *im, struct image *image);

/* Drops the manifests and blobs that are not a part of the tags, or of the digests in the set `kept`. */
void image_trim(struct image *image, json_t *kept);

/* --- image_purged.c --- */
/* Drops the manifests that were purged from im->repo, with their tags and layers. They count as failed. */
void image_purged_drop(struct import *im, struct image *image);

/* --- image_dates.c --- */
/* Adds to migration.image_dates, which may be NULL. */
void image_date_note(json_t *dates, const char *image, const char *reference, int64_t published_ms);
/* The date of a tag or digest that leads to the manifest `digest`. 0: unknown. It may ask the source. */
int64_t image_published_ms(const struct image *image, const char *reference, const char *digest);

/* --- layouts.c --- */
const char *layout_blob_path(struct arena *a, const char *folder, const char *digest);
struct answer layout_file(struct arena *a, const char *path); /* as a server would answer */
/* Imports each folder of `source` that has a file `oci-layout`, under the folder's name. Files outside
 * such folders count as failed. */
void layouts_import(struct import *im, struct import_source *source);

#endif
