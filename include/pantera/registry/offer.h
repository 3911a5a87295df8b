/* SPDX-License-Identifier: Apache-2.0 */
/* Tells lists and searches whether a repository offers a file that it or one of its members has stored. The
 * rules are those of downloads: the group's own names, and the member's policy.
 * Threads:   any, one at a time, with that thread's reader.
 * Ownership: the arena's. Answers are remembered, so use one for a single request. */
#ifndef PANTERA_OFFER_H
#define PANTERA_OFFER_H

#include "pantera/meta/artifacts/artifact.h"
#include "pantera/meta/artifacts/package.h"

struct group;
struct offers;
struct repo;
/* Of the repository with that name. It reads nothing before the first question. */
struct offers *offers_new(struct arena *a, const char *repo);
/* That repository, and its members. Anything but a group is its own only member. */
const struct repo *offers_repo(struct offers *o, struct meta_reader *r);
const struct group *offers_group(struct offers *o, struct meta_reader *r);

/* False: the member is a proxy and the file's package is ours, so the file must not be shown. */
bool offers_name(struct offers *o, struct meta_reader *r, int64_t member_id,
                 const struct artifact_label *file);
/* offers_name, and the policy allows the file's version. A refused version is shown, but is not "latest". */
bool offers_version(struct offers *o, struct meta_reader *r, int64_t member_id,
                    const struct artifact_label *file);
/* The reason of a block that refuses this tag or digest of an image, or NULL. The image need not be
 * stored. The text is valid until the next question. */
const char *offers_image_block(struct offers *o, struct meta_reader *r, int64_t member_id, const char *image,
                               const char *version);
struct block_tally {
    unsigned blocked, allowed;
};
/* Adds the newest versions of a stored package to `tally`, for which the cooldown does not count. Returns the
 * latest version that offers_version accepts, or "". */
const char *offers_package_check(struct offers *o, struct meta_reader *r, int64_t member_id,
                                 const struct package_row *package, struct block_tally *tally);
const char *block_tally_word(struct block_tally tally); /* "all", "some", or NULL if nothing is blocked */
bool offers_from_proxy(struct offers *o, struct meta_reader *r, int64_t member_id);

#endif
