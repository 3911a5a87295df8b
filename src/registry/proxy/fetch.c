/* SPDX-License-Identifier: Apache-2.0 */
/* Asks the remotes of a proxy one after the other until one sends the file.
 *
 *   - One does not have the file, or fails before a client has got a byte: ask the next one.
 *   - None has the file: NOT_FOUND, which is remembered.
 *   - None sent the file, and one failed: its error, because that remote may have the file.
 *   - One breaks off within a large file: ask it for the rest (reconnect.c).
 *
 * intake.c takes the bytes. */
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/log.h"
#include "pantera/base/state.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/meta/artifacts/upstream.h"
#include "pantera/registry/exposure.h"
#include "src/registry/index/source.h"
#include "src/registry/proxy/accept.h"
#include "src/registry/proxy/flying.h"
#include "src/registry/proxy/lifetime.h"
#include "src/registry/proxy/links.h"
#include "src/registry/proxy/quarantine.h"
#include "src/registry/proxy/remote_health.h"
#include "src/registry/proxy/suspicion.h"

#define HEAD_TEXT_MOST 1024

#define OR_END(states) ((states) | STATE_TO(ASK_CHANGED) | STATE_TO(ASK_CANCELED) | STATE_TO(ASK_IDLE))
static const struct state ask_states[] = {
    [ASK_IDLE] = { "idle", STATE_TO(ASK_HEAD) },
    [ASK_HEAD] = { "head", OR_END(STATE_TO(ASK_ACCEPTED) | STATE_TO(ASK_REFUSED) | STATE_TO(ASK_PEEKED) |
                                  STATE_TO(ASK_UNFIT)) },
    [ASK_ACCEPTED] = { "accepted", OR_END(STATE_TO(ASK_BODY) | STATE_TO(ASK_INVALID)) },
    [ASK_BODY] = { "body", OR_END(STATE_TO(ASK_PAUSED)) },
    [ASK_PAUSED] = { "paused", OR_END(STATE_TO(ASK_BODY)) },
    [ASK_REFUSED] = { "refused", STATE_TO(ASK_IDLE) },
    [ASK_INVALID] = { "invalid", STATE_TO(ASK_IDLE) },
    [ASK_PEEKED] = { "peeked", STATE_TO(ASK_IDLE) },
    [ASK_UNFIT] = { "unfit", STATE_TO(ASK_IDLE) },
    [ASK_CHANGED] = { "changed", STATE_TO(ASK_IDLE) },
    [ASK_CANCELED] = { "canceled", STATE_TO(ASK_CHANGED) | STATE_TO(ASK_IDLE) },
};

static void ask_enter(struct flight *f, enum ask_state next)
{
    f->ask = state_move(ask_states, f->ask, next);
}

static bool is_accepted(enum ask_state ask)
{
    return ask == ASK_ACCEPTED || ask == ASK_BODY || ask == ASK_PAUSED;
}

void flight_ask_resume(struct flight *f)
{
    ask_enter(f, ASK_BODY);
    flight_heard(f);
    upstream_resume(&f->request);
}

static void ask_cancel(struct flight *f, enum ask_state reason)
{
    ask_enter(f, reason);
    upstream_cancel(&f->request);
}

static bool on_data(struct upstream_request *r, const void *data, size_t size)
{
    struct flight *f = r->arg;

    if (!f || !is_accepted(f->ask) || flight_bodiless(f))
        return true;
    if (f->ask == ASK_ACCEPTED && f->received == 0 && !validation_accepts_start(f, data, size)) {
        ask_cancel(f, ASK_INVALID);
        return true;
    }
    f->record.absence = ABSENCE_NONE;
    if (f->ask == ASK_ACCEPTED)
        absence_streak_note(f->repo.id, false);
    flight_heard(f);
    if (f->ask != ASK_BODY)
        ask_enter(f, ASK_BODY);
    if (!intake_has_room(f)) {
        ask_enter(f, ASK_PAUSED);
        return false;
    }
    struct why why;
    enum err e = f->concealer ? conceal_add(f, data, size, &why) : intake_add(f, data, size, &why);
    if (e) {
        flight_end(f, e, &why);
        return true;
    }
    if (stage_err(f->stage) && !flight_is_unstored(f)) {
        ask_cancel(f, ASK_CANCELED);
        return true;
    }
    figure_add(flight_repo(f), FIGURE_BYTES, size);
    flight_pump(f);
    return true;
}

void flight_stop(struct flight *f)
{
    f->request.arg = NULL;
    if (f->ask == ASK_HEAD || is_accepted(f->ask))
        ask_cancel(f, ASK_CANCELED);
    intake_drop(f);
}

/* --- one remote's answer --- */

static const char *kept(struct flight *f, const char *text)
{
    return text && *text && strlen(text) <= HEAD_TEXT_MOST && utf8_valid(text, strlen(text))
               ? arena_strdup(&f->arena, text)
               : NULL;
}

static void hex_header(const struct upstream_request *r, const char *name, unsigned kind, void *ret,
                       size_t size, struct digest_values *d)
{
    const char *text = upstream_header(r, name);

    if (text && strlen(text) == 2 * size && hex_decode(text, 2 * size, ret))
        d->kinds |= kind;
}

/* Reads the digests that upstream announces: X-Checksum-*, and the format's own header. */
static void announced_read(struct flight *f)
{
    const struct upstream_request *r = &f->request;
    struct digest_values *d = &f->announced;
    const char *own =
        f->document.kind->digest_header ? upstream_header(r, f->document.kind->digest_header) : NULL;

    d->kinds = 0;
    hex_header(r, "x-checksum-md5", DIGEST_MD5, d->md5, 16, d);
    hex_header(r, "x-checksum-sha1", DIGEST_SHA1, d->sha1, 20, d);
    hex_header(r, "x-checksum-sha512", DIGEST_SHA512, d->sha512, 64, d);
    hex_header(r, "x-checksum-sha256", DIGEST_SHA256, d->sha256, 32, d);
    if (own && strlen(own) == 71 && strncmp(own, "sha256:", 7) == 0 && hex_decode(own + 7, 64, d->sha256))
        d->kinds |= DIGEST_SHA256;
}

/* Finds the next page. Drops ETag and Last-Modified if there is one: they are only about the first
 * page. */
static void page_note(struct flight *f)
{
    const struct upstream_request *r = &f->request;

    f->next_page = url_next(&f->arena, r->url, upstream_header(r, "link"));
    if (f->next_page && f->page + 1 == DOCUMENT_PAGES) {
        log_warn("registry", "the upstream index '%s' in repository '%s' was truncated after %d pages",
                 f->order.file.path, f->repo.name, DOCUMENT_PAGES);
        f->next_page = NULL;
    }
    if (f->next_page)
        f->etag = f->last_modified = NULL;
}

/* A proxy that ignores queries would answer the link to the next page with the first page. */
static const char *link_of_response(struct flight *f)
{
    const struct upstream_request *r = &f->request;
    const struct repo *proxy = flight_repo(f);

    if (!f->order.file.is_passed_on || !proxy || !registry_forwards_urls(proxy))
        return NULL;
    return links_below_remote(&f->arena, upstream_header_list(r, "link"), r->url, f->remote_url);
}

/* Some sites negotiate without sending Vary. So a type that the client has named counts as chosen for it,
 * unless it is the type that servers give to any file. */
static bool depends_on_accept(const struct upstream_request *r, const char *accept)
{
    const char *type = upstream_header(r, "content-type");

    if (r->status == 404)
        return r->varies_by_accept && !strstr(accept, "*/*");
    if (r->status >= 400)
        return r->status == 406 || r->status == 415;
    return r->varies_by_accept ||
           (accept_names(accept, type) && !accept_names("application/octet-stream", type));
}

static const char *accept_of_response(const struct flight *f)
{
    const struct file_want *want = &f->order.file;

    return want->is_passed_on && depends_on_accept(&f->request, want->accept) ? want->accept : NULL;
}

static bool is_exposed_index(struct flight *f)
{
    const struct repo *proxy = flight_repo(f);

    return f->request.is_exposed && f->order.document && proxy && type_rules(proxy->type)->signs_again;
}

/* Copies what the cached file needs of the headers. */
static void head_keep(struct flight *f, struct upstream_request *r)
{
    f->etag = kept(f, upstream_header(r, "etag"));
    f->last_modified = kept(f, upstream_header(r, "last-modified"));
    f->final_url = conceal_url(f, kept(f, r->url));
    const char *asked =
        url_is_web(r->path) ? r->path : arena_printf(&f->arena, "%s/%s", f->remote_url, r->path);
    f->asked_url = strcmp(asked, r->url) != 0 ? kept(f, asked) : NULL;
    if (is_exposed_index(f))
        f->final_url = exposure_mark(&f->arena, f->final_url ? f->final_url : asked);
    f->content_type =
        f->order.file.content_type ? f->order.file.content_type : kept(f, upstream_header(r, "content-type"));
    f->link = link_of_response(f);
    f->accept = accept_of_response(f);
    f->released_ms = f->facts.released_ms;
    if (!f->released_ms && f->last_modified)
        (void)clock_parse_http_date(f->last_modified, &f->released_ms);
}

static enum err may_ask(struct upstream_request *r, const char *url, struct why *why)
{
    struct flight *f = r->arg;
    enum err e = f ? upstream_judge(f->worker->registry, f->repo.id, url, why) : OK;

    if (e) {
        ask_enter(f, ASK_REFUSED);
        f->outcome = outcome_of(e, why);
    }
    return e;
}

static void ask_refuse(struct flight *f, enum err e, const struct why *why)
{
    f->outcome = outcome_of(e, why);
    ask_cancel(f, ASK_REFUSED);
}

static void head_accept(struct flight *f, int64_t length, const char *text)
{
    conceal_begin(f);
    struct digest_values wanted = flight_wanted_digests(f);
    const struct repo *repo = flight_repo(f);

    if (!repo) {
        ask_refuse(f, ERR_NOT_FOUND, &(struct why){ "the repository no longer exists" });
    } else if (f->order.peek) {
        flight_show_head(f, f->facts.size > 0 ? f->facts.size : length, &wanted);
        if (f->bodily)
            ask_cancel(f, ASK_PEEKED);
        else
            ask_enter(f, ASK_ACCEPTED);
    } else {
        f->lifetime_ms = lifetime_of_response(f, repo);
        validation_begin(f, kept(f, upstream_header(&f->request, "content-type")));
        intake_stage(f, repo, f->next_page ? -1 : length);
        intake_begin(f, conceal_url(f, text));
        reconnect_note_head(f);
        ask_enter(f, ASK_ACCEPTED);
        flight_show_head(f, f->request.length, &wanted);
        flight_pump(f);
    }
}

static void head_of_rest(struct flight *f)
{
    struct why why = { "" };
    enum err e = upstream_judge(f->worker->registry, f->repo.id, f->request.url, &why);
    enum ask_state verdict = reconnect_head(f);

    if (e)
        ask_refuse(f, e, &why);
    else if (verdict == ASK_ACCEPTED)
        ask_enter(f, verdict);
    else
        ask_cancel(f, verdict);
}

static void on_head(struct upstream_request *r)
{
    struct flight *f = r->arg;
    struct why why = { "" };
    enum err e = OK;
    const char *text = NULL; /* instead of a body */
    int64_t length = r->length;

    if (!f || f->ask != ASK_HEAD)
        return;
    if (f->reconnect.active) {
        head_of_rest(f);
        return;
    }
    if (f->page) {
        page_note(f);
        ask_enter(f, ASK_ACCEPTED);
        return;
    }
    head_keep(f, r);
    if (f->order.date || f->comparing) {
        ask_enter(f, ASK_ACCEPTED);
        return;
    }
    announced_read(f);
    if (f->document.paged) {
        page_note(f);
        f->announced.kinds = f->next_page ? 0 : f->announced.kinds;
    }
    /* A block may be new. */
    e = content_judge(f->worker->registry, f->repo.id, &f->announced, f->remote_url, r->url, &why);
    if (!e && !f->order.document && !f->facts.released_ms)
        e = flight_judge(f, f->released_ms, &why);
    if (!e && r->status == 206)
        e = resume_head(f, &length, &why);
    if (r->status == 204 && f->document.kind->body_header &&
        (text = upstream_header(r, f->document.kind->body_header)))
        length = (int64_t)strlen(text);
    if (!e && intake_limit(f) >= 0 && length > intake_limit(f))
        e = fail(&why, ERR_UPSTREAM, "the upstream response is larger than %lld bytes%s",
                 (long long)intake_limit(f),
                 f->document.kind->limit ? "" : " (meta.http_client.max_download)");
    if (e)
        ask_refuse(f, e, &why);
    else
        head_accept(f, length, text);
}

static void remote_give_up(struct flight *f, struct outcome outcome)
{
    outcome_merge(&f->outcome, outcome);
    if (!intake_forget(f)) {
        log_warn("registry", "the upstream of '%s' interrupted the download of '%s': %s", f->repo.name,
                 f->order.file.path, why_text(&outcome.why, outcome.err));
        if (f->state == FLIGHT_SEAL || f->state == FLIGHT_STAGED) /* The whole file has arrived. */
            suspicion_raise(f);
        flight_end(f, outcome.err == ERR_NOT_FOUND ? ERR_UPSTREAM : outcome.err, &outcome.why);
        return;
    }
    f->remote++;
    f->bodily = f->asks_other_path = false;
    f->unproven_ends = 0;
    flight_next(f);
}

void flight_again(struct flight *f, enum err e, const struct why *why)
{
    remote_give_up(f, outcome_of(e, why));
}

void flight_restart(struct flight *f)
{
    intake_drop(f);
    (void)intake_forget(f);
    flight_next(f);
}

void flight_differs(struct flight *f)
{
    if (f->ask == ASK_IDLE) {
        flight_again(f, ERR_UPSTREAM, &(struct why){ "the upstream file changed during the download" });
        return;
    }
    intake_drop(f);
    if (is_accepted(f->ask))
        ask_cancel(f, ASK_CHANGED);
    else
        ask_enter(f, ASK_CHANGED); /* A failed stage has canceled the request already. */
}

/* Registries count a GET of a manifest as a pull, but not a HEAD. So a cached document whose digest upstream
 * announces is first compared by a HEAD, if it came from the current remote. */
static bool may_compare(struct flight *f)
{
    struct upstream_row row;

    return f->record.has_copy && f->document.kind->digest_header && !f->bodily && !f->page &&
           !upstream_row_get(f->worker->reader, &f->arena, f->repo.id, f->order.file.path, &row) &&
           strcmp(row.remote, f->remote_url) == 0;
}

static bool announces_cached(struct flight *f)
{
    struct artifact_row row;

    announced_read(f);
    return f->announced.kinds & DIGEST_SHA256 &&
           !artifact_get(f->worker->reader, &f->arena, f->repo.id, f->order.file.path, &row) &&
           memcmp(row.digests.sha256, f->announced.sha256, sizeof row.digests.sha256) == 0;
}

/* True if this error for a HEAD leaves open what a GET would get. */
static bool head_proves_nothing(const struct flight *f)
{
    const struct upstream_request *r = &f->request;

    if (f->comparing)
        return head_is_refused(r);
    if (!flight_bodiless(f) || f->bodily)
        return false;
    if (f->order.sizes) /* Some servers have no route for HEAD, and a wrong 404 would be remembered. */
        return r->status >= 400 && r->status <= 501 && r->status != 429;
    return r->status == 405 || r->status == 501;
}

/* This says whether the file now ends elsewhere than an earlier answer has shown. */
static bool has_other_length(const struct flight *f)
{
    if (f->reconnect.active && f->view.length >= 0 && f->position > f->view.length)
        return true;
    return f->request.status != 206 && f->position < f->received;
}

static void ask_failed(struct flight *f)
{
    const struct upstream_request *r = &f->request;
    struct outcome outcome = outcome_of(r->err ? r->err : ERR_UPSTREAM, &r->why);
    bool is_listed = f->facts.url || f->facts.package || f->page; /* so upstream knows the name */

    if ((r->outcome == UPSTREAM_FAILED || r->outcome == UPSTREAM_TOO_MANY) && reconnect_later(f))
        return;
    remote_error_note(f);
    if (r->status >= 400 && !f->received)
        f->accept = accept_of_response(f);
    if (r->outcome == UPSTREAM_NOT_FOUND)
        outcome.err = f->page || f->reconnect.active ? ERR_UPSTREAM : ERR_NOT_FOUND;
    if (r->err == ERR_UPSTREAM_REFUSED && r->concealed && !is_listed)
        outcome.denied_with = r->status == 403 ? 403 : 401;
    if (r->err == ERR_UNAVAILABLE && r->retry_after_ms > 0)
        outcome.until_ms = clock_wall_ms() + r->retry_after_ms;
    remote_give_up(f, outcome);
}

/* Notes what the end of a request says about the remote. */
static void remote_assess(struct flight *f, enum ask_state was)
{
    struct upstream_request *r = &f->request;

    flight_note_delay(f);
    if (r->concealed && flight_meets_firewall(f))
        r->concealed = false;
    if (r->status && r->err != ERR_UPSTREAM_TIMEOUT)
        remote_silence_note(f->repo.id, f->remote_url, false);
    if (r->outcome == UPSTREAM_TOO_MANY && r->retry_after_ms > 0)
        rate_limit_note(f->repo.id, clock_wall_ms() + r->retry_after_ms);
    /* A body counts for the remote only when it has passed validation. */
    if (was != ASK_INVALID && !(is_accepted(was) && f->stage && f->validation.result == ERR_AGAIN))
        remote_answer_note(f);
}

/* An upstream that has answered this request before has the API, and is failing now. */
static bool lacks_api(const struct flight *f)
{
    int status = f->request.status;

    return f->document.optional && !f->record.has_copy && (status == 400 || status == 405 || status == 406);
}

static void ask_again_with_get(struct flight *f)
{
    f->bodily = true;
    flight_next(f);
}

static void rest_ask_again(struct flight *f)
{
    if (!reconnect_later(f))
        flight_again(f, ERR_UPSTREAM, &(struct why){ "the upstream did not send the rest of the file" });
}

/* A 304 can be about another file: "latest" may lead elsewhere now, and If-Modified-Since also matches a
 * rollback. Mirrors and signatures change hosts and queries with each request, so those count only
 * if the 304 does not repeat the validator. */
static bool confirms_other_file(struct flight *f)
{
    struct upstream_row row;

    if (!f->order.refresh || f->bodily ||
        upstream_row_get(f->worker->reader, &f->arena, f->repo.id, f->order.file.path, &row) != OK ||
        !row.url)
        return false;
    if (exposure_is_marked(row.url) && !f->request.is_exposed)
        return true; /* Nobody could change a new copy. */
    row.url = exposure_unmark(&f->arena, row.url);
    const char *link = link_of_response(f);
    if ((accept_of_response(f) && !row.accept) || (link && (!row.link || strcmp(link, row.link) != 0)))
        return true; /* The bytes may be the same, but the copy's headers are not. */
    const char *stored = row.etag ? row.etag : row.last_modified;
    const char *current = upstream_header(&f->request, row.etag ? "etag" : "last-modified");
    if (!stored || !current)
        return strcmp(row.url, f->request.url) != 0;
    return strcmp(stored + strspn(stored, "W/"), current + strspn(current, "W/")) != 0 ||
           strcmp(url_parts(&f->arena, row.url).path, url_parts(&f->arena, f->request.url).path) != 0;
}

static bool may_have_moved(const struct flight *f)
{
    return f->request.outcome == UPSTREAM_NOT_FOUND && f->order.file.other_url_path && !f->asks_other_path;
}

static void ask_for_other_path(struct flight *f)
{
    f->asks_other_path = true;
    flight_next(f);
}

/* The response had no good status, or has broken off. */
static void error_handle(struct flight *f)
{
    const struct upstream_request *r = &f->request;

    if (f->reconnect.active && r->status == 416)
        flight_differs(f);
    else if (head_proves_nothing(f))
        ask_again_with_get(f);
    else if (r->outcome == UPSTREAM_NOT_MODIFIED && confirms_other_file(f))
        ask_again_with_get(f);
    else if (r->outcome == UPSTREAM_NOT_MODIFIED && f->record.has_copy)
        flight_unchanged(f);
    else if (may_have_moved(f))
        ask_for_other_path(f);
    else if (r->status != 416 || !resume_not(f))
        ask_failed(f);
}

/* Only the headers of this good response were wanted. */
static void head_handle(struct flight *f)
{
    if (f->order.date)
        flight_dated(f);
    else if (f->order.peek)
        flight_end(f, OK, NULL);
    else if (announces_cached(f))
        flight_unchanged(f);
    else
        ask_again_with_get(f);
}

/* The body of a good response has ended. */
static void body_handle(struct flight *f)
{
    struct why why;
    enum err e = f->concealer && !f->next_page ? conceal_finish(f, &why) : OK;

    if (e != OK) {
        flight_again(f, e, &why);
    } else if (has_other_length(f)) {
        flight_differs(f);
    } else if (f->reconnect.active && f->position < f->view.length) {
        rest_ask_again(f);
    } else if (f->next_page) {
        f->page++;
        flight_next(f);
    } else if (end_is_unproven(f)) {
        end_confirm(f);
    } else {
        flight_enter(f, FLIGHT_RECEIVED);
        flight_pump(f);
    }
}

static void on_done(struct upstream_request *r)
{
    struct flight *f = r->arg;
    struct flight *owner = container_of(r, struct flight, request);
    enum ask_state was = owner->ask;
    bool good = r->outcome == UPSTREAM_OK && is_accepted(was);

    ask_enter(owner, ASK_IDLE);
    if (!f) { /* the flight has ended */
        flight_unref(owner);
        return;
    }
    if (lacks_api(f)) {
        r->outcome = UPSTREAM_NOT_FOUND;
        r->err = ERR_NOT_FOUND;
    }
    if (was == ASK_PEEKED) {
        r->outcome = UPSTREAM_OK;
        r->err = OK;
    }
    figure_add(flight_repo(f), FIGURE_OUTCOMES + (unsigned)r->outcome, 1);
    remote_assess(f, was);
    switch (was) {
    case ASK_REFUSED: flight_end_with(f, f->outcome); break;
    case ASK_INVALID: validation_reject(f); break;
    case ASK_CANCELED:
        flight_enter(f, FLIGHT_SEAL);
        intake_finish(f); /* It reports the stage's error. */
        break;
    case ASK_CHANGED: flight_differs(f); break;
    case ASK_UNFIT: rest_ask_again(f); break;
    case ASK_PEEKED: flight_end(f, OK, NULL); break;
    default:
        if (!good)
            error_handle(f);
        else if (flight_bodiless(f))
            head_handle(f);
        else
            body_handle(f);
    }
    flight_unref(owner);
}

/* --- asking --- */

/* Asks conditionally for a cached document, if it came from the same remote. */
static void conditions_add(struct flight *f, const char **headers, unsigned *n)
{
    struct upstream_row row;

    if (!f->record.has_copy ||
        upstream_row_get(f->worker->reader, &f->arena, f->repo.id, f->order.file.path, &row) ||
        strcmp(row.remote, f->remote_url) != 0 || quarantine_may_be_unread(f, &row))
        return;
    if (row.url && strcmp(conceal_url(f, row.url), row.url) != 0)
        return; /* The copy is from before the upgrade, and still has the token. */
    if (row.etag)
        headers[(*n)++] = arena_printf(&f->arena, "If-None-Match: %s", row.etag);
    if (row.last_modified)
        headers[(*n)++] = arena_printf(&f->arena, "If-Modified-Since: %s", row.last_modified);
    if (f->before)
        headers[(*n)++] = arena_printf(&f->arena, "Range: bytes=%zu-", f->before_size - 1);
}

/* No remote has sent the file. */
static void flight_none(struct flight *f)
{
    const struct why removed = { "the remote was removed during the download" };

    f->has_no_remote_left = true;
    if (f->checksum == CHECKSUM_AWAITED)
        return;
    if (f->reconnect.active)
        outcome_merge(&f->outcome, outcome_of(ERR_UPSTREAM, &removed));
    if (outcome_kind(&f->outcome) <= OUTCOME_ABSENT) {
        f->outcome = outcome_not_found(f->order.file.path);
        flight_remember_absence(f, ABSENCE_BY_404);
    } else if (f->outcome.denied_with) {
        flight_remember_absence(f, (enum absence_status)f->outcome.denied_with);
    }
    flight_end_with(f, f->outcome);
}

/* The remote whose index gave the file's URL. No other is asked: the file may need the credentials of that
 * remote, and its index must not direct those of another. */
static unsigned index_remote(const struct flight *f, const struct repo_rules *rules)
{
    for (unsigned i = 0; f->facts.remote && i < rules->remote_count; i++)
        if (strcmp(rules->remotes[i].url, f->facts.remote) == 0)
            return i;
    return 0;
}

/* What to ask the current remote for. NULL: nothing. */
static const char *url_at_remote(const struct flight *f)
{
    if (f->page)
        return f->next_page;
    if (f->asks_other_path)
        return f->order.file.other_url_path;
    if (f->facts.url)
        return f->facts.url;
    return f->order.urls ? f->order.urls->list[f->remote] : f->order.file.url_path;
}

/* Indexes that can be large shrink to a tenth. But digests and ranges are about the unencoded bytes. */
static bool wants_gzip(const struct flight *f)
{
    const struct document_kind *kind = f->document.kind;

    return kind->limit >= MIB(64) && !f->order.file.expected.kinds && !kind->digest_header &&
           !kind->resumed && upstream_decodes(url_at_remote(f));
}

static void change_asked(struct flight *f, void *is_suspected)
{
    f->view.asked_url = f->remote_url;
    f->withholds_bytes = *(bool *)is_suspected;
}

void flight_next(struct flight *f)
{
    const struct repo *repo = flight_repo(f);
    const struct repo_rules *rules = repo ? &repo_entry_of(repo)->rules : NULL;
    const char *headers[6] = { NULL };
    unsigned n = 0;
    struct why why = { "" };

    flight_enter(f, FLIGHT_FETCH);
    if (!repo || f->worker->registry->closing) {
        flight_end(f, repo ? ERR_UNAVAILABLE : ERR_NOT_FOUND, &why);
        return;
    }
    if (!rules->remote_count) {
        flight_end_without_remotes(f);
        return;
    }
    while (f->remote < rules->remote_count && (!url_at_remote(f) || quarantine_skips_remote(f, repo)))
        f->remote++;
    if (f->remote >= rules->remote_count || (f->facts.url && f->remote != index_remote(f, rules))) {
        flight_none(f);
        return;
    }
    const struct upstream_remote *remote = &rules->remotes[f->remote];
    if (f->reconnect.active && strcmp(f->remote_url, remote->url) != 0)
        f->reconnect.validator = NULL;
    f->remote_url = arena_strdup(&f->arena, remote->url);
    flight_changed(f, change_asked, &(bool){ suspicion_applies(f) });
    f->comparing = may_compare(f);
    /* The first part of the file may have come from another node, for another client. */
    const char *accept = f->reconnect.active && f->accept ? f->accept : f->order.file.accept;
    if (accept)
        headers[n++] = arena_printf(&f->arena, "Accept: %s", accept);
    headers[n++] = wants_gzip(f) ? "Accept-Encoding: gzip" : "Accept-Encoding: identity";
    if (f->reconnect.active)
        reconnect_headers(f, headers, &n);
    else if (!f->page && !(f->order.refresh && f->bodily))
        conditions_add(f, headers, &n);
    f->request = (struct upstream_request){
        .remote = remote,
        .path = conceal_undo(f, url_at_remote(f)),
        .headers = headers,
        .method = flight_bodiless(f) && !f->bodily ? "HEAD" : NULL,
        .caller = f->order.caller,
        .takes_no_content = f->document.kind->body_header != NULL,
        .is_download = !f->order.document,
        .continues = f->reconnect.active,
        .may_ask = may_ask,
        .on_head = on_head,
        .on_data = on_data,
        .on_done = on_done,
        .arg = f,
    };
    ask_enter(f, ASK_HEAD);
    enum err e = upstream_judge(f->worker->registry, f->repo.id,
                                url_is_web(f->request.path) ? f->request.path : remote->url, &why);
    if (!e)
        e = upstream_submit(f->worker->upstream, &f->request, &why);
    if (e) {
        ask_enter(f, ASK_IDLE);
        flight_again(f, e, &why);
        return;
    }
    flight_ref(f);
    flight_asked(f);
}

void flight_fetch(struct flight *f)
{
    struct registry *r = f->worker->registry;
    const struct repo *repo = flight_repo(f);
    struct why why = { "" };
    enum err e = digests_judge(r, f->repo.id, &f->order.file.expected, &why);

    if (e || (e = digests_judge(r, f->repo.id, &f->facts.digests, &why))) {
        flight_end(f, e, &why);
        return;
    }
    if (f->order.urls)
        f->outcome = f->order.urls->missing;
    f->remote = f->facts.url && repo ? index_remote(f, &repo_entry_of(repo)->rules) : 0;
    if (f->order.sizes && f->facts.size > 0 && f->facts.size < LARGE_FILE_BYTES)
        flight_end(f, OK, NULL); /* The file will be fetched anyway. */
    else if (f->received)
        reconnect_take_over(f);
    else if (f->record.has_copy && f->document.kind->resumed)
        flight_resume(f);
    else
        flight_next(f);
}
