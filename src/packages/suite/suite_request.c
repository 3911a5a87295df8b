/* SPDX-License-Identifier: Apache-2.0 */
/* Answers requests for the repository-wide indexes of proxies and groups. suite_join.c merges the members'
 * indexes; this file collects its other inputs, and passes them as lines in `document.variant`:
 *
 *   1. `wanted`, by which the format chooses the indexes
 *   2. the names of the repository and of its members
 *   3. the packages of all hosted members, which hide upstream's packages of the same name
 *   4. the rules for names (registry_name_rules)
 *
 * suite_joint_get writes the first two. on_names then runs once for each hosted member, and finally requests
 * the merged document. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/gen.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/meta/policy/third_party.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/reply.h"
#include "src/packages/suite/suite_build.h"

#define PACKAGES ".packages" /* the folder with a document for each package: releases_package */

bool suite_signs(const struct repo *repo)
{
    const json_t *cooldown = json_get_nested(repo->config, "repo.cooldown");
    const char *signature = repo->settings->signature;

    if (*signature)
        return strcmp(signature, "own") == 0;
    return repository_kind(repo) == REPO_GROUP ||
           (json_object_size(cooldown) && !json_is_false(json_object_get(cooldown, "enabled")));
}

/* --- the names of a hosted repository's packages, each before a tab --- */

struct listing {
    struct task task;
    struct worker *worker;
    struct repo_ref repo;
    struct arena arena;
    struct strbuf names;
    const char *after;
    void (*give)(enum err e, const struct why *why, const char *data, size_t size, void *arg);
    void *arg;
};

/* Lists one page in each turn of the loop. */
static void listing_step(struct task *task)
{
    enum { PAGE = 256 };
    struct listing *l = container_of(task, struct listing, task);
    const struct repo *repo = repo_ref_get(l->worker->registry, &l->repo);
    struct registry_file files[PAGE];
    const char *package;
    struct arena step;
    unsigned i = 0;

    arena_init(&step);
    unsigned count = repo ? registry_files(l->worker->registry, &step, repo, l->after, PAGE, files) : 0;
    for (; i < count && (package = releases_package(&step, files[i].path)); i++)
        strbuf_printf(&l->names, "%s\t", package_key(&step, repo->type, package));
    if (i == PAGE)
        l->after = arena_strdup(&l->arena, files[PAGE - 1].path);
    arena_release(&step);
    if (i == PAGE) {
        loop_post(&l->worker->loop, task);
        return;
    }
    l->give(OK, NULL, l->names.text, l->names.length, l->arg);
    arena_release(&l->arena);
    free(l);
}

static void names_source(struct worker *w, const struct repo *repo, const char *path, const char *package,
                         void (*give)(enum err e, const struct why *why, const char *data, size_t size,
                                      void *arg),
                         void *arg)
{
    struct listing *l = calloc(1, sizeof *l);

    (void)path, (void)package;
    check(l != NULL);
    *l = (struct listing){ .task.run = listing_step,
                           .worker = w,
                           .repo = repo_ref_of(repo),
                           .after = PACKAGES "/",
                           .give = give,
                           .arg = arg };
    arena_init(&l->arena);
    l->names = strbuf_in(&l->arena);
    listing_step(&l->task);
}

static uint64_t names_generation(struct arena *a, const struct repo *repo, const char *path)
{
    (void)a;
    return gen_get(GEN_FOLDER, gen_artifact_hash(repo->id, path));
}

/* No client sees the names: they only hide entries of upstreams. */
static const struct document_kind names_kind = { .name = "suite-names",
                                                 .audience = DOCUMENT_SHARED,
                                                 .source = names_source,
                                                 .generation = names_generation,
                                                 .compose = document_pass };

/* --- requests --- */

struct joint_request {       /* the request's memory */
    struct repo_ref repo;    /* the requested one */
    struct repo_ref *hosted; /* the members whose names are still missing */
    unsigned hosted_count;
    struct strbuf variant;
    struct document document;
    registry_fail_cb *failed;
};

/* Adds the members' names as the configuration lists them, each once and before a tab. */
static void order_add(const struct repo *repo, struct strbuf *ret)
{
    const struct group_texts *names = &registry_group(repo)->names;

    strbuf_printf(ret, "%s\t", repo->name);
    for (unsigned i = 0; i < names->count; i++)
        strbuf_printf(ret, "%s\t", names->list[i]);
}

/* Adds the names of one hosted member, and asks the next. The names count in every suite, because the group
 * refuses to download upstream's packages of these names wherever they are listed. */
static void on_names(struct http_request *req, enum err e, const struct why *why, const char *names,
                     size_t size, void *arg)
{
    struct joint_request *k = arg;
    struct registry *r = worker_of(req)->registry;
    /* the next hosted member or, after the last one, the requested repository */
    const struct repo *repo = repo_ref_get(r, k->hosted_count ? &k->hosted[k->hosted_count - 1] : &k->repo);

    if ((e && e != ERR_NOT_FOUND) || !repo) {
        k->failed(req, e ? e : ERR_NOT_FOUND, why);
        return;
    }
    strbuf_add(&k->variant, e ? "" : names, size);
    if (k->hosted_count) {
        k->hosted_count--;
        registry_document_read(req, repo, &(struct document){ .kind = &names_kind, .path = PACKAGES },
                               on_names, k);
        return;
    }
    strbuf_printf(&k->variant, "\n%s", registry_name_rules(r, &req->arena, repo));
    k->document.variant = k->variant.text;
    registry_document(req, repo, &k->document, k->failed);
}

void suite_joint_get(struct http_request *req, const struct repo *repo, const struct suite_joint *j,
                     const char *root, const char *wanted, const char *file, registry_fail_cb *failed)
{
    struct arena *a = &req->arena;
    struct registry *r = worker_of(req)->registry;
    struct joint_request *k = arena_alloc(a, sizeof *k);

    *k = (struct joint_request){
        .repo = repo_ref_of(repo),
        .variant = strbuf_in(a),
        .document = { .kind = &j->document,
                      .path = arena_strdup(a, root),
                      .file = arena_strdup_or_null(a, file) },
        .failed = failed,
    };
    strbuf_printf(&k->variant, "%s\n", wanted);
    order_add(repo, &k->variant);
    strbuf_puts(&k->variant, "\n");
    for (const struct repo **hosted = registry_members(r, a, repo, REPO_LOCAL); *hosted; hosted++) {
        if (config_is_third_party((*hosted)->type, (*hosted)->settings))
            continue;
        k->hosted = arena_grow(a, k->hosted, k->hosted_count, sizeof *k->hosted);
        k->hosted[k->hosted_count++] = repo_ref_of(*hosted);
    }
    on_names(req, OK, &(struct why){ "" }, "", 0, k); /* adds nothing, and asks the first member */
}

void suite_empty_get(struct http_request *req, const struct repo *repo, const struct suite_joint *j,
                     const char *root, const char *indexes, const char *file)
{
    struct document d = { .kind = &j->empty, .path = root, .variant = indexes, .file = file };

    registry_document(req, repo, &d, reply_fail);
}

/* --- a single index --- */

struct single_request { /* the request's memory */
    struct repo_ref repo;
    const struct suite_joint *joint;
    const char *path, *wanted;
};

void suite_single_source(struct worker *w, const struct repo *repo, const char *path, const char *package,
                         void (*give)(enum err e, const struct why *why, const char *data, size_t size,
                                      void *arg),
                         void *arg)
{
    (void)w, (void)repo, (void)path, (void)package;
    give(OK, &(struct why){ "" }, "", 0, arg);
}

static void empty_or_fail(struct http_request *req, enum err e, const struct why *why)
{
    const struct single_request *s = req->context;
    const struct repo *repo = repo_ref_get(worker_of(req)->registry, &s->repo);

    if (e == ERR_NOT_FOUND && repo && repository_kind(repo) != REPO_PROXY)
        suite_empty_get(req, repo, s->joint, s->path, s->wanted, NULL);
    else
        reply_fail(req, e, why);
}

void suite_single_get(struct http_request *req, const struct repo *repo, const struct suite_joint *j,
                      const char *path, const char *wanted, bool may_be_empty)
{
    struct arena *a = &req->arena;
    const struct single_request s = { repo_ref_of(repo), j, arena_strdup(a, path), arena_strdup(a, wanted) };

    req->context = arena_memdup(a, &s, sizeof s);
    suite_joint_get(req, repo, j, path, wanted, NULL, may_be_empty ? empty_or_fail : reply_fail);
}
