/* SPDX-License-Identifier: Apache-2.0 */
/* What a format tells about its clients (format.clients, format.rules.notation), and the parts that several
 * formats use for it. Every member is optional. */
#ifndef FORMATS_CLIENTS_H
#define FORMATS_CLIENTS_H

#include <jansson.h>

#include "pantera/base/buf.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/format/view.h"
#include "pantera/meta/policy/notation.h"

struct coordinates {
    const char *group, *name, *version; /* or NULL */
};

struct package_contents;
struct contents_source {  /* all names are patterns of fnmatch(3) */
    const char *file;     /* the package's path */
    const char *inner;    /* the archive in the file that has the members; NULL: the file itself */
    const char *manifest; /* "": only the readme is read; NULL: the file is the manifest */
    /* It may change `text`. A binary manifest is in c->manifest.text. */
    void (*read)(struct package_contents *c, char *text, const char *key);
    const char *key; /* where the dependencies are */
    bool joined;     /* the manifest consists of all matching members in the uppermost folder */
};

struct ecosystem {
    const char *purl;           /* the type in a package URL */
    const char *osv;            /* the first word of OSV's name for it; NULL or "": OSV has none */
    const char *separator;      /* between namespace and name; NULL: the namespace only names a vendor */
    const char *version_prefix; /* which OSV leaves out, or NULL */
};

/* POSIX extended regular expressions for a name as package_split gives it. NULL: there is no such rule. */
struct name_form {
    const char *always;      /* every name of the format fits it */
    const char *seldom;      /* a name that fits it most likely has a version, a host or the like in it */
    const char *suffixes[4]; /* of the format's files, besides those of tar and zip */
};
#define NAME_ONE_SEGMENT "^[^/]+$"
#define NAME_TWO_SEGMENTS "^[^/]+/[^/]+$"
#define NAME_WITH_VERSION "-v?[0-9]+\\.[0-9]+\\.[0-9]+"

struct format_clients {
    struct name_form names; /* for format_name_check */
    /* Where clients look for a package: a path in the repository or, with a slash before it, of the server.
     * {repo} is the repository's name, {name} the package's, as index_name spells it. Default: "{name}". */
    const char *index_path;
    const char *(*index_name)(struct arena *a, const char *package);
    /* Reads from a file's path what the commands of clients.def need. */
    void (*coordinates)(struct arena *a, const char *path, struct coordinates *ret);
    struct contents_source contents[4]; /* what a page reads from a file; every row that matches counts */
    struct ecosystem ecosystem;         /* for package URLs and OSV records */
    /* For a format whose versions are container images (format_images), or NULL. */
    void (*images)(struct http_request *req, const struct repo *repo, const char *name, const char *reference,
                   format_images_cb *done, void *arg);
    /* True if versions consist of what is at `path`, so deleting it would break them. Or NULL. */
    bool (*is_part)(struct registry *r, struct arena *a, const struct repo *repo, const char *path);
    /* For a format with parts that only the content of a version names (format_whole_of), or NULL. */
    void (*whole_of)(struct http_request *req, const struct repo *repo, const char *path,
                     format_whole_cb *done);
};

#define FORMAT(name)                                                                                         \
    extern const struct notation name##_notation;                                                            \
    extern const struct format_clients name##_clients;
#include "src/formats/formats.def"
#undef FORMAT

/* formats.c: never NULL, also for a format that is unknown. */
const struct format_clients *format_clients(const char *format);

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

/* --- coordinates (pull.c) --- */

/* The last segments, from the end: [0] is the file's name. *ret_rest: the path before them. */
enum { PATH_SEGMENTS = 3 };
unsigned path_segments(struct arena *a, const char *path, const char *ret[PATH_SEGMENTS],
                       const char **ret_rest);
/* "name-1.2.3", or NULL. `mark` begins a last part that is not the version's; 0: there is no such part. */
void coordinates_of_stem(struct arena *a, const char *stem, char mark, struct coordinates *ret);
void coordinates_of_folders(struct arena *a, const char *path, struct coordinates *ret);
void coordinates_of_release(struct arena *a, const char *path, struct coordinates *ret);
void coordinates_of_archive(struct arena *a, const char *path, struct coordinates *ret);
void coordinates_of_vendor(struct arena *a, const char *path, struct coordinates *ret);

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
    json_t *facts;        /* summary, license and links */
    json_t *element;      /* the texts in an XML element, by name */
};
/* contents_facts.c: keeps a field of a manifest if its name stands for the summary, the licence or a link.
 * The first value of each counts. `value` can be a text, a list, or an object with the text in it. */
void contents_fact(struct package_contents *c, const char *field, const char *text);
void contents_fact_json(struct package_contents *c, const char *field, const json_t *value);
void contents_fact_line(struct package_contents *c, const char *line); /* "Field: text" */
/* Reads all fields of an object, and of the objects in which manifests group them. */
void contents_facts(struct package_contents *c, const json_t *manifest);

void contents_depend(struct package_contents *c, const char *name, const char *versions);
void contents_depend_line(struct package_contents *c, const char *line);
char *contents_line(char **text);
void contents_from_json(struct package_contents *c, char *text, const char *key);
void contents_from_toml(struct package_contents *c, char *text, const char *key);
void contents_from_yaml(struct package_contents *c, char *text, const char *key);

#endif
