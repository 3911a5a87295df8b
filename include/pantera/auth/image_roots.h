/* SPDX-License-Identifier: Apache-2.0 */
/* The repository of images that a port, a host name or a mirror stands for. The docker format needs it, and
 * before that the guard, to choose a trust rule. Threads: the worker's loop. */
#ifndef PANTERA_AUTH_IMAGE_ROOTS_H
#define PANTERA_AUTH_IMAGE_ROOTS_H

#include "pantera/http.h"

struct oci_root {
    const char *repo;  /* NULL: the first segment of a name is its repository */
    const char *query; /* brings a request for a token back to this root: "?port=5000", or "" */
};
struct oci_root oci_root_of(struct http_request *req);
struct oci_root oci_root_of_token(struct http_request *req);
/* "<repo>/<image>" for a name as the client writes it. */
const char *oci_full_name(struct arena *a, struct oci_root root, const char *name);

#endif
