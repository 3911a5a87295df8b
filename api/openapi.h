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
/* The entry of a handler without its answers. `query` and `body` are schemas of objects without references;
 * `body` is missing if the dispatcher must not read it, and is called `own_body` if the handler parses it.
 * NULL: it is a dialect's handler. All threads share the result, so they must not change it. */
const json_t *openapi_input(const char *handler);
void openapi_inputs_init(void); /* once, before threads start */

#endif
