/* SPDX-License-Identifier: Apache-2.0 */
/* An index is *exposed* if it has crossed a public network without TLS, where anyone could have changed it.
 * What:    Pantera signs what an exposed index says only if a key has verified it, or if its proxy has
 *          `trust_http`. Only the fetch sees the connection, so it marks the copy's URL with a fragment. The
 *          mark then goes wherever the copy goes: into its row, to other nodes, and into backups.
 * Threads: any; pure. */
#ifndef PANTERA_REGISTRY_EXPOSURE_H
#define PANTERA_REGISTRY_EXPOSURE_H

#include "pantera/registry/document.h"

const char *exposure_mark(struct arena *a, const char *url);
bool exposure_is_marked(const char *url); /* It may be NULL. */
const char *exposure_unmark(struct arena *a, const char *url);

/* Returns UPSTREAM, with the commands that fix the proxy. `takes_key`: its format can verify a signature. */
enum err exposure_reject(const struct document_source *s, bool takes_key, struct why *why);

#endif
