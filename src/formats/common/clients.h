/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of each format define for its `struct format`, and the parts that several formats use for
 * that. */
#ifndef FORMATS_CLIENTS_H
#define FORMATS_CLIENTS_H

#include <jansson.h>

#include "pantera/base/buf.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/format/clients.h"
#include "pantera/meta/policy/notation.h"

#define NAME_ONE_SEGMENT "^[^/]+$"
#define NAME_TWO_SEGMENTS "^[^/]+/[^/]+$"
#define NAME_WITH_VERSION "-v?[0-9]+\\.[0-9]+\\.[0-9]+"

#define FORMAT(name)                                                                                         \
    extern const struct notation name##_notation;                                                            \
    extern const struct format_clients name##_clients;                                                       \
    extern const struct package_model name##_model;                                                          \
    file_variant_fn variant_##name;                                                                          \
    file_identify_fn identify_##name;
#include "src/formats/formats.def"
#include "src/formats/common/purl.h"
#undef FORMAT

/* --- notations --- */

#define SEMVER                                                                                               \
    .characters = ".-+", .digit_first = true, .optional_v = true, .three_numbers = true, .lowest = "-0"
#define NODE_SEMVER                                                                                          \
    SEMVER, .short_is_prefix = true,                                                                         \
            .signs = { { "^", SIGN_CARET }, { "~", SIGN_TILDE }, { "~>", SIGN_TILDE } },                     \
            .range_example = "1.2.3, ^1.2.0, 1.x or >=1.2.0 <1.4.7"

/* The package_key of formats whose names differ only in case for the same package. */
static inline const char *lower_case_key(struct arena *a, const char *package)
{
    return text_lower(a, package);
}

static inline unsigned slashes(const char *text)
{
    unsigned count = 0;

    for (; *text; text++)
        count += *text == '/';
    return count;
}

/* --- paths (paths.c) --- */

file_identify_fn identify_release; /* PACKAGE/VERSION/FILE, as src/packages names files */
file_variant_fn variant_single;    /* a version has one file */
/* "NAME-VERSION", or NULL. The version is the part behind the last `dashes` dashes. */
void identify_stem(struct arena *a, const char *stem, unsigned dashes, struct file_identity *ret);
/* For formats whose proxies keep the paths of their upstream. *ret has what the file's name says. If the file
 * is in the folder of that release, the folders replace it, because they have the epoch too. */
void identify_by_folders(struct arena *a, const char *path, struct file_identity *ret);
/* For files that the other systems keep in any folder: returns PACKAGE/VERSION/FILE if the repository or a
 * hosted member has it, otherwise `path`, because proxies keep the paths of their upstream. Names of files
 * lack the epoch of a version, so the folder's name only has to end with `version`. */
const char *foreign_find(struct http_request *req, const struct repo *repo, const char *path,
                         const char *package, const char *version, const char *file);

/* --- contents (contents.c) --- */

#define CONTENTS_TEXT_MOST KIB(512)
/* Of all members that match, the one with the shortest path: the others belong to bundled packages. */
struct contents_member {
    const char *pattern; /* of a manifest */
    size_t rank;         /* grows with the path; 0: none was found */
    bool joined;         /* as in contents_source */
    struct buf text;
};

struct package_contents {
    struct arena arena;
    struct contents_member manifest, readme, *reading;
    json_t *dependencies; /* by name */
    json_t *declared;     /* [[name, versions]]: a name can have a range for each platform; or NULL */
    json_t *managed;      /* by name: packages whose version it only prescribes, as a BOM does */
    bool wants_parents;   /* also the descriptors that the package builds on, which are no part of it */
    bool readme_is_rst;   /* reStructuredText; otherwise it counts as Markdown */
    json_t *facts;        /* summary, keywords, license and links */
    json_t *element;      /* the texts in an XML element, by name */
    int fd;               /* the package's file */
    const char *source;   /* its source package (meta/artifacts/source_package.h), or NULL */
};
/* contents_facts.c: keeps a field of a manifest if its name stands for the summary, the licence or a link.
 * The first value of each counts. `value` can be a text, a list, or an object with the text in it. */
void contents_fact(struct package_contents *c, const char *field, const char *text);
void contents_fact_json(struct package_contents *c, const char *field, const json_t *value);
void contents_fact_line(struct package_contents *c, const char *line); /* "Field: text" */
/* Reads all fields of an object, and of the objects in which manifests group them. */
void contents_facts(struct package_contents *c, const json_t *manifest);

void contents_depend(struct package_contents *c, const char *name, const char *versions);
void contents_manage(struct package_contents *c, const char *name, const char *versions);
void contents_depend_line(struct package_contents *c, const char *line);
char *contents_line(char **text);
void contents_from_json(struct package_contents *c, char *text, const char *key);
void contents_from_toml(struct package_contents *c, char *text, const char *key);
void contents_from_yaml(struct package_contents *c, char *text, const char *key);

#endif
