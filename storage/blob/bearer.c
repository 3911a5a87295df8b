/* SPDX-License-Identifier: Apache-2.0 */
/* The requests with which a pod gets a token from Microsoft Entra ID or from GKE's metadata server. */
#include "bearer.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/address.h"
#include "pantera/base/text.h"
#include "pantera/client.h"

static const char *variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);

    return value && *value ? value : otherwise;
}

/* AKS sets the variables and mounts the file if the pod has the label. */
static enum err azure_request(struct arena *a, const char *pod_token, struct bearer_request *ret,
                              struct why *why)
{
    const char *client = variable("AZURE_CLIENT_ID", NULL), *tenant = variable("AZURE_TENANT_ID", NULL);
    const char *authority = variable("AZURE_AUTHORITY_HOST", "https://login.microsoftonline.com/");

    if (!client || !tenant || !pod_token)
        return fail(
            why, ERR_STORE_DOWN,
            "this process lacks AZURE_CLIENT_ID, AZURE_TENANT_ID or a readable AZURE_FEDERATED_TOKEN_FILE; "
            "give the pod the label azure.workload.identity/use, or use a shared key");
    *ret = (struct bearer_request){
        .method = "POST",
        .url = arena_printf(a, "%s%s%s/oauth2/v2.0/token", authority,
                            text_has_suffix(authority, "/") ? "" : "/", percent_encode(a, tenant, false)),
        .header = "Content-Type: application/x-www-form-urlencoded",
        .body = arena_printf(
            a,
            "grant_type=client_credentials&client_id=%s&scope=%s&client_assertion_type=%s&client_assertion=%"
            "s",
            percent_encode(a, client, false), percent_encode(a, "https://storage.azure.com/.default", false),
            percent_encode(a, "urn:ietf:params:oauth:client-assertion-type:jwt-bearer", false),
            percent_encode(a, pod_token, false)),
    };
    return OK;
}

static enum err google_request(struct arena *a, const char *pod_token, struct bearer_request *ret,
                               struct why *why)
{
    *ret = (struct bearer_request){
        .method = "GET",
        .url = arena_printf(a, "http://%s/computeMetadata/v1/instance/service-accounts/default/token",
                            variable("GCE_METADATA_HOST", "metadata.google.internal")),
        .header = "Metadata-Flavor: Google",
        .is_local = true,
    };
    return OK;
}

const struct bearer_source azure_identity = {
    .name = "Azure workload identity",
    .file_variable = "AZURE_FEDERATED_TOKEN_FILE",
    .request = azure_request,
    .domains = (const char *const[]){ ".blob.core.windows.net", ".blob.storage.azure.net",
                                      ".blob.core.usgovcloudapi.net", ".blob.core.chinacloudapi.cn", NULL },
};

const struct bearer_source google_identity = {
    .name = "Google workload identity",
    .request = google_request,
    .domains = (const char *const[]){ ".googleapis.com", NULL },
};

static bool is_this_machine(const char *host)
{
    struct address address;
    const char *kind = address_parse(host, &address) ? address_special(&address) : NULL;

    return strcmp(host, "localhost") == 0 || (kind && strcmp(kind, "loopback") == 0);
}

enum err bearer_endpoint_check(const struct bearer_source *source, const char *endpoint, struct why *why)
{
    struct client_url url;
    struct arena a;

    arena_init(&a);
    bool is_url = client_url(&a, NULL, endpoint, &url, NULL) == OK;
    bool is_allowed = is_url && is_this_machine(url.host);
    for (const char *const *domain = source->domains; is_url && url.secure && *domain; domain++)
        is_allowed = is_allowed || text_has_suffix(url.host, *domain);
    arena_release(&a);
    return is_allowed ? OK
                      : fail_input(why, "endpoint",
                                   "storage: endpoint: a workload identity token can only be sent to "
                                   "https://*%s or to this machine",
                                   source->domains[0]);
}
