/* SPDX-License-Identifier: Apache-2.0 */
/* The connection test of a proxy's upstream. It tries the *candidates*: the given URL and its usual
 * corrections. For each one it requests the format's well-known indexes (pantera/upstream/layout.h), one at a
 * time, until a response has the expected content. Otherwise it reports the most informative failure, which
 * is the highest in enum trial_problem. A *brief* trial makes only one request, to the given URL.
 *
 *   index_fetch → on_data keeps the *head*, the first 64 KiB → on_done → index_fetch again, or trial_end
 *
 * After it has found an index over plain HTTP, it also looks for an optional signature. */
#include "pantera/upstream/trial.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/clock.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "private.h"

enum { CANDIDATES = 3, HEAD_BYTES = KIB(64), TRIAL_MS = 15000, BRIEF_MS = 2000 };

struct candidate {
    const char *url;
    bool is_guess; /* its failure says nothing about the remote */
};

struct trial {
    struct arena arena;
    struct upstream *upstream;
    struct trial_order order;
    struct candidate candidates[CANDIDATES];
    unsigned candidate_count, candidate, index; /* the last two: of the running request */
    struct upstream_remote remote;              /* with the candidate's URL */
    struct upstream_request request;
    bool has_read_enough; /* we canceled the request */
    bool is_exposed;      /* one of the requests was */
    bool has_signature;
    uint64_t until_ms;
    uv_timer_t deadline; /* of a brief trial */
    struct trial_result result;
    size_t head_size;
    char head[HEAD_BYTES + 1]; /* the beginning of the answer */
};

const char *trial_problem_name(enum trial_problem problem)
{
    static const char *const names[] = {
        [TRIAL_NOT_FOUND] = "not_found",
        [TRIAL_CONTENT] = "content",
        [TRIAL_HTML] = "html",
        [TRIAL_SERVER] = "server_error",
        [TRIAL_NEEDS_CREDENTIALS] = "needs_credentials",
        [TRIAL_REFUSED] = "refused",
        [TRIAL_UNREACHABLE] = "unreachable",
        [TRIAL_CERTIFICATE] = "certificate",
        [TRIAL_NOT_ALLOWED] = "not_allowed",
    };

    return names[problem];
}

/* --- candidates of the URL --- */

const char *upstream_url_tidy(struct arena *a, const char *pasted)
{
    static const char sparse[] = "sparse+"; /* cargo's mark of an index that is served by HTTP */

    while (isspace((unsigned char)*pasted))
        pasted++;
    if (strncmp(pasted, sparse, strlen(sparse)) == 0)
        pasted += strlen(sparse);
    size_t length = strlen(pasted);
    while (length && (isspace((unsigned char)pasted[length - 1]) || pasted[length - 1] == '/'))
        length--;
    return arena_printf(a, "%s%.*s", url_after_scheme(pasted) || !length ? "" : "https://", (int)length,
                        pasted);
}

/* Returns `url` up to `segments` ("/dists"), or NULL if its path does not have them. */
static const char *url_before(struct arena *a, const char *url, const char *segments)
{
    const char *path = url_parts(a, url).rest;
    size_t length = strlen(segments);

    for (const char *at = path; (at = strstr(at, segments)); at++)
        if (!at[length] || at[length] == '/')
            return arena_strndup(a, url, (size_t)(at - url));
    return NULL;
}

/* Removes the path of an index, and other segments that clients add by themselves. */
static const char *url_shortened(struct arena *a, const char *url, const struct upstream_layout *layout)
{
    const char *shorter = NULL;

    for (unsigned i = 0; !shorter && i < LAYOUT_TEXTS && layout->surplus[i]; i++)
        shorter = url_before(a, url, layout->surplus[i]);
    return shorter ? shorter : url;
}

static void candidate_add(struct trial *t, const char *url, bool is_guess)
{
    t->candidates[t->candidate_count++] = (struct candidate){ url, is_guess };
}

static void candidates_make(struct trial *t)
{
    const struct upstream_layout *layout = t->order.layout;
    const char *given = t->order.remote->url, *base = url_shortened(&t->arena, given, layout), *longer = NULL;

    if (layout->usual_end && !url_before(&t->arena, base, layout->usual_end))
        longer = arena_printf(&t->arena, "%s%s", base, layout->usual_end);
    if (longer && layout->expects_end)
        candidate_add(t, longer, true);
    if (base != given)
        candidate_add(t, base, t->order.secret_is_stored);
    candidate_add(t, given, false);
    if (longer && !layout->expects_end)
        candidate_add(t, longer, true);
}

/* --- what an answer means --- */

static const struct upstream_index *index_of(const struct trial *t)
{
    return &t->order.layout->indexes[t->index];
}

static bool head_is_html(const struct trial *t)
{
    const char *start = t->head + strspn(t->head, " \t\r\n");

    return *start == '<' && (strcasestr(start, "<html") || strcasestr(start, "<!doctype html"));
}

static bool head_fits(const struct trial *t)
{
    const char *const *marks = index_of(t)->marks;

    for (unsigned i = 0; i < LAYOUT_TEXTS && marks[i]; i++)
        if (memmem(t->head, t->head_size, marks[i], strlen(marks[i])))
            return true;
    return !marks[0] && !head_is_html(t);
}

static enum trial_problem content_problem(const struct trial *t)
{
    if (head_fits(t))
        return TRIAL_NO_PROBLEM;
    return head_is_html(t) ? TRIAL_HTML : TRIAL_CONTENT;
}

static enum trial_problem refusal_problem(const struct trial *t)
{
    const struct upstream_request *r = &t->request;

    if (!r->concealed)
        return TRIAL_REFUSED;
    /* Buckets and some registries answer 403 for a file that they do not have. */
    return t->remote.username || t->remote.token || t->remote.aws || r->status == 403
               ? TRIAL_NOT_FOUND
               : TRIAL_NEEDS_CREDENTIALS;
}

static enum trial_problem problem_of(const struct trial *t)
{
    const struct upstream_request *r = &t->request;

    if (r->outcome == UPSTREAM_OK || t->has_read_enough)
        return content_problem(t);
    if (r->outcome == UPSTREAM_BLOCKED)
        return TRIAL_NOT_ALLOWED;
    if (r->outcome == UPSTREAM_REFUSED)
        return refusal_problem(t);
    if (!r->status) /* upstream.h: an untrusted certificate is the failure that a retry cannot mend */
        return r->err == ERR_UPSTREAM_REFUSED ? TRIAL_CERTIFICATE : TRIAL_UNREACHABLE;
    return r->status >= 300 && r->status < 500 && r->status != 429 ? TRIAL_NOT_FOUND : TRIAL_SERVER;
}

/* The origin to which a redirect has led the request, or NULL. */
static const char *other_origin(struct trial *t)
{
    struct client_url asked, answered;

    if (client_url(&t->arena, NULL, t->remote.url, &asked, NULL) ||
        client_url(&t->arena, NULL, t->request.url, &answered, NULL))
        return NULL;
    return strcmp(asked.origin, answered.origin) != 0 ? answered.origin : NULL;
}

static const char *message_of(struct trial *t, enum trial_problem problem)
{
    struct arena *a = &t->arena;
    const struct upstream_request *r = &t->request;
    const char *url = t->remote.url, *index = arena_printf(a, "%s/%s", url, index_of(t)->path), *origin;

    switch (problem) {
    case TRIAL_NO_PROBLEM: return arena_printf(a, "fetched %s", index);
    case TRIAL_NOT_FOUND:
        return arena_printf(a, "%s was not found (%d): %s", index, r->status,
                            t->order.layout->may_lack_indexes
                                ? "the path is wrong, or this registry does not have that file"
                                : "check the path and the format of the upstream");
    case TRIAL_CONTENT: return arena_printf(a, "%s is not a valid index for this format", index);
    case TRIAL_HTML:
        return arena_printf(a, "%s is an HTML page, not an index; use the URL that package clients use",
                            index);
    case TRIAL_NEEDS_CREDENTIALS:
        return arena_printf(a, "%s requires credentials; provide a username and password, or a token", url);
    case TRIAL_REFUSED:
        if ((origin = other_origin(t)))
            return arena_printf(a,
                                "%s redirects to %s, and credentials are not forwarded; use that URL instead",
                                url, origin);
        if (r->credentials_status && !t->remote.aws)
            return arena_printf(a, "%s rejected the %s (%s)", url,
                                t->remote.token ? "token" : "username or password", r->why.text);
        break;
    case TRIAL_UNREACHABLE: return arena_printf(a, "cannot reach %s: %s", url, r->why.text);
    case TRIAL_SERVER:
    case TRIAL_CERTIFICATE:
    case TRIAL_NOT_ALLOWED: break;
    }
    return r->why.text[0] ? arena_strdup(a, r->why.text)
                          : arena_printf(a, "the request for %s failed", index);
}

static void result_set(struct trial *t, enum trial_problem problem)
{
    const struct upstream_layout *layout = t->order.layout;

    t->result = (struct trial_result){
        .problem = problem,
        .uncertain = (problem == TRIAL_NOT_FOUND && layout->may_lack_indexes) ||
                     (problem == TRIAL_NEEDS_CREDENTIALS && layout->may_refuse_anonymous),
        .url = problem >= TRIAL_UNREACHABLE ? t->order.remote->url : t->remote.url,
        .message = message_of(t, problem),
    };
}

/* --- requests --- */

static void on_closed(uv_handle_t *deadline)
{
    free(deadline->data);
}

static void on_deadline(uv_timer_t *deadline)
{
    struct trial *t = deadline->data;

    if (!t->has_read_enough)
        upstream_cancel(&t->request);
}

static bool is_plain_http(const struct trial *t)
{
    return strncasecmp(t->order.remote->url, "http:", strlen("http:")) == 0;
}

static bool needs_key(const struct trial *t)
{
    const struct upstream_layout *layout = t->order.layout;

    return is_plain_http(t) &&
           (layout->is_always_signed || (layout->signature_path && (t->has_signature || t->is_exposed)));
}

static void trial_end(struct trial *t)
{
    if (!t->result.message)
        t->result = (struct trial_result){
            .problem = TRIAL_UNREACHABLE,
            .url = t->order.remote->url,
            .message = arena_printf(&t->arena, "%s is responding too slowly", t->order.remote->url),
        };
    t->result.needs_key = needs_key(t);
    t->order.done(&t->result, t->order.arg);
    arena_release(&t->arena);
    uv_close((uv_handle_t *)&t->deadline, on_closed);
}

/* False: every candidate has been tried. A refused password is not sent to the same candidate again, because
 * servers lock accounts after a few attempts. */
static bool trial_advance(struct trial *t, enum trial_problem problem)
{
    if (++t->index < LAYOUT_INDEXES && index_of(t)->path &&
        !(problem == TRIAL_REFUSED && t->request.status != 403))
        return true;
    t->index = 0;
    return ++t->candidate < t->candidate_count;
}

static void index_fetch(struct trial *t);
static enum err file_fetch(struct trial *t, const char *path, void (*done)(struct upstream_request *r));

static void on_signature_done(struct upstream_request *r)
{
    struct trial *t = r->arg;

    t->has_signature = r->outcome == UPSTREAM_OK && t->head_size > 0 && !head_is_html(t);
    trial_end(t);
}

/* False: no request has begun. */
static bool signature_fetch(struct trial *t)
{
    const char *path = t->order.layout->signature_path;

    return path && is_plain_http(t) && !t->order.is_brief && file_fetch(t, path, on_signature_done) == OK;
}

static void on_done(struct upstream_request *r)
{
    struct trial *t = r->arg;
    enum trial_problem problem = problem_of(t);
    bool is_final = t->order.is_brief || !problem || problem >= TRIAL_UNREACHABLE;

    t->is_exposed = t->is_exposed || r->is_exposed;
    if (is_final || (!t->candidates[t->candidate].is_guess && problem > t->result.problem))
        result_set(t, problem);
    if (!is_final && trial_advance(t, problem) && clock_mono_ms() < t->until_ms)
        index_fetch(t);
    else if (problem || !signature_fetch(t))
        trial_end(t);
}

static bool on_data(struct upstream_request *r, const void *data, size_t size)
{
    struct trial *t = r->arg;
    size_t room = HEAD_BYTES - t->head_size, taken = size < room ? size : room;

    memcpy(t->head + t->head_size, data, taken);
    t->head_size += taken;
    t->head[t->head_size] = '\0';
    if (!t->has_read_enough && (t->head_size == HEAD_BYTES || clock_mono_ms() >= t->until_ms)) {
        t->has_read_enough = true;
        upstream_cancel(r);
    }
    return true;
}

static enum err file_fetch(struct trial *t, const char *path, void (*done)(struct upstream_request *r))
{
    const char *url = t->candidates[t->candidate].url;

    t->remote = *t->order.remote;
    if (t->order.secret_is_stored && url != t->remote.url)
        t->remote.username = t->remote.password = t->remote.token = NULL;
    t->remote.url = url;
    t->head_size = 0;
    t->head[0] = '\0';
    t->has_read_enough = false;
    t->request = (struct upstream_request){ .remote = &t->remote,
                                            .path = *path ? path : "/",
                                            .takes_no_content = true,
                                            .on_data = on_data,
                                            .on_done = done,
                                            .arg = t };
    return upstream_submit(t->upstream, &t->request, &t->request.why);
}

static void index_fetch(struct trial *t)
{
    if (file_fetch(t, index_of(t)->path, on_done) != OK) {
        result_set(t, TRIAL_UNREACHABLE);
        trial_end(t);
    }
}

void upstream_trial(struct upstream *u, const struct trial_order *order)
{
    struct trial *t = calloc(1, sizeof *t);

    check(t != NULL);
    arena_init(&t->arena);
    t->upstream = u;
    t->order = *order;
    t->until_ms = clock_mono_ms() + TRIAL_MS;
    check(uv_timer_init(&u->loop->uv, &t->deadline) == 0);
    t->deadline.data = t;
    if (order->is_brief) {
        candidate_add(t, order->remote->url, false);
        check(uv_timer_start(&t->deadline, on_deadline, BRIEF_MS, 0) == 0);
    } else {
        candidates_make(t);
    }
    index_fetch(t);
}
