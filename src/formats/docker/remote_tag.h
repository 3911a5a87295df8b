/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves a proxy's tag to its newest allowed image (pantera/registry/targets.h). */
#ifndef FORMATS_DOCKER_REMOTE_TAG_H
#define FORMATS_DOCKER_REMOTE_TAG_H

#include "src/formats/docker/docker.h"

/* If no image is allowed and available, `digest` is the current one, whose pull then gives the reason. */
typedef void tag_resolved_cb(const char *digest, void *arg);
/* Chooses an image for the call's tag, which `owner` has just made current. Calls `done` once, possibly
 * inside the call, but not if the request ends first. False, without calling `done`: the tag has no former
 * images to choose from. */
bool remote_tag_resolve(struct oci_call *c, const struct repo *owner, tag_resolved_cb *done, void *arg);

#endif
