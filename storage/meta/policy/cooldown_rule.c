/* SPDX-License-Identifier: Apache-2.0 */
/* Checks, reads and describes the configuration of cooldown. Uses no
 * rows. */
#include <stdio.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/field.h"
#include "pantera/base/typed.h"
#include "pantera/meta/policy/cooldown.h"

#define MINUTE_MS 60000ll
#define AGE "minimum_allowed_age"
#define CONTACT_MOST 80 /* error messages include it, and they are short */
#define DEFAULT_AGE_MS (7ll * 24 * 60 * MINUTE_MS)

static bool age_read(const char *text, int64_t *ret_ms)
{
    int64_t ms;

    if (typed_duration(text, &ms) == TYPED_BAD || ms < MINUTE_MS || ms > COOLDOWN_AGE_MOST_MS ||
        ms % MINUTE_MS)
        return false;
    *ret_ms = ms;
    return true;
}

enum err cooldown_age_check(const char *name, const json_t *value, struct why *why)
{
    int64_t ms;
    enum err e =
        typed_duration_check(name, json_string_value(value), MINUTE_MS, COOLDOWN_AGE_MOST_MS, &ms, why);

    if (!e && ms % MINUTE_MS)
        return fail_input(why, name, "'%s' must be a duration in whole minutes", name);
    return e;
}

static const char *const unknowns[] = {
    [COOLDOWN_FIRST_SEEN] = "first_seen", [COOLDOWN_ALLOW] = "allow", [COOLDOWN_BLOCK] = "block"
};

static bool unknown_parse(const char *text, enum cooldown_unknown *ret)
{
    for (unsigned i = 0; text && i < sizeof unknowns / sizeof *unknowns; i++)
        if (strcmp(text, unknowns[i]) == 0) {
            *ret = (enum cooldown_unknown)i;
            return true;
        }
    return false;
}

static bool contact_good(const char *text)
{
    size_t n = text ? strlen(text) : 0;

    if (n < 1 || n > CONTACT_MOST)
        return false;
    for (; *text; text++)
        if ((unsigned char)*text < ' ' || *text == 0x7f)
            return false;
    return true;
}

enum err cooldown_freeze_check(const char *key, const json_t *value, struct why *why)
{
    const char *text = json_string_value(value);
    int64_t ms;

    if (!json_is_null(value) && (!text || !clock_parse_rfc3339(text, &ms) || ms <= 0))
        return fail_input(
            why, key, "'%s' must be null, a date like \"2026-03-22\" or a time like \"2026-03-22T10:00:00Z\"",
            key);
    return OK;
}

static enum err contact_check(const char *key, const json_t *value, struct why *why)
{
    if (json_is_null(value) || contact_good(json_string_value(value)))
        return OK;
    return fail_input(why, key, "'%s' must be null or a line of at most %d bytes", key, CONTACT_MOST);
}

enum { OF_ALL = 1, OF_TYPE = 2 };
static const struct field cooldown_keys[] = {
    { "enabled", FIELD_SWITCH },
    { AGE, FIELD_DURATION, .check = cooldown_age_check },
    { "unknown", FIELD_WORD, .words = "first_seen allow block" },
    { "frozen_at", FIELD_TIME, .check = cooldown_freeze_check },
    { "release_contact", FIELD_ANY, .kinds = OF_ALL, .check = contact_check },
    { "repo_types", FIELD_OBJECT, .kinds = OF_ALL },
    { 0 },
};

const char *cooldown_contact(const json_t *config)
{
    return json_string_value(json_object_get(config, "release_contact"));
}

enum err cooldown_config_check(const json_t *body, struct why *why)
{
    const json_t *by_type = json_object_get(body, "repo_types");
    const char *type;
    char where[96];
    json_t *rule;
    enum err e;

    if (!json_is_object(body))
        return fail(why, ERR_BAD_REQUEST, "expected a JSON object");
    if ((e = fields_check(&(struct fields){ cooldown_keys, OF_ALL }, body, why)))
        return e;
    json_object_foreach ((json_t *)by_type, type, rule) {
        if (!type_is_proxy(type) || !type_exists(type))
            return fail_input(why, type, "'%.60s' is not a proxy repository type", type);
        if (!json_is_object(rule))
            return fail_input(why, CULPRIT("repo_types.%s", type), "'repo_types.%s' must be an object", type);
        snprintf(where, sizeof where, "repo_types.%s.", type);
        if ((e = fields_check(&(struct fields){ cooldown_keys, OF_TYPE, .path = where }, rule, why)))
            return e;
    }
    return OK;
}

/* Keys that `rule` does not have keep their value from `otherwise`. */
static struct cooldown_rule rule_read(const json_t *rule, struct cooldown_rule otherwise)
{
    const json_t *enabled = json_object_get(rule, "enabled"), *frozen = json_object_get(rule, "frozen_at");
    const char *date = json_string_value(frozen);

    if (json_is_boolean(enabled))
        otherwise.enabled = json_is_true(enabled);
    age_read(json_string_value(json_object_get(rule, AGE)), &otherwise.age_ms);
    unknown_parse(json_string_value(json_object_get(rule, "unknown")), &otherwise.unknown);
    if (json_is_null(frozen)) /* null ends an inherited freeze */
        otherwise.frozen_ms = 0;
    if (date)
        clock_parse_rfc3339(date, &otherwise.frozen_ms);
    return otherwise;
}

static const struct cooldown_rule NO_COOLDOWN = { .enabled = false, .age_ms = DEFAULT_AGE_MS };

static const json_t *settings_of_type(const json_t *config, const char *type)
{
    return json_object_get(json_object_get(config, "repo_types"), type);
}

static const json_t *settings_of_repository(const json_t *repo_config)
{
    return json_object_get(json_object_get(repo_config, "repo"), "cooldown");
}

/* True if someone has set the key, globally or for the type. */
static bool is_set(const json_t *config, const char *type, const char *key)
{
    return json_object_get(config, key) || json_object_get(settings_of_type(config, type), key);
}

/* A proxy's `default` comes last, so every other setting overrides it. Nobody has chosen it, so it must not
 * stop an upstream that has no dates. */
static struct cooldown_rule default_rule(const json_t *config, const char *type, const json_t *own)
{
    struct cooldown_rule rule = NO_COOLDOWN;
    int64_t age_ms;

    if (!age_read(json_string_value(json_object_get(own, "default")), &age_ms))
        return rule;
    rule.unknown = COOLDOWN_ALLOW;
    if (!is_set(config, type, "enabled")) {
        rule.enabled = true;
        rule.age_ms = age_ms;
    }
    return rule;
}

static struct cooldown_rule type_rule(const json_t *config, const char *type, struct cooldown_rule otherwise)
{
    return rule_read(settings_of_type(config, type), rule_read(config, otherwise));
}

struct cooldown_rule cooldown_rule(const json_t *config, const char *type, const json_t *repo_config)
{
    const json_t *own = settings_of_repository(repo_config);
    struct cooldown_rule rule = type_rule(config, type, default_rule(config, type, own));

    if (!type_is_proxy(type))
        return (struct cooldown_rule){ .enabled = false, .age_ms = rule.age_ms };
    if (type_cooldown_is_opt_in(type))
        rule.enabled = false;
    /* A repository with its own duration or freeze wants cooldown. */
    if (age_read(json_string_value(json_object_get(own, "duration")), &rule.age_ms) ||
        json_is_string(json_object_get(own, "frozen_at")))
        rule.enabled = true;
    return rule_read(own, rule);
}

bool cooldown_spares_undated_by_default(const json_t *config, const char *type, const json_t *repo_config)
{
    const struct cooldown_rule rule = cooldown_rule(config, type, repo_config);

    return rule.enabled && rule.unknown == COOLDOWN_ALLOW && !is_set(config, type, "unknown") &&
           !json_object_get(settings_of_repository(repo_config), "unknown");
}

struct cooldown_ruling cooldown_rule_judge(const struct cooldown_rule *rule, int64_t released_ms,
                                           int64_t seen_ms, int64_t now_ms)
{
    struct cooldown_ruling ruling = { .reason = "TOO_YOUNG" };

    if (!rule->enabled || (released_ms <= 0 && rule->unknown == COOLDOWN_ALLOW))
        return (struct cooldown_ruling){ .allowed = true };
    if (released_ms <= 0) {
        ruling.reason = "UNKNOWN_AGE";
        if (rule->unknown == COOLDOWN_BLOCK)
            return ruling;
        ruling.unseen = seen_ms <= 0;
        released_ms = seen_ms > 0 ? seen_ms : now_ms;
    }
    if (released_ms > now_ms + COOLDOWN_AGE_MOST_MS) /* upstream can send any date: avoid an overflow */
        released_ms = now_ms + COOLDOWN_AGE_MOST_MS;
    if (rule->frozen_ms && released_ms > rule->frozen_ms) {
        if (strcmp(ruling.reason, "UNKNOWN_AGE") != 0)
            ruling.reason = "FROZEN";
        return ruling;
    }
    ruling.allowed = released_ms + rule->age_ms <= now_ms;
    if (ruling.allowed)
        return (struct cooldown_ruling){ .allowed = true };
    ruling.until_ms = released_ms + rule->age_ms;
    return ruling;
}

static json_t *rule_describe(struct cooldown_rule rule)
{
    char text[32];

    return json_pack("{s:b, s:s}", "enabled", rule.enabled, "minimum_allowed_age",
                     typed_duration_text(rule.age_ms, text));
}

json_t *cooldown_config_describe(const json_t *config)
{
    struct cooldown_rule global = rule_read(config, NO_COOLDOWN);
    const char *contact = cooldown_contact(config), *type;
    json_t *all = rule_describe(global), *by_type = json_object(), *rule;
    char text[32];

    json_object_set_new(all, "unknown", json_string(unknowns[global.unknown]));
    json_object_set_new(all, "frozen_at",
                        global.frozen_ms ? json_string(clock_rfc3339(global.frozen_ms, text)) : json_null());
    json_object_set_new(all, "release_contact", contact ? json_string(contact) : json_null());
    json_object_foreach (json_object_get(config, "repo_types"), type, rule) {
        json_t *shown = rule_describe(type_rule(config, type, NO_COOLDOWN));
        static const char *const own[] = { "unknown", "frozen_at" };
        for (unsigned i = 0; i < 2; i++) /* not inherited ones: a client may write this back */
            if (json_object_get(rule, own[i]))
                json_object_set(shown, own[i], json_object_get(rule, own[i]));
        json_object_set_new(by_type, type, shown);
    }
    json_object_set_new(all, "repo_types", by_type);
    return all;
}
