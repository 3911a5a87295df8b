/* SPDX-License-Identifier: Apache-2.0 */
/* Announces the suspension of API tokens whose owners have not signed in with their provider. */
#include "src/cli/status/status.h"

enum { NAMES_SHOWN = 10 };

/* The list begins with the latest deadline. A token that was never used is no reason for a warning. */
void tokens_evaluate(struct status_run *run)
{
    struct arena *a = &run->cli->arena;
    const json_t *items = json_object_get(status_get(run, "/token-suspensions"), "items"), *item;
    json_t *users = json_in(a, json_object());
    enum status_state state = STATUS_OK;
    const char *earliest = NULL;
    size_t i;

    json_array_foreach (items, i, item) {
        if (json_flag_at(item, "suspended"))
            continue;
        json_object_set_new(users, json_get_text(item, "user"), json_true());
        earliest = json_get_text(item, "suspends_at");
        if (json_string_at(item, "last_used_at"))
            state = STATUS_WARNING;
    }
    if (earliest)
        status_note(run, state,
                    "The tokens of %s will be suspended, from %s on, unless they sign in; see `pantera token "
                    "suspensions`",
                    json_keys_text(a, users, NAMES_SHOWN), earliest);
    if (json_array_size(items) > json_object_size(users))
        status_note(run, STATUS_OK, "Some users' tokens are suspended; see `pantera token suspensions`");
}
