/* SPDX-License-Identifier: Apache-2.0 */
/* The registries that clients' files name, and which of them a repository can replace. */
#ifndef SRC_CLI_SETUP_SOURCES_H
#define SRC_CLI_SETUP_SOURCES_H

#include "src/cli/cli.h"

/* --- sources.c --- */

struct sources;

/* `answer` is that of GET .../setup for the repository. */
struct sources *sources_of(struct cli *cli, const char *repository, const json_t *answer);
/* The format's [project] in setup.toml, or NULL. */
const json_t *project_rules(struct arena *a, const json_t *table, const json_t *answer);
/* The next URL of `text` from `*at` on, without its credentials, or NULL. Moves `*at` to its end. */
const char *source_url_next(struct arena *a, const char *text, const char **at);
bool source_is_here(const struct sources *s, const char *url); /* any URL of this server */
/* True for the built-in registry of the format's clients. It may run those clients. */
bool source_is_public(struct sources *s, const char *url);
/* The built-in registries of a format's clients, as keys in the form of url_source. It runs those clients. */
json_t *sources_public_of_format(struct arena *a, const char *format);
/* True if only this registry would supply its packages to the repository, or if --from says so. `package` is
 * the one name or scope that matters, or NULL. It may ask the server. If the repository has a proxy of the
 * registry, `*ret_advice` says how to keep other proxies out. Otherwise it is NULL. */
bool source_is_served(struct sources *s, const char *url, const char *package, const char **ret_advice);

/* --- rewrite.c --- */

struct rewriting {
    struct arena *arena;
    struct sources *sources;
    json_t *unserved;  /* {url_source: URL} of the other registries that a rule has left alone */
    json_t *contested; /* {url_source: advice} for those of them that the repository has a proxy of */
};

const char *rewrite_apply(const struct rewriting *r, const json_t *rule, const char *text);

/* --- leftovers.c --- */

/* Each object is a set of keys. The first three have hosts. */
struct leftovers {
    json_t *registries;
    json_t *direct;    /* of Git and URL dependencies */
    json_t *mirrored;  /* of registries that the client's setup replaces */
    json_t *variables; /* the names of those that stand for a registry */
};

json_t *leftovers_checks(struct arena *a, const json_t *answer);   /* those of the format, ready to use */
json_t *leftovers_patterns(struct arena *a, const json_t *checks); /* of the files that they know */
/* Adds where the text leads besides this server. False: no check knows this kind of file. */
bool leftovers_find(struct arena *a, const struct sources *s, const json_t *checks, const char *path,
                    const char *text, const struct leftovers *found);

#endif
