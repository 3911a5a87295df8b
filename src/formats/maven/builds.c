/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the build of a snapshot that a proxy offers (builds.h). build_choose tries the current build, and
 * then the former ones that the proxy has seen, newest first.
 *
 * A build's files are judged by their Last-Modified, so a build is offered once both its metadata's date and
 * its POM are old enough. The POM's date is requested only when the build is due. That also skips an uncached
 * build if upstream has deleted it or is down. A cached build stays available, because repositories delete
 * old builds routinely.
 *
 * The choice is made several times: maven_build_undated names the next POM whose date is missing, until none
 * is. maven_build_resolve then applies the result. */
#include "src/formats/maven/builds.h"

#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/reply/explain.h"
#include "src/formats/maven/maven.h"

/* The version is that in file names, without its base: "20260102.030405-6". NULL: `m` names no build. */
static struct target build_of(const struct maven_metadata *m)
{
    struct target build = { .name = ONLY_NAME };

    if (!m->timestamp || m->timestamp[strspn(m->timestamp, "0123456789.")])
        return build;
    build.version = arena_printf(m->arena, "%.15s-%u", m->timestamp, m->build);
    build.date_ms = maven_timestamp_end_ms(m->timestamp);
    if (maven_time_ms(m->last_updated) > build.date_ms)
        build.date_ms = maven_time_ms(m->last_updated);
    return build;
}

unsigned maven_build_target(const struct document_source *s, struct arena *a, struct target *ret,
                            unsigned room)
{
    struct maven_metadata m;

    maven_metadata_init(&m, a);
    if (maven_metadata_read(&m, s->data, s->size, NULL) != OK)
        return 0;
    *ret = build_of(&m);
    ret->entry = s->data;
    return ret->version ? 1 : 0;
}

struct build_choice {
    const char *snapshot;         /* "1.0-SNAPSHOT" */
    const struct target *former;  /* the build that stands in for the current one; or NULL */
    struct document_date undated; /* the POM whose date is needed first; or zero */
    bool is_current_rejected;
};

static struct build_choice build_choose(const struct maven_metadata *m, const struct document_source *s,
                                        const char *path)
{
    struct arena *a = m->arena;
    const char *folder = maven_parent(a, path), *artifact = path_file_name(maven_parent(a, folder));
    struct build_choice choice = { .snapshot = path_file_name(folder) };
    const char *base = text_without_suffix(a, choice.snapshot, "SNAPSHOT");
    const struct target current = build_of(m);

    if (!s->policy || !current.version || !base)
        return choice;
    const struct targets former = former_targets(a, s->target_history, ONLY_NAME, current.version);
    for (unsigned i = 0; i <= former.count; i++) {
        const struct target *build = i ? &former.list[i - 1] : &current;
        const char *pom = arena_printf(a, "%s/%s-%s%s.pom", folder, artifact, base, build->version);
        if (strlen(pom) > LIMIT_PATH)
            continue;
        const struct document_date *date = document_date_find(s, build->version);
        /* Without `date`, it has not been requested yet. Otherwise upstream may have failed to give one. */
        bool is_dated = date && date->released_ms > 0;
        if (!policy_judge_file(s->policy, choice.snapshot, build->date_ms, NULL, pom).allowed ||
            (is_dated &&
             !policy_judge_file(s->policy, choice.snapshot, date->released_ms, NULL, pom).allowed)) {
            choice.is_current_rejected |= build == &current;
            continue;
        }
        if (!s->target_history) /* No other build could stand in, so the date is not worth a request. */
            break;
        if (!date) {
            choice.undated = (struct document_date){ .version = build->version, .path = pom };
            break;
        }
        if (is_dated) {
            choice.former = i ? build : NULL;
            break;
        }
    }
    return choice;
}

unsigned maven_build_undated(const struct maven_metadata *m, const struct document_source *s,
                             const char *path, struct document_date *ret)
{
    *ret = build_choose(m, s, path).undated;
    return ret->path ? 1 : 0;
}

bool maven_build_resolve(struct maven_metadata *m, const struct document_source *s, const char *path,
                         struct document_answer *answer)
{
    const struct build_choice choice = build_choose(m, s, path);
    const char *text = choice.former ? choice.former->entry : NULL;
    struct maven_metadata former;

    maven_metadata_init(&former, m->arena);
    if (!text || maven_metadata_read(&former, text, strlen(text), NULL) != OK)
        return !choice.is_current_rejected;
    const struct waiting_target waiting = { choice.snapshot, choice.former->version, build_of(m).version };
    answer->waiting = waiting_target_copy(m->arena, &waiting);
    *m = former;
    return true;
}
