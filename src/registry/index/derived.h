/* SPDX-License-Identifier: Apache-2.0 */
/* A derived source is an input of a document that is itself computed from a stored index (document.composed).
 * Its reader gets the cached result of `compose` instead of the stored bytes. */
#ifndef REGISTRY_DERIVED_H
#define REGISTRY_DERIVED_H

#include "src/registry/index/source.h"

/* Puts the result into s->pub, or sets s->err. `done` runs once, maybe inside the call. */
void derived_read(struct source *s, source_cb *done, void *arg);
void derived_free(struct source *s);

#endif
