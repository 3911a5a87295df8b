/* SPDX-License-Identifier: Apache-2.0 */
/* Shows where a URL leads without its path and query, in which chats and some registries keep a token. */
#ifndef PANTERA_BASE_URL_MASK_H
#define PANTERA_BASE_URL_MASK_H

#include <stdbool.h>

#include "pantera/base/arena.h"

/* Replaces all after the host by three stars. Gives only the stars if `url` has a user, or is no URL. */
const char *url_mask(struct arena *a, const char *url);
/* True if url_mask has replaced the path of `url`. */
bool url_is_masked(struct arena *a, const char *url);
/* Replaces each word of `text` that repeats a part of the path or query of `url`, as error pages often do. */
const char *url_echoes_mask(struct arena *a, const char *text, const char *url);
/* Replaces the user name and password of each URL in `text` by stars. Every error message and every log
 * line passes through this function, because libraries and servers quote URLs in their messages. */
void url_credentials_mask(char *text);
bool url_has_credentials(const char *url); /* url_credentials_mask would change it */
/* Removes the user name and password, also if they have an '@' that a parser would reject, or if there is no
 * scheme. `ret_credentials` is optional, and gets "USER:PASSWORD" as written, or NULL. */
const char *url_without_credentials(struct arena *a, const char *url, const char **ret_credentials);

#endif
