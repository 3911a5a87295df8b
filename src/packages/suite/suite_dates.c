/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the files whose Last-Modified dates the versions of a suite (document_kind.undated).
 *
 * Every version is dated, and packages that the proxy has stored come first. The registry remembers each
 * date, so after the first time it only asks upstream about new entries. A stored file that upstream has
 * rebuilt is dated again, unless the index gives it a later date. */
#include "src/packages/suite/suite_dates.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/registry/admit.h"
#include "pantera/registry/recall.h"
#include "src/packages/suite/suite_blocks.h"

/* Dating more versions than this takes longer than a client waits. */
enum { LARGE_SUITE = 8192 };

struct candidates {
    json_t *in_use, *others; /* map "PACKAGE VERSION" to the path of one of its files */
    json_t *rebuilt;         /* maps the path of a file to its recall_rebuild_path */
};

static const char *stored_path(const struct document *d, const char *path, struct arena *a)
{
    const struct suite_joint *j = suite_joint_of(d->kind);

    return j->remote_path ? path : arena_printf(a, "%s%s", j->base(a, d->path), path);
}

/* Without digests to compare, any change of the entry counts. */
static bool is_rebuilt(const struct served_entry *stored, const struct suite_entry *e, const char *text)
{
    struct digest_values listed = { 0 };

    (void)suite_digest_read(e->downloads->digest, strlen(e->downloads->digest), &listed);
    if (listed.kinds & stored->digests.kinds)
        return digests_differ(&listed, &stored->digests);
    return strcmp(stored->text, text) != 0;
}

static void rebuild_add(const struct candidates *c, const struct document_source *s, const struct document *d,
                        const struct suite_entry *e, struct arena *scratch)
{
    if (!recall_has_package(s->recall, e->package))
        return;
    const char *path = stored_path(d, e->downloads->path, scratch);
    const struct served_entry *stored = recall_find(s->recall, e->package, e->version, path);
    if (!stored || e->released_ms > stored->released_ms)
        return;
    const char *text = arena_printf(scratch, "%s\n%.*s", e->key, (int)e->size, e->text);
    const char *version = arena_printf(scratch, "%s %s", e->package, e->version);
    if (is_rebuilt(stored, e, text) && !policy_suppose(s->policy, version, clock_wall_ms()).allowed)
        json_object_set_new_nocheck(c->rebuilt, e->downloads->path,
                                    json_string_nocheck(recall_rebuild_path(scratch, path, text)));
}

static void candidate_add(const struct candidates *c, const struct document_source *s,
                          const struct suite_entry *e, struct arena *scratch)
{
    json_t *set = recall_has_package(s->recall, e->package) ? c->in_use : c->others;
    const struct index_entry entry = { .package = e->package, .version = e->version };

    if (!e->released_ms && json_object_size(set) < CATALOG_DATES &&
        index_admit(&ADMISSION_BY_POLICY, s, &entry).allowed)
        json_object_set_new_nocheck(set, arena_printf(scratch, "%s %s", e->package, e->version),
                                    json_string_nocheck(e->downloads->path));
}

/* Errors are ignored here, because suite_joint_compose reports a member that cannot be read. */
static struct candidates candidates_of(const struct document_source *s, const struct document *d,
                                       struct arena *a)
{
    const struct suite_joint *kind = suite_joint_of(d->kind);
    const struct candidates c = { json_in(a, json_object()), json_in(a, json_object()),
                                  json_in(a, json_object()) };
    struct suite_member *m = arena_alloc(a, sizeof *m);
    struct suite_download download;
    struct suite_blocks blocks;
    struct arena scratch;
    struct why why;

    arena_init(&scratch);
    (void)suite_member_read(kind, s, d->path, suite_joint_wanted(a, d), a, m, &why);
    for (unsigned i = 0; i < m->parts.count; i++) {
        suite_blocks_open(&blocks, kind, m, i);
        for (struct suite_block block; suite_blocks_next(&blocks, &block);)
            for (struct suite_entry e; suite_block_entry(&block, &e, &download); arena_reset(&scratch)) {
                candidate_add(&c, s, &e, &scratch);
                rebuild_add(&c, s, d, &e, &scratch);
            }
        (void)suite_blocks_close(&blocks, &why);
    }
    arena_release(&scratch);
    return c;
}

static struct document_date date_of(const struct document *d, const char *version, const char *path,
                                    struct arena *a)
{
    const struct suite_joint *j = suite_joint_of(d->kind);
    const char *stored = stored_path(d, path, a);

    return (struct document_date){ .version = version,
                                   .path = stored,
                                   .remote_path = j->remote_path ? j->remote_path(a, path) : stored };
}

static unsigned rebuilds_list(json_t *rebuilt, const struct document *d, struct arena *a,
                              struct document_date *ret, unsigned room)
{
    const char *path;
    json_t *rebuild_path;
    unsigned count = 0;

    json_object_foreach (rebuilt, path, rebuild_path) {
        if (count == room)
            break;
        ret[count] = date_of(d, path, path, a);
        ret[count++].path = json_string_value(rebuild_path);
    }
    return count;
}

/* Lists the versions that would be in cooldown if they had been released at `latest_ms`. */
static unsigned versions_choose(const struct document_source *s, json_t *set, int64_t latest_ms,
                                const struct document *d, struct arena *a, struct document_date *ret,
                                unsigned room)
{
    const char *version;
    json_t *path;
    unsigned count = 0;

    json_object_foreach (set, version, path)
        if (count < room && !policy_suppose(s->policy, version, latest_ms).allowed)
            ret[count++] = date_of(d, version, json_string_value(path), a);
    return count;
}

unsigned suite_joint_undated(const struct document_source *s, const struct document *d, struct arena *a,
                             struct document_date *ret, unsigned room)
{
    if (s->date_count) /* The first call has listed them all. */
        return 0;
    const struct candidates c = candidates_of(s, d, a);
    int64_t now_ms = clock_wall_ms();
    /* No file is newer than the index that lists it. This saves dating a distribution's stable release. */
    bool trusts_index = json_object_size(c.others) > LARGE_SUITE && s->modified_ms > 0;
    unsigned count = rebuilds_list(c.rebuilt, d, a, ret, room);

    count += versions_choose(s, c.in_use, now_ms, d, a, ret + count, room - count);
    return count + versions_choose(s, c.others, trusts_index ? s->modified_ms : now_ms, d, a, ret + count,
                                   room - count);
}
