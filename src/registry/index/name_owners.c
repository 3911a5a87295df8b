/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the standing of each source for each name while a group's catalogs are merged. A source is a *column*
 * here, and a name has one standing in each. The calls come in this order:
 *
 *   1. server    name_owners_load turns the group's records into rows of standings.
 *   2. sandbox   name_owners_begin reads the catalog of each private proxy. Where a claimant has a name, the
 *                proxies after it become stand-ins, which a catalog does not list.
 *   3. sandbox   name_owners_allow answers for each entry.
 *   4. server    name_owners_record stores the names that were contested. */
#include "src/registry/index/name_owners.h"

#include "pantera/base/json.h"
#include "pantera/registry/offer.h"
#include "src/registry/index/owners.h"
#include "src/registry/recorded_owner.h"

/* Further names are recorded at their first download, or when the catalog next changes. */
enum { CONTESTS_MAX = 64 };

struct column {
    struct group_member member; /* without its name */
    unsigned position;          /* document_source.position */
};

struct name_row {
    const char *name;
    char *standings; /* for each column, an enum name_standing added to '0' */
    unsigned won_by; /* the column in which the name was found, plus 1; 0: the records have decided */
    bool is_contested;
};

struct name_owners {
    struct repo_ref group;
    const char *type;
    bool is_distribution;
    struct column *columns;
    unsigned column_count;
    struct name_row *rows;
    unsigned row_count;
    struct name_row *contests;
    unsigned contest_count;
    /* in the sandbox */
    struct arena *arena;
    json_t *row_at; /* name → index in `rows` */
    bool is_surveying;
};

static enum name_standing standing_get(const struct name_row *row, unsigned column)
{
    return (enum name_standing)(row->standings[column] - '0');
}

static void standing_set(struct name_row *row, unsigned column, enum name_standing standing)
{
    row->standings[column] = (char)('0' + standing);
}

/* The standings are those of a name about which nothing is known. */
static struct name_row *row_add(struct name_owners *o, const char *name)
{
    o->rows = arena_grow(o->arena, o->rows, o->row_count, sizeof *o->rows);
    struct name_row *row = &o->rows[o->row_count++];

    *row = (struct name_row){ arena_strdup(o->arena, name), arena_alloc(o->arena, o->column_count + 1) };
    for (unsigned i = 0; i < o->column_count; i++)
        standing_set(row, i,
                     o->columns[i].member.proxy && o->columns[i].member.is_private ? STANDING_CLAIMANT
                                                                                   : STANDING_ORDINARY);
    return row;
}

/* --- in the server --- */

struct name_owners *name_owners_new(struct arena *a, const struct repo *group, struct source *const *sources,
                                    unsigned count)
{
    const struct group *members = group ? registry_group(group) : NULL;

    if (!members || members->is_adopting || !group_has_claims(members, group->type) ||
        (group_proxy_count(members) < 2 && members->former_count == 0))
        return NULL;
    struct name_owners o = { .group = repo_ref_of(group),
                             .type = arena_strdup(a, group->type),
                             .is_distribution = members->is_distribution,
                             .columns = arena_alloc(a, count * sizeof *o.columns),
                             .column_count = count };
    for (unsigned i = 0; i < count; i++) {
        const struct group_member *member = group_member_find(members, sources[i]->repo.id);
        if (member) /* Otherwise it has just left. */
            o.columns[i].member = *member;
        o.columns[i].member.name = NULL;
        o.columns[i].position = sources[i]->pub.position;
    }
    return arena_memdup(a, &o, sizeof o);
}

struct loading {
    struct name_owners *owners;
    struct meta_reader *reader;
    const struct group *group;
    struct arena scratch;
};

/* A distribution's suites and folders can come from different proxies, such as its security updates. */
static bool is_of_other_suite(const struct name_owners *o, const struct name_claim *claim)
{
    for (unsigned i = 0; i < o->column_count; i++)
        if (o->columns[i].member.id == claim->holder_id)
            return false;
    return claim_is_per_suite(claim, o->type);
}

static void claim_load(const char *name, void *loading)
{
    struct loading *l = loading;
    struct name_owners *o = l->owners;

    arena_reset(&l->scratch);
    const struct name_claim claim = name_claim_of(l->reader, &l->scratch, l->group, o->type, name);
    if ((claim.kind == CLAIM_NONE_YET && claim.source_count == 0) || is_of_other_suite(o, &claim))
        return;
    struct name_row *row = row_add(o, package_key(&l->scratch, o->type, name));
    for (unsigned i = 0; i < o->column_count; i++) {
        const struct group_member *member = group_member_find(l->group, o->columns[i].member.id);
        standing_set(row, i, member ? claim_standing(&claim, l->group, member) : STANDING_EXCLUDED);
    }
}

enum err name_owners_load(struct name_owners *owners, const char *data_dir, struct arena *a, struct why *why)
{
    if (!owners)
        return OK;
    struct loading l = { .owners = owners, .reader = meta_reader_open(data_dir, why) };
    if (!l.reader)
        return ERR_UNAVAILABLE;
    owners->arena = a;
    l.group = offers_group(offers_new(a, owners->group.name), l.reader);
    arena_init(&l.scratch);
    claimed_names_each(l.reader, l.group, claim_load, &l);
    arena_release(&l.scratch);
    meta_reader_close(l.reader);
    return OK;
}

void name_owners_record(const struct name_owners *owners, struct worker *w)
{
    for (unsigned i = 0; owners && i < owners->contest_count; i++) {
        const struct name_row *row = &owners->contests[i];
        name_source_record(w, owners->group.id, row->name, owners->columns[row->won_by - 1].member.id);
    }
}

/* --- in the sandbox --- */

static unsigned column_of(const struct name_owners *o, const struct document_source *source)
{
    unsigned column = 0;

    while (column + 1 < o->column_count && o->columns[column].position != source->position)
        column++;
    return column;
}

static struct name_row *row_find(const struct name_owners *o, const char *name)
{
    const json_t *at = json_object_get(o->row_at, name);

    return at ? &o->rows[json_integer_value(at)] : NULL;
}

static void presence_note(struct name_owners *o, unsigned column, const char *name)
{
    struct name_row *row = row_find(o, name);

    if (!row) {
        json_object_set_new_nocheck(o->row_at, name, json_integer(o->row_count));
        row = row_add(o, name);
    }
    if (standing_get(row, column) != STANDING_CLAIMANT)
        return;
    for (unsigned later = column + 1; later < o->column_count; later++) {
        struct group_member rival = o->columns[later].member;
        rival.standing = standing_get(row, later);
        if (rival.standing >= STANDING_STAND_IN ||
            !claimant_displaces(&o->columns[column].member, &rival, o->is_distribution))
            continue;
        standing_set(row, later, STANDING_STAND_IN);
        row->won_by = column + 1;
    }
}

static void contest_note(struct name_owners *o, struct name_row *row)
{
    if (!row->won_by || row->is_contested || o->contest_count == CONTESTS_MAX)
        return;
    row->is_contested = true;
    o->contests = arena_grow(o->arena, o->contests, o->contest_count, sizeof *o->contests);
    o->contests[o->contest_count++] = *row;
}

static bool key_is_allowed(struct name_owners *o, unsigned column, const char *key)
{
    if (o->is_surveying) {
        presence_note(o, column, key);
        return false;
    }
    struct name_row *row = row_find(o, key);
    if (!row || standing_get(row, column) < STANDING_STAND_IN)
        return true;
    contest_note(o, row);
    return false;
}

bool name_owners_allow(const struct document_source *source, const char *package)
{
    struct name_owners *o = source->name_owners;
    struct arena scratch;

    if (!o)
        return true;
    arena_init(&scratch);
    bool is_allowed = key_is_allowed(o, column_of(o, source), package_key(&scratch, o->type, package));
    arena_release(&scratch);
    return is_allowed;
}

void name_owners_begin(const struct document_request *q, struct document_source *sources, unsigned count,
                       size_t result_limit)
{
    struct name_owners *o = q->name_owners;
    struct document_request alone = *q;

    if (!o)
        return;
    o->arena = q->arena;
    o->row_at = json_in(q->arena, json_object());
    for (unsigned i = 0; i < o->row_count; i++)
        json_object_set_new_nocheck(o->row_at, o->rows[i].name, json_integer(i));
    alone.owners = NULL;
    o->is_surveying = true;
    for (unsigned i = 0; i < count; i++) {
        sources[i].name_owners = o;
        if (sources[i].is_private_proxy && i + 1 < count)
            source_compose_alone(alone, sources[i], result_limit);
    }
    o->is_surveying = false;
}

void name_owners_parcel(struct parcel *p, struct name_owners **owners)
{
    if (!parcel_struct(p, owners, sizeof **owners))
        return;
    struct name_owners *o = *owners;
    parcel_text(p, &o->type);
    parcel_bool(p, &o->is_distribution);
    parcel_list(p, &o->columns, &o->column_count, sizeof *o->columns);
    for (unsigned i = 0; i < o->column_count; i++) {
        PARCEL_NUMBER(p, o->columns[i].position);
        parcel_bool(p, &o->columns[i].member.proxy);
        parcel_bool(p, &o->columns[i].member.is_private);
        parcel_bool(p, &o->columns[i].member.is_limited);
    }
    struct name_row *rows = o->rows;
    unsigned count = o->row_count;
    parcel_list(p, &rows, &count, sizeof *rows);
    if (parcel_arrives(p))
        o->arena = parcel_arena(p);
    for (unsigned i = 0; i < count; i++) {
        const char *standings = rows[i].standings;
        parcel_text(p, &rows[i].name);
        parcel_text(p, &standings);
        if (parcel_arrives(p)) /* The rows must be able to grow and change. */
            row_add(o, rows[i].name)->standings = arena_strdup(o->arena, standings);
    }
}

void name_owners_results_parcel(struct parcel *p, struct name_owners *owners)
{
    if (!owners)
        return;
    parcel_list(p, &owners->contests, &owners->contest_count, sizeof *owners->contests);
    parcel_require(p, owners->contest_count <= CONTESTS_MAX);
    for (unsigned i = 0; i < owners->contest_count; i++) {
        struct name_row *row = &owners->contests[i];
        parcel_text(p, &row->name);
        PARCEL_NUMBER(p, row->won_by);
        parcel_require(p, row->won_by > 0 && row->won_by <= owners->column_count);
    }
}
