/* SPDX-License-Identifier: Apache-2.0 */
/* Reads packages and versions as people write them for a format's own client.
 * What:      "pad@^1.2.0" becomes the name "pad" and the plain range ">=1.2.0 <2.0.0-0". Only plain ranges
 *            (meta/repositories/format.h) are stored and matched, so nodes of every release agree
 * on their meaning.
 * Not here:  the notation of each format, which is a table in its folder.
 * Threads:   any.
 * Ownership: results belong to the arena or to the arguments.
 * Errors:    BAD_REQUEST, with an example of what the format accepts. */
#ifndef PANTERA_META_NOTATION_H
#define PANTERA_META_NOTATION_H

#include "pantera/meta/repositories/format.h"

/* What the sign before a version means. */
enum sign_meaning {
    SIGN_EQUAL,
    SIGN_NOT,
    SIGN_LESS,
    SIGN_AT_MOST,
    SIGN_MORE,
    SIGN_AT_LEAST,
    SIGN_PREFIX,      /* 1.2 stands for 1.2.* */
    SIGN_CARET,       /* the first number that is not 0 stays */
    SIGN_COMPATIBLE,  /* the first number stays, and if that is 0, the second too */
    SIGN_TILDE,       /* the first two numbers stay */
    SIGN_PESSIMISTIC, /* all numbers but the last stay */
};
struct sign {
    const char *text;
    enum sign_meaning meaning;
};

/* A package as somebody wrote it. */
struct written {
    const char *name;
    const char *versions; /* NULL: the text names no versions */
};

/* Stands before a source package's version if the binary does not tell the epoch. */
#define SOURCE_ANY_EPOCH "*:"

struct notation {
    const char *name_example, *range_example;
    /* Divides a text into name and versions. NULL: notation_split does. */
    struct written (*split)(struct arena *a, const char *text);

    const char *characters; /* that a version can have beside letters and digits */
    bool digit_first;       /* a version begins with a digit */
    bool optional_v;        /* "v1.2" is "1.2" */
    bool leading_v;         /* the format writes "v1.2" */
    bool three_numbers;     /* "1.2" is short for "1.2.0" */
    bool short_is_prefix;   /* "1.2" stands for "1.2.*" after every sign */
    char epoch_mark;        /* a single version without an epoch stands for this version in every epoch */
    char detail_mark;       /* a version without the part from this character on stands for all such parts */
    /* Endings that tools print after a version although they are no part of it; NULL-terminated, or NULL. */
    const char *const *spare_endings;

    struct sign signs[4];   /* beside, or instead of, = == != < <= > >= */
    const char *lowest;     /* the suffix of the lowest pre-release of a version */
    bool less_is_lowest;    /* "<2.0" leaves out the pre-releases of 2.0 */
    bool least_is_lowest;   /* ">=2.0" includes them */
    bool intervals;         /* "[1.0,2.0)" */
    const char *enclosures; /* two characters that can stand around a range: "()" */
    /* The sign that is implied before a bare version among the dependencies of a package; or NULL. */
    const char *declared_sign;

    /* For a format whose names contain a version, such as conan's "zlib/1.3/_/_". `stem` gives the name
     * without the version, or NULL if the name has no version. Ranges beside a stem follow `stem_rules`. */
    struct written (*stem)(struct arena *a, const char *name);
    const struct meta_format *stem_rules;
    /* For a format that stores packages inside a version of another package, such as conan's binaries: that
     * package and its version, which blocks name. The name in the result is NULL for other packages. */
    struct written (*parent)(struct arena *a, const char *name);
    /* The other name under which public registries serve the same package, or NULL. */
    const char *(*synonym)(struct arena *a, const char *name);
    bool has_sources; /* A name can also be that of a source package (meta/artifacts/source_package.h). */
};

/* Divides "NAME@VERSIONS", "NAME:VERSION", "NAME VERSIONS" and "NAME>=VERSION". */
struct written notation_split(struct arena *a, const char *text);
/* Divides `text` as the format of `type` does, and removes blanks around the parts. It checks nothing. */
struct written package_split(struct arena *a, const char *type, const char *text);
/* Reads a package and, from its text or from `versions` (or NULL), a plain range; "*" if neither has one. */
enum err package_read(struct arena *a, const char *type, const char *text, const char *versions,
                      struct written *ret, struct why *why);
/* The stem of a name and the version in it. The name in the result is NULL if there is no stem. */
struct written package_stem(struct arena *a, const char *type, const char *name);
/* The package and the version that `name` is a part of. The result has no name if `name` stands alone. */
struct written package_parent(struct arena *a, const char *type, const char *name);
/* "library/nginx" for "nginx", and the reverse; or NULL. Both names mean one package in proxies and
 * third-party repositories, but not among an organization's own packages. */
const char *package_synonym(struct arena *a, const char *type, const char *name);
/* The package and the version by which blocks name a file, from those in its row (each may be NULL). A file
 * outside of packages is its own package, with its path as the name and the version "". */
struct written package_of_file(struct arena *a, const char *type, const char *path, struct written stored);
/* The rules for the versions that stand beside `name`. Never NULL. */
const struct meta_format *package_rules(struct arena *a, const char *type, const char *name);

/* Translates a range into a plain one. It refuses a range that no version can satisfy. */
enum err range_read(struct arena *a, const struct meta_format *rules, const char *text, const char **ret,
                    struct why *why);
/* The format's spelling of a single version; NULL: `text` is not a version. */
const char *version_read(struct arena *a, const struct meta_format *rules, const char *text);
/* The same, but it also takes a range of one version, as in "== 1.0". */
const char *version_single(struct arena *a, const struct meta_format *rules, const char *text);
/* True if `version` is the version `wanted`, in any spelling. */
bool version_is(const struct meta_format *rules, const char *version, const char *wanted);
/* Checks a plain range. BAD_REQUEST: a part of it is not a version, or no version can satisfy it. */
enum err range_check(struct arena *a, const struct meta_format *rules, const char *range, struct why *why);
/* Orders versions by their claim to be the latest: a release comes after every pre-release. */
int version_latest_compare(const struct meta_format *rules, const char *a, const char *b);
/* The same with all that is known about the versions. The highest claim is the version that a client gets if
 * it names none. 0: the claims are equal, so the newer version wins. */
struct latest_claim {
    const char *version;
    bool is_blocked, is_yanked;
    bool is_tagged; /* the tag `latest` points to it */
};
int latest_claim_compare(const struct meta_format *rules, const struct latest_claim *a,
                         const struct latest_claim *b);
bool version_is_prerelease(const struct meta_format *rules, const char *version);

/* --- pattern.c: the patterns and names of roles, blocks, groups and write policies --- */

enum pattern_use {
    PATTERN_OF_ROLE,         /* the wildcards of auth/patterns.h */
    PATTERN_OF_BLOCK,        /* no wildcards */
    PATTERN_OF_GROUP,        /* deny_upstream and allow_upstream; fnmatch */
    PATTERN_OF_WRITE_POLICY, /* write_policy_except; fnmatch */
};

struct pattern {
    const char *key; /* the pattern in the spelling of its subject */
    enum { SUBJECT_PACKAGE, SUBJECT_FOLDER, SUBJECT_PATH, SUBJECT_FILE_NAME, SUBJECT_VERSION } subject;
};

/* Says what a pattern is compared with, and in which spelling. The code that applies a rule and the code that
 * warns of it (format/pattern_warning.h) both ask here, so they cannot disagree.
 * `type`: of the repository; "" stands for files outside of packages. */
struct pattern pattern_read(struct arena *a, const char *type, enum pattern_use use, const char *text);
/* Removes the characters without width that come with copied text, and makes no-break spaces ordinary. */
const char *pattern_visible(struct arena *a, const char *text);

#endif
