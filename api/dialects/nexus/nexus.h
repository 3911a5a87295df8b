/* SPDX-License-Identifier: Apache-2.0 */
/* The handlers and helpers of the Nexus-compatible API. Nexus calls a file an asset, and a version a
 * component. */
#ifndef API_NEXUS_H
#define API_NEXUS_H

#include "api/dialects/stand_in/catalog.h"
#include "api/dialects/stand_in/stand_in.h"
#include "pantera/format/clients.h"

#define ROUTE(method, pattern, permission, handler, ...) void handler(struct http_request *req);
#include "api/dialects/nexus/routes.def"
#undef ROUTE

const char *nexus_format(const char *format);                /* its name there; any thread */
const char *nexus_repository_name(struct http_request *req); /* ?repository=; NULL: the 422 has been sent */

/* --- assets.c; any thread. Texts belong to the item's scratch arena --- */

/* A file as Nexus names it. */
struct asset {
    const struct catalog_item *item;
    const char *format; /* as nexus_format */
    struct foreign_names names;
    const char *component; /* equal for the files of one component; NULL: the file belongs to no component */
};
struct asset asset_of(const struct catalog_item *item);
const char *asset_url(const struct catalog *c, const struct asset *a);
json_t *asset_json(const struct catalog *c, const struct asset *a);
json_t *component_json(const struct asset *first); /* with an empty list "assets" */

/* An id has to fit into one segment of a path. It names the repository, the beginning of the paths among
 * which the asset or component is found, and a digest that tells it from the others there. */
struct nexus_id {
    const char *repo, *digest, *start;
};
bool nexus_id_read(struct arena *a, const char *text, struct nexus_id *ret);
bool nexus_id_is_of(const struct nexus_id *id, const struct asset *a, bool component);

/* --- filter.c: the parameters of a search --- */

struct nexus_filter {
    const char *repository;                         /* the one that the search names, or NULL */
    const char *start;                              /* every match has a path that begins with this text */
    const char *(*sort_key)(const struct asset *a); /* NULL: the order of repositories and paths */
    bool by_version, descending;
    struct nexus_condition *conditions;
    unsigned count;
};
/* BAD_REQUEST names a parameter that is not known. */
enum err nexus_filter_read(struct arena *a, const char *query, struct nexus_filter *ret, struct why *why);
bool nexus_filter_admits(const struct nexus_filter *f, const struct shelf *shelf);
/* False: no file of the asset's component matches, because its coordinates do not. */
bool nexus_filter_may_match(const struct nexus_filter *f, const struct asset *a);
bool nexus_filter_matches(const struct nexus_filter *f, const struct asset *a);

#endif
