/* SPDX-License-Identifier: Apache-2.0 */
/* An upstream's response, as a format's `rules.validate` sees it before a proxy commits it.
 * What:    an index is validated in the sandbox. A file is sent to clients while it arrives, so the function
 *          first gets its beginning on the loop, where it must not parse. If it returns AGAIN there, it gets
 *          the whole file in the sandbox. formats/common/validate.h has the usual checks.
 * Results: UPSTREAM     the response is invalid, so the remote has failed. `why` has the reason.
 *          NOT_FOUND    the response is upstream's way of saying that the path does not exist.
 *          UNAVAILABLE  the file is doubtful: clients get it, but the proxy keeps it only for a minute.
 *          After OK or any other error, such as a spent budget, the response is committed. */
#ifndef PANTERA_RESPONSE_H
#define PANTERA_RESPONSE_H

#include "pantera/registry/document.h"

/* What the index of a package says about malware. */
enum quarantine { QUARANTINE_UNTOLD, QUARANTINE_OFF, QUARANTINE_ON, QUARANTINE_STATES };

struct response {
    const char *path, *package;  /* as in struct document; `package` is NULL for a file */
    struct document_source body; /* a file has no `kind`; its size is 0 while the length is unknown */
    /* In the sandbox, this is the whole body followed by a NUL, except that files and `streamed` kinds have
     * only their first 4 MiB here. On the loop it is the whole body or at least 1 KiB, without a NUL. */
    const char *text;
    size_t text_size;
    struct arena *arena;   /* NULL on the loop */
    const char *copy_type; /* the content type of the proxy's copy; NULL: it has no copy */
    bool copy_has_bytes, was_absent, has_next_remote;
    /* For label.h: what a file must be. NULL: its label is not compared. */
    const char *wanted_package, *wanted_version;
    bool has_checksum; /* Upstream's own checksum will show any damage, so only the label matters. */
    enum quarantine *ret_quarantine; /* For an index, `validate` can set it. */
};

#endif
