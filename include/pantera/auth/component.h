/* SPDX-License-Identifier: Apache-2.0 */
/* A component is a product for subscribers, named by one word. It consists of
 * repositories that its keys can read, and has URLs of its own on the repository port:
 *
 *     /rpm/core/…, /deb/core/…        the repositories bound as "rpm" and "deb"
 *     /v2/oci/lts-core/…              the image lts-core of the repository bound as "oci"
 *     /oci/v2/lts-core/…              the same
 *     /gpg/core-rpm.asc, core-deb.asc the public keys that sign these repositories; for everybody
 *
 * Rows:     the setting "components": {"core": {"visibility": "private" or "public", "rpm"?, "deb"?,
 *           "oci"?: repository}}.
 * Keys:     API tokens with a secret (meta/accounts/token.h) whose user is COMPONENT_OWNER "core".
 * Threads:  the reader's. */
#ifndef PANTERA_COMPONENT_H
#define PANTERA_COMPONENT_H

#include "pantera/auth.h"
#include "pantera/meta.h"

/* BAD_REQUEST unless a component can have this name: lower case letters, digits and '-'. */
enum err component_name_check(const char *name, struct why *why);
/* FORBIDDEN unless `p` may read every repository of `component`, its member of the setting (may be NULL).
 * Binding repositories, and making or seeing keys, need this. */
enum err component_covered(const struct principal *p, const char *name, const json_t *component,
                           struct why *why);

/* What a path on the repository port means. Strings are the arena's. */
struct component_path {
    const char *name;  /* of the component; "": the path names none */
    const char *owner; /* of its keys, for auth_as */
    const char *path;  /* the same file in its repository: "/core-rpm/8/repodata/repomd.xml"; NULL: none */
    const char *repo;  /* "core-rpm", or NULL */
    bool known;        /* the component exists; it may have no repository, if others serve its files */
    bool open;         /* for everybody, whatever credentials the request has */
};
/* False: `path` (decoded) does not belong to components. */
bool component_path_parse(struct meta_reader *r, struct arena *a, const char *path,
                          struct component_path *ret);
/* Checks whether the request may read what `path` means; `done` gets `path` as its `arg`. OK: the
 * request has the permissions of the component's keys from now on. UNAUTHORIZED; NOT_FOUND: there is
 * no such component, but strangers do not learn that. Otherwise like auth_guard. */
void component_guard(struct auth *a, struct http_request *req, const struct component_path *path,
                     auth_guard_cb *done);

#endif
