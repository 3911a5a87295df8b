/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves a proxy's tag to its newest allowed image (pantera/registry/targets.h). */
#ifndef FORMATS_DOCKER_REMOTE_TAG_H
#define FORMATS_DOCKER_REMOTE_TAG_H

#include "src/formats/docker/docker.h"

/* If no image is allowed and available, `digest` is the current one, whose pull then gives the reason. That
 * pull needs `moved_after_ms` for remote_tag_date. */
typedef void tag_resolved_cb(const char *digest, int64_t moved_after_ms, void *arg);
/* The publisher chooses an image's date. But under a tag, the image is no older than the last check at which
 * the tag had another one. An unknown date stays unknown. */
int64_t remote_tag_date(int64_t released_ms, int64_t moved_after_ms);
/* Chooses an image for the call's tag, which `owner` has just made current. Calls `done` once, possibly
 * inside the call, but not if the request ends first. False, without calling `done`: the tag has no former
 * images to choose from. */
bool remote_tag_resolve(struct oci_call *c, const struct repo *owner, tag_resolved_cb *done, void *arg);

#endif
