/* SPDX-License-Identifier: Apache-2.0 */
/* Tells what needs an image: pantera/meta/fleet/need.h.
 *
 * need_find returns the first of these reasons that applies, as far as the scope goes:
 * 1. An agent reports a workload that uses the image.
 * 2. A workload used it recently, so a rollback may need it.
 * 3. It may be the sandbox image of Kubernetes.
 * 4. An agent's inventory is outdated, so nobody knows what is running there. */
#include "pantera/meta/fleet/need.h"

#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"
#include "storage/meta/fleet/internal.h"

#define BLOBS "/_blobs/"
#define REFERRERS "/_referrers/"
enum { COUNTED_MAX = 100 };

/* --- the workloads --- */

struct sample {
    struct arena *arena;
    unsigned count;
    const char *example; /* a running workload, if there is one */
    bool is_running;
};

static void sample_add(const struct workload *workload, void *arg)
{
    struct sample *sample = arg;

    if (sample->count++ > 0 && (sample->is_running || !workload->entry.is_running))
        return;
    sample->is_running = workload->entry.is_running;
    sample->example = arena_printf(sample->arena, "%s in %s", workload_title(sample->arena, &workload->entry),
                                   workload->hostname);
}

static struct image_need need_of_matches(struct workload_search *s)
{
    struct sample sample = { .arena = s->arena };

    search_sample(s, &(struct workload_page){ .limit = COUNTED_MAX, .each = sample_add, .arg = &sample });
    if (sample.count == 0)
        return (struct image_need){ 0 };
    if (sample.count == 1)
        return (struct image_need){ arena_printf(s->arena, "in use by %s", sample.example),
                                    "in use by 1 workload" };
    const char *bound = sample.count == COUNTED_MAX ? "at least " : "";
    return (struct image_need){
        .detail =
            arena_printf(s->arena, "in use by %s and %s%u more", sample.example, bound, sample.count - 1),
        .summary = arena_printf(s->arena, "in use by %s%u workloads", bound, sample.count),
    };
}

static struct image_need recent_need_of_matches(struct workload_search *s)
{
    struct image_need need = need_of_matches(s);
    char date[32];

    if (need.detail)
        return need;
    struct former_use use = search_former_use(s);
    if (!use.workload)
        return need;
    need.summary =
        arena_printf(s->arena, "needed for rollbacks until %.10s", clock_rfc3339(use.kept_until_ms, date));
    need.detail =
        arena_printf(s->arena, "%s (last used by %s in %s)", need.summary, use.workload, use.hostname);
    return need;
}

/* --- outdated inventories --- */

static struct image_need pause_of(struct workload_search *s)
{
    int64_t now_ms = s->txn ? txn_now(s->txn) : clock_wall_ms();
    struct image_need need = { 0 };
    struct sql *q = sql_query(s->reader,
                              SELECT_AGENTS "AND reports_inventory AND outdated_ms <= ? "
                                            "ORDER BY outdated_ms LIMIT 2",
                              now_ms);

    if (sql_row(q)) {
        struct agent agent = agent_from_row(q, s->arena);
        const char *problem = agent_inventory_problem(s->arena, &agent, now_ms);
        const char *others = sql_row(q) ? ". Other agents are also affected; see `pantera agent list`" : "";
        need.detail = arena_printf(s->arena, "image retention is paused: %s%s", problem, others);
        need.summary = "image retention is paused until all agents have confirmed what is running";
    }
    sql_end(q);
    return need;
}

struct image_need image_retention_pause(struct meta_reader *r, struct arena *a)
{
    return pause_of(&(struct workload_search){ .reader = r, .arena = a });
}

/* Every pod of Kubernetes also runs the sandbox image, which no workload names. */
static struct image_need sandbox_need_of(struct workload_search *s, const char *path)
{
    static const char reason[] = "it may be the sandbox image of a cluster that has an agent";
    bool is_sandbox = strncmp(path, "pause/_", strlen("pause/_")) == 0 || strstr(path, "/pause/_");

    return is_sandbox && !s->is_idle ? (struct image_need){ reason, reason } : (struct image_need){ 0 };
}

/* --- the question --- */

/* NULL: the repository has no images. */
static const char *image_repository_type(struct workload_search *s, int64_t repo_id)
{
    const char *type = sql_text(s->reader, s->arena, "SELECT type FROM repository WHERE id = ?", repo_id);
    return type && type_has_images(type) ? type : NULL;
}

/* The manifest whose referrers the file lists, in a hidden folder. NULL: it is no such list. */
static const char *listed_subject(struct arena *a, const char *path)
{
    bool is_list = *path == '.' && strstr(path, REFERRERS);

    return is_list ? text_replace(a, strchr(path, '/') + 1, REFERRERS, "/_manifests/") : NULL;
}

/* A hosted repository keeps blobs and attachments as long as their manifest. A proxy deletes file by file. */
static struct image_need need_find(struct workload_search *s, int64_t repo_id, const char *file,
                                   enum need_scope scope)
{
    const char *subject = listed_subject(s->arena, file), *path = subject ? subject : file;
    const char *type = *path != '.' && strstr(path, "/_") ? image_repository_type(s, repo_id) : NULL;
    const char *blob = strstr(path, BLOBS);

    if (!type || ((blob || subject) && !type_is_proxy(type)))
        return (struct image_need){ 0 };
    if (!blob && !image_reference_at(s->arena, path).package)
        return (struct image_need){ 0 };
    workload_search_init(s);
    if (blob)
        search_blob(s, repo_id, arena_strndup(s->arena, path, (size_t)(blob - path)),
                    text_replace(s->arena, blob + strlen(BLOBS), "/", ":"));
    else if (type_is_proxy(type))
        search_with_subjects(s, repo_id, path);
    else
        workload_search_file(s, repo_id, path);
    search_distant_subject(s, repo_id, path);
    struct image_need need = scope == NEED_REPORTED ? need_of_matches(s) : recent_need_of_matches(s);
    if (need.detail || scope != NEED_POSSIBLE)
        return need;
    need = sandbox_need_of(s, path);
    return need.detail ? need : pause_of(s);
}

struct image_need image_need_of(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *path,
                                enum need_scope scope)
{
    struct arena scratch;

    arena_init(&scratch);
    struct image_need need =
        need_find(&(struct workload_search){ .reader = r, .arena = &scratch }, repo_id, path, scope);
    need = (struct image_need){ arena_strdup_or_null(a, need.detail), arena_strdup_or_null(a, need.summary) };
    arena_release(&scratch);
    return need;
}

struct image_need image_need_anywhere(struct meta_reader *r, struct arena *a, const char *path)
{
    struct workload_search *s = workload_search_new(r, a);
    struct image_reference image = image_reference_at(a, path);

    if (image.package && !image.is_tag)
        workload_search_digest(s, image.version);
    return recent_need_of_matches(s);
}

struct image_need image_need_below(struct meta_reader *r, struct arena *a, int64_t repo_id,
                                   const char *folder)
{
    struct workload_search *s = workload_search_new(r, a);

    if (!s->is_idle && image_repository_type(s, repo_id))
        workload_search_folder(s, repo_id, folder);
    return recent_need_of_matches(s);
}

enum err needed_image_refuses(struct txn *t, int64_t repo_id, const char *path, enum need_scope scope,
                              struct why *why)
{
    struct image_need need =
        need_find(&(struct workload_search){ .reader = txn_reader(t), .txn = t, .arena = txn_arena(t) },
                  repo_id, path, scope);
    return need.summary ? fail(why, ERR_PRECONDITION, "'%.200s' is kept: %s", path, need.summary) : OK;
}
