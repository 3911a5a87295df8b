/* SPDX-License-Identifier: Apache-2.0 */
/* Translates the names in a token's scope into today's names (pantera/meta/accounts/token_limit.h). */
#include "pantera/meta/accounts/token_limit.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/repositories/repository.h"
#include "storage/meta/sql.h"

#define PIN " names:"

const char *scope_pin(struct meta_reader *r, struct arena *a, const char *scope)
{
    bool needs_pin = scope && strchr(scope, ':') && !strstr(scope, PIN);
    long long latest = needs_pin ? sql_number(r, "SELECT max(seq) FROM former_name") : 0;

    return latest ? arena_printf(a, "%s" PIN "%lld:*", scope, latest) : scope;
}

const char *token_pinned_scope(struct meta_reader *r, struct arena *a, const char *user, const char *id)
{
    const char *scope = sql_text(r, a, "SELECT scope FROM token WHERE user = ? AND id = ?", user, id);
    bool predates_rows = scope && !strstr(scope, PIN) && sql_exists(r, "SELECT 1 FROM former_name");

    return predates_rows ? arena_printf(a, "%s" PIN "0:*", scope) : scope;
}

/* Reads the entries TYPE:NAME:ACTIONS of a pinned scope. */
struct scope_reader {
    struct meta_reader *reader;
    struct arena *arena;
    char *unread;
    int64_t pin;
};

struct scope_entry {
    const char *type;       /* with its colon */
    const char *name, *end; /* `end` has the actions, and before them the image if there is one */
    int64_t moved_id;       /* the repository that has given up the name since the pin, or 0 */
};

static struct scope_reader scope_open(struct meta_reader *r, struct arena *a, const char *pinned)
{
    struct scope_reader scope = { .reader = r, .arena = a, .unread = arena_strdup(a, pinned) };
    char *pin = strstr(scope.unread, PIN);

    if (pin) {
        scope.pin = strtoll(pin + strlen(PIN), NULL, 10);
        *pin = '\0';
    }
    return scope;
}

static bool scope_next(struct scope_reader *scope, struct scope_entry *ret)
{
    const char *entry = strsep(&scope->unread, " ");

    if (!entry)
        return false;
    const char *name = strchrnul(entry, ':');
    name += *name == ':';
    size_t length = strcspn(name, "/:");
    *ret = (struct scope_entry){ .type = arena_strndup(scope->arena, entry, (size_t)(name - entry)),
                                 .name = arena_strndup(scope->arena, name, length),
                                 .end = name + length };
    if (strcmp(ret->type, "registry:") != 0) /* "registry:catalog:*" names no repository */
        ret->moved_id = sql_number(
            scope->reader, "SELECT repo_id FROM former_name WHERE name = ? AND seq > ? ORDER BY seq LIMIT 1",
            ret->name, scope->pin);
    return true;
}

const char *scope_resolve(struct meta_reader *r, struct arena *a, const char *pinned)
{
    if (!pinned)
        return NULL;
    struct scope_reader scope = scope_open(r, a, pinned);
    struct strbuf resolved = strbuf_in(a);
    for (struct scope_entry entry; scope_next(&scope, &entry);) {
        const char *name = entry.moved_id ? repository_name_of(r, a, entry.moved_id) : entry.name;
        if (!name)
            name = arena_printf(a, "%s#deleted", entry.name);
        strbuf_printf(&resolved, "%s%s%s%s", resolved.length ? " " : "", entry.type, name, entry.end);
    }
    return resolved.text;
}

json_t *token_limits_moved(struct meta_reader *r, struct arena *a, int64_t now_ms)
{
    json_t *ids = json_in(a, json_array());

    struct sql *q =
        sql_query(r,
                  "SELECT DISTINCT scope FROM token WHERE (user, id) IN "
                  "(SELECT user, id FROM unrevoked_token WHERE kind = 'api' AND valid_until_ms > ?) "
                  "AND instr(scope, 'artifacts:')",
                  now_ms);
    while (sql_row(q)) {
        struct scope_reader scope = scope_open(r, a, sql_str(q, 0, NULL));
        for (struct scope_entry entry; scope_next(&scope, &entry);)
            if (entry.moved_id)
                json_array_append_new(ids, json_integer(entry.moved_id));
    }
    sql_end(q);
    return ids;
}

json_t *tokens_limited_to(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *name,
                          int64_t now_ms)
{
    enum { USER, ID, LABEL, SCOPE };
    bool has_the_name = repository_name_of(r, a, repo_id) != NULL;
    json_t *tokens = json_in(a, json_array());

    struct sql *q =
        sql_query(r,
                  "SELECT user, id, ifnull(label, ''), scope FROM token WHERE (user, id) IN "
                  "(SELECT user, id FROM unrevoked_token WHERE kind = 'api' AND valid_until_ms > ?3) "
                  "AND scope <> '' AND EXISTS (SELECT 1 FROM "
                  "(SELECT ?2 AS name UNION ALL SELECT name FROM former_name WHERE repo_id = ?1) "
                  "WHERE instr(scope, 'artifacts:' || name || ':'))",
                  repo_id, name, now_ms);
    while (sql_row(q)) {
        struct scope_reader scope = scope_open(r, a, sql_str(q, SCOPE, NULL));
        bool is_limited = false;
        for (struct scope_entry entry; !is_limited && scope_next(&scope, &entry);)
            is_limited =
                entry.moved_id ? entry.moved_id == repo_id : has_the_name && strcmp(entry.name, name) == 0;
        if (is_limited)
            json_array_append_new(tokens, json_pack("{s:s, s:s, s:s}", "user", sql_str(q, USER, NULL), "id",
                                                    sql_str(q, ID, NULL), "label", sql_str(q, LABEL, NULL)));
    }
    sql_end(q);
    return tokens;
}
