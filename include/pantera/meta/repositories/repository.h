/* SPDX-License-Identifier: Apache-2.0 */
/* Rows of repositories.
 * Ops: repo.put {name, type, storage, config, by, expect: "create"|"update"|"any", project?} → {id,
 *        created, more, after}: more: the caller must propose cooldown.review for the other blocks.
 *        project: meta/accounts/project.h. based_on?: CONFLICT unless this is the text of the
 * stored configuration.
 *      repo.quickstart {name, puts: [arguments of repo.put]} → {created: [names]}: creates those that are
 *        missing. CONFLICT: one exists with another type, or without the members or remotes.
 *      repo.delete {name, by, if_empty?: bool}: CONFLICT; repo.move {name, new_name, by}; repo.sweep {}
 *        → {swept, more}.
 * The user `by` needs the right to read the repository, and also every direct and indirect member
 * of a group (meta_set_hidden). Without `by` the server itself acts, and nothing is checked.
 * Ids: never used again. */
#ifndef PANTERA_META_REPOSITORY_H
#define PANTERA_META_REPOSITORY_H

#include "pantera/base/arena.h"
#include "pantera/meta.h"

struct repository_row {
    int64_t id;
    const char *name, *type;
    const char *storage; /* alias; NULL for groups */
    const char *store;   /* the alias's store: "alias" or "id/alias"; NULL: no such alias */
    const char *config;  /* JSON {"repo": {...}}, secrets sealed with repository_aad */
    int64_t created_ms, updated_ms;
};

const char *repository_aad(struct arena *a, int64_t id);
/* repo_name_check, and the clients of this type must be able to ask for the name. */
enum err repo_name_check_for(const char *type, const char *name, struct why *why);
/* NOT_FOUND. */
enum err repository_get(struct meta_reader *r, struct arena *a, const char *name, struct repository_row *ret);
/* row->config, plus the keys that an unfinished upgrade will add to it. */
const char *repository_config_in_effect(struct meta_reader *r, struct arena *a,
                                        const struct repository_row *row);
const char *repository_name_of(struct meta_reader *r, struct arena *a, int64_t id); /* or NULL */
/* Lists repositories whose type and name contain these substrings, by name. NULL: any; ASCII
 * case is ignored. Strings are valid until `each` returns. */
void repository_each(struct meta_reader *r, const char *type, const char *q,
                     void (*each)(const char *name, const char *type, void *arg), void *arg);

#endif
