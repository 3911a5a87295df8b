/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps tokens out of the log when a client sends one in the wrong place, such as instead of its id. */
#ifndef PANTERA_AUTH_TOKEN_MASK_H
#define PANTERA_AUTH_TOKEN_MASK_H

#include "pantera/base/arena.h"

/* A copy of `text` with three stars in place of everything that has the form of our tokens. */
const char *tokens_mask(struct arena *a, const char *text);

#endif
