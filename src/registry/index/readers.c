/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the formats' functions that read indexes in a sandboxed helper process (readers.h, pantera/sandbox.h).
 * Each job has a struct for its call, and four functions, which run in this order:
 *
 *   reader_X      in the server: fills the struct, and waits for the job
 *   X_arguments   copies the arguments to the helper
 *   X_run         in the helper: calls the format, within a budget
 *   X_results     copies the results back. The server does not trust them, so parcel_require checks them.
 *
 * The jobs parts, undated and targets share listing_arguments and listing_results.
 * A *parcel* function serves both directions: it writes a value on the sending side, and reads it into the
 * same member on the other side, where parcel_arrives is true. A *source* is one stored or fetched index. */
#include "src/registry/index/readers.h"

#include <string.h>
#include <sys/stat.h>

#include "pantera/base/budget.h"
#include "pantera/base/json_depth.h"
#include "pantera/base/typed.h"
#include "pantera/registry/label.h"
#include "pantera/registry/reach.h"
#include "pantera/registry/targets.h"
#include "pantera/reply/explain.h"
#include "pantera/sandbox.h"
#include "pantera/sign.h"
#include "src/registry/index/name_owners.h"
#include "src/registry/index/owners.h"

/* The beginning of each job's call. */
struct inputs {
    struct document_source *sources; /* the server's are not changed */
    unsigned count;
    struct arena *arena;
    const struct policy_view **views; /* of the sources and their parts, each once */
    unsigned view_count;
};

static void *writable(const void *pointer)
{
    return (void *)pointer;
}

/* --- sources --- */

/* The parts of a source share its view, which can be large. */
static void view_parcel(struct parcel *p, struct inputs *in, const struct policy_view **view)
{
    unsigned at = 0;

    while (at < in->view_count && in->views[at] != *view)
        at++;
    PARCEL_NUMBER(p, at);
    if (at == in->view_count) {
        policy_view_parcel(p, view);
        in->views = arena_grow(parcel_arena(p), in->views, in->view_count, sizeof(void *));
        in->views[in->view_count++] = *view;
    }
    if (parcel_arrives(p))
        *view = in->views[at];
}

static void reach_parcel(struct parcel *p, const struct reach **pointer)
{
    if (!parcel_struct(p, pointer, sizeof **pointer))
        return;
    struct reach *reach = writable(*pointer);
    unsigned count = 1; /* with the NULL at the end */
    while (reach->patterns && reach->patterns[count - 1])
        count++;
    parcel_text(p, &reach->repo);
    parcel_text(p, &reach->type);
    PARCEL_NUMBER(p, reach->action);
    parcel_list(p, &reach->patterns, &count, sizeof *reach->patterns);
    for (unsigned i = 0; i < count; i++)
        parcel_text_or_null(p, writable(&reach->patterns[i]));
}

static void date_parcel(struct parcel *p, struct document_date *date)
{
    parcel_text(p, &date->version);
    parcel_text(p, &date->path);
    parcel_text_or_null(p, &date->remote_path);
    PARCEL_NUMBER(p, date->released_ms);
}

bool source_is_streamed(const struct document_source *s)
{
    return s->in_file && (!s->kind || s->kind->streamed);
}

struct work_input sources_input(const struct document_source *sources, unsigned count)
{
    struct work_input sum = { 0 };

    for (unsigned i = 0; i < count; i++) {
        struct work_input parts = sources_input(sources[i].parts, sources[i].part_count);
        sum.parsed += parts.parsed;
        sum.streamed += parts.streamed;
        if (source_is_streamed(&sources[i]))
            sum.streamed += sources[i].size;
        else
            sum.parsed += sources[i].size;
    }
    return sum;
}

/* In the helper. */
static void source_load(struct parcel *p, struct document_source *s)
{
    char *text = arena_alloc(parcel_arena(p), s->size + 1);

    parcel_require(p, spool_read(&(struct spool){ .fd = s->fd, .size = s->size }, text) == OK);
    s->data = text;
    s->in_file = false;
}

/* In the helper, which has its own copy of the text. Streams prune by themselves. */
static void source_prune(const struct document_source *s)
{
    const char *first = s->data + typed_mark(s->data, s->size);

    first += strspn(first, " \t\r\n");
    if (*first == '{' || *first == '[')
        (void)json_prune(writable(s->data), s->size, JSON_DEPTH_WRAPPED);
}

/* A new member of struct document_source must be added here, or formats see it as zero. */
static void source_parcel(struct parcel *p, struct inputs *in, struct document_source *s)
{
    parcel_address(p, &s->kind);
    parcel_text_or_null(p, &s->repo);
    parcel_text_or_null(p, &s->content_type);
    parcel_text_or_null(p, &s->url);
    parcel_text_or_null(p, &s->public_key);
    parcel_text_or_null(p, &s->target_history);
    parcel_bool(p, &s->is_absent);
    parcel_bool(p, &s->is_exposed);
    parcel_bool(p, &s->proxied);
    parcel_bool(p, &s->is_own);
    parcel_bool(p, &s->is_private_proxy);
    PARCEL_NUMBER(p, s->position);
    PARCEL_NUMBER(p, s->modified_ms);
    view_parcel(p, in, &s->policy);
    reach_parcel(p, &s->reach);
    parcel_list(p, &s->dates, &s->date_count, sizeof *s->dates);
    for (unsigned i = 0; i < s->date_count; i++)
        date_parcel(p, writable(&s->dates[i]));
    recall_parcel(p, &s->recall);
    parcel_list(p, &s->parts, &s->part_count, sizeof *s->parts);
    for (unsigned i = 0; i < s->part_count; i++)
        source_parcel(p, in, writable(&s->parts[i]));
    parcel_bool(p, &s->in_file);
    if (s->in_file) {
        parcel_text(p, &s->data);
        PARCEL_NUMBER(p, s->size);
        parcel_file(p, &s->fd);
        if (parcel_arrives(p) && !source_is_streamed(s))
            source_load(p, s);
    } else {
        parcel_bytes(p, &s->data, &s->size);
    }
    if (parcel_arrives(p) && s->proxied && s->data && !source_is_streamed(s))
        source_prune(s);
}

static void inputs_parcel(struct parcel *p, struct inputs *in)
{
    in->arena = parcel_arena(p);
    parcel_list(p, &in->sources, &in->count, sizeof *in->sources);
    for (unsigned i = 0; i < in->count; i++)
        source_parcel(p, in, &in->sources[i]);
}

static void notes_parcel(struct parcel *p, const struct inputs *in)
{
    for (unsigned i = 0; i < in->view_count; i++)
        if (in->views[i])
            policy_notes_parcel(p, in->views[i]);
}

static void inputs_budget_begin(const struct inputs *in)
{
    budget_begin(0);
    for (unsigned i = 0; i < in->count; i++)
        source_add_to_budget(&in->sources[i]);
}

/* Runs a job whose call begins with `in`. */
static enum err inputs_read(const struct sandbox_job *job, struct inputs *in, const char *repo,
                            const char *path, const unsigned char key[32], struct why *why)
{
    struct sandbox_order order = { .repo = repo,
                                   .file = path,
                                   .arena = in->arena,
                                   .content = key,
                                   .content_size = 32,
                                   .blame = ERR_INTERNAL };

    for (unsigned i = 0; i < in->count; i++) {
        order.input_bytes += source_size(&in->sources[i]);
        order.blame = in->sources[i].proxied ? ERR_UPSTREAM : order.blame;
    }
    enum err e = sandbox_run(job, in, &order, why);
    for (unsigned i = 0; i < in->count; i++)
        e = source_blame(&in->sources[i], e);
    return e;
}

/* --- documents; their `link` and `owns` are for the loop and stay behind --- */

static void document_parcel(struct parcel *p, struct document *d)
{
    const char **const lines[] = { &d->package, &d->url_path, &d->accept, &d->file, &d->signs };
    bool *const switches[] = { &d->composed, &d->optional, &d->per_remote, &d->forever, &d->paged };

    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        parcel_text_or_null(p, lines[i]);
    for (size_t i = 0; i < sizeof switches / sizeof *switches; i++)
        parcel_bool(p, switches[i]);
    parcel_text_or_null(p, &d->variant);
    if (parcel_struct(p, &d->expected, sizeof *d->expected))
        parcel_digests(p, writable(d->expected));
}

static void given_document_parcel(struct parcel *p, const struct document **document)
{
    if (!parcel_struct(p, document, sizeof **document))
        return;
    struct document *d = writable(*document);
    parcel_address(p, &d->kind);
    parcel_text(p, &d->path);
    document_parcel(p, d);
}

static void named_document_parcel(struct parcel *p, struct document *d)
{
    check(!d->link);
    parcel_constant(p, "document_kind", &d->kind);
    parcel_path(p, &d->path);
    document_parcel(p, d);
    parcel_require(p, d->kind && (!d->composed || d->kind->compose));
    parcel_require(p, !d->accept || !strpbrk(d->accept, "\r\n"));
}

/* --- compose --- */

struct composing {
    struct inputs inputs;
    struct document_request request;
    struct spool spool;
    struct buf out;
    struct document_answer answer;
};

static void buf_dispose(void *b)
{
    buf_free(b);
}

static void compose_arguments(struct parcel *p, void *call)
{
    struct composing *c = call;
    struct document_request *q = &c->request;
    const char **const texts[] = { &q->repo, &q->base, &q->path, &q->package, &q->variant, &q->withheld };

    parcel_address(p, &q->kind);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        parcel_text_or_null(p, texts[i]);
    signer_parcel(p, &q->signer);
    owners_parcel(p, &q->owners);
    name_owners_parcel(p, &q->name_owners);
    PARCEL_NUMBER(p, c->out.limit);
    if (parcel_arrives(p)) {
        buf_init(&c->out, c->out.limit);
        arena_on_release(parcel_arena(p), buf_dispose, &c->out);
    }
    inputs_parcel(p, &c->inputs);
    parcel_output_file(p, &c->spool.fd);
}

static enum err compose_run(void *call, struct why *why)
{
    struct composing *c = call;
    struct document_request *q = &c->request;

    q->arena = c->inputs.arena;
    q->spool = &c->spool;
    inputs_budget_begin(&c->inputs);
    struct policy_witness witness = { .held = strbuf_in(q->arena) };
    policy_witness_set(&witness);
    name_owners_begin(q, c->inputs.sources, c->inputs.count, c->out.limit);
    owners_begin(q, &witness.held);
    owners_survey(q, c->inputs.sources, c->inputs.count);
    for (unsigned i = 0; i < c->inputs.count; i++)
        recall_begin(&c->inputs.sources[i], q->kind, q->arena);
    enum err e = q->kind->compose(q, c->inputs.sources, c->inputs.count, &c->out, &c->answer, why);
    policy_witness_set(NULL);
    c->answer.held = witness.held.length ? witness.held.text : NULL;
    c->answer.refusal_ends_ms = witness.ends_ms;
    if (!e)
        spool_finish(&c->spool, &c->out);
    return budget_end(e, "the index", why);
}

static void answer_parcel(struct parcel *p, struct document_answer *answer, size_t length)
{
    parcel_line(p, &answer->content_type);
    for (size_t i = 0; i < sizeof answer->headers / sizeof *answer->headers; i++) {
        parcel_line(p, &answer->headers[i][0]);
        parcel_line(p, &answer->headers[i][1]);
        parcel_require(p, !answer->headers[i][0] || answer->headers[i][1]);
    }
    if (parcel_struct(p, &answer->waiting, sizeof *answer->waiting)) {
        struct waiting_target *waiting = writable(answer->waiting);
        parcel_text(p, &waiting->name);
        parcel_text(p, &waiting->served);
        parcel_text(p, &waiting->newest);
    }
    parcel_list(p, &answer->files, &answer->file_count, sizeof *answer->files);
    for (unsigned i = 0; i < answer->file_count; i++) {
        struct document_file *f = writable(&answer->files[i]);
        parcel_text(p, &f->name);
        parcel_line(p, &f->content_type);
        PARCEL_NUMBER(p, f->from);
        PARCEL_NUMBER(p, f->size);
        parcel_require(p, f->content_type && f->from <= length && f->size <= length - f->from);
    }
}

static bool has_size(int fd, size_t size)
{
    struct stat file;

    return fstat(fd, &file) == 0 && (size_t)file.st_size == size;
}

static void compose_results(struct parcel *p, void *call, enum err e)
{
    struct composing *c = call;
    bool overflows = c->out.failed;
    enum err spool_err = c->spool.err;

    notes_parcel(p, &c->inputs);
    for (unsigned i = 0; i < c->inputs.count; i++)
        recall_fates_parcel(p, c->inputs.sources[i].recall);
    owners_results_parcel(p, c->request.owners);
    name_owners_results_parcel(p, c->request.name_owners);
    PARCEL_NUMBER(p, c->answer.valid_until_ms);
    PARCEL_NUMBER(p, c->answer.batch_ms);
    PARCEL_NUMBER(p, c->answer.refusal_ends_ms);
    parcel_text_or_null(p, &c->answer.held);
    parcel_text_or_null(p, &c->answer.pins);
    PARCEL_NUMBER(p, spool_err);
    parcel_bool(p, &overflows);
    parcel_require(p, !spool_err || err_valid((int)spool_err));
    c->spool.err = err_valid((int)spool_err) ? spool_err : OK;
    c->out.failed = overflows;
    if (e || spool_err || overflows)
        return;
    PARCEL_NUMBER(p, c->spool.size);
    if (!c->spool.size)
        parcel_buf(p, &c->out);
    else if (parcel_arrives(p))
        parcel_require(p, has_size(c->spool.fd, c->spool.size));
    answer_parcel(p, &c->answer, spool_length(&c->spool, &c->out));
}

static void compose_serve(struct parcel *p, void *call)
{
    signer_serve(p, ((const struct composing *)call)->request.signer);
}

static const struct sandbox_job compose_job = {
    .name = "compose",
    .call_size = sizeof(struct composing),
    .result_most = MIB(512),
    .arguments = compose_arguments,
    .run = compose_run,
    .results = compose_results,
    .serve = compose_serve,
};

enum err reader_compose(const struct document_request *q, const struct document_source *sources,
                        unsigned count, const unsigned char key[32], struct buf *ret,
                        struct document_answer *answer, struct why *why)
{
    struct composing c = { .inputs = { .sources = writable(sources), .count = count, .arena = q->arena },
                           .request = *q,
                           .spool = *q->spool,
                           .out = *ret };
    enum err e = inputs_read(&compose_job, &c.inputs, q->repo, q->path, key, why);

    *q->spool = c.spool;
    *ret = c.out;
    *answer = c.answer;
    if (e)
        *answer = (struct document_answer){ .valid_until_ms = c.answer.valid_until_ms,
                                            .refusal_ends_ms = c.answer.refusal_ends_ms,
                                            .held = c.answer.held,
                                            .pins = c.answer.pins };
    return e;
}

/* --- parts, undated and targets, which each fill a list --- */

struct listing {
    struct inputs inputs;
    const struct document *document;
    unsigned room, count;
    struct document *parts;      /* of `parts` */
    struct document_date *dates; /* of `undated` */
    struct target *targets;      /* of `targets` */
};

static void listing_arguments(struct parcel *p, void *call)
{
    struct listing *l = call;

    given_document_parcel(p, &l->document);
    PARCEL_NUMBER(p, l->room);
    inputs_parcel(p, &l->inputs);
}

static enum err parts_run(void *call, struct why *why)
{
    struct listing *l = call;
    struct inputs *in = &l->inputs;

    if (!l->parts)
        l->parts = arena_alloc(in->arena, l->room * sizeof *l->parts);
    inputs_budget_begin(in);
    l->count = l->document->kind->parts(in->sources, l->document, in->arena, l->parts, l->room);
    return budget_end(OK, "the index", why);
}

static enum err undated_run(void *call, struct why *why)
{
    struct listing *l = call;
    struct inputs *in = &l->inputs;

    if (!l->dates)
        l->dates = arena_alloc(in->arena, l->room * sizeof *l->dates);
    inputs_budget_begin(in);
    recall_begin(in->sources, l->document->kind, in->arena);
    l->count = l->document->kind->undated(in->sources, l->document, in->arena, l->dates, l->room);
    return budget_end(OK, "the index", why);
}

static enum err targets_run(void *call, struct why *why)
{
    struct listing *l = call;
    struct inputs *in = &l->inputs;

    if (!l->targets)
        l->targets = arena_alloc(in->arena, l->room * sizeof *l->targets);
    inputs_budget_begin(in);
    l->count = l->document->kind->targets(in->sources, in->arena, l->targets, l->room);
    return budget_end(OK, "the index", why);
}

static void target_parcel(struct parcel *p, struct target *target)
{
    parcel_text(p, &target->name);
    parcel_text(p, &target->version);
    PARCEL_NUMBER(p, target->date_ms);
    parcel_text_or_null(p, &target->entry);
}

static void listing_results(struct parcel *p, void *call, enum err e)
{
    struct listing *l = call;

    notes_parcel(p, &l->inputs);
    if (e)
        return;
    PARCEL_BELOW(p, l->count, l->room + 1);
    for (unsigned i = 0; i < l->count && i < l->room; i++)
        if (l->parts)
            named_document_parcel(p, &l->parts[i]);
        else if (l->targets)
            target_parcel(p, &l->targets[i]);
        else
            date_parcel(p, &l->dates[i]);
}

#define LISTING_JOB(its_name, its_run)                                                                       \
    .name = (its_name), .call_size = sizeof(struct listing), .result_most = MIB(64),                         \
    .arguments = listing_arguments, .run = (its_run), .results = listing_results
static const struct sandbox_job parts_job = { LISTING_JOB("parts", parts_run) };
static const struct sandbox_job undated_job = { LISTING_JOB("undated", undated_run) };
static const struct sandbox_job targets_job = { LISTING_JOB("targets", targets_run) };

static enum err listing_read(const struct sandbox_job *job, struct listing *l, struct source *s,
                             unsigned *ret_count, struct why *why)
{
    l->inputs = (struct inputs){ .sources = &s->pub, .count = 1, .arena = &s->arena };
    l->document = s->document;
    enum err e = inputs_read(job, &l->inputs, s->repo.name, s->document->path, s->sha256, why);
    *ret_count = e ? 0 : l->count;
    return e;
}

enum err reader_parts(struct source *s, struct document *ret, unsigned room, unsigned *ret_count,
                      struct why *why)
{
    return listing_read(&parts_job, &(struct listing){ .parts = ret, .room = room }, s, ret_count, why);
}

enum err reader_undated(struct source *s, struct document_date *ret, unsigned room, unsigned *ret_count,
                        struct why *why)
{
    return listing_read(&undated_job, &(struct listing){ .dates = ret, .room = room }, s, ret_count, why);
}

enum err reader_targets(struct source *s, struct target *ret, unsigned room, unsigned *ret_count,
                        struct why *why)
{
    return listing_read(&targets_job, &(struct listing){ .targets = ret, .room = room }, s, ret_count, why);
}

/* --- locate --- */

struct locating {
    struct inputs inputs;
    struct file_want want;
    struct file_facts facts;
};

static void facts_parcel(struct parcel *p, struct file_facts *facts)
{
    parcel_text_or_null(p, &facts->url);
    parcel_text_or_null(p, &facts->package);
    parcel_text_or_null(p, &facts->version);
    parcel_text_or_null(p, &facts->source);
    parcel_text_or_null(p, &facts->entry);
    parcel_digests(p, &facts->digests);
    PARCEL_BELOW(p, facts->presence, PACKAGE_PRESENCES);
    PARCEL_NUMBER(p, facts->size);
    PARCEL_NUMBER(p, facts->released_ms);
}

static void locate_arguments(struct parcel *p, void *call)
{
    struct locating *l = call;
    struct file_want *w = &l->want;
    const char **const texts[] = { &w->path, &w->package, &w->version, &w->url_path, &l->facts.remote };

    parcel_address(p, &w->locate);
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
        parcel_text_or_null(p, texts[i]);
    parcel_digests(p, &w->expected);
    parcel_bool(p, &w->named_by_index);
    given_document_parcel(p, &w->index);
    facts_parcel(p, &l->facts);
    inputs_parcel(p, &l->inputs);
}

static enum err locate_run(void *call, struct why *why)
{
    struct locating *l = call;

    inputs_budget_begin(&l->inputs);
    enum err e = l->want.locate(l->inputs.sources, &l->want, l->inputs.arena, &l->facts, why);
    if (!l->facts.next)
        l->facts.next_count = 0;
    else if (l->facts.next_count == 0)
        l->facts.next_count = 1;
    return budget_end(e, "the index", why);
}

static void locate_results(struct parcel *p, void *call, enum err e)
{
    struct file_facts *facts = &((struct locating *)call)->facts;

    if (e) {
        PARCEL_BELOW(p, facts->presence, PACKAGE_PRESENCES);
        return;
    }
    facts_parcel(p, facts);
    parcel_list(p, &facts->next, &facts->next_count, sizeof *facts->next);
    parcel_require(p, facts->next_count <= LOCATE_INDEXES);
    for (unsigned i = 0; i < facts->next_count; i++)
        named_document_parcel(p, writable(&facts->next[i]));
}

static const struct sandbox_job locate_job = {
    .name = "locate",
    .call_size = sizeof(struct locating),
    .result_most = MIB(16),
    .arguments = locate_arguments,
    .run = locate_run,
    .results = locate_results,
};

enum err reader_locate(const struct source *s, const struct file_want *want, struct arena *a,
                       struct file_facts *facts, struct why *why)
{
    struct document_source index = s->pub;
    struct locating l = { { .sources = &index, .count = 1, .arena = a }, *want, *facts };

    index.policy = NULL; /* the server judges the file afterwards */
    enum err e = want->looks_up
                     ? source_blame(&index, locate_run(&l, why))
                     : inputs_read(&locate_job, &l.inputs, s->repo.name, want->index->path, s->sha256, why);
    if (!e)
        *facts = l.facts;
    else if (e == ERR_NOT_FOUND)
        facts->presence = l.facts.presence;
    return e;
}

/* --- validate --- */

struct validating {
    struct inputs inputs;
    const struct meta_format *format;
    struct response response;
    enum quarantine quarantine;
};

static void validate_arguments(struct parcel *p, void *call)
{
    struct validating *v = call;
    struct response *r = &v->response;

    parcel_address(p, &v->format);
    parcel_text(p, &r->path);
    parcel_text_or_null(p, &r->package);
    parcel_text_or_null(p, &r->copy_type);
    parcel_text_or_null(p, &r->wanted_package);
    parcel_text_or_null(p, &r->wanted_version);
    parcel_bool(p, &r->has_checksum);
    parcel_bool(p, &r->copy_has_bytes);
    parcel_bool(p, &r->was_absent);
    parcel_bool(p, &r->has_next_remote);
    source_parcel(p, &v->inputs, &r->body);
    r->arena = parcel_arena(p);
}

static enum err validate_run(void *call, struct why *why)
{
    struct validating *v = call;
    struct response *r = &v->response;
    struct input in;

    budget_begin(r->body.size);
    document_input(&r->body, &in);
    r->ret_quarantine = &v->quarantine;
    r->text = r->body.data;
    r->text_size = r->body.size;
    if (r->body.in_file) {
        r->text_size = input_need(&in, MIB(4)) ? MIB(4) : (size_t)(in.end - in.at);
        r->text = in.at;
    }
    enum err e = r->has_checksum ? OK : v->format->validate(r, why);
    if (e == OK && r->wanted_package)
        e = label_check(v->format, r, why);
    return budget_end(input_end(&in, e, why), "the response", why);
}

static void validate_results(struct parcel *p, void *call, enum err e)
{
    struct validating *v = call;

    PARCEL_BELOW(p, v->quarantine, QUARANTINE_STATES);
}

static const struct sandbox_job validate_job = {
    .name = "validate",
    .call_size = sizeof(struct validating),
    .result_most = KIB(4),
    .arguments = validate_arguments,
    .run = validate_run,
    .results = validate_results,
};

enum err reader_validate(const struct meta_format *format, const struct response *r, struct arena *a,
                         struct why *why)
{
    /* A helper that fails says nothing about the response, so upstream does not get the blame. */
    const struct sandbox_order order = {
        .repo = r->body.repo, .file = r->path, .arena = a, .input_bytes = r->body.size, .blame = ERR_INTERNAL
    };
    struct validating v = { .format = format, .response = *r };
    enum err e = sandbox_run(&validate_job, &v, &order, why);

    if (e == OK && r->ret_quarantine)
        *r->ret_quarantine = v.quarantine;
    return e;
}
