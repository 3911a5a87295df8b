/* SPDX-License-Identifier: Apache-2.0 */
/* The access log: one JSON line per request, with the field names of the Elastic Common Schema. It
 * runs for every request, so it writes into a buffer on the stack and allocates only for failures. The query
 * string is left out because it may hold tokens. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "api/internal.h"
#include "pantera/auth/token_mask.h"
#include "pantera/base/clock.h"
#include "pantera/base/log.h"
#include "pantera/http/record.h"

/* The texts of a line take at most 2,800 bytes, and its names and numbers fewer than 1,000. */
enum { LINE = 4096 };

struct line {
    char text[LINE];
    size_t length;
};

static void add(struct line *l, const char *s, size_t n)
{
    check(n <= LINE - l->length);
    memcpy(l->text + l->length, s, n);
    l->length += n;
}

#define ADD(l, literal) add(l, literal, sizeof(literal) - 1)

static void add_number(struct line *l, uint64_t v)
{
    char digits[24];
    char *at = digits + sizeof digits;
    do
        *--at = (char)('0' + v % 10);
    while (v /= 10);
    add(l, at, (size_t)(digits + sizeof digits - at));
}

/* Adds `s` as a JSON string, cut to `most` bytes of output. Escapes every byte that is not printable
 * ASCII, so that the line is valid JSON whatever the client has sent. */
static void add_string(struct line *l, const char *s, size_t most)
{
    static const char hex[] = "0123456789abcdef";
    ADD(l, "\"");
    check(most <= LINE - l->length);
    char *at = l->text + l->length;
    for (const char *end = at + most; *s && at < end; s++) {
        unsigned char c = (unsigned char)*s;
        if (c >= 0x20 && c < 0x7f && c != '"' && c != '\\') {
            *at++ = *s;
            continue;
        }
        char escape[6] = { '\\', 'u', '0', '0', hex[c >> 4], hex[c & 15] };
        if ((size_t)(end - at) < sizeof escape)
            break;
        at = mempcpy(at, escape, sizeof escape);
    }
    l->length = (size_t)(at - l->text);
    ADD(l, "\"");
}

/* Adds the time in milliseconds. Formats date and time only once a second. */
static void add_time(struct line *l)
{
    static __thread int64_t second = -1;
    static __thread char text[32];
    int64_t now = clock_wall_ms();
    char fraction[8];
    if (now / 1000 != second) {
        second = now / 1000;
        clock_rfc3339(now, text);
    }
    unsigned ms = (unsigned)(now % 1000);
    add(l, text, 19);
    fraction[0] = '.';
    fraction[1] = (char)('0' + ms / 100);
    fraction[2] = (char)('0' + ms / 10 % 10);
    fraction[3] = (char)('0' + ms % 10);
    fraction[4] = 'Z';
    add(l, fraction, 5);
}

static void add_name(struct line *l, const char *name)
{
    ADD(l, ",\"");
    add(l, name, strlen(name));
    ADD(l, "\":");
}

static inline void add_optional(struct line *l, const char *name, const char *text, size_t most)
{
    if (!text)
        return;
    add_name(l, name);
    add_string(l, text, most);
}

static void add_record(struct line *l, const struct http_record *r)
{
    static const char *const wait_names[WAIT_PLACES] = {
        [WAIT_LEASE] = "pantera.wait.lease_us",   [WAIT_UPSTREAM] = "pantera.wait.upstream_us",
        [WAIT_STORE] = "pantera.wait.store_us",   [WAIT_SANDBOX] = "pantera.wait.sandbox_us",
        [WAIT_COMMIT] = "pantera.wait.commit_us",
    };

    if (r->error != OK)
        add_optional(l, "error.code", err_name(r->error), 40);
    add_optional(l, "error.message", r->reason, 768);
    add_optional(l, "pantera.member", r->member, 200);
    add_optional(l, "pantera.upstream", r->upstream, 160);
    add_optional(l, "pantera.cache", r->cache, 16);
    add_optional(l, "pantera.token.id", r->token_id, 96);
    if (r->client_gave_up)
        ADD(l, ",\"pantera.client_gave_up\":true");
    for (unsigned place = WAIT_LEASE; r->waits && place < WAIT_PLACES; place++) {
        if (!r->waits->us[place])
            continue;
        add_name(l, wait_names[place]);
        add_number(l, r->waits->us[place]);
    }
}

/* `npm login` puts the typed user name into the path, and that could be a password. */
static const char *typed_name_mask(struct arena *a, const char *path)
{
    static const char marker[] = "/-/user/org.couchdb.user";
    const char *at = strstr(path, marker);

    return at ? arena_printf(a, "%.*s%s:***", (int)(at - path), path, marker) : path;
}

void access_log_write(struct http_request *req)
{
    struct line l;
    l.length = 0;
    if (!log_enabled(LOG_INFO))
        return;
    const char *path = req->target ? req->target : "";
    if (!req->user)
        path = typed_name_mask(&req->arena, path);
    if (req->record.reason) { /* routes that expect a token in the path have removed it */
        path = tokens_mask(&req->arena, path);
        req->record.reason = tokens_mask(&req->arena, req->record.reason);
    }
    ADD(&l, "{\"@timestamp\":\"");
    add_time(&l);
    ADD(&l, "\",\"log.level\":\"info\",\"log.logger\":\"http.access\",\"service.name\":\"pantera\","
            "\"event.action\":\"http_request\",\"event.outcome\":\"");
    if (req->status && req->status < 400 && !req->record.reason)
        ADD(&l, "success");
    else
        ADD(&l, "failure");
    ADD(&l, "\",\"http.request.id\":");
    add_string(&l, req->id, HTTP_ID_MOST);
    ADD(&l, ",\"http.request.method\":");
    add_string(&l, req->method_text ? req->method_text : "", 16);
    ADD(&l, ",\"url.path\":");
    add_string(&l, path, 1024);
    ADD(&l, ",\"http.response.status_code\":");
    add_number(&l, (uint64_t)(req->status > 0 ? req->status : 0));
    ADD(&l, ",\"http.request.body.bytes\":");
    add_number(&l, req->bytes_in);
    ADD(&l, ",\"http.response.body.bytes\":");
    add_number(&l, req->bytes_out);
    ADD(&l, ",\"event.duration_us\":");
    add_number(&l, clock_mono_us() - req->started_us);
    ADD(&l, ",\"client.ip\":");
    add_string(&l, req->peer ? req->peer : "", 64);
    add_optional(&l, "user.name", req->user ? req->user : req->record.token_owner, 255);
    add_optional(&l, "trace.id", record_trace_id(req), 32);
    add_record(&l, &req->record);
    ADD(&l, "}\n");
    log_raw(l.text, l.length);
}
