/* SPDX-License-Identifier: Apache-2.0 */
/* How the world outside names and finds the packages of a format: people, clients, security tools,
 * upstreams, and the servers that Pantera stands in for or migrates from.
 * Not here:  permissions and rules. A translated path goes to the format like any other path.
 * Threads:   functions with a request or a registry run on the worker's loop; the others are pure.
 * Ownership: texts belong to the arena or to the arguments. */
#ifndef PANTERA_FORMAT_CLIENTS_H
#define PANTERA_FORMAT_CLIENTS_H

#include <jansson.h>
#include <stddef.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"
#include "pantera/format/view.h"
#include "pantera/upstream/layout.h"

struct format;
struct http_request;
struct purl;
struct repo;

/* The coordinates of a file in Nexus. Those that do not apply are "". */
struct foreign_names {
    const char *group, *name, *version;
    const char *base_version, *extension, *classifier;
    bool is_prerelease;
};

/* A parameter of Nexus' searches that only one format has. */
struct foreign_parameter {
    const char *name;
    size_t member;
};
#define FOREIGN_NAME(member) offsetof(struct foreign_names, member)

/* For a format whose uploads by a form name coordinates instead of paths. `fields`: the form's texts. */
struct foreign_form {
    const char *descriptor; /* the extension of the file that has the coordinates too */
    const char *generate;   /* the field that asks the server to make that file */
    /* Adds the descriptor's coordinates to an empty object. BAD_REQUEST. */
    enum err (*read)(const char *data, size_t size, json_t *ret_fields, struct why *why);
    const char *(*make)(struct arena *a, const json_t *fields);
    /* BAD_REQUEST names the coordinate that is missing. */
    enum err (*place)(struct arena *a, const json_t *fields, const char *classifier, const char *extension,
                      const char **ret_path, struct why *why);
    /* A warning if the format's clients never request this path; otherwise NULL. */
    const char *(*path_warning)(struct arena *a, const char *path);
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

struct format_clients { /* static const; every member is optional, except `upstream` */
    /* --- names, as package_split gives them (format_name_check) --- */
    const char *name_always; /* a POSIX extended regular expression that every name fits */
    const char *name_seldom; /* a name that fits this one most likely has a version or a host in it */
    const char *suffixes[4]; /* of the format's files, besides those of tar and zip */

    /* --- security tools --- */
    const char *purl;           /* the type in a package URL */
    const char *purl_alias;     /* another type that tools have written, and that people use */
    const char *purl_separator; /* between namespace and name; NULL: the namespace only names a vendor */
    /* Replaces the spellings of SBOM tools by those of the format; or NULL. */
    void (*purl_respell)(struct arena *a, struct purl *p);
    const char *osv;       /* the first word of OSV's name for the format */
    bool osv_is_partial;   /* More follows that word, so it does not name the format's archive. */
    const char *osv_omits; /* a prefix of versions */

    /* --- pages and commands --- */
    /* The quick start turns on a cooldown, because indexes have dates, and clients can fall back. */
    bool starts_with_cooldown;
    bool has_folder_readers; /* some clients read versions from a folder's listing */
    /* Where clients look for a package: a path in the repository or, with a slash before it, of the server.
     * {repo} is the repository's name, {name} the package's, as index_name spells it. Default: "{name}". */
    const char *index_path;
    const char *(*index_name)(struct arena *a, const char *package);
    /* Where clients download a stored file: a path in the repository or, with a slash before it,
     * below /ROOT/REPOSITORY (format.root). It returns NULL if there is no such download. Default:
     * the stored path. */
    const char *(*download_path)(struct arena *a, const char *stored);
    /* Where clients download a version that a lock file names: a path in the repository, not encoded. `file`
     * is the file's name, or NULL for the usual one. If versions have no usual file, the result is a document
     * that exists only if the version does. NULL: a name and a version do not lead to a file in this
     * format. */
    const char *(*version_path)(struct arena *a, const char *package, const char *version, const char *file);
    /* Commands that install a file, one on each line. They work after the steps of setup.toml. Placeholders:
     * those of values.c, {file_url}, {repo}, {known_as}, and {package}, {group}, {name}, {version} of the
     * file's identity. {if_own} holds for a hosted file, {if_foreign} for others, {if_named} if name and
     * version are known. A line is left out if a value is missing. Without any, the file is downloaded. */
    const char *pull;
    /* Replaces `pull` for one of the results of `images`, or is NULL. */
    const char *(*image_pull)(struct arena *a, const json_t *image, const char *version, bool is_plain_http);
    struct contents_source contents[4]; /* what a page reads from a file; every row that matches counts */
    /* For a format whose versions are container images (format_images), or NULL. */
    void (*images)(struct http_request *req, const struct repo *repo, const char *name, const char *reference,
                   format_images_cb *done, void *arg);
    /* True if versions consist of what is at `path`, so deleting it would break them. Or NULL. */
    bool (*is_part)(struct registry *r, struct arena *a, const struct repo *repo, const char *path);
    /* For a format with parts that only the content of a version names (format_whole_of), or NULL. */
    void (*whole_of)(struct http_request *req, const struct repo *repo, const char *path,
                     format_whole_cb *done);

    /* --- upstreams --- */
    /* A shell command. The first URL in its output is the registry that the client uses on this machine. */
    const char *upstream_command;
    /* Replaces it at the start of a node, if it is slow or needs the network. May be NULL. */
    const char *quick_upstream_command;
    const struct upstream_preset *presets; /* well-known registries, up to a row without a name; or NULL */
    /* A protocol without a fixed index names a package of the public registry, and `may_lack_indexes`. */
    struct upstream_layout upstream;

    /* --- Nexus and Artifactory --- */
    const char *nexus, *artifactory; /* their names for the format */
    const char *apis[2];             /* what stands between "api/" and the repository in Artifactory */
    /* Our path for what the other systems have at `path`; `path` itself if they agree. */
    const char *(*foreign_path)(struct http_request *req, const struct repo *repo, const char *path);
    bool has_other_urls; /* our protocol does not download files by their stored paths */
    /* The endings of files that Artifactory takes by a PUT of any path, while our protocol does not. */
    const char *plain_uploads[3];
    /* Properties of an upload to Artifactory that are parameters of our upload: {property, parameter}. */
    const char *upload_parameters[2][2];
    struct foreign_parameter parameters[5];
    /* The text with which the paths of a group's packages begin. `name` can be "". */
    const char *(*folder)(struct arena *a, const char *group, const char *name);
    const struct foreign_form *form;

    /* --- pantera migrate; lists of shell patterns, between blanks --- */
    const char *migrates_from; /* types of other servers that become this format, besides its own name */
    const char *generated;     /* paths that a server makes itself; NULL: no other server has the format */
    const char *imported_last; /* the ending of files that are accepted only after the others */
    const char *no_copy;       /* why the content cannot be imported */
};

const struct format_clients *format_clients(const char *format); /* never NULL, also for an unknown format */
/* For the plan of a move: OK if a hosted repository with this name and {"repo": ...} would take the path. */
enum err format_importable(const struct format *format, const char *repo, const json_t *config,
                           const char *path, struct why *why);

/* True if the format has ordered versions, among which "v1.0" is valid and is not 1.0. `type` can be NULL. */
bool format_takes_v_literally(const char *type);

#endif
