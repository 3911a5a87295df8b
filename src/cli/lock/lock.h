/* SPDX-License-Identifier: Apache-2.0 */
/* The versions in a lock file or an SBOM. Everything belongs to the command's arena. */
#ifndef SRC_CLI_LOCK_LOCK_H
#define SRC_CLI_LOCK_LOCK_H

#include "src/cli/cli.h"

enum lock_source {
    LOCK_REGISTRY,
    LOCK_LOCAL, /* part of the project, or bundled in another package, so nothing is downloaded for it */
    LOCK_GIT,
    LOCK_URL,
    LOCK_UNPINNED,    /* npm can write an entry without a version */
    LOCK_UNSUPPORTED, /* an SBOM's component that is not a version in any of our formats */
};

/* A version with several files has an entry for each. */
struct lock_entry {
    enum lock_source source;
    const char *format, *package, *version; /* The version can be "", unless the source is a registry. */
    const char *registry;                   /* a URL in it; NULL: the client's default */
    const char *file, *sha256;              /* or NULL */
};

struct lock_file {
    struct arena *arena;
    struct lock_entry *entries;
    unsigned count;
    json_t *names, *required_names; /* as keys; the first has those of the entries, and their aliases */
    const char *incomplete; /* the first package from a registry that lacks its name or version; or NULL */
};

/* --- file.c --- */
bool lock_file_is_known(const char *path, const char *text); /* A reader is meant for it. */
bool lock_file_is_named_like_one(const char *path);          /* also those that have no reader */
/* False: the error was printed. */
bool lock_file_parse(struct cli *cli, const char *path, const char *text, struct lock_file *ret);
const char *lock_source_text(enum lock_source source); /* why such an entry cannot be checked */

/* For readers. Their errors say what is damaged, and do not name the file. */
void lock_add(struct lock_file *lock, struct lock_entry entry);
enum lock_source lock_source_of(const char *address); /* of something that is not in a registry */
const char *lock_sha256_of(const char *hash);         /* of "sha256:HEX" or "HEX"; or NULL */
enum err lock_json_read(struct arena *a, const char *text, const json_t **ret, struct why *why);
enum err lock_yaml_read(struct arena *a, const char *text, json_t **ret_documents, struct why *why);
enum err lock_toml_read(struct arena *a, const char *text, const json_t **ret, struct why *why);
/* Notes that the file must have an entry with this name. That reveals a file that was cut short between
 * entries. */
void lock_require(struct lock_file *lock, const char *name);

/* --- the readers --- */
typedef enum err lock_reader(struct lock_file *lock, const char *text, struct why *why);
lock_reader lock_npm_read, lock_pnpm_read, lock_yarn_classic_read, lock_yarn_berry_read, lock_uv_read,
    lock_poetry_read, lock_cargo_read, lock_cyclonedx_read;

/* npm.c: adds a package of any npm client. `resolved` is its address, or NULL for the default registry. */
void lock_npm_add(struct lock_file *lock, const char *name, const char *version, const char *resolved);
/* Splits "NAME@REST", where a name can begin with "@". Returns REST, or "". */
const char *lock_npm_split(struct arena *a, const char *text, const char **ret_name);

/* --- report.c --- */
/* `versions`: one object for each version, as in the output of --json. Returns the exit code. */
int lock_report(struct cli *cli, json_t *versions, json_t *allowed);
bool lock_accepted_check(const struct cli *cli); /* the values of --accept. False: the error was printed. */

#endif
