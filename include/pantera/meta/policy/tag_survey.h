/* SPDX-License-Identifier: Apache-2.0 */
/* A blocked tag stands for the images that its block covers (block_part.h), but the bad one can be another.
 * A *survey* finds what the tag leaves out, so that no command is silent about it.
 * It reads all repositories. Digests are written as "sha256:HEX". Threads: the reader's. */
#ifndef PANTERA_META_POLICY_TAG_SURVEY_H
#define PANTERA_META_POLICY_TAG_SURVEY_H

#include "pantera/meta/policy/block.h"

struct tag_survey {
    const char *title;     /* NAME:TAG */
    json_t *others;        /* The tag's other images: digest → when it last named them. INT64_MAX: now. */
    json_t *rolled_back;   /* those that it left to return to a blocked image, before it was blocked */
    json_t *own_platforms; /* of the images that it stands for: digest → the digest of its index */
    json_t *shared_platforms; /* their other platforms: digest → true if the index has no own platform */
};

/* `tag` is a block with one tag as its versions. The keys of `images` are what the tag stands for. */
struct tag_survey tag_survey(struct meta_reader *r, struct arena *a, const struct block *tag, json_t *images);
/* Lists the newest of such images for a message. It leaves out the keys of `known`, and the images that the
 * tag left before `since_ms`. NULL: none is left. */
const char *former_images_text(struct arena *a, json_t *images, const json_t *known, int64_t since_ms);
/* Lists the shared platforms in the same way. *ret_is_index_only: some are all that their index has. */
const char *shared_platforms_text(struct arena *a, const struct tag_survey *s, const json_t *known,
                                  bool *ret_is_index_only);

#endif
