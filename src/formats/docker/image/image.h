/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the stored images of one name for people. load.c reads the files, and describe.c says
 * which files it needs and what they mean. */
#ifndef FORMATS_DOCKER_IMAGE_H
#define FORMATS_DOCKER_IMAGE_H

#include "pantera/format/view.h"
#include "src/formats/docker/docker.h"

struct image_files {
    struct arena arena;
    const char *name;
    bool detailed;   /* also layers, labels and commands */
    json_t *entries; /* [{digest, path, tags, pushed}]: the manifests, newest first */
    size_t opened;   /* so many entries are described; the others only have their tags */
    json_t *tagged;  /* by tag: the digest */
    /* By path: the parsed file; a string: its bytes, which are not parsed yet; null: it is not stored;
     * false: it is needed */
    json_t *files;
};

/* Returns a new array of images, or NULL if it has marked files as needed. Pure, for a pool thread. */
json_t *images_describe(struct image_files *f);
/* For format_clients.images. */
void oci_images(struct http_request *req, const struct repo *repo, const char *name, const char *reference,
                format_images_cb *done, void *arg);
/* For format_clients.whole_of. */
void oci_index_of(struct http_request *req, const struct repo *repo, const char *path, format_whole_cb *done);

#endif
