/* SPDX-License-Identifier: Apache-2.0 */
/* What providers last said about linked identities, and whether the comparison with the directory works.
 * State:   the argument `state` of sso.sign_in, {refused?, base?, names?}. A refused user lacks the role
 *          default/PROVIDER. `base` is the user-base of a directory's entry, and `names` are the folded names
 *          with which the person can sign in.
 * Ops:     provider.report {message?}: why the comparison keeps failing. Without `message` it works again.
 * Threads: the reader's. Results are the arena's. */
#ifndef PANTERA_META_LINK_STATE_H
#define PANTERA_META_LINK_STATE_H

#include "pantera/meta.h"

/* SQL: selects a row if a provider has refused `user`. */
#define LINK_REFUSING(user) "SELECT 1 FROM user_link l WHERE l.user = " user " AND l.state ->> 'refused'"

/* NULL: there is no such link. */
json_t *link_state_get(struct meta_reader *r, struct arena *a, const char *user, const char *provider);
bool link_refuses(struct meta_reader *r, const char *user);

struct comparison_failure {
    int64_t since_ms;
    const char *message;
};
/* False: the comparison works, or no directory is enabled. */
bool comparison_failure_get(struct meta_reader *r, struct arena *a, struct comparison_failure *ret);

#endif
