/* SPDX-License-Identifier: Apache-2.0 */
/* Copies or moves files, with their entries in documents, between two hosted repositories in one commit.
 * What:     a plan lists files and documents. It begins with the visible files of the version or folder,
 *           and the format adds what belongs to them (format.copy). Bytes are copied only between stores.
 * Not here: permissions and the checks of an order (format/copy.h).
 * Threads:  the worker's loop; copy_item.follow and the documents' functions run on a pool thread.
 * Errors:   NOT_FOUND, CONFLICT (the target has other bytes), FORBIDDEN (block, write policy, read-only),
 *           NO_SPACE (quota), TOO_BIG. After an error neither repository has changed. */
#ifndef PANTERA_PACKAGES_COPY_H
#define PANTERA_PACKAGES_COPY_H

#include "pantera/packages/package_restore.h"

enum { COPY_FILES = 2000 }; /* of one copy, with layers and documents */

struct copy_order {
    const char *from, *to;               /* repositories; they may be the same if the name changes */
    const char *package, *version;       /* a version, or an image with a tag or digest; or else NULL */
    const char *path;                    /* a file or a folder; or else NULL */
    const char *to_package, *to_version; /* another image or tag; NULL: the same */
    const char *to_path;                 /* NULL: the same */
    bool move;
    bool if_absent; /* PRECONDITION if the target has one of the files */
    bool dry_run; /* changes nothing. It does not try the policy `never`, the quota and the read-only mode */
    bool finds_left_behind;
};
struct copy_result {
    const char *package, *version; /* as the source spells them; the request's, or NULL for a path */
    unsigned files;                /* that the target has now, without documents */
    int64_t bytes, transferred;    /* of these files; of those that had to go into another store */
    /* [{package, version, message}]: what the version needs and only the source has. The request's, or
     * NULL. */
    json_t *left_behind;
    json_t *managed_left_behind; /* the same for the modules that a BOM or a parent only manages */
};
typedef void copy_cb(struct http_request *req, enum err e, const struct why *why,
                     const struct copy_result *result);

struct copy_plan;
struct copy_item {
    const char *path;
    const char *to;             /* NULL: the same path */
    const char *name, *version; /* of the new row; NULL: as in the source */
    enum file_rule rule;        /* if the target has other bytes */
    bool optional;              /* the source need not have it */
    bool shared;                /* other versions may need it, so a move leaves it in the source */
    bool is_alias;              /* gives a file that is in the plan a second name in the target */
    /* For a small file that collects entries, such as signatures: true if `whole` has every entry of `part`.
     * The target keeps its own file, unless the source's has all of its entries and `rule` allows replacing
     * it. If entries stay behind, the copy warns. Both texts are NUL-terminated. Pure. */
    bool (*includes)(const char *whole, const char *part);
    /* Adds what a small file refers to; or NULL. `data` is NUL-terminated. Pure. */
    void (*follow)(struct copy_plan *plan, const struct copy_item *item, const char *data, size_t size);
    /* If set, the file is a document. Its `change` finds a package_restoring in u->format, and adds the
     * source's entries to the target. */
    const struct package_document *document;
    bool lists_versions; /* a move removes only the version from this document, instead of deleting it */
};

typedef void copy_admit_cb(struct copy_plan *plan, enum err e, const struct why *why);
struct copy_plan {
    struct arena *arena;     /* for everything in the plan */
    struct copy_order order; /* with names as the source spells them; no to_* is NULL if its origin is set */
    const struct meta_format *rules;
    struct copy_item **items;
    unsigned count;
    bool allows_missing_parts; /* for the format's own use in `follow` */
    /* True if the leader reads what such a file contains. `complete` sets it. */
    bool (*has_contents)(struct arena *a, const char *type, const char *path);
    /* format_has_contents and format_needs_read. `complete` sets them too. */
    bool (*names_needs)(const char *format, const char *path);
    json_t *(*needs_read)(const char *format, const char *repo, const char *path, int fd);
    /* Applies a rule of the target to the complete plan, and calls `done` once; or NULL. */
    void (*admit)(struct copy_plan *plan, struct worker *w, const struct repo *from, const struct repo *to,
                  copy_admit_cb *done);
    /* Only during format.copy: */
    struct http_request *req;
    const struct repo *from, *to;
};
/* Adds a copy of `item`, unless the plan has its path already and it is no alias. Pure. */
void copy_add(struct copy_plan *plan, const struct copy_item *item);
/* Adds all files below a folder of the source, as `like` describes them. Only during format.copy. */
void copy_add_folder(struct copy_plan *plan, const char *folder, const struct copy_item *like);
struct copy_source {
    const struct digest_values *digests; /* of what the target will get; NULL: the file is missing */
    const char *content_type;            /* or NULL */
    const char *data;                    /* of a followed file; or NULL */
    size_t size;
};
/* For copy_plan.admit: what the source has for an item of the plan. Pure. */
struct copy_source copy_source_of(const struct copy_item *item);

/* `complete` is format.copy or its like; it runs again if another change came first. Copies `order`, and
 * calls `done` once, unless the client goes away. Does not use req->context. */
void package_copy(struct http_request *req, const struct copy_order *order,
                  enum err (*complete)(struct copy_plan *plan, struct why *why), copy_cb *done);

#endif
