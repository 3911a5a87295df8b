/* SPDX-License-Identifier: Apache-2.0 */
/* What the metadata needs to know about the formats of packages. src/formats
 * supplies it, so that no other folder knows a format.
 * Types:   a repository has the type FORMAT, FORMAT-proxy or FORMAT-group.
 * Threads: any. */
#ifndef PANTERA_META_FORMAT_H
#define PANTERA_META_FORMAT_H

#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

/* The folder for documents whose path depends on a client's search. A proxy keeps only the latest documents
 * in it, so searches cannot fill the store. */
#define CACHED_SEARCHES ".index/.search/"

struct notation;
struct package_model;
struct distribution;
struct package_label;
struct response;

enum file_kind {
    FILE_CODE,       /* everything that is neither of the following */
    FILE_DESCRIPTOR, /* resolvers read it to build a graph; also its checksums and signatures */
    FILE_CHANGING,   /* its publisher replaces it by design, even if it is a descriptor */
};

/* What the path of a file says, in a hosted repository or a proxy. NULL in any member: the path does not say.
 * An index knows better than the name of a file, which can lack the epoch or have another spelling. */
struct file_identity {
    const char *package, *version; /* as blocks name them: "org.example:lib", "1.1-SNAPSHOT" */
    enum file_kind kind;
    const char *folder;  /* of the version, if any file in it belongs to the version, whatever its row says */
    bool is_replaceable; /* clients upload it again as a part of the protocol, so `once` allows that */

    /* Coordinates, where clients write more or something else than `package` and `version`. */
    const char *group, *name, *reference, *classifier, *extension;
    const char *build;  /* one of several builds of the version; later builds sort higher by strverscmp */
    int64_t built_ms;   /* the latest time at which `build` can have begun, by the client's clock */
    bool is_prerelease; /* by the format's own mark, such as -SNAPSHOT; few formats set it */

    /* A way in which clients reach the version, or its build, without knowing the number. Retention keeps the
     * newest of each alias, and shows this text as its reason. */
    const char *alias;
    const char *alias_needs; /* the alias counts only while the file with this path exists */
    const char *belongs_to;  /* the path of the file that this one accompanies, for example as a signature */
    const char *derived; /* a folder of files that were made from the version: they count and go with it */

    /* For meta/artifacts/completion.h. */
    const char *completed_by; /* clients see the release only while the file with this path exists */
    /* The paths of the release's files begin with this. NULL: the release is the folder PACKAGE/VERSION/, or
     * just this file if the path has no such folder. */
    const char *release_prefix;
};
/* Fills a zeroed identity. Takes any text. Pure; the strings belong to the arena or to `path`. */
typedef void file_identify_fn(struct arena *a, const char *path, struct file_identity *ret);
/* Tells a file of a hosted repository from the other files of its version, however the name and the version
 * are spelled: a platform, for example. Returns `path` itself if clients get the file only under this
 * spelling, and NULL if the file can change while its version stays the same. Takes any text. Pure. */
typedef const char *file_variant_fn(struct arena *a, const char *path);

/* For a format whose packages belong to accounts (meta/artifacts/package_owner.h). The versions of a package
 * are in the folder USER/NAME. Both functions are pure. */
struct package_ownership {
    /* The package of a version's file or of a registration. NULL: the file belongs to nobody. */
    const char *(*package_of)(struct arena *a, const char *path);
    const char *(*registration_path)(struct arena *a, const char *package);
};

struct buf;
struct meta_format {
    file_identify_fn *identify;
    file_variant_fn *variant;          /* NULL: uploads replace files, unless the write policy is once */
    const struct package_model *model; /* packages/model.h */
    /* Checks a response of a proxy's upstream (pantera/registry/response.h). */
    enum err (*validate)(const struct response *r, struct why *why);
    /* Where files state their own name and version (pantera/registry/label.h); or NULL. */
    const struct package_label *labels;
    bool signs_again; /* Proxies and groups can put their own signature on what an upstream's index says. */
    /* Those whose keys can verify such an index (pantera/sign/distributions.h); or NULL. */
    const struct distribution *distributions;
    /* Merges the tail of a document, which has an entry on each line, into the stored object
     * (registry/tail.h). NULL: the tail simply follows the object. */
    enum err (*tail_merge)(const struct buf *base, const struct buf *entries, struct buf *ret);
    /* Formats with the same family use the same paths, so a group can have members of all of them.
     * NULL: the format is alone. */
    const char *family;
    /* The normal form of a package's name, by which names are compared. NULL: the name itself. */
    const char *(*package_key)(struct arena *a, const char *package);
    bool has_namesakes; /* several packages can have one key, and only `identify` tells them apart */
    bool has_scopes;    /* In "@corp/ui", "@corp" belongs to whoever publishes there (name_source.h). */
    bool stores_names_as_written; /* names with one key can be separate packages of a hosted repository */
    bool searches_stored_indexes; /* A file's path does not tell which index has it (file_want.indexes). */
    /* What the patterns in roles are compared with (registry/reach.h). */
    enum {
        PATTERNS_NAME_PACKAGES,
        PATTERNS_NAME_FOLDERS, /* packages too, but `pattern_name` also takes a path below the package */
        PATTERNS_NAME_PATHS,
    } pattern_subject;
    /* The normal forms of a pattern and of the name that it is compared with. NULL: package_key. */
    const char *(*pattern_key)(struct arena *a, const char *pattern);
    const char *(*pattern_name)(struct arena *a, const char *package);
    bool is_unknown_to_scanners; /* scanners may list its packages, but have no advisories for them */
    bool whole_indexes;          /* a signature covers the indexes, so every reader gets them unfiltered */
    /* Compares two versions as this format's clients do: <0, 0, >0. Takes any text, because some come
     * from upstream. NULL: versions have no order. */
    int (*version_compare)(const char *a, const char *b);
    /* The normal form of a version (identity.h), or NULL if the text is no version. Versions that a
     * repository can store side by side must get different keys. NULL: the text itself. */
    const char *(*version_key)(struct arena *a, const char *version);
    bool has_distinct_builds; /* the pin of 1.0.0+a does not reserve 1.0.0+b, even if they compare equal */
    bool has_free_qualifiers; /* any text can follow the numbers, so the order alone shows no prerelease */
    /* The grammar of versions. NULL: the notation's characters are the only rule. */
    bool (*version_valid)(const char *version);
    /* How people write names and ranges of versions (meta/policy/notation.h). NULL: they are taken
     * literally. */
    const struct notation *notation;
    /* Retention deletes only versions whose path contains this, because the others belong to them or are
     * parts of several: "/_tags/". NULL: all. */
    const char *versions;
    /* No document lists the files of a repository, so a deleted file is restored by its row alone. */
    bool is_its_files;
    bool shares_readme;      /* An index has one readme for all versions (package_model.forget). */
    bool cooldown_is_opt_in; /* Only a proxy's own settings turn its cooldown on. */
    /* What clients send before a token in place of "Bearer ", so an upstream may accept only that form. It
     * can be "". NULL: they send Bearer. */
    const char *token_prefix;
    /* The usual upstream answers 401 for an unknown name if it gets no credentials. */
    bool conceals_names;
    bool has_quarantines; /* `validate` reads in a package's index whether upstream has quarantined it. */
    /* Clients send their credentials along a redirect to any host, so they are never sent to the bucket. */
    bool avoids_redirects;
    /* True if a descriptor with these bytes is itself the package, so that a block of its version refuses it.
     * Runs in the sandbox. NULL: no descriptor is. */
    bool (*descriptor_is_package)(const char *path, const char *data, size_t size);
    /* Whether clients can ask for a repository of this name. NULL: they can for all. */
    bool (*repo_name_valid)(const char *name);
    const struct package_ownership *ownership; /* NULL: packages do not belong to accounts */
};

/* `find` gives the rules for a repository's type; NULL: there is no such type. Call it once, before the
 * cluster starts. Without it every type exists and has no rules (tools, unit tests). */
void meta_set_formats(const struct meta_format *(*find)(const char *type));

/* A well-known public registry. What we know about it applies to every remote on its host, whether or not the
 * user has named the preset. */
struct upstream_preset {
    const char *name, *url, *description;
    const char *token_host; /* may get the remote's username and password; NULL: only its own host */
    /* A file below `url` and a text in it, if the registry lacks those that its format's test requests. */
    const char *test_path, *test_mark;
};
/* `find` answers type_preset. Without it, no type has presets. */
void meta_set_presets(const struct upstream_preset *(*find)(const char *type, const char *url));

const struct meta_format *type_rules(const char *type); /* or NULL */
size_t type_format_length(const char *type);            /* of "x" in "x", "x-proxy" and "x-group" */
bool type_is_proxy(const char *type);
bool type_exists(const char *type);
bool types_fit(const char *type, const char *other); /* a group can have members of both */
const char *type_versions(const char *type);         /* or "" */
bool type_is_its_files(const char *type);
bool type_cooldown_is_opt_in(const char *type);
const char *type_token_prefix(const char *type);
bool type_conceals_names(const char *type);
bool type_avoids_redirects(const char *type);
const struct upstream_preset *type_preset(const char *type, const char *url); /* on the URL's host, or NULL */
bool type_can_have_name(const char *type, const char *repo);
/* An unknown type gives a zeroed identity. */
struct file_identity file_identify(struct arena *a, const char *type, const char *path);
const char *package_key(struct arena *a, const char *type, const char *package);
/* The name that people know for the package `stored`, which has the file `path`: "org.example:lib" for
 * "org.example.lib". */
const char *package_title(struct arena *a, const char *type, const char *stored, const char *path);
/* What repositories with the same packages have in common: the family, or the format. */
const char *type_family(struct arena *a, const char *type);

/* Plain ranges of versions: "*" is all versions. Otherwise alternatives between "||", and in each of them
 * conditions between blanks that must all hold: ">=1.2 <1.4.7 || 2.0.1". The operators are <, <=, >, >=
 * and =, which may be missing. meta/policy/notation.h translates what people write into this form. */
bool range_contains(const struct meta_format *rules, const char *range, const char *version);

#endif
