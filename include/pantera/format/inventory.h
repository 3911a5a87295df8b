/* SPDX-License-Identifier: Apache-2.0 */
/* Reads which packages a stored file names: the dependencies of a package, the package URLs of an SBOM, or
 * the way from an image to its SBOMs. The result is a file of the operation contents.put.
 * Threads: any; file_inventory_read blocks. */
#ifndef PANTERA_FORMAT_INVENTORY_H
#define PANTERA_FORMAT_INVENTORY_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"
#include "pantera/base/scan_report.h"
#include "pantera/meta/advisories/advisory.h"

/* True if a visible file of a repository of this type is worth reading. */
bool inventory_wanted(struct arena *a, const char *type, const char *path);
bool inventory_is_named_like_sbom(const char *path);

/* An item is [family, key, versions, exact]. A vulnerability that a CycloneDX document reports gives the item
 * [CONTENT_VULNERABILITY, id, description, true] for each of its ids and components. The description is the
 * JSON text {ids, format, package, version, severity, fixed, summary}; unknown members are "". Only
 * `fixed` is null if it is unknown, because "" says that there is no fix. */
enum { INVENTORY_DESCRIPTION_MAX = 3000, INVENTORY_TOOL_MAX = 100 };
enum { INVENTORY_BLOBS_MAX = 500 }; /* far more layers than a runtime can mount */

enum inventory_kind {
    INVENTORY_OTHER,
    INVENTORY_PACKAGE,
    INVENTORY_SBOM,
    INVENTORY_IMAGE,

    INVENTORY_KINDS
};

struct file_inventory {
    struct arena *arena;
    const char *format, *repo, *path;
    const char *content_type; /* or NULL */
    int fd;
    size_t size;
    bool is_scan; /* the file is a scanner's report in CycloneDX; format, repo and path are ignored */

    /* The results, which the arena owns. */
    enum inventory_kind kind;
    const char *manifest_kind; /* pantera/meta/artifacts/manifest.h; NULL for other files */
    json_t *items, *links;
    json_t *platforms;      /* the names of an index's members, such as "linux/arm64", by their paths */
    json_t *blobs;          /* {digest: it is the configuration} for an image's configuration and layers */
    json_t *foreign_layers; /* the paths of an image's layers that the repository does not need to have */
    /* The paths of layers that make the manifest an image if one of them is an archive, or is missing. */
    json_t *doubtful_layers;
    unsigned dropped;   /* packages of an SBOM without a readable package URL */
    const char *tool;   /* that wrote the SBOM, as in "syft 1.38.0"; or "" */
    const char *frozen; /* of a scan: one of SCAN_FROZEN_*, or "" */
    const char *source; /* of a binary: its source package (meta/artifacts/source_package.h); or NULL */
};
/* Runs in the sandbox. UNAVAILABLE: another try can succeed. */
MUST_USE enum err file_inventory_read(struct file_inventory *v, struct why *why);
/* Reads the first bytes of a doubtful layer, and blocks. */
MUST_USE enum err inventory_layer_read(int fd, size_t size, bool *ret_is_archive, struct why *why);

#endif
