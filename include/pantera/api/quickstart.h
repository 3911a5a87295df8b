/* SPDX-License-Identifier: Apache-2.0 */
/* What the quick start offers as an upstream, so that a newcomer need not type an address. */
#ifndef PANTERA_API_QUICKSTART_H
#define PANTERA_API_QUICKSTART_H

#include <jansson.h>

/* Copies `registries`, which is {FORMAT: [URL]}. Call it once, before the workers start. */
void api_quickstart_suggest(const json_t *registries);

#endif
