/* SPDX-License-Identifier: Apache-2.0 */
/* Writes the suites of proxies and groups again (struct suite_joint).
 *
 *   sources   the root document of each member; its parts are the indexes that the root names
 *   merge     each index: hosted members first; without blocked versions and names that upstream may not have
 *   render    root documents for the new indexes, with our signature; or suite_joint.write for a single index
 *
 * The same sources always give the same indexes, so a client can get files of one set from several nodes. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/text.h"
#include "pantera/packages/gzip.h"
#include "pantera/registry/admit.h"
#include "pantera/registry/denied.h"
#include "pantera/registry/recall.h"
#include "src/packages/suite/suite_blocks.h"
#include "src/packages/suite/suite_build.h"
#include "src/packages/suite/suite_dates.h"

#define PACK_FROM MIB(1)

const struct suite_joint *suite_joint_of(const struct document_kind *kind)
{
    return container_of((struct document_kind *)(uintptr_t)kind, struct suite_joint, document);
}

/* The lines of the document's variant: suite_joint_get. */
enum variant_line { WANTED, MEMBER_ORDER, HOSTED_NAMES, NAME_RULES };

static char *variant_line(struct arena *a, const char *variant, enum variant_line line)
{
    for (unsigned i = 0; i < line; i++)
        variant = strchr(variant, '\n') + 1;
    return arena_strndup(a, variant, strcspn(variant, "\n"));
}

const char *suite_joint_wanted(struct arena *a, const struct document *d)
{
    return variant_line(a, d->variant, WANTED);
}

unsigned suite_joint_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room)
{
    const struct suite_joint *j = suite_joint_of(d->kind);
    unsigned count = suite_member_documents(j, s, d->path, suite_joint_wanted(a, d), true, a, ret, room - 1);

    return count + suite_member_signature(j, s, d->path, a, &ret[count]);
}

/* --- merging --- */

struct join {
    const struct suite_joint *kind;
    const struct document_request *q;
    const char *suite, *rules;
    struct suite_member *members;
    unsigned count;
    json_t *hosted;  /* names that hosted members have */
    json_t *rebuilt; /* {MEMBER: the result of rebuilt_names} */
    json_t *blocked; /* "MEMBER KEY": left out of an index with dates, so of all others too */
    json_t *seen;    /* keys of the current index */
    struct suite_index indexes[SUITE_PARTS];
    unsigned index_count;
    struct document_file *files;
    unsigned file_count;
    struct suite_documents documents;
    struct buf *out;
    struct document_answer *answer;
};

/* The index that is being written: a series of gzip members, or only a text for suite_joint.write. */
struct index_file {
    struct join *join;
    const char *name;
    struct buf pending; /* text that is not packed yet */
    struct digester *text, *packed;
    size_t size, packed_size;
};

static void packed_add(struct index_file *f, const char *packed, size_t size)
{
    digester_update(f->packed, packed, size);
    f->packed_size += size;
    (void)buf_add(f->join->out, packed, size);
    spool_drain(f->join->q->spool, f->join->out);
}

static void pending_pack(struct index_file *f)
{
    struct buf packed;

    buf_init(&packed, 2 * f->pending.limit);
    (void)gzip_pack(f->pending.data, f->pending.length, &packed);
    packed_add(f, packed.data, packed.length);
    buf_free(&packed);
    buf_clear(&f->pending);
}

static void text_add(struct index_file *f, const char *text, size_t size)
{
    (void)buf_add(&f->pending, text, size);
    if (f->join->kind->write)
        return;
    digester_update(f->text, text, size);
    f->size += size;
    if (f->pending.length >= PACK_FROM)
        pending_pack(f);
}

static void block_add(struct index_file *f, const struct suite_block *block)
{
    if (!block->packed_size) {
        text_add(f, block->text, block->size);
        return;
    }
    if (f->pending.length)
        pending_pack(f);
    digester_update(f->text, block->text, block->size);
    f->size += block->size;
    packed_add(f, block->packed, block->packed_size);
}

struct member_names {
    struct suite_names names;
    struct join *join;
    const struct suite_member *member;
};

static enum name_protection protection(const struct suite_names *names, const char *name)
{
    const struct member_names *m = (const struct member_names *)names;

    return name_rules_protection(m->join->rules, m->member->source, name,
                                 json_object_get(m->join->hosted, name) != NULL);
}

static void rebuilt_names_add(const struct member_names *m, unsigned part, json_t *ret)
{
    struct suite_download download;
    struct suite_blocks blocks;

    suite_blocks_open(&blocks, m->join->kind, m->member, part);
    for (struct suite_block block; suite_blocks_next(&blocks, &block);)
        for (struct suite_entry e; suite_block_entry(&block, &e, &download);)
            if (protection(&m->names, e.package) == NAME_IS_HOSTED)
                json_object_set_new_nocheck(ret, e.package, json_true());
    enum err reported_by_merge = suite_blocks_close(&blocks, &(struct why){ "" });
    (void)reported_by_merge;
}

/* The hosted names of which the member has real packages. Few merges need them, so they are read late. */
static const json_t *rebuilt_names(const struct member_names *m)
{
    const struct suite_member *member = m->member;
    json_t *names = json_object_get(m->join->rebuilt, member->source->repo);

    if (names)
        return names;
    names = json_object();
    json_object_set_new_nocheck(m->join->rebuilt, member->source->repo, names);
    for (unsigned i = 0; i < member->parts.count; i++)
        if (suite_has_entries(m->join->kind, member->parts.list[i].index))
            rebuilt_names_add(m, i, names);
    return names;
}

/* A machine with curl-minimal could not be upgraded if our rebuild of curl took that name from it. */
static bool may_provide(const struct suite_names *names, const char *name)
{
    enum name_protection level = protection(names, name);

    if (level != NAME_IS_HOSTED)
        return level == NAME_IS_OPEN;
    return json_object_get(rebuilt_names((const struct member_names *)names), name) != NULL;
}

/* The text of an entry without the protected names that it provides. NULL: it stays as it is. */
static const char *entry_stripped(struct join *j, const struct suite_member *member, const char *text,
                                  size_t size, struct arena *a)
{
    const struct member_names m = { { protection, may_provide }, j, member };

    return j->kind->strip_provides && j->rules ? j->kind->strip_provides(a, text, size, &m.names) : NULL;
}

static bool is_taken(struct index_file *f, const struct document_source *s, const struct suite_entry *e,
                     struct arena *a)
{
    struct join *j = f->join;
    const char *key = arena_printf(a, "%s %s", s->repo, e->key);
    struct digest_values digests = digests_of_sha256(s->policy || j->q->owners ? e->downloads->digest : "");
    const struct index_entry entry = { .package = e->package,
                                       .version = e->version,
                                       .source = e->source,
                                       .unit = arena_printf(a, "%s %s", f->name, e->key),
                                       .path = e->downloads->path,
                                       .digests = &digests,
                                       .released_ms = e->released_ms,
                                       .is_listed = json_object_get(j->seen, e->key) != NULL };
    const struct admission to = { j->q->owners, j->rules, j->hosted };

    if (index_admit(&to, s, &entry).allowed && !json_object_get(j->blocked, key)) {
        json_object_set_new_nocheck(j->seen, e->key, json_true());
        return true;
    }
    if (!entry.is_listed)
        json_object_set_new_nocheck(j->blocked, key, json_true());
    return false;
}

/* The text of a stored file's entry begins with a line that has its key (suite_table.c). */
static void take_recalled(struct index_file *f, const struct suite_member *m)
{
    const struct document_source *s = m->source;
    const struct document_request *q = f->join->q;
    const struct admission to = { q->owners, f->join->rules, f->join->hosted };

    for (const struct served_entry *entry; (entry = recall_next(s->recall));) {
        const char *text = strchrnul(entry->text, '\n');
        const char *key = arena_strndup(q->arena, entry->text, (size_t)(text - entry->text));
        const struct index_entry recalled = { .package = entry->package,
                                              .version = entry->version,
                                              .unit = arena_printf(q->arena, "%s %s", f->name, key),
                                              .path = entry->path,
                                              .digests = &entry->digests,
                                              .check = CHECK_NO_POLICY,
                                              .is_listed = json_object_get(f->join->seen, key) != NULL };
        if (!*text || !index_admit(&to, s, &recalled).allowed)
            continue;
        json_object_set_new_nocheck(f->join->seen, key, json_true());
        const char *stripped = entry_stripped(f->join, m, text + 1, strlen(text + 1), q->arena);
        text = stripped ? stripped : text + 1;
        text_add(f, text, strlen(text));
    }
}

/* Copies the whole block, unless an entry is left out or changed. */
static void take_block(struct index_file *f, const struct suite_member *m, struct suite_block *block)
{
    const char *taken = block->text; /* the entries from here on are taken, but not added yet */
    struct suite_download download;
    struct arena a;

    arena_init(&a);
    for (struct suite_entry e; suite_block_entry(block, &e, &download); arena_reset(&a)) {
        const char *replacement =
            is_taken(f, m->source, &e, &a) ? entry_stripped(f->join, m, e.text, e.size, &a) : "";
        if (!replacement)
            continue;
        text_add(f, taken, (size_t)(e.text - taken));
        text_add(f, replacement, strlen(replacement));
        taken = e.text + e.size;
    }
    arena_release(&a);
    if (taken == block->text)
        block_add(f, block);
    else
        text_add(f, taken, (size_t)(block->text + block->size - taken));
}

static enum err take_entries(struct index_file *f, const struct suite_member *m, unsigned part,
                             struct why *why)
{
    struct suite_blocks blocks;

    suite_blocks_open(&blocks, f->join->kind, m, part);
    for (struct suite_block block; suite_blocks_next(&blocks, &block);)
        take_block(f, m, &block);
    if (blocks.damaged)
        log_warn(
            "packages", "'%s' skipped %u unreadable entries in the index '%s' of '%s'; the first was: %s",
            f->join->q->repo, blocks.damaged, m->parts.list[part].index, m->source->repo, blocks.damage.text);
    return suite_blocks_close(&blocks, why);
}

static enum err take_text(struct join *j, const struct suite_member *m, unsigned part, struct buf *merged,
                          struct why *why)
{
    struct buf text;

    buf_init(&text, SUITE_TEXT_MOST);
    enum err e = suite_member_text(m, part, j->q->arena, &text, why);
    if (!e)
        e = j->kind->merge(m->parts.list[part].index, text.data, text.length, merged, why);
    buf_free(&text);
    return e;
}

/* Adds the member's name to the reason why it cannot be read. */
static enum err member_failed(const struct suite_member *m, enum err e, struct why *why)
{
    const struct why reason = *why;

    return fail(why, e, "the index of '%.60s' cannot be read: %.170s", m->source->repo, reason.text);
}

/* Adds what a member has in an index: its entries to `f`, or its text to `merged`. */
static enum err take_member(struct index_file *f, const struct suite_member *m, const char *index,
                            struct buf *merged, struct why *why)
{
    enum err e = OK;

    for (unsigned i = 0; i < m->parts.count && !e; i++)
        if (strcmp(m->parts.list[i].index, index) == 0)
            e = suite_has_entries(f->join->kind, index) ? take_entries(f, m, i, why)
                                                        : take_text(f->join, m, i, merged, why);
    return e ? member_failed(m, e, why) : OK;
}

static void file_add(struct join *j, const char *name, const char *content_type, size_t size)
{
    size_t end = spool_length(j->q->spool, j->out);

    j->files = arena_grow(j->q->arena, j->files, j->file_count, sizeof *j->files);
    j->files[j->file_count++] = (struct document_file){ name, content_type, end - size, size };
}

static void digest_take(struct digester *d, unsigned char ret[32])
{
    digester_sha256_so_far(d, ret);
    digester_free(d);
}

/* Ends the file and describes it for the root documents. */
static void index_end(struct index_file *f, const char *name)
{
    struct join *j = f->join;
    struct suite_index *x = &j->indexes[j->index_count++];
    const struct suite_kind *suite = j->kind->suite;
    char hex[65];

    if (f->pending.length || !f->packed_size)
        pending_pack(f);
    buf_free(&f->pending);
    *x = (struct suite_index){
        .name = name, .entries = f->size > 0, .size = (int64_t)f->size, .packed_size = (int64_t)f->packed_size
    };
    digest_take(f->text, x->sha256);
    digest_take(f->packed, x->packed_sha256);
    hex_encode(x->packed_sha256, 32, hex);
    const char *plain = suite->path(j->q->arena, j->suite, name, NULL);
    file_add(j, suite->path(j->q->arena, j->suite, name, hex), "application/gzip", f->packed_size);
    if (plain)
        file_add(j, plain, "application/gzip", f->packed_size);
}

/* Adds the entries of all members to `f`, or their texts to `merged`. */
static enum err take_members(struct index_file *f, struct buf *merged, struct why *why)
{
    struct join *j = f->join;
    enum err e = OK;

    json_object_clear(j->seen);
    for (unsigned i = 0; i < j->count && !e; i++) {
        recall_restart(j->members[i].source->recall, j->kind->belongs, f->name);
        e = take_member(f, &j->members[i], f->name, merged, why);
        take_recalled(f, &j->members[i]);
    }
    return e;
}

static enum err join_single(struct join *j, struct why *why)
{
    struct index_file f = { .join = j, .name = j->suite };

    buf_init(&f.pending, SUITE_TEXT_MOST);
    enum err e = take_members(&f, NULL, why);
    if (!e && buf_err(&f.pending))
        e = fail(why, ERR_TOO_BIG, "the index '%.100s' is too large", f.name);
    if (!e)
        e = j->kind->write(j->q, &f.pending, j->out, j->answer, why);
    buf_free(&f.pending);
    return e;
}

static enum err join_index(struct join *j, const char *name, struct why *why)
{
    struct index_file f = {
        .join = j, .name = name, .text = digester_new(DIGEST_SHA256), .packed = digester_new(DIGEST_SHA256)
    };
    const char *before = "", *after = "";
    struct buf merged;

    buf_init(&merged, SUITE_TEXT_MOST);
    buf_init(&f.pending, SUITE_TEXT_MOST + PACK_FROM);
    if (j->kind->suite->frame)
        j->kind->suite->frame(name, &before, &after);
    text_add(&f, before, strlen(before));
    enum err e = take_members(&f, &merged, why);
    text_add(&f, merged.data, merged.length);
    text_add(&f, after, strlen(after));
    index_end(&f, name);
    if (!e && (buf_err(&merged) || buf_err(j->out)))
        e = fail(why, ERR_TOO_BIG, "the index '%.100s' is too large", name);
    buf_free(&merged);
    return e;
}

/* --- all of it --- */

static bool is_known(const struct join *j, const char *index)
{
    for (unsigned i = 0; i < j->index_count; i++)
        if (strcmp(j->indexes[i].name, index) == 0)
            return true;
    return false;
}

static void document_add(struct suite_documents *d, const char *path, const char *content_type,
                         const void *data, size_t size)
{
    struct join *j = container_of(d, struct join, documents);

    (void)buf_add(j->out, data, size);
    file_add(j, path, content_type, size);
}

static int by_name(const void *a, const void *b)
{
    return strcmp(((const struct suite_index *)a)->name, ((const struct suite_index *)b)->name);
}

static enum err join_render(struct join *j, const struct document_source *roots, unsigned count,
                            struct why *why)
{
    qsort(j->indexes, j->index_count, sizeof *j->indexes, by_name);
    struct suite s = { .name = j->suite,
                       .repo = j->q->repo,
                       .indexes = j->indexes,
                       .count = j->index_count,
                       .now_ms = clock_wall_ms(),
                       .signer = j->q->signer,
                       .arena = j->q->arena,
                       .roots = roots,
                       .root_count = count };
    enum err e = j->kind->suite->render(&s, &j->documents, why);
    j->answer->files = j->files;
    j->answer->file_count = j->file_count;
    return e;
}

static enum err join_indexes(struct join *j, struct why *why)
{
    enum err e = OK;

    for (unsigned i = 0; i < j->count; i++)
        for (unsigned part = 0; part < j->members[i].parts.count && !e; part++) {
            const char *name = j->members[i].parts.list[part].index;
            if (is_known(j, name))
                continue;
            if (j->index_count == SUITE_PARTS)
                return fail(why, ERR_TOO_BIG,
                            "cannot merge the group's members: one suite has more than %d indexes",
                            SUITE_PARTS);
            e = join_index(j, name, why);
        }
    return e;
}

/* Lists the root documents in the order of the group's configuration. Sources have hosted members
 * first, but a first upload must not change which member's fields clients see. */
static unsigned roots_list(const struct join *j, struct document_source *ret)
{
    char *order = variant_line(j->q->arena, j->q->variant, MEMBER_ORDER);
    unsigned count = 0;

    for (const char *name; (name = strsep(&order, "\t"));)
        for (unsigned i = 0; i < j->count && count < j->count; i++)
            if (strcmp(j->members[i].source->repo, name) == 0)
                ret[count++] = *j->members[i].source;
    return count;
}

static enum err join_all(struct join *j, const struct document_source *sources, struct why *why)
{
    struct arena *a = j->q->arena;
    const char *wanted = variant_line(a, j->q->variant, WANTED);
    struct document_source *roots = arena_alloc(a, j->count * sizeof *roots);
    enum err e;

    for (unsigned i = 0; i < j->count; i++) {
        if ((e = suite_member_read(j->kind, &sources[i], j->q->path, wanted, a, &j->members[i], why)))
            return member_failed(&j->members[i], e, why);
        if ((e = suite_member_verify(j->kind, &sources[i], why)))
            return sources[i].is_exposed ? e : member_failed(&j->members[i], e, why);
    }
    if (j->kind->write)
        return join_single(j, why);
    e = join_indexes(j, why);
    return e ? e : join_render(j, roots, roots_list(j, roots), why);
}

static struct join *join_new(const struct suite_joint *kind, const struct document_request *q,
                             struct buf *out, struct document_answer *answer)
{
    struct arena *a = q->arena;
    struct join *j = arena_alloc(a, sizeof *j);

    *j = (struct join){ .kind = kind,
                        .q = q,
                        .suite = kind->name(a, q->path),
                        .hosted = json_in(a, json_object()),
                        .rebuilt = json_in(a, json_object()),
                        .blocked = json_in(a, json_object()),
                        .seen = json_in(a, json_object()),
                        .documents = { document_add },
                        .out = out,
                        .answer = answer };
    return j;
}

enum err suite_joint_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct join *j = join_new(suite_joint_of(q->kind), q, ret, answer);
    char *hosted = variant_line(q->arena, q->variant, HOSTED_NAMES);

    for (const char *name; (name = strsep(&hosted, "\t"));)
        json_object_set_new_nocheck(j->hosted, name, json_true());
    j->rules = variant_line(q->arena, q->variant, NAME_RULES);
    j->members = arena_alloc(q->arena, count * sizeof *j->members);
    j->count = count;
    return join_all(j, sources, why);
}

enum err suite_empty_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer, struct why *why)
{
    struct join *j = join_new(
        container_of((struct document_kind *)(uintptr_t)q->kind, struct suite_joint, empty), q, ret, answer);
    char *indexes = arena_strdup(q->arena, q->variant);
    enum err e = OK;

    for (unsigned i = 0; i < count; i++)
        if (sources[i].proxied) /* then the suite is not empty, and the client wants a file that it lacks */
            return fail(why, ERR_NOT_FOUND, "file not found in this suite");
    if (j->kind->write)
        return join_single(j, why);
    for (const char *name; !e && j->index_count < SUITE_PARTS && (name = strsep(&indexes, " "));)
        if (*name && !is_known(j, name))
            e = join_index(j, name, why);
    return e ? e : join_render(j, sources, 1, why);
}
