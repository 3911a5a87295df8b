/* SPDX-License-Identifier: Apache-2.0 */
/* What Pantera knows about particular clients. Some protocols are ambiguous, and some clients have bugs, so a
 * few responses depend on the User-Agent. Code asks for a habit; only the table in src/http/agent.c names
 * clients. Anyone can send any User-Agent, so a habit must never grant access.
 * Threads: any. */
#ifndef PANTERA_HTTP_AGENT_H
#define PANTERA_HTTP_AGENT_H

#include "pantera/http.h"

enum agent_habit {
    /* --- downloads --- */
    /* After a redirect to the bucket, it would save the file under the object's random name. */
    AGENT_IS_BROWSER = 1 << 0,
    /* If it asks for a range and gets the whole file, it drops the part that it has. */
    AGENT_RESTARTS_DOWNLOADS = 1 << 1,
    /* If it asks for a range and gets the whole file, it skips as many bytes as it has. */
    AGENT_SKIPS_RECEIVED_BYTES = 1 << 2,
    /* It reads versions from a folder's listing, and takes only HTML without saying so. */
    AGENT_READS_HTML_LISTINGS = 1 << 3,

    /* --- uploads --- */
    /* It ends the upload of a version with the package's metadata file. */
    AGENT_UPLOADS_METADATA_LAST = 1 << 4,
    /* It uploads the description of a source package before the files that the description lists. */
    AGENT_UPLOADS_DESCRIPTION_FIRST = 1 << 5,

    /* --- container images --- */
    /* Before a push, it asks with HEAD whether a manifest's digest exists, and gives up on an error. */
    AGENT_PROBES_DIGESTS = 1 << 6,
    /* It does the same for tags. Only the scope of a token tells this request from a pull. */
    AGENT_PROBES_TAGS = 1 << 7,
    /* It uses a token for pushing to look for the image that it signs, which may be upstream's. */
    AGENT_READS_WITH_PUSH_TOKEN = 1 << 8,
    /* It refuses a token service at a private IP address, even the registry's own. */
    AGENT_REFUSES_PRIVATE_REALM = 1 << 9,
    /* It answers every Bearer challenge with the token that it already has. */
    AGENT_KEEPS_EXPIRED_TOKEN = 1 << 10,
    /* Without a token for pushing, its HEAD of a manifest is a pull. If it has the image, no GET follows. */
    AGENT_PULLS_WITH_HEAD = 1 << 11,

    /* --- models and datasets --- */
    /* It reads the cause of an error from the hub's response headers. */
    AGENT_READS_HUB_ERRORS = 1 << 12,
    /* It uses LFS only if an environment variable tells it to. */
    AGENT_AVOIDS_LFS = 1 << 13,
    /* It deletes its shards before the commit, because it assumes that LFS has taken them. */
    AGENT_RELIES_ON_LFS = 1 << 14,

    /* --- folders --- */
    /* It copies a folder by the links on one HTML page, without asking for HTML. Unless a path redirects to
     * one with a slash at its end, it takes the path for a file. */
    AGENT_COPIES_FOLDERS = 1 << 15,

    /* --- conda channels --- */
    /* It keeps a list of shards for a day, whatever its Cache-Control says, and would miss a new block. */
    AGENT_KEEPS_SHARD_LIST = 1 << 16,
};

/* True if one of the products in the request's User-Agent has this habit. */
bool agent_has(const struct http_request *req, enum agent_habit habit);

#endif
