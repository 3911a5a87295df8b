/* SPDX-License-Identifier: Apache-2.0 */
/* What stored packages and images consist of. A *holder* is an image or a version of a package. Its
 * *documents* list packages: declared dependencies, SBOMs and scans. The leader reads them in the background
 * (queue.h).
 * Rights:    nothing here filters. Check `repo_id` and `path` before you show or count a holder.
 * Threads:   the reader's. The time grows with the number of holders, so use a pool thread.
 * Ownership: a holder belongs to the given arena, or is valid until `each` returns. */
#ifndef PANTERA_META_CONTENTS_HOLDER_H
#define PANTERA_META_CONTENTS_HOLDER_H

#include "pantera/base/scan_report.h"
#include "pantera/meta.h"

struct contents_document {
    int64_t id;
    bool is_sbom;             /* false: it has declared dependencies, or a scan has found no package */
    bool has_vulnerabilities; /* a scanner has looked for them, so an empty list means that there are none */
    const char *families;     /* of its packages, between blanks */
    int64_t dropped;          /* components without a package URL, which no advisory can match */
    const char *tool;         /* or "" */
    int64_t scanned_ms;       /* 0: it is no scan */
    const char *frozen;       /* one of SCAN_FROZEN_*, or "" */
    const struct contents_document *next;
};

/* The holder itself, or one platform of an index. */
struct contents_part {
    const char *path, *digest; /* only images have a digest */
    const char *platform;      /* "linux/arm64", or NULL */
    bool is_stored;
    const struct contents_document *documents;
    const char *problem;     /* why its contents are unknown, or NULL */
    const char *unscannable; /* why no scanner can read it, or NULL; a missing SBOM is then no `problem` */
};

/* The only reason for `unscannable` that applies to a runnable image. Its contents are then unknown, so it
 * is not exempt from the rules for pulls and promotions, as a chart is. */
#define CONTENTS_FOREIGN "some of its layers are on another server"
bool contents_are_foreign(const char *unscannable);

struct contents_holder {
    struct arena *arena;
    int64_t repo_id; /* the repository of a deleted image can be deleted too */
    const char *family, *path;
    const char *name, *version; /* the version of an image is its digest */
    bool is_image;
    bool is_deleted; /* somebody has pulled this image, so it may still be running */
    /* The first part is the holder itself. The platforms of an index follow. */
    struct contents_part *parts;
    unsigned part_count;
    const char *problem;     /* why the contents are not wholly known, as a text for people; or NULL */
    const char *unscannable; /* that of a part without an SBOM, or NULL */
};
typedef void contents_holder_cb(const struct contents_holder *holder, void *arg);

/* The holder of one file: a tag, a manifest or a file of a package. False: the file has no contents, such as
 * a signature. */
bool contents_of_file(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *type,
                      const char *path, struct contents_holder *ret);
/* The path for a tag or a digest. `reference` "": the tag that was stored last. */
const char *contents_image_path(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                                const char *reference);
/* The tags of an image. The list ends with NULL. */
const char *const *contents_tags(struct meta_reader *r, const struct contents_holder *holder);

/* The SBOM of a build tool lists only the application. True if an image or one of its platforms has no scan,
 * and only SBOMs without a package of a distribution. */
bool contents_lack_base(const struct contents_holder *h);
bool contents_part_lacks_base(const struct contents_holder *h, const struct contents_part *part);
#define CONTENTS_NO_BASE "the SBOM lists no base image packages"

/* Lists all images that are stored or were pulled. An index stands for its platforms, unless they have
 * tags. */
void contents_each_image(struct meta_reader *r, contents_holder_cb *each, void *arg);
/* Lists the files of packages that are unread or unreadable, and the SBOMs with dropped components or with
 * packages of another format. */
void contents_each_partly_known(struct meta_reader *r, contents_holder_cb *each, void *arg);
/* These two list the holders that some documents or manifests can belong to. `ids` is a JSON array. */
void contents_images_with(struct meta_reader *r, const char *ids, contents_holder_cb *each, void *arg);
void contents_packages_with(struct meta_reader *r, const char *ids, contents_holder_cb *each, void *arg);

/* Counts the versions without an SBOM among the first `limit` files of a repository. *ret_has_more: the
 * repository has more files. */
int64_t contents_count_without_sbom(struct meta_reader *r, int64_t repo_id, int64_t limit,
                                    bool *ret_has_more);
/* True if a downloaded package is no longer stored, or if a format has too many to tell: `limit` or more. */
bool contents_may_lack_downloaded(struct meta_reader *r, int64_t limit);
/* False until the leader has gone through the files from before an upgrade. Lists may then lack packages. */
bool contents_ready(struct meta_reader *r);

#endif
