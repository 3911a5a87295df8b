/* SPDX-License-Identifier: Apache-2.0 */
/* What the pages of packages ask a format, beside format_contents.
 * Threads:   the worker's loop.
 * Ownership: texts belong to the arena or to the arguments. */
#ifndef PANTERA_FORMAT_VIEW_H
#define PANTERA_FORMAT_VIEW_H

#include <jansson.h>
#include <stdbool.h>

#include "pantera/base/err.h"

struct arena;
struct http_request;
struct registry;
struct repo;

/* True if `path` is a file or folder that versions consist of, such as the layers of images. Deleting it
 * would break versions that stay listed. */
bool format_path_is_part(struct registry *r, struct arena *a, const struct repo *repo, const char *path);
/* Finds out whether a stored version lists the file at `path` as its part, as the index of an image lists the
 * manifest of each platform. `whole` names that version for people, or is NULL. `done` runs once, possibly
 * inside the call, but not if the request ends first. */
typedef void format_whole_cb(struct http_request *req, enum err e, const char *whole);
void format_whole_of(struct http_request *req, const struct repo *repo, const char *path,
                     format_whole_cb *done);

bool format_has_images(const char *format);
/* Describes the stored images with the name `name`, newest first, as the schema Image in
 * api/schemas/packages.json says. With a `reference`, which is a tag or a digest, it describes only that
 * image, with its layers. `done` borrows the array. It runs once, but not if the request ends first, or has
 * failed for lack of memory. For a format without images it runs inside the call and gets NULL. */
typedef void format_images_cb(struct http_request *req, json_t *images, void *arg);
void format_images(struct http_request *req, const struct repo *repo, const char *name, const char *reference,
                   format_images_cb *done, void *arg);

#endif
