/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the owner of each entry while a group's indexes are merged. A proxy also owns the files that it has
 * stored and its upstream no longer lists, so the merge gets the stored files of the earlier proxies too. */
#include "src/registry/index/owners.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/registry/offer.h"
#include "pantera/registry/version_owner.h"
#include "pantera/reply/explain.h"

/* Each request for a result checks that these copies still exist. Deleting a further one takes effect when
 * the index next changes. */
enum { DECIDING_COPIES_MAX = 32 };

struct copy {
    const char *path;
    struct version_owner owner;
    bool hides_entry;
};

struct entry_owners {
    struct group_member *members; /* up to the last one that has an index; the sandbox gets only their ids */
    unsigned member_count;
    struct copy *copies; /* in the order of the members */
    unsigned copy_count;
    bool needs_catalog;
    /* in the sandbox */
    struct arena *arena;
    struct strbuf *held;
    json_t *copy_at, *listed_at; /* path → index in `copies`; unit → index in `listed` */
    struct version_owner *listed;
    unsigned listed_count;
};

/* --- in the server --- */

static void copies_load(struct entry_owners *o, struct meta_reader *r, struct arena *a, const char *package)
{
    for (unsigned position = 0; position + 1 < o->member_count; position++) {
        if (!o->members[position].proxy)
            continue;
        struct served_entries files = served_files_of(r, a, o->members[position].id, package);
        struct offers *offers = offers_new(a, o->members[position].name);
        for (unsigned i = 0; i < files.count; i++) {
            const struct artifact_label file = { .path = files.list[i].path, .name = files.list[i].package };
            /* A proxy does not own what it denies. For one package, members_of has checked that. */
            if (!package && !offers_name(offers, r, o->members[position].id, &file))
                continue;
            struct copy copy = { .path = files.list[i].path };
            (void)version_claim(&copy.owner, position, &files.list[i].digests);
            o->copies = arena_grow(a, o->copies, o->copy_count, sizeof *o->copies);
            o->copies[o->copy_count++] = copy;
        }
    }
}

struct entry_owners *owners_new(struct meta_reader *r, struct arena *a, const struct members *members,
                                const struct document *d, struct source *const *sources, unsigned count)
{
    struct entry_owners o = { .members = members->list,
                              .member_count = sources[count - 1]->pub.position + 1 };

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
        if (copy->hides_entry && added++ < DECIDING_COPIES_MAX)
            deciding_files_add(ret, a, owners->members[copy->owner.position].id, copy->path);
    }
}

/* --- in the sandbox --- */

void owners_begin(const struct document_request *q, struct strbuf *held)
{
    struct entry_owners *o = q->owners;

    if (!o)
        return;
    o->arena = q->arena;
    o->held = held;
    o->copy_at = json_in(q->arena, json_object());
    o->listed_at = json_in(q->arena, json_object());
    for (unsigned i = o->copy_count; i-- > 0;) { /* backwards, so that the first member's copy stays */
        const char *path = o->copies[i].path;
        json_object_set_new_nocheck(o->copy_at, path, json_integer(i));
        for (size_t at = 0; q->kind->catalog && path[at] && path[at] == q->path[at]; at++)
            if (path[at] == '/')
                json_object_set_new_nocheck(o->copy_at, path + at + 1, json_integer(i));
    }
}

static bool claim_against_listed(struct entry_owners *o, unsigned position, const struct claimed_entry *entry)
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

/* An entry without a comparable digest stays. Clients that follow it get the owner's copy, and accept it. */
static bool claim_against_stored(struct entry_owners *o, unsigned position, const struct claimed_entry *entry)
{
    const json_t *at = entry->path && entry->digests ? json_object_get(o->copy_at, entry->path) : NULL;

    if (!at)
        return true;
    struct copy *copy = &o->copies[json_integer_value(at)];
    struct version_owner owner = copy->owner;
    if (!(entry->digests->kinds & owner.digests.kinds) || version_claim(&owner, position, entry->digests))
        return true;
    copy->hides_entry = true;
    return false;
}

bool entry_claim(struct entry_owners *owners, const struct document_source *source,
                 const struct claimed_entry *entry)
{
    unsigned position = source->position;

    if (!owners ||
        (claim_against_stored(owners, position, entry) && claim_against_listed(owners, position, entry)))
        return true;
    if (owners->held->length < HELD_BYTES)
        strbuf_printf(owners->held, "%lld %d %.200s%s%.100s\n", (long long)owners->members[position].id,
                      HELD_BY_OWNER, entry->package ? entry->package : "", entry->package ? " " : "",
                      entry->version);
    return false;
}

void owners_parcel(struct parcel *p, struct entry_owners **owners)
{
    if (!parcel_struct(p, owners, sizeof **owners))
        return;
    struct entry_owners *o = *owners;
    parcel_list(p, &o->members, &o->member_count, sizeof *o->members);
    for (unsigned i = 0; i < o->member_count; i++)
        PARCEL_NUMBER(p, o->members[i].id);
    parcel_list(p, &o->copies, &o->copy_count, sizeof *o->copies);
    for (unsigned i = 0; i < o->copy_count; i++) {
        struct copy *copy = &o->copies[i];
        parcel_text(p, &copy->path);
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
