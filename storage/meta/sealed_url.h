/* SPDX-License-Identifier: Apache-2.0 */
/* Chats and some registries keep a token in the path or query of a URL. So the URLs of remotes, presets and
 * webhooks, and the origins of cached files, are stored as their mask followed by the sealed URL:
 *
 *     url_mask(URL) + "#s1.KEY.DATA"
 *
 * Queries can still see the host. Reads open the URL, so only storage/meta knows this form. A URL that no key
 * opens is read as its mask. Statements can call url_seal, url_unseal, config_seal and config_unseal; the
 * last two take JSON, and change each member "url", and each URL with a token in a list "sources" of advisory
 * feeds. The sealing functions and url_tokens_hide are only for rewrites.
 * To tell whether two stored URLs are the same, compare what url_comparable returns for them. */
#ifndef STORAGE_META_SEALED_URL_H
#define STORAGE_META_SEALED_URL_H

#include <jansson.h>

#include "pantera/base/arena.h"
#include "pantera/base/digest.h"

struct connection;
struct txn;

/* True if the URL has more than a host, and the upgrade that brought sealed URLs has been finalized. */
bool url_needs_seal(struct txn *t, const char *url);
/* Seals any text. NULL stays NULL. The transaction's arena owns the results of these two. */
const char *url_seal(struct txn *t, const char *text);
/* Returns what to store for `url`. That is `stored`, which may be NULL, if it has the same URL. */
const char *url_for_storing(struct txn *t, const char *url, const char *stored);
/* The same for each member "url" in `config`. `stored` is the previous configuration, or NULL. */
void config_urls_seal(struct txn *t, json_t *config, const json_t *stored);
void config_urls_unseal(json_t *config);
/* For the audit log: leaves masks, each with a keyed digest that shows whether the URL has changed. */
void config_urls_redact(struct txn *t, json_t *config);

/* For key rotation. These change only what is sealed and can be opened. */
const char *url_reseal(struct txn *t, const char *stored);
void config_urls_reseal(struct txn *t, json_t *config);

void url_functions_register(struct connection *c);

#endif
