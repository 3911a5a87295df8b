/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the modules the settings that only they can check. */
#include "src/config_apply.h"

#include <stdio.h>

#include "pantera/api.h"
#include "pantera/auth.h"
#include "pantera/base/cache.h"
#include "pantera/base/limits.h"
#include "pantera/base/memory.h"
#include "pantera/base/resources.h"
#include "pantera/format.h"
#include "pantera/http/tls.h"
#include "pantera/sign/distributions.h"
#include "pantera/upstream.h"
#include "src/allow_upstreams.h"

static bool resources_apply(const struct config *config)
{
    struct resources resources = resources_detect("");
    if (config->memory_bytes && config->memory_bytes < MIB(128)) {
        fprintf(stderr, "panterad: meta.memory must be 0 or at least 128MiB\n");
        return false;
    }
    bool exceeds_limit = resources.memory_limited && config->memory_bytes > resources.memory_bytes;
    if (config->memory_bytes && !exceeds_limit) {
        resources.memory_bytes = config->memory_bytes;
        resources.memory_limited = true;
    }
    resources_set(resources);
    memory_open();
    cache_configure(config->cache_memory, (unsigned)config->cache_memory_percent);
    return true;
}

bool config_apply(const struct config *config)
{
    struct why why = { "" };
    /* The password policy also applies to the first administrator. */
    if (config->user_pass && password_policy(config->user_name ? config->user_name : "admin",
                                             config->user_pass, PASSWORD_LEAST, &why)) {
        fprintf(stderr, "panterad: PANTERA_USER_PASS: %s\n", why.text);
        return false;
    }
    if (http_trust_proxies((const char *const *)config->trusted_proxies, &why)) {
        fprintf(stderr, "panterad: meta.http_server.trusted_proxies: %s\n", why.text);
        return false;
    }
    if (allow_upstreams_apply(config, &why)) {
        fprintf(stderr, "panterad: meta.http_client.allow_upstreams: %s\n", why.text);
        return false;
    }
    if (upstream_allow_aws((const char *const *)config->aws_upstreams, &why)) {
        fprintf(stderr, "panterad: meta.http_client.aws_upstreams: %s\n", why.text);
        return false;
    }
    if (config->http_ca_file && tls_authorities_check(config->http_ca_file, &why)) {
        fprintf(stderr, "panterad: %s: %s\n", config->http_ca_where, why.text);
        return false;
    }
    client_trust(config->http_ca_file);
    for (size_t i = 0; format_at(i); i++)
        distributions_load(format_at(i)->rules.distributions);
    return resources_apply(config);
}
