/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/young.c: removes versions that policy blocks from upstream's metadata.
 *
 * Metadata has no date for each version, so the date of a version's POM at upstream is used. No
 * version is newer than the metadata's lastUpdated: if that is old enough, no POM's date is
 * requested. Otherwise upstream is asked about the newest versions, and about the newest version of
 * each maintained line (pantera/packages/lines.h), because those get new versions too. While
 * all of these are blocked, the next lower versions follow.
 *
 * Other versions are assumed to be old. Their downloads are judged by the file's own date, and a
 * version that is blocked there is removed here from then on. The same applies while upstream
 * cannot be asked, except for `latest`, `release` and the last version in upstream's list: these
 * could be new. */
#include "src/formats/maven/young.h"

#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/packages/lines.h"
#include "pantera/registry/admit.h"
#include "src/formats/maven/builds.h"
#include "src/formats/maven/path.h"
#include "src/formats/maven/version.h"

enum { NEWEST = 16, OF_LINE = 4 }; /* per round */

struct filter {
    const struct document_source *source;
    const struct maven_metadata *m;
    const char *last; /* the last version in upstream's list */
    int64_t updated_ms;
};

static struct filter filter_of(const struct maven_metadata *m, const struct document_source *s)
{
    int64_t updated_ms = maven_time_ms(m->last_updated);

    return (struct filter){
        .source = s,
        .m = m,
        .updated_ms = updated_ms > 0 ? updated_ms : INT64_MAX / 2, /* maybe new */
        .last = m->version_count ? m->versions[m->version_count - 1] : NULL,
    };
}

static bool same(const char *a, const char *b)
{
    return a && b && strcmp(a, b) == 0;
}

/* True if the metadata's last change could have added this version. */
static bool is_named(const struct filter *f, const char *version)
{
    return same(version, f->m->latest) || same(version, f->m->release) || same(version, f->last);
}

static bool blocked(const struct filter *f, const char *version, int64_t released_ms)
{
    return !policy_judge(f->source->policy, version, released_ms, NULL).allowed;
}

/* True if the version's age matters: it is not blocked at every age, but would be blocked if it
 * were as new as the metadata. */
static bool depends(const struct filter *f, const char *version)
{
    const struct policy_view *policy = f->source->policy;

    return policy_suppose(policy, version, 1).allowed &&
           !policy_suppose(policy, version, f->updated_ms).allowed;
}

static bool keeps(const struct filter *f, const char *version)
{
    const struct document_date *date = document_date_find(f->source, version);

    if (blocked(f, version, 1)) /* at every age */
        return false;
    if (!depends(f, version))
        return true;
    if (date && date->released_ms >= 0)
        return !blocked(f, version, date->released_ms);
    struct policy_verdict_of undated = policy_suppose(f->source->policy, version, 0);
    if (undated.allowed) /* by a decision or a known age */
        return true;
    if (is_named(f, version))
        return !blocked(f, version, f->updated_ms);
    return strcmp(undated.reason, "UNKNOWN_AGE") == 0 || !blocked(f, version, 0);
}

void maven_leave_out(struct maven_metadata *m, struct entry_owners *owners, const struct document_source *s)
{
    struct filter f = filter_of(m, s);
    unsigned kept = 0;

    for (unsigned i = 0; i < m->version_count; i++) {
        const char *version = m->versions[i];
        const struct index_entry entry = { .version = version, .check = CHECK_NO_POLICY };
        if (index_admit(&(struct admission){ .owners = owners }, s, &entry).allowed &&
            (!s->policy || keeps(&f, version)))
            m->versions[kept++] = version;
    }
    m->version_count = kept;
}

/* --- versions whose dates are needed --- */

/* Checks a version from upstream before it becomes part of a path. */
static bool is_segment(const char *version)
{
    return *version && *version != '.' && strlen(version) <= LIMIT_PATH_SEGMENT && !strchr(version, '/');
}

static bool want(struct arena *a, const char *folder, const char *version, struct document_date *ret)
{
    ret->path = arena_printf(a, "%s/%s/%s-%s.pom", folder, version, path_file_name(folder), version);
    ret->version = version;
    return strlen(ret->path) <= LIMIT_PATH;
}

struct look {                 /* state of a walk from the highest version down */
    bool first;               /* no dates are known yet */
    bool run, line;           /* no allowed version was seen yet: at all, in this line */
    unsigned newest, of_line; /* numbers of requested versions */
    struct line_walk lines;
};

static void look_at(struct look *l, const char *version)
{
    if (!line_walk_next(&l->lines, version))
        return;
    l->of_line = 0;
    l->line = l->lines.is_maintained;
}

static bool look_wants(struct look *l)
{
    if (l->run && l->newest < NEWEST) {
        l->newest++;
        l->of_line++;
        return true;
    }
    return l->line && l->of_line++ < (l->first ? 1 : OF_LINE);
}

unsigned maven_undated(const struct document_source *s, const struct document *d, struct arena *a,
                       struct document_date *ret, unsigned room)
{
    const char *folder = maven_parent(a, d->path);
    struct look l = { .first = !s->date_count, .run = true };
    struct maven_metadata m;
    unsigned n = 0;

    maven_metadata_init(&m, a);
    if (maven_metadata_read(&m, s->data, s->size, NULL))
        return 0;
    if (!m.version_count)
        return maven_build_undated(&m, s, d->path, ret);
    struct filter f = filter_of(&m, s);
    maven_metadata_finish(&m);
    for (unsigned i = m.version_count; i-- > 0 && n < room;) {
        const char *version = m.versions[i];
        const struct document_date *date = document_date_find(s, version);
        look_at(&l, version);
        if (date && date->released_ms < 0)
            return 0; /* upstream cannot be asked now */
        if (maven_version_is_snapshot(version) || !is_segment(version) || !depends(&f, version))
            continue;
        if (date && !blocked(&f, version, date->released_ms))
            l.run = l.line = false;
        else if (!date && (look_wants(&l) || (l.first && is_named(&f, version))))
            n += want(a, folder, version, &ret[n]);
    }
    return n;
}
