/* SPDX-License-Identifier: Apache-2.0 */
/* A *holder* has a JSON document that grants access to repositories by name: a role, a trust rule, a
 * component or a sign-in provider. These functions move one repository's grants out of such a document and
 * into it. */
#ifndef STORAGE_META_GRANT_HOLDER_H
#define STORAGE_META_GRANT_HOLDER_H

#include "pantera/meta/accounts/name_uses.h"

struct holder_kind {
    const char *name;       /* in the table dormant_grant, and as a kind of configuration object */
    const char *plural;     /* the key in lists of uses */
    const char *candidates; /* selects the name and document of each holder that may name the repository ?1 */
    const char *read;       /* selects the document of the holder ?1 */
    const char *write;      /* gives the holder ?1 the document ?2 */
    const char *object;     /* selects its name as a configuration object, if that is not ?1 */
    /* Removes the repository's grants, and appends them to `grants` in a form that lacks its name. */
    void (*take)(json_t *document, const char *repo, json_t *grants);
    /* Adds such grants to those that the document has. */
    void (*give)(struct arena *a, json_t *document, const char *repo, const json_t *grants);
};
extern const struct holder_kind holder_kinds[];               /* ends with an empty row */
const struct holder_kind *holder_kind_find(const char *name); /* or NULL */

struct holder {
    const char *name;
    json_t *document, *grants; /* The grants have been taken out of the document. */
};
/* The holders that name a repository. The arena owns the list, which ends with an empty item. */
struct holder *holders_find(struct meta_reader *r, struct arena *a, const struct holder_kind *kind,
                            const char *repo);

#endif
