/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the API's validation of configuration objects without a running node, for `pantera config validate`
 * (pantera/api/offline.h). */
#include <string.h>

#include "api/openapi.h"
#include "api/repositories/repositories.h"
#include "api/settings.h"
#include "pantera/api/offline.h"
#include "pantera/auth/sso.h"
#include "pantera/base/json.h"
#include "pantera/blob.h"

json_t *api_description(void)
{
    const char *bad_file;

    return openapi_build(&bad_file);
}

static enum err role_check(const json_t *body, struct why *why)
{
    json_t *permissions = NULL;
    enum err e = role_permissions_parse(body, &permissions, why);

    json_decref(permissions);
    return e;
}

enum err api_object_check(struct arena *a, const char *kind, const char *name, json_t *body, struct why *why)
{
    const char *type;

    if (strcmp(kind, "repository") == 0)
        return repository_body_check(a, body, &type, why);
    if (strcmp(kind, "storage") == 0 || strcmp(kind, "repository-storage") == 0)
        return blob_store_check(body, false, why);
    if (strcmp(kind, "role") == 0)
        return role_check(body, why);
    if (strcmp(kind, "provider") == 0)
        return provider_config_check(name, json_object_get(body, "config"), why);
    if (strcmp(kind, "setting") == 0)
        return settings_check_offline(a, name, body, why);
    return OK;
}
