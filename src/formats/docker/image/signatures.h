/* SPDX-License-Identifier: Apache-2.0 */
/* The rule of a repository with trusted_keys, which copies and pushes share. Threads: the worker's loop. */
#ifndef FORMATS_DOCKER_SIGNATURES_H
#define FORMATS_DOCKER_SIGNATURES_H

#include "pantera/packages/copy.h"
#include "pantera/registry/look.h"

/* copy_plan.admit. FORBIDDEN: the plan has an image that no trusted key of `to` has signed. */
void oci_signatures_check(struct copy_plan *plan, struct worker *w, const struct repo *from,
                          const struct repo *to, copy_admit_cb *done);
/* Reads the beginning of an attachment's layer (oci_doubtful_layers). A runtime may run the attachment as an
 * image if the result is FORBIDDEN (the layer is an archive) or NOT_FOUND (it can be uploaded later). */
void oci_layer_check(struct worker *w, const struct repo *repo, const char *path, stage_looked_cb *done,
                     void *arg);

#endif
