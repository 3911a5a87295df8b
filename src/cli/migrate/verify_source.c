/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the old server's repositories and accounts again, and names what has changed since the plan. It
 * compares with `as_read`, so the operator's edits of the plan are no changes.
 *
 * A *subject* is a key of `as_read`, such as "repository libs" or "user ada". `then` has the subjects as the
 * plan recorded them, and `now` as a fresh plan does. */
#include <string.h>

#include "src/cli/migrate/migrate.h"

/* Servers list roles and privileges in any order. Only the order of members has a meaning. */
static bool values_equal(const char *key, const json_t *then, const json_t *now)
{
    const json_t *item;
    size_t i;

    if (!json_is_string(json_array_get(now, 0)) || strcmp(key, "members") == 0)
        return json_equal(then, now);
    json_array_foreach (now, i, item)
        if (!texts_have(then, json_string_value(item)))
            return false;
    return json_array_size(then) == json_array_size(now);
}

/* The line has the new values, so that accepting it does not accept the next change. */
static void subject_verify(struct migration *m, const char *subject, json_t *then, json_t *now)
{
    struct arena *a = &m->cli->arena;
    json_t *changed = json_in(a, json_object()), *value;
    const char *key;

    json_object_foreach (now, key, value)
        if (!values_equal(key, json_object_get(then, key), value))
            json_object_set(changed, key, value);
    json_object_foreach (then, key, value)
        if (!json_object_get(now, key))
            json_object_set_new(changed, key, json_null());
    if (json_object_size(changed))
        verify_differs(m, "%s: changed on the old server since the plan: %s", subject,
                       json_text(a, json_incref(changed)));
}

static bool subject_is_chosen(const struct migration *m, const char *subject)
{
    const char *space = strrchr(subject, ' ');
    const json_t *entry = space && strstr(subject, "repository ") ? plan_entry(m, space + 1) : NULL;

    return !cli_option(m->cli, "repo") || (entry && entry_chosen(m, json_get_text(entry, "name")));
}

/* A plan without `as_read` tells the names of repositories, and the accounts as they were or were edited. */
static json_t *as_planned(struct migration *m, json_t *now)
{
    static const char *const lists[] = { "users", "service_accounts" };
    struct arena *a = &m->cli->arena;
    json_t *then = json_in(a, json_object()), *planned = json_in(a, json_object()), *value;
    const char *name;
    size_t i;

    json_object_foreach (now, name, value)
        if (!patterns_match("repository?* user[[:space:]]*", name, 0) ||
            (strncmp(name, "repository ", 11) == 0 && plan_entry(m, name + 11)))
            json_object_set(then, name, value);
    json_array_foreach (json_object_get(m->plan, "not_carried"), i, value)
        json_object_set(then, json_get_text(value, "what"),
                        json_object_get(now, json_get_text(value, "what")));
    for (size_t n = 0; n < sizeof lists / sizeof *lists; n++)
        json_array_foreach (json_object_get(m->plan, lists[n]), i, value)
            json_object_set(planned, arena_printf(a, "user %s", json_get_text(value, "name")), value);
    json_object_foreach (json_object_get(m->plan, "roles"), name, value)
        json_object_set(planned, arena_printf(a, "role %s", name), value);
    json_object_foreach (planned, name, value)
        if (json_object_get(now, name))
            json_object_set(then, name, value);
    verify_skips(m, "source repository settings that are not recorded in the plan",
                 json_array_size(json_object_get(m->plan, "repositories")));
    return then;
}

/* A new plan no longer has the users who have left, so look for them here. */
static void leavers_verify(struct migration *m, const json_t *then, const json_t *now)
{
    struct arena *a = &m->cli->arena;
    int code = CLI_OK;
    json_t *users = json_in(a, cli_pages(m->cli, "/users", &code)), *user;
    size_t i;

    m->failed += code != CLI_OK;
    json_array_foreach (users, i, user) {
        const char *subject = arena_printf(a, "user %s", json_get_text(user, "name"));
        if (!account_is_moved(m, user) || !json_flag_at(user, "enabled") || json_object_get(now, subject) ||
            json_object_get(then, subject))
            continue;
        if (strcmp(json_get_text(user, "type"), "plain") == 0)
            verify_differs(m, "%s: has roles of the old server, but exists only here", subject);
        else
            verify_skips(m, "users who sign in through an identity provider", 1);
    }
}

void source_verify(struct migration *m)
{
    struct migration fresh = {
        .cli = m->cli, .server = m->server, .url = m->url, .authorization = m->authorization, .rereads = true
    };
    const char *subject;
    json_t *value;

    if (!plan_translate(&fresh, json_deep_copy(json_object_get(m->plan, "source")))) {
        m->failed++;
        return;
    }
    json_t *now = json_object_get(fresh.plan, "as_read"), *then = json_object_get(m->plan, "as_read");
    if (!then)
        then = as_planned(m, now);
    json_object_foreach (now, subject, value) {
        if (!subject_is_chosen(m, subject))
            continue;
        if (json_object_get(then, subject))
            subject_verify(m, subject, json_object_get(then, subject), value);
        else
            verify_differs(m, "%s: new on the old server since the plan", subject);
        if (strncmp(subject, "repository ", 11) == 0 && !plan_entry(m, subject + 11))
            verify_skips(m, "repositories excluded from the plan", 1);
    }
    json_object_foreach (then, subject, value)
        if (!json_object_get(now, subject) && subject_is_chosen(m, subject))
            verify_differs(m, "%s: gone from the old server since the plan", subject);
    if (cli_option(m->cli, "repo"))
        return;
    size_t users = 0, planned = json_array_size(json_object_get(m->plan, "users")) +
                                json_array_size(json_object_get(m->plan, "service_accounts"));
    json_object_foreach (now, subject, value)
        users += strncmp(subject, "user ", 5) == 0;
    verify_skips(m, "accounts excluded from the plan", users > planned ? users - planned : 0);
    leavers_verify(m, then, now);
}
