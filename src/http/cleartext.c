/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers when credentials last arrived unencrypted (pantera/http/cleartext.h). */
#include "pantera/http/cleartext.h"

#include <stdatomic.h>
#include <time.h>

#include "conn.h"
#include "pantera/base/loopback.h"

static _Atomic int64_t last_seconds;

static bool has_crossed_network_unencrypted(struct http_request *req)
{
    /* The peer may be a proxy that is not among the trusted ones. */
    if (authority_is_loopback(req->peer))
        return !req->is_forwarded && forwarded_claims_cleartext(req);
    /* A client of "localhost" with another address uses a tunnel or a container's published port. */
    return !authority_is_loopback(req->host);
}

void cleartext_note(struct http_request *req)
{
    if (req->tls)
        return;
    int64_t now = time(NULL);
    if (cleartext_last_seconds() != now && has_crossed_network_unencrypted(req))
        atomic_store_explicit(&last_seconds, now, memory_order_relaxed);
}

int64_t cleartext_last_seconds(void)
{
    return atomic_load_explicit(&last_seconds, memory_order_relaxed);
}
