/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/worker/address.h: the addresses at which clients reach this server (ADR 0033).
 * Every URL that a response contains begins with a result of public_address. No other code builds one from
 * the Host header, the ports, meta.base_url or meta.console_url.
 *
 *     arena_printf(a, "%s/v2/token", public_address(req, PUBLIC_REPOSITORIES).url) */
#ifndef PANTERA_WORKER_ADDRESS_H
#define PANTERA_WORKER_ADDRESS_H

#include "pantera/http.h"

enum public_service {
    PUBLIC_REPOSITORIES, /* what comes before "/REPOSITORY" */
    PUBLIC_MANAGEMENT,   /* what comes before "/api/v1" and "/console" */
    PUBLIC_THIS_PORT,    /* what this request's client has put before req->target */
};

enum address_source {
    ADDRESS_CONFIGURED, /* meta.base_url or meta.console_url */
    ADDRESS_OBSERVED,   /* the request or a trusted proxy shows it */
    ADDRESS_GUESSED,    /* it has the number of our other port, although this request came to a mapped port */
};

struct public_address {
    const char *url;  /* "https://host:8443/sub/path", without a slash at the end */
    const char *host; /* "host:8443" */
    const char *path; /* "/sub/path", or "" */
    enum address_source source;
};

/* The texts are in the request's arena. */
struct public_address public_address(struct http_request *req, enum public_service service);

#endif
