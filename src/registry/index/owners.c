/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the owner of each entry while a group's indexes are merged. The indexes alone do not show it, so the
 * merge also gets the files that a download would give: those with a recorded owner, and those that earlier
 * proxies have stored.
 *
 * Such a file is a *copy* here. A *position* is a member's place in the group, and a *catalog* is an index of
 * a whole repository. The calls come in this order:
 *
 *   1. server    owners_new loads the copies. For a catalog, owners_load_catalog does that.
 *   2. sandbox   owners_begin builds the maps, and owners_survey marks the copies that their owners list.
 *   3. sandbox   owners_claim checks each entry, first against its copy, and then against the same entry of
 *                an earlier member.
 *   4. server    owners_end reports the copies that hid an entry, because the result depends on them. */
#include "src/registry/index/owners.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/meta/artifacts/file_owner.h"
#include "pantera/meta/repositories/identity.h"
#include "pantera/registry/offer.h"
#include "pantera/registry/version_owner.h"
#include "pantera/reply/explain.h"

/* Each request for a result checks that these copies still exist. Deleting a further one takes effect when
 * the index next changes. */
enum { DECIDING_COPIES_MAX = 32 };
enum { SURVEY_BYTES_MAX = 1 << 20 }; /* of an index without entries */

struct copy {
    const char *path;
    const char *recorded_version; /* NULL: the file is only stored */
    struct version_owner owner;
    bool is_listed_by_owner; /* owners_survey finds out */
    bool hides_entry;        /* An entry was left out, because its digest differs from this file's. */
};

struct entry_owners {
    struct merging_group group;   /* the sandbox gets only its type */
    struct offers **offers;       /* for each of its members, once needed */
    struct meta_reader *reader;   /* while copies are loaded */
    struct group_member *members; /* up to the last one that has an index; the sandbox gets only their ids */
    unsigned member_count;
    struct copy *copies; /* the recorded ones first, and then in the order of the members */
    unsigned copy_count;
    bool needs_catalog; /* owners_load_catalog has to load the copies */
    struct arena *arena;
    /* in the sandbox */
    struct strbuf *held;          /* gets a line for each entry that is left out */
    json_t *copy_at;              /* path → index in `copies` */
    json_t *version_at;           /* recorded version → index in `copies` */
    json_t *listed_at;            /* an entry's unit, or else its version → index in `listed` */
    struct version_owner *listed; /* the first member that has listed each entry */
    unsigned listed_count;
    bool is_surveying;
};

/* --- in the server --- */

static void copy_add(struct entry_owners *o, struct copy copy)
{
    o->copies = arena_grow(o->arena, o->copies, o->copy_count, sizeof *o->copies);
    o->copies[o->copy_count++] = copy;
}

/* A proxy does not own what it denies. For one package, members_of has checked that. */
static bool member_offers(struct entry_owners *o, unsigned position, const char *path, const char *package)
{
    const struct group_member *member = &o->group.members.list[position];
    const struct artifact_label file = { .path = path, .name = package };

    if (!o->needs_catalog)
        return true;
    if (!o->offers[position])
        o->offers[position] = offers_new(o->arena, member->name);
    return offers_name(o->offers[position], o->reader, member->id, &file);
}

static void record_add(const struct owned_file *file, void *owners)
{
    struct entry_owners *o = owners;
    unsigned position = members_position(&o->group.members, file->owner.member_id);

    if (position < o->group.members.count && member_offers(o, position, file->path, file->package))
        copy_add(o, (struct copy){ .path = arena_strdup(o->arena, file->path),
                                   .recorded_version = arena_strdup(o->arena, file->version),
                                   .owner = { true, position, file->owner.digests } });
}

static void copies_load(struct entry_owners *o, struct meta_reader *r, struct arena *a, const char *package)
{
    o->reader = r;
    o->arena = a;
    if (o->group.records_owners)
        file_owners_each(r, o->group.id, package ? package_key(a, o->group.type, package) : NULL, record_add,
                         o);
    for (unsigned position = 0; position + 1 < o->member_count; position++) {
        if (!o->members[position].proxy)
            continue;
        struct served_entries files = served_files_of(r, a, o->members[position].id, package);
        for (unsigned i = 0; i < files.count; i++) {
            const struct served_entry *file = &files.list[i];
            if (member_offers(o, position, file->path, file->package))
                copy_add(o, (struct copy){ .path = file->path, .owner = { true, position, file->digests } });
        }
    }
}

struct entry_owners *owners_new(struct meta_reader *r, struct arena *a, const struct merging_group *group,
                                const struct document *d, struct source *const *sources, unsigned count)
{
    struct entry_owners o = { .group = *group,
                              .members = group->members.list,
                              .member_count = sources[count - 1]->pub.position + 1 };

    o.offers = (struct offers **)arena_alloc(a, group->members.count * sizeof(struct offers *));
    o.needs_catalog = d->kind->catalog && d->kind->recalls && group->records_owners;
    if (d->package && !d->kind->catalog)
        copies_load(&o, r, a, d->package);
    for (unsigned i = 0; d->kind->catalog && d->kind->recalls && i + 1 < o.member_count; i++)
        o.needs_catalog |= o.members[i].proxy;
    return count > 1 || o.copy_count || o.needs_catalog ? arena_memdup(a, &o, sizeof o) : NULL;
}

enum err owners_load_catalog(struct entry_owners *owners, const char *data_dir, struct arena *a,
                             struct why *why)
{
    if (!owners || !owners->needs_catalog)
        return OK;
    struct meta_reader *reader = meta_reader_open(data_dir, why);
    if (!reader)
        return ERR_UNAVAILABLE;
    copies_load(owners, reader, a, NULL);
    meta_reader_close(reader);
    return OK;
}

void owners_end(const struct entry_owners *owners, struct arena *a, struct deciding_files *ret)
{
    unsigned added = 0;

    for (unsigned i = 0; owners && i < owners->copy_count; i++) {
        const struct copy *copy = &owners->copies[i];
        if (copy->hides_entry && !copy->recorded_version && added++ < DECIDING_COPIES_MAX)
            deciding_files_add(ret, a, owners->members[copy->owner.position].id, copy->path);
    }
}

/* --- in the sandbox --- */

static struct copy *copy_find(const struct entry_owners *o, const json_t *map, const char *key)
{
    const json_t *at = json_object_get(map, key);

    return at ? &o->copies[json_integer_value(at)] : NULL;
}

/* As in owner_of_release, a version belongs to the first member that owns one of its files. */
static void version_note(struct entry_owners *o, unsigned index)
{
    const struct copy *copy = &o->copies[index], *known = copy_find(o, o->version_at, copy->recorded_version);

    if (!known || copy->owner.position < known->owner.position)
        json_object_set_new_nocheck(o->version_at, copy->recorded_version, json_integer(index));
}

void owners_begin(const struct document_request *q, struct strbuf *held)
{
    struct entry_owners *o = q->owners;

    if (!o)
        return;
    o->arena = q->arena;
    o->held = held;
    o->copy_at = json_in(q->arena, json_object());
    o->version_at = json_in(q->arena, json_object());
    o->listed_at = json_in(q->arena, json_object());
    for (unsigned i = o->copy_count; i-- > 0;) { /* backwards, so that the first copy of a path stays */
        const char *path = o->copies[i].path;
        json_object_set_new_nocheck(o->copy_at, path, json_integer(i));
        if (o->copies[i].recorded_version && !q->kind->catalog)
            version_note(o, i);
        /* A catalog may name the file relative to any folder that contains both of them. */
        for (size_t at = 0; q->kind->catalog && path[at] && path[at] == q->path[at]; at++)
            if (path[at] == '/')
                json_object_set_new_nocheck(o->copy_at, path + at + 1, json_integer(i));
    }
}

static bool claim_against_listed(struct entry_owners *o, unsigned position, const struct index_entry *entry)
{
    const char *unit = entry->unit ? entry->unit : entry->version;
    const json_t *at = json_object_get(o->listed_at, unit);

    if (at)
        return version_claim(&o->listed[json_integer_value(at)], position, entry->digests);
    if (position + 1 == o->member_count) /* Nobody comes later, which saves the memory. */
        return true;
    json_object_set_new_nocheck(o->listed_at, unit, json_integer(o->listed_count));
    o->listed = arena_grow(o->arena, o->listed, o->listed_count, sizeof *o->listed);
    o->listed[o->listed_count] = (struct version_owner){ 0 };
    return version_claim(&o->listed[o->listed_count++], position, entry->digests);
}

/* The copy at the entry's path. An entry for a whole version prefers any recorded file of that version. */
static struct copy *copy_of_entry(const struct entry_owners *o, const struct index_entry *entry)
{
    struct copy *copy = entry->path ? copy_find(o, o->copy_at, entry->path) : NULL;
    bool is_whole_version = entry->is_whole_version || (!entry->unit && !entry->path);

    if ((copy && copy->recorded_version) || !is_whole_version || json_object_size(o->version_at) == 0)
        return copy;
    struct copy *recorded = copy_find(o, o->version_at, version_key(o->arena, o->group.type, entry->version));
    return recorded ? recorded : copy;
}

/* An entry without a comparable digest stays, unless it would displace the owner's entry. Clients that follow
 * it get the owner's file, and accept it. */
static bool claim_against_copy(struct copy *copy, const struct document_source *source,
                               const struct digest_values *digests)
{
    bool is_later = source->position > copy->owner.position;
    /* A recorded owner also wins against the proxies before it. */
    bool is_overtaken = source->position < copy->owner.position && source->proxied && copy->recorded_version;

    if (!is_later && !is_overtaken)
        return true;
    if (!digests || !(digests->kinds & copy->owner.digests.kinds))
        return is_later || !copy->is_listed_by_owner;
    bool differs = digests_differ(digests, &copy->owner.digests);
    copy->hides_entry |= differs;
    return !differs;
}

static bool may_list(struct entry_owners *o, const struct document_source *source, struct index_entry entry)
{
    struct copy *copy = copy_of_entry(o, &entry);

    if (copy && !claim_against_copy(copy, source, entry.digests))
        return false;
    /* An earlier proxy may have claimed the entry with the owner's digest, which the owner does not list. */
    if (copy && copy->owner.position == source->position && entry.digests && !entry.digests->kinds)
        entry.digests = &copy->owner.digests;
    return claim_against_listed(o, source->position, &entry);
}

bool owners_claim(struct entry_owners *owners, const struct document_source *source,
                  const struct index_entry *entry)
{
    unsigned position = source->position;

    if (owners && owners->is_surveying) {
        struct copy *copy = copy_of_entry(owners, entry);
        if (copy && copy->owner.position == position)
            copy->is_listed_by_owner = true;
        return false;
    }
    if (!owners || may_list(owners, source, *entry))
        return true;
    if (owners->held->length < HELD_BYTES)
        strbuf_printf(owners->held, "%lld %d %.200s%s%.100s\n", (long long)owners->members[position].id,
                      HELD_BY_OWNER, entry->package ? entry->package : "", entry->package ? " " : "",
                      entry->version);
    return false;
}

static bool has_recorded_file(const struct entry_owners *o, unsigned position)
{
    for (unsigned i = 0; i < o->copy_count; i++)
        if (o->copies[i].recorded_version && o->copies[i].owner.position == position)
            return true;
    return false;
}

void source_compose_alone(struct document_request q, struct document_source source, size_t result_limit)
{
    struct document_answer answer = { 0 };
    struct buf discarded;
    struct why why;

    q.spool = NULL;
    source.policy = NULL;
    source.recall = NULL;
    buf_init(&discarded, result_limit);
    (void)q.kind->compose(&q, &source, 1, &discarded, &answer, &why);
    buf_free(&discarded);
}

static void source_survey(const struct document_request *q, const struct document_source *source)
{
    q->owners->is_surveying = true;
    source_compose_alone(*q, *source, SURVEY_BYTES_MAX);
    q->owners->is_surveying = false;
}

/* Catalogs are too large to read twice, and have digests, which decide instead. */
void owners_survey(const struct document_request *q, const struct document_source *sources, unsigned count)
{
    bool has_earlier_proxy = false;

    for (unsigned i = 0; q->owners && !q->kind->catalog && i < count; i++) {
        if (has_earlier_proxy && has_recorded_file(q->owners, sources[i].position))
            source_survey(q, &sources[i]);
        has_earlier_proxy |= sources[i].proxied;
    }
}

void owners_parcel(struct parcel *p, struct entry_owners **owners)
{
    if (!parcel_struct(p, owners, sizeof **owners))
        return;
    struct entry_owners *o = *owners;
    parcel_text(p, &o->group.type);
    parcel_list(p, &o->members, &o->member_count, sizeof *o->members);
    for (unsigned i = 0; i < o->member_count; i++)
        PARCEL_NUMBER(p, o->members[i].id);
    parcel_list(p, &o->copies, &o->copy_count, sizeof *o->copies);
    for (unsigned i = 0; i < o->copy_count; i++) {
        struct copy *copy = &o->copies[i];
        parcel_text(p, &copy->path);
        parcel_text_or_null(p, &copy->recorded_version);
        parcel_bool(p, &copy->owner.is_known);
        PARCEL_NUMBER(p, copy->owner.position);
        parcel_digests(p, &copy->owner.digests);
    }
}

void owners_results_parcel(struct parcel *p, struct entry_owners *owners)
{
    for (unsigned i = 0; owners && i < owners->copy_count; i++)
        parcel_bool(p, &owners->copies[i].hides_entry);
}
