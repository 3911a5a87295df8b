/* SPDX-License-Identifier: Apache-2.0 */
/* api/openapi.h: the OpenAPI document. Endpoints and permissions come from routes.def, the schemas
 * of requests and responses from api/schemas/<resource>.json, by handler name. */
#ifndef API_OPENAPI_H
#define API_OPENAPI_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>

/* The files of api/schemas/; the build embeds them. */
struct openapi_source {
    const char *name, *text;
};
extern const struct openapi_source openapi_sources[];
extern const size_t openapi_sources_count;

/* A new reference to the document. NULL: a schema file is not JSON (*ret_bad is its name). */
json_t *openapi_build(const char **ret_bad);
/* The schemas of the members that the body of a handler may have, by their names; NULL: the handler ignores
 * other members. All threads share the result, so they must not change or count it. */
const json_t *openapi_body_members(const char *handler);

#endif
