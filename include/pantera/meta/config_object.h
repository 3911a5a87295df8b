/* SPDX-License-Identifier: Apache-2.0 */
/* The objects of the configuration (repositories, roles, webhooks, ...) as one kind of thing: each has a tag
 * of its content, and may have a mark that names the file from which it comes.
 *
 * Every operation takes the argument `_object`, which says what it changes:
 *     kind, name   without a name, the object is the one with the `id` of the operation's result
 *     if_match     the header If-Match. PRECONDITION unless it has the object's tag
 *     source       marks the object
 *     hands_over   a new source counts as the maker if the old one did, and so may prune the object
 *     dry_run      the operation is rolled back
 *     assumed      {kind: {name: type}}: objects that exist during a dry run
 * The result then has `_object`: {change: create, update, delete or none; tag}. An operation that leaves its
 * object as it was is rolled back too, unless its result has `resumed` (a paused webhook goes on). `replaced`
 * in the result says that the object with this `id` existed before.
 *
 * object.mark {kind, name, source, made?}: with `made`, the source counts as the maker. NOT_FOUND.
 * object.unmark {kind, name}: removes a mark. NOT_FOUND. */
#ifndef PANTERA_META_CONFIG_OBJECT_H
#define PANTERA_META_CONFIG_OBJECT_H

#include <jansson.h>

#include "pantera/meta.h"

struct config_object {
    const char *kind, *name;
    const char *tag;    /* an entity tag with its quotes; NULL if the object does not exist */
    const char *source; /* of its mark, or NULL */
    bool was_made;      /* a request with a source has created it */
    int64_t created_ms;
};

struct config_object config_object_get(struct meta_reader *r, struct arena *a, const char *kind,
                                       const char *name);
/* The `source` of config_object_get, without the cost of a tag for the usual object that has none. */
const char *config_object_source(struct meta_reader *r, struct arena *a, const char *kind, const char *name);
/* PRECONDITION unless `if_match` is NULL or fits the object. */
enum err config_object_matches(const struct config_object *object, const char *if_match, struct why *why);
/* All marked objects as a new list of {kind, name, source, made}. */
json_t *config_objects_marked(struct meta_reader *r, struct arena *a);

#endif
