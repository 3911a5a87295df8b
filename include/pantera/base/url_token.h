/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the tokens that some registries keep in the path of a URL, and replaces them by aliases.
 *
 *     https://dl.example/Zk3vQ9xT2mLp7RwB/acme  →  https://dl.example/xxx-5d41402abc4b/acme
 *
 * A token is a path segment that looks random. Its alias has the same length, and is valid for one host only.
 * So a link that somebody makes up cannot send the token to another server.
 *
 * Where nobody needs the path, as in logs, use url_mask.h, which hides all of it. Threads: any. */
#ifndef PANTERA_BASE_URL_TOKEN_H
#define PANTERA_BASE_URL_TOKEN_H

#include <stddef.h>

#include "pantera/base/arena.h"

enum { LINK_BYTES_MAX = 4096 }; /* In a text, the start of a link is searched no further back. */

bool url_has_token(const char *url);
/* Replaces the tokens of `remote_url` in `url`. Returns `url` itself if the remote has no token. */
const char *url_tokens_hide(struct arena *a, const char *url, const char *remote_url);
/* Links are absolute. Any other `url` is left alone, because a client may have chosen it. */
const char *url_tokens_restore(struct arena *a, const char *url, const char *remote_url);

/* Hides the tokens of `remote_url` in the links of a JSON, HTML, XML or YAML text from `base_url`. */
void links_tokens_hide(char *text, size_t size, const char *remote_url, const char *base_url);
/* Returns where the last word of `text` begins, because that word may be an unfinished link. */
size_t links_last_word(const char *text, size_t size);

#endif
