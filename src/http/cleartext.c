/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers when credentials last arrived unencrypted (pantera/http/cleartext.h). */
#include "pantera/http/cleartext.h"

#include <stdatomic.h>
#include <time.h>

#include "pantera/base/loopback.h"
#include "pantera/http.h"

static _Atomic int64_t last_seconds;

/* A client of "localhost" with another address uses a tunnel or a container's published port. */
static bool is_local(const struct http_request *req)
{
    return authority_is_loopback(req->host) || authority_is_loopback(req->peer);
}

/* A password in the body of a sign-in is followed by requests with the session's token. */
void cleartext_note(const struct http_request *req)
{
    if (req->tls || !http_header(req, "authorization"))
        return;
    int64_t now = time(NULL);
    if (cleartext_last_seconds() != now && !is_local(req))
        atomic_store_explicit(&last_seconds, now, memory_order_relaxed);
}

int64_t cleartext_last_seconds(void)
{
    return atomic_load_explicit(&last_seconds, memory_order_relaxed);
}
