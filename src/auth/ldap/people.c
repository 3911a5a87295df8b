/* SPDX-License-Identifier: Apache-2.0 */
/* Finds a person's entry and groups in the directory. Every function blocks, and the on_* callbacks run
 * inside connection_search, once for each entry.
 *
 *   person_by_name, person_by_id   build a condition. person_find searches each *base*, a subtree of
 *                                  'user-base', and on_person accepts only one active entry among the
 *                                  matches.
 *   person_groups                  reads the groups from the person's own entry, or searches 'group-base' for
 *                                  those that list the person. With 'nested-groups', it adds their groups
 *                                  too.
 *   people_visible                 checks that the directory shows us any user at all. */
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/auth/ldap/directory.h"

enum { GROUPS = 5000, ID_BYTES = 255, EMAIL_BYTES = 320, NAMESAKES = 20, NAMES_PER_ATTRIBUTE = 32 };
#define MEMBER_IN_CHAIN ":1.2.840.113556.1.4.1941:" /* Active Directory follows nested groups by itself */

/* --- groups --- */

/* Adds a group to the array unless it is there, so that groups that contain each other end the walk. */
static enum err group_add(struct connection *c, json_t *groups, const char *dn, struct why *why)
{
    const char *normal = dn_normalise(c->arena, dn);
    const json_t *group;
    size_t i;
    if (!normal)
        return fail(why, ERR_UPSTREAM, "the group '%.150s' is not a DN", dn);
    json_array_foreach (groups, i, group)
        if (strcmp(json_string_value(group), normal) == 0)
            return OK;
    if (json_array_size(groups) == GROUPS)
        return fail(why, ERR_UPSTREAM, "the user is in more than %d groups; narrow 'group-base'", GROUPS);
    json_array_append_new(groups, json_string(normal));
    return OK;
}

static enum err on_group(struct connection *c, const struct entry *entry, void *groups, struct why *why)
{
    return group_add(c, groups, entry_dn(entry), why);
}

static enum err on_member(struct connection *c, const struct entry *entry, void *groups, struct why *why)
{
    const char *attribute = c->directory->groups_attribute;
    struct entry_value *values;
    unsigned count = entry_values(entry, attribute, &values);
    enum err e = OK;
    if (entry_is_cut(entry, attribute))
        return fail(why, ERR_UPSTREAM,
                    "the LDAP server truncated the attribute %.60s; use 'group-base' instead", attribute);
    for (unsigned i = 0; i < count && !e; i++)
        e = group_add(c, groups, values[i].bytes, why);
    return e;
}

/* Adds the groups of `member`: a DN, or a user's name if the groups list names. */
static enum err groups_of(struct connection *c, const char *member, json_t *groups, struct why *why)
{
    const struct directory *d = c->directory;
    struct search s = { .arg = groups };
    const char *attributes[] = { d->group_base ? "1.1" : d->groups_attribute, NULL }; /* 1.1: no attribute */
    s.attributes = attributes;
    if (d->group_base) {
        const char *rule = d->nested && d->active_directory ? MEMBER_IN_CHAIN : "";
        const char *attribute = arena_printf(c->arena, "%s%s", d->member_attribute, rule);
        s.base = d->group_base;
        s.filter = arena_printf(c->arena, "(&%s%s)", d->group_filter,
                                filter_equal(c->arena, attribute, member, strlen(member)));
        s.on_entry = on_group;
    } else {
        s.base = member;
        s.filter = "(objectClass=*)";
        s.base_only = true;
        s.most = 1;
        s.on_entry = on_member;
    }
    return connection_search(c, &s, why);
}

enum err person_groups(struct connection *c, struct person *person, struct why *why)
{
    const struct directory *d = c->directory;
    bool walk = d->nested && !(d->active_directory && d->group_base);
    json_t *groups = json_in(c->arena, json_array());
    enum err e = d->member_is_name ? OK : groups_of(c, person->dn, groups, why);
    for (size_t i = 0; d->member_is_name && !e && i < json_array_size(person->member_names); i++)
        e = groups_of(c, json_string_value(json_array_get(person->member_names, i)), groups, why);
    for (size_t i = 0; walk && !e && i < json_array_size(groups); i++) /* the array grows meanwhile */
        e = groups_of(c, json_string_value(json_array_get(groups, i)), groups, why);
    if (!e)
        person->groups = groups;
    return e;
}

/* --- people --- */

struct person_search {
    const char *typed;     /* folded; NULL: the search is not by name */
    const char *last_base; /* see person_by_id */
    const char *base;      /* of the running search */
    unsigned matches;      /* in that base */
    struct person person;
    const char *state_attribute;
    bool spelled; /* the entry has `typed` in one of the attributes that were searched */
};

static bool id_is_guid(const struct directory *d)
{
    return strcasecmp(d->id_attribute, "objectGUID") == 0;
}

/* The attribute's first value if that is a text of at most `most` bytes, otherwise NULL. */
static const char *text_of(const struct entry *entry, const char *attribute, size_t most)
{
    struct entry_value *v;
    bool good = entry_values(entry, attribute, &v) && v->size && v->size <= most &&
                strlen(v->bytes) == v->size && utf8_valid(v->bytes, v->size);
    return good ? v->bytes : NULL;
}

static const char *id_of(struct connection *c, const struct entry *entry)
{
    const char *attribute = c->directory->id_attribute, *text;
    struct entry_value *v;
    if (!id_is_guid(c->directory))
        return (text = text_of(entry, attribute, ID_BYTES)) ? text_lower(c->arena, text) : NULL;
    return entry_values(entry, attribute, &v) && v->size == 16
               ? guid_format(c->arena, (const unsigned char *)v->bytes)
               : NULL;
}

static bool entry_spells(const struct entry *entry, const char *attribute, const char *folded)
{
    struct entry_value *values;
    char value[LIMIT_NAME + 1];
    for (unsigned n = entry_values(entry, attribute, &values); n--;) {
        name_fold(values[n].bytes, value);
        if (strcmp(value, folded) == 0)
            return true;
    }
    return false;
}

static void names_add(json_t *names, const struct entry *entry, const char *attribute, bool fold)
{
    struct entry_value *values;
    char folded[LIMIT_NAME + 1];
    unsigned count = entry_values(entry, attribute, &values);
    for (unsigned i = 0; i < count && i < NAMES_PER_ATTRIBUTE; i++) {
        name_fold(values[i].bytes, folded);
        if (strlen(values[i].bytes) == values[i].size)
            json_array_append_new(names, json_string(fold ? folded : values[i].bytes));
    }
}

static bool has_left(enum account_state account_state)
{
    return account_state == ACCOUNT_EXPIRED || account_state == ACCOUNT_DISABLED;
}

static void person_read(struct connection *c, const struct entry *entry, struct person_search *f)
{
    const struct directory *d = c->directory;
    f->person = (struct person){
        .dn = entry_dn(entry),
        .id = id_of(c, entry),
        .name = text_of(entry, d->name_attribute, LIMIT_NAME),
        .email = text_of(entry, d->email_attribute, EMAIL_BYTES),
        .member_names = json_in(c->arena, json_array()),
        .login_names = json_in(c->arena, json_array()),
        .base = f->base,
        .account_state = account_state_of(entry, &f->state_attribute),
    };
    names_add(f->person.member_names, entry, d->name_attribute, false);
    names_add(f->person.login_names, entry, d->name_attribute, true);
    f->spelled = !f->typed || entry_spells(entry, d->name_attribute, f->typed);
    for (unsigned i = 0; i < d->login_attributes.count; i++) {
        names_add(f->person.login_names, entry, d->login_attributes.items[i], true);
        f->spelled = f->spelled || entry_spells(entry, d->login_attributes.items[i], f->typed);
    }
}

/* An old account often keeps its mail address, so an account that has ended gives way to an active one. */
static enum err on_person(struct connection *c, const struct entry *entry, void *arg, struct why *why)
{
    struct person_search *f = arg;
    const char *dn = entry_dn(entry), *attribute;
    if (++f->matches == NAMESAKES)
        return fail(why, ERR_CONFLICT, "%d or more entries match", NAMESAKES);
    if (f->person.dn && strcmp(f->person.dn, dn) == 0) { /* bases may overlap */
        if (strlen(f->base) > strlen(f->person.base))
            f->person.base = f->base;
    } else if (!f->person.dn || has_left(f->person.account_state)) {
        person_read(c, entry, f);
    } else if (!has_left(account_state_of(entry, &attribute))) {
        return fail(why, ERR_CONFLICT, "several entries match: %.100s and %.100s", f->person.dn, dn);
    }
    return OK;
}

/* A base that fails does not stop the others, but the person may be in it. If the server says that the base
 * does not exist, it may only be renamed or hidden; then only people who were in another base can count as
 * gone. */
static enum err bases_search(struct connection *c, struct search s, struct person_search *f, struct why *why)
{
    const struct texts *bases = &c->directory->user_bases;
    bool no_base = false, any_failed = false, any_missing = false, last_base_answered = false;
    s.ret_no_base = &no_base;
    for (unsigned i = 0; i < bases->count && !(s.most == 1 && f->person.dn); i++) {
        s.base = bases->items[i];
        f->base = dn_normalise(c->arena, s.base);
        f->matches = 0;
        enum err e = connection_search(c, &s, why);
        if (e == ERR_UPSTREAM) {
            c->base_problem = *why;
            any_missing = any_missing || no_base;
            any_failed = any_failed || !no_base;
        } else if (e) {
            return e;
        } else if (f->last_base && strcmp(f->last_base, f->base) == 0) {
            last_base_answered = true;
        }
    }
    if (f->person.dn)
        return OK;
    if (any_failed || (any_missing && !last_base_answered))
        return fail(why, ERR_UPSTREAM, "%s", c->base_problem.text);
    return fail(why, ERR_NOT_FOUND, "no entry in 'user-base' matches %.200s", s.filter);
}

/* Finds the user that meets `condition`, and gives the verdict. most 1: any user will do. */
static enum err person_find(struct connection *c, const char *condition, unsigned most,
                            struct person_search *f, struct why *why)
{
    const struct directory *d = c->directory;
    const char *attributes[3 + STATE_ATTRIBUTES + DIRECTORY_LIST + 1] = { d->name_attribute, d->id_attribute,
                                                                          d->email_attribute };
    struct search s = {
        .filter = arena_printf(c->arena, "(&%s%s)", d->user_filter, condition),
        .attributes = attributes,
        .most = most,
        .on_entry = on_person,
        .arg = f,
    };
    account_state_attributes(attributes + 3);
    memcpy(attributes + 3 + STATE_ATTRIBUTES, d->login_attributes.items,
           d->login_attributes.count * sizeof *attributes);
    enum err e = bases_search(c, s, f, why);
    if (e)
        return e;
    if (!f->person.id || !f->person.name)
        return fail(why, ERR_CONFLICT, "%.150s has no usable %.60s", f->person.dn,
                    f->person.id ? d->name_attribute : d->id_attribute);
    if (has_left(f->person.account_state))
        return fail(why, ERR_FORBIDDEN, "the account %.150s %s (%s)", f->person.dn,
                    f->person.account_state == ACCOUNT_EXPIRED ? "has expired" : "is disabled",
                    f->state_attribute);
    return OK;
}

enum err person_by_name(struct connection *c, const char *typed, struct person *ret, struct why *why)
{
    const struct directory *d = c->directory;
    char folded[LIMIT_NAME + 1];
    struct person_search f = { .typed = folded };
    struct strbuf any = strbuf_in(c->arena);
    name_fold(typed, folded);
    strbuf_printf(&any, "(|%s", filter_equal(c->arena, d->name_attribute, folded, strlen(folded)));
    for (unsigned i = 0; i < d->login_attributes.count; i++)
        strbuf_puts(&any, filter_equal(c->arena, d->login_attributes.items[i], folded, strlen(folded)));
    strbuf_puts(&any, ")");
    enum err e = person_find(c, any.text, NAMESAKES, &f, why);
    /* Servers also match look-alikes such as full-width letters. Each would get its own failed attempts. */
    if (!e && !f.spelled)
        e = fail(why, ERR_NOT_FOUND,
                 "the user name does not exactly match the name in the directory entry %.150s", f.person.dn);
    *ret = f.person;
    return e;
}

enum err person_by_id(struct connection *c, const char *id, const char *last_base, struct person *ret,
                      struct why *why)
{
    const char *attribute = c->directory->id_attribute;
    unsigned char guid[16];
    struct person_search f = { .last_base = last_base };
    const char *condition = id_is_guid(c->directory) && guid_parse(id, guid)
                                ? filter_equal(c->arena, attribute, guid, sizeof guid)
                                : filter_equal(c->arena, attribute, id, strlen(id));
    enum err e = person_find(c, condition, NAMESAKES, &f, why);
    *ret = f.person;
    return e;
}

/* The user that the server happens to send first may be disabled or share the id, and is visible all the
 * same. */
enum err people_visible(struct connection *c, struct why *why)
{
    const struct directory *d = c->directory;
    struct person_search f = { 0 };
    struct person again;
    const char *complete = arena_printf(c->arena, "(%s=*)(%s=*)", d->name_attribute, d->id_attribute);
    enum err e = person_find(c, complete, 1, &f, why);
    if (f.person.id) { /* a server may show ids but refuse to search by them */
        e = person_by_id(c, f.person.id, NULL, &again, why);
        if (e == ERR_FORBIDDEN || e == ERR_CONFLICT)
            return OK;
    }
    return e == ERR_NOT_FOUND || e == ERR_CONFLICT ? ERR_UPSTREAM : e;
}
