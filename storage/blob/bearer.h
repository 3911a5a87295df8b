/* SPDX-License-Identifier: Apache-2.0 */
/* The workload identities of Azure and Google, which exchange a pod's identity for a bearer token.
 * credentials.c reads the file, sends the request and renews the token. */
#ifndef BLOB_BEARER_H
#define BLOB_BEARER_H

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

struct bearer_request {
    const char *method, *url, *header, *body;
    bool is_local; /* an agent of this machine answers, so no proxy may be used */
};

struct bearer_source {
    const char *name;          /* for messages */
    const char *file_variable; /* names the file with the pod's own token; or NULL */
    /* `pod_token`: the first line of that file, or NULL. STORE_DOWN: the pod is not set up for it. */
    enum err (*request)(struct arena *a, const char *pod_token, struct bearer_request *ret, struct why *why);
    const char *const *domains; /* of the service's endpoints, each with its leading dot; ends with NULL */
};
extern const struct bearer_source azure_identity, google_identity;

/* Anyone who has a token can use it, so the endpoint must be the provider's, with TLS, or this machine. */
enum err bearer_endpoint_check(const struct bearer_source *source, const char *endpoint, struct why *why);

#endif
