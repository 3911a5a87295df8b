/* SPDX-License-Identifier: Apache-2.0 */
/* Lets the format validate a response (pantera/registry/response.h). The sandbox reads the scratch file. If
 * there is none, it reads the stored object before that gets its name.
 *
 *   1. validation_begin decides whether the response needs it. A known digest makes it unnecessary.
 *      A file that no index has a digest for must also have the right label (pantera/registry/label.h).
 *   2. validation_accepts_start shows the format the first bytes of a file, which may already decide.
 *   3. validation_is_over sends the whole body to the sandbox if the format is still undecided:
 *      on_body_open → validate_run (pool) → on_validated → validation_end
 *
 * f->validation.result is ERR_AGAIN while the format is undecided. ERR_UPSTREAM means that the response is
 * invalid, and ERR_NOT_FOUND that it is upstream's way of saying that the file is missing. */
#include <stdlib.h>

#include "pantera/base/log.h"
#include "pantera/registry/label.h"
#include "src/registry/index/readers.h"
#include "src/registry/index/result_file.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/remote_health.h"

struct validate_job {
    struct scratch_job job;
    struct loop *home;
    struct arena arena;
    const struct meta_format *format;
    struct response response;
    enum quarantine quarantine;
};

static struct file_identity identity_wanted(const struct flight *f)
{
    const struct file_want *want = &f->order.file;

    if (want->named_by_index && f->facts.package)
        return (struct file_identity){ .package = f->facts.package, .version = f->facts.version };
    return (struct file_identity){ .package = want->package, .version = want->version };
}

/* A digest that the response itself announces does not count, because it follows a redirect too. */
static bool needs_label(const struct flight *f, const struct repo *repo, const struct meta_format *format)
{
    const struct file_want *want = &f->order.file;
    const struct file_identity wanted = identity_wanted(f);

    if (f->order.document || want->expected.kinds || f->facts.digests.kinds)
        return false;
    return wanted.package && wanted.version && label_find(format, want->path) &&
           !registry_accepted(repo, want->path).kinds;
}

static struct response response_of(struct flight *f, const struct repo *repo, struct arena *a)
{
    struct warm_entry *copy;
    struct response r = {
        .path = arena_strdup(a, f->order.file.path),
        .package = arena_strdup_or_null(a, f->document.package),
        .body = { .repo = arena_strdup(a, f->repo.name),
                  .proxied = true,
                  .data = "",
                  .kind = f->order.document ? f->document.kind : NULL },
        .was_absent = f->validation.absence != ABSENCE_NONE,
        .has_next_remote = f->remote + 1 < repo_entry_of(repo)->rules.remote_count,
    };

    if (f->validation.needs_label) {
        r.wanted_package = arena_strdup(a, identity_wanted(f).package);
        r.wanted_version = arena_strdup(a, identity_wanted(f).version);
        r.has_checksum = flight_wanted_digests(f).kinds != 0;
    }
    r.body.content_type = arena_strdup(a, f->validation.content_type ? f->validation.content_type : "");
    if (f->record.has_copy && entry_get(f->worker->registry, f->repo.id, f->order.file.path, &copy) == OK) {
        r.copy_type = arena_strdup(a, entry_content_type(copy));
        r.copy_has_bytes = copy->row.size > 0;
        warm_release(copy);
    }
    return r;
}

void validation_begin(struct flight *f, const char *content_type)
{
    const struct repo *repo = flight_repo(f);
    const struct meta_format *format = repo ? type_rules(repo->type) : NULL;
    bool has_digest = flight_wanted_digests(f).kinds != 0;

    /* A cache announces the digest of whatever it has stored, and a stored page must not replace an index. */
    if (f->order.document && f->request.status != 206)
        has_digest = f->order.file.expected.kinds != 0;
    bool has_label = format && needs_label(f, repo, format);
    bool is_needed = has_label || (!has_digest && format && format->validate);
    f->validation = (struct validation){ .result = is_needed ? ERR_AGAIN : OK,
                                         .content_type = content_type,
                                         .absence = f->record.absence,
                                         .needs_label = has_label };
}

bool validation_accepts_start(struct flight *f, const char *data, size_t size)
{
    const struct repo *repo = flight_repo(f);
    bool is_enough = size >= KIB(1) || (int64_t)size == f->request.length;

    if (f->validation.result != ERR_AGAIN || f->order.document || !is_enough || !repo)
        return true;
    struct response r = response_of(f, repo, &f->arena);
    r.body.size = f->request.length > 0 ? (size_t)f->request.length : 0;
    r.text = data;
    r.text_size = size;
    enum err e = r.has_checksum ? OK : type_rules(repo->type)->validate(&r, &f->validation.why);
    f->validation.result = e == OK && f->validation.needs_label ? ERR_AGAIN : e;
    return f->validation.result != ERR_UPSTREAM || f->checksum == CHECKSUM_AWAITED;
}

static void change_withheld(struct flight *f, void *arg)
{
    f->withholds_bytes = true;
}

void validation_reconsider(struct flight *f)
{
    if (f->facts.digests.kinds) {
        if (f->ask == ASK_IDLE && f->validation.result == ERR_AGAIN)
            remote_answer_note(f);
        f->validation.result = OK;
    } else if (f->validation.result == ERR_UPSTREAM) {
        /* Only a checksum could have vouched for that start. */
        f->validation.result = ERR_AGAIN;
        flight_changed(f, change_withheld, NULL);
    }
}

void validation_reject(struct flight *f)
{
    struct why why;

    fail(&why, ERR_UPSTREAM, "the upstream of '%.60s' sent an invalid '%.100s': %s", f->repo.name,
         f->order.file.path, f->validation.why.text);
    log_warn("registry", "%s", why.text);
    figure_add(flight_repo(f), FIGURE_INVALID, 1);
    remote_failure_note(f, FAILURE_OTHER, why.text);
    f->record.absence = f->validation.absence;
    flight_again(f, ERR_UPSTREAM, &why);
}

static void validation_end(struct flight *f, enum err e, const struct why *why)
{
    f->job = NULL;
    f->validation.result = e == ERR_AGAIN ? OK : e;
    f->validation.why = *why;
    if (e == ERR_UPSTREAM) {
        validation_reject(f);
        return;
    }
    remote_answer_note(f);
    if (e == ERR_NOT_FOUND)
        flight_again(f, e, why);
    else if (e == ERR_UNAVAILABLE && f->order.document) /* There is no helper now, so the old copy stays. */
        flight_end(f, e, why);
    else
        flight_pump(f);
}

static void validate_run(struct work *work)
{
    struct validate_job *v = container_of(work, struct validate_job, job.work);

    if (v->job.err == OK)
        v->job.err = reader_validate(v->format, &v->response, &v->arena, &v->job.why);
}

static void on_validated(struct work *work)
{
    struct validate_job *v = container_of(work, struct validate_job, job.work);

    if (v->job.flight) { /* Otherwise the flight has dropped these bytes. */
        v->job.flight->validation.quarantine = v->quarantine;
        validation_end(v->job.flight, v->job.err, &v->job.why);
    }
    if (!v->job.file)
        result_file_close(v->response.body.fd);
    scratch_unref(v->job.file);
    arena_release(&v->arena);
    free(v);
}

static void on_body_open(enum err e, const struct why *why, int fd, int64_t size, void *arg)
{
    struct validate_job *v = arg;
    struct document_source *body = &v->response.body;

    v->job.err = e == OK ? OK : ERR_IO;
    body->fd = e == OK ? fd : -1;
    body->in_file = body->fd >= 0;
    body->size = (size_t)size;
    work_submit_parser(WORK_INDEXES, sources_input(body, 1), &v->job.work, v->home, validate_run,
                       on_validated);
}

bool validation_is_over(struct flight *f)
{
    const struct repo *repo = flight_repo(f);

    if (f->validation.result != ERR_AGAIN || f->view.good || !repo)
        return true;
    if (stage_err(f->stage) != OK && !flight_is_unstored(f)) /* The flight ends with the stage's error. */
        return true;
    if (!f->scratch && f->state != FLIGHT_STAGED)
        return false;
    struct validate_job *v = calloc(1, sizeof *v);
    check(v != NULL);
    arena_init(&v->arena);
    v->job = (struct scratch_job){ .flight = f, .file = f->scratch };
    v->home = &f->worker->loop;
    v->format = type_rules(repo->type);
    v->response = response_of(f, repo, &v->arena);
    v->response.ret_quarantine = &v->quarantine;
    f->job = &v->job;
    if (f->scratch) {
        f->scratch->refs++;
        v->response.body.data = f->scratch->memory ? f->scratch->memory : "";
        on_body_open(OK, NULL, f->scratch->fd, f->scratched, v);
    } else {
        stage_fd(f->stage, INT64_MAX, on_body_open, v);
    }
    return false;
}
