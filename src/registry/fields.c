/* SPDX-License-Identifier: Apache-2.0 */
/* src/registry/fields.c: the check of a repository's new configuration, and the rules between its keys. */
#include <stdio.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/build_cache.h"
#include "pantera/meta/policy/advisory_rule.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/repo_field.h"
#include "pantera/registry/write_policy.h"
#include "pantera/upstream.h"
#include "src/registry/internal.h"

struct type_texts {
    char format[64], owner[96];
};

static struct fields fields_of(const char *type, struct type_texts *room)
{
    snprintf(room->format, sizeof room->format, "%.*s", (int)type_format_length(type), type);
    snprintf(room->owner, sizeof room->owner, "a repository of type %.60s", type);
    return (struct fields){ repo_fields, 1u << repo_kind_of(type), room->format, .owner = room->owner };
}

void repository_understand(struct arena *a, json_t *repo)
{
    struct type_texts room;
    struct fields table = fields_of(json_get_text(repo, "type"), &room);

    fields_understand(a, &table, repo);
    retention_understand(a, json_object_get(repo, "retention"));
}

/* Formats with their own "advisories" also use them for promotions. Elsewhere the rule would do nothing. */
static enum err hosted_rule_check(const struct fields *table, const json_t *repo, struct why *why)
{
    struct repo_settings settings = repo_settings_read(repo);
    struct advisory_rule rule = advisory_rule_read(0, NULL, &settings);

    if (!advisory_rule_refuses(&rule) || settings.third_party ||
        fields_find(table, "advisories.refuse_from")->formats)
        return OK;
    return fail_input(why, "advisories",
                      "'advisories' applies to a hosted repository only with 'third_party'");
}

enum err repository_check(const json_t *repo, struct why *why)
{
    struct type_texts room;
    struct fields table = fields_of(json_get_text(repo, "type"), &room);
    enum err e = fields_check(&table, repo, why);

    if (!e)
        e = write_policy_check(repo, why);
    if (!e && table.kind == IN_LOCAL)
        e = hosted_rule_check(&table, repo, why);
    if (!e)
        e = build_cache_check(repo, why);
    if (!e && table.kind == IN_PROXY)
        e = upstream_check(repo, why);
    return e;
}

void repository_fields(const char *type, void (*each)(const struct field *f, void *arg), void *arg)
{
    struct type_texts room;
    struct fields table = fields_of(type, &room);

    for (const struct field *f = table.rows; f->name; f++) {
        if (!field_applies(&table, f))
            continue;
        const struct field *own = fields_find(&table, f->name);
        if (own != f && own->help) /* The format describes the key itself. */
            continue;
        each(f, arg);
    }
}
