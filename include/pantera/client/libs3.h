/* SPDX-License-Identifier: Apache-2.0 */
/* Sends a request to S3 through Debian's libs3 (docs/adr/0001). Not every build has that library.
 * What:    as client_submit, with the same callbacks, client_header, client_resume and client_cancel. But
 *          libs3 blocks, so a thread of WORK_LIBS3 collects the whole response before the callbacks run.
 * Not:     signing. The request's headers replace libs3's own, because it knows only Signature V2.
 * Threads: the client's loop. */
#ifndef PANTERA_CLIENT_LIBS3_H
#define PANTERA_CLIENT_LIBS3_H

#include "pantera/client.h"

/* Replaces the request's `url`. Strings are borrowed until on_done begins. */
struct libs3_target {
    const char *host; /* with its port, and without the bucket */
    const char *bucket;
    bool is_secure, is_path_style;
    const char *key;                         /* NULL: list the bucket */
    const char *prefix, *marker, *delimiter; /* of a list; each may be NULL */
    unsigned max_keys;
    int body_fd;         /* has the `body_size` bytes of a PUT, if the request's `body` is NULL */
    size_t response_max; /* A longer response fails. */
};

bool libs3_is_built_in(void);
/* How many bytes a download should ask for at once. It is less while many responses wait in memory. */
size_t libs3_range_bytes(void);
/* Takes GET, HEAD, PUT and DELETE. */
MUST_USE enum err libs3_submit(struct client *c, struct client_request *r, const struct libs3_target *target,
                               struct why *why);

#endif
