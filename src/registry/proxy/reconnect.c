/* SPDX-License-Identifier: Apache-2.0 */
/* A fetch that has broken off continues where it stopped. It asks for the original URL, because redirects
 * expire.
 *
 * Parts of two different files must never be joined. So a range is used only if a digest will check the
 * whole, or if upstream's validator is unchanged. Otherwise the file is read from its beginning. In either
 * case, scratch.c compares the bytes that come a second time.
 *
 *   1. reconnect_later decides whether another attempt is worthwhile, and enters FLIGHT_BROKEN. A node that
 *      continues another node's fetch begins with reconnect_take_over instead.
 *   2. reconnect_tick sends the request after a pause, and reconnect_headers adds the range to it.
 *   3. reconnect_head checks that the response fits the bytes that are here.
 *
 * A *validator* is a strong ETag or a Last-Modified date. The last section deals with responses that do not
 * show whether they are complete. */
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "src/registry/proxy/flying.h"

enum {
    OVERLAP_BYTES = 4096, /* A range begins so far before the break, to have bytes to compare. */
    ATTEMPTS_MAX = 100,
    REREADS_MAX = 2, /* responses that begin at the first byte again */
    UNPROVEN_ENDS_MAX = 4,
    RETRY_AFTER_MAX_MS = 60000,
};

/* Each attempt without a new byte makes the next pause longer. The fetch fails after the last one. */
static const unsigned pauses_ms[] = { 0, 250, 1000, 3000, 8000 };

/* RFC 9110 §13.1.5 allows no weak ETag in If-Range. */
static const char *answer_validator(const struct upstream_request *r)
{
    const char *etag = upstream_header(r, "etag");

    return etag && *etag == '"' ? etag : upstream_header(r, "last-modified");
}

static bool answer_is_encoded(const struct upstream_request *r)
{
    return r->length < 0 && upstream_header(r, "content-encoding");
}

void reconnect_note_head(struct flight *f)
{
    f->reconnect.validator = f->etag && *f->etag == '"' ? f->etag : f->last_modified;
    f->reconnect.avoids_ranges = answer_is_encoded(&f->request);
}

void reconnect_compare_validator(struct flight *f, const char *validator)
{
    if (!validator || (f->reconnect.validator && strcmp(validator, f->reconnect.validator) != 0))
        f->reconnect.validator = NULL;
}

static bool may_join_parts(struct flight *f)
{
    return f->reconnect.validator || flight_wanted_digests(f).kinds;
}

bool reconnect_later(struct flight *f)
{
    struct reconnect *r = &f->reconnect;
    int64_t pause_ms = f->request.retry_after_ms;
    bool is_worth_resuming = f->received >= LARGE_FILE_BYTES || f->withholds_bytes || flight_has_begun(f);

    if (f->order.document || !f->received || !is_worth_resuming)
        return false;
    r->fruitless = f->received > r->received ? 0 : r->fruitless + 1;
    r->received = f->received;
    if (r->fruitless == sizeof pauses_ms / sizeof *pauses_ms || r->attempts == ATTEMPTS_MAX ||
        r->rereads == REREADS_MAX || pause_ms > RETRY_AFTER_MAX_MS || (!f->scratch && !may_join_parts(f)))
        return false;
    if (pause_ms < pauses_ms[r->fruitless])
        pause_ms = pauses_ms[r->fruitless];
    log_info("registry", "resuming the download of '%s' in '%s' after %lld bytes: %s", f->order.file.path,
             f->repo.name, (long long)f->received, why_text(&f->request.why, ERR_UPSTREAM));
    r->attempts++;
    r->due_ms = clock_mono_ms() + (uint64_t)pause_ms;
    flight_enter(f, FLIGHT_BROKEN);
    return true;
}

void reconnect_take_over(struct flight *f)
{
    const struct repo *repo = flight_repo(f);

    if (!repo) {
        flight_end(f, ERR_NOT_FOUND, NULL);
        return;
    }
    const struct repo_rules *rules = &repo_entry_of(repo)->rules;
    for (unsigned i = 0; i < rules->remote_count && !f->facts.url; i++)
        if (strcmp(rules->remotes[i].url, f->remote_url) == 0)
            f->remote = i;
    log_info("registry", "this node is taking over the download of '%s' in '%s' after %lld bytes",
             f->order.file.path, f->repo.name, (long long)f->received);
    validation_begin(f, f->content_type);
    intake_stage(f, repo, f->view.length);
    f->refills = true;
    flight_enter(f, f->view.good ? FLIGHT_RECEIVED : FLIGHT_BROKEN);
    flight_pump(f);
}

void reconnect_tick(struct flight *f, uint64_t now_ms)
{
    if (now_ms < f->reconnect.due_ms || !scratch_is_written(f))
        return;
    f->reconnect.active = true;
    flight_next(f);
}

void reconnect_headers(struct flight *f, const char **headers, unsigned *count)
{
    if (f->reconnect.avoids_ranges || f->received <= OVERLAP_BYTES || !may_join_parts(f))
        return;
    headers[(*count)++] =
        arena_printf(&f->arena, "Range: bytes=%lld-", (long long)f->received - OVERLAP_BYTES);
    if (!flight_wanted_digests(f).kinds) /* The servers of one upstream often differ in their validators. */
        headers[(*count)++] = arena_printf(&f->arena, "If-Range: %s", f->reconnect.validator);
}

/* This reads "bytes FIRST-LAST/LENGTH". */
static bool content_range_read(const char *text, int64_t *ret_first, int64_t *ret_length)
{
    const char *slash = text ? strchr(text, '/') : NULL;
    char *end = NULL;

    if (!slash || strncmp(text, "bytes ", strlen("bytes ")) != 0)
        return false;
    *ret_first = strtoll(text + strlen("bytes "), &end, 10);
    if (*end != '-')
        return false;
    *ret_length = strtoll(slash + 1, &end, 10);
    return !*end && *ret_first >= 0 && *ret_first < *ret_length;
}

enum ask_state reconnect_head(struct flight *f)
{
    const struct upstream_request *r = &f->request;
    int64_t first = 0;
    int64_t length = r->length;

    reconnect_compare_validator(f, answer_validator(r));
    if (r->status != 206) {
        f->reconnect.rereads++;
    } else if (!content_range_read(upstream_header(r, "content-range"), &first, &length) ||
               first > f->received || answer_is_encoded(r)) {
        f->reconnect.avoids_ranges = true;
        return ASK_UNFIT;
    }
    if (length >= 0 && (length < f->received || (f->view.length >= 0 && length != f->view.length)))
        return ASK_CHANGED;
    if ((first > 0 || !f->scratch) && !may_join_parts(f))
        return ASK_UNFIT;
    if (f->view.length < 0) { /* Otherwise a range that ends early would pass for the end of the file. */
        struct digest_values wanted = flight_wanted_digests(f);
        flight_show_head(f, length, &wanted);
    }
    f->position = f->fill_offset = first;
    return ASK_ACCEPTED;
}

/* --- answers without length or chunks, whose end looks like a broken connection (RFC 9112 §6.3) --- */

/* Two readings of the same size count as proof. */
bool end_is_unproven(struct flight *f)
{
    const struct upstream_request *r = &f->request;
    bool is_framed = r->status == 204 || r->length >= 0 || upstream_header(r, "transfer-encoding") ||
                     upstream_header(r, "content-encoding");

    if (is_framed || f->view.length >= 0 || f->facts.size > 0 || flight_wanted_digests(f).kinds)
        return false;
    return f->unproven_ends == 0 || f->received != f->unproven_size;
}

/* Clients that have got bytes keep them, and the second reading is compared with those. */
void end_confirm(struct flight *f)
{
    struct why why;
    bool may_read = ++f->unproven_ends < UNPROVEN_ENDS_MAX;

    f->unproven_size = f->received;
    if (may_read && intake_forget(f))
        flight_next(f);
    else if (!may_read || !reconnect_later(f))
        flight_again(f,
                     fail(&why, ERR_UPSTREAM,
                          "cannot verify the download: the upstream sends no Content-Length, and the size "
                          "differs on each attempt"),
                     &why);
}
