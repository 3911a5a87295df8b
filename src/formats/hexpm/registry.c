/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/hexpm/registry.c: the releases of one package, as clients read them ("Registry v2" in the
 * specifications of hexpm): gzip, in it the message Signed, in it the message Package.
 *
 * The entry of a release is its message Release in base64, without the parts that depend on others. A release
 * from upstream has the security advisories about it in `shared`, because their numbers are only valid in
 * upstream's document. */
#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/packages/gzip.h"
#include "pantera/packages/undated.h"
#include "pantera/sign.h"
#include "src/formats/common/semver.h"
#include "src/formats/hexpm/hexpm.h"

#define DOCUMENT_MOST MIB(64)

/* Numbers of fields in registry/package.proto. */
enum { SIGNED_PAYLOAD = 1, SIGNED_SIGNATURE };
enum { PACKAGE_RELEASE = 1, PACKAGE_NAME, PACKAGE_REPOSITORY, PACKAGE_ADVISORY };
enum { RELEASE_VERSION = 1, RELEASE_RETIRED = 4, RELEASE_OUTER, RELEASE_ADVISORIES, RELEASE_PUBLISHED };

/* --- reading --- */

static struct protobuf_field field_of(const char *data, size_t size, unsigned number)
{
    struct cursor c = cursor_of(data, size);
    struct protobuf_field f = protobuf_next(&c);

    while (f.number && f.number != number)
        f = protobuf_next(&c);
    return f;
}

/* Upstream's document while it is read. */
struct reading {
    struct releases *all;
    const char *package;
    json_t *advisories; /* [{"text": the message in base64}] */
    json_t *about;      /* those about the current release, or NULL */
};

static void advisory_add(struct reading *r, uint64_t number)
{
    if (number >= json_array_size(r->advisories))
        return;
    if (!r->about)
        r->about = json_in(r->all->arena, json_array());
    json_array_append(r->about, json_array_get(r->advisories, number));
}

/* Numbers come one by one or packed. */
static void advisories_add(struct reading *r, const struct protobuf_field *f)
{
    struct cursor packed = cursor_of(f->data, f->size);

    if (!f->data)
        advisory_add(r, f->value);
    while (cursor_left(&packed) && !packed.bad && !budget_spent())
        advisory_add(r, protobuf_number(&packed));
}

static void release_read(struct reading *all, const struct protobuf_field *message)
{
    struct cursor c = cursor_of(message->data, message->size);
    struct arena *a = all->all->arena;
    struct release r = { .version = "" };
    struct release_file file = { .size = -1 };
    struct buf kept;

    buf_init(&kept, DOCUMENT_MOST);
    all->about = NULL;
    for (struct protobuf_field f = protobuf_next(&c); f.number && !budget_spent(); f = protobuf_next(&c)) {
        if (f.number == RELEASE_ADVISORIES) {
            advisories_add(all, &f);
            continue;
        }
        (void)buf_add(&kept, f.start, (size_t)((const char *)c.at - f.start));
        if (f.number == RELEASE_VERSION && f.data)
            r.version = arena_strndup(a, f.data, f.size);
        if (f.number == RELEASE_OUTER && f.data && f.size == 32) {
            memcpy(file.digests.sha256, f.data, 32);
            file.digests.kinds = DIGEST_SHA256;
        }
        if (f.number == RELEASE_PUBLISHED && f.data)
            r.released_ms = (int64_t)(field_of(f.data, f.size, 1).value & INT32_MAX) * 1000;
    }
    if (!c.bad && semver_valid(r.version)) {
        r.key = semver_key(a, r.version);
        r.entry = base64_encode(a, kept.data, kept.length);
        r.shared = all->about;
        file.path = arena_printf(a, "%s/%s/%s-%s.tar", all->package, r.version, all->package, r.version);
        release_add_file(&r, a, &file);
        releases_add(all->all, &r);
    }
    buf_free(&kept);
}

/* False: the message is damaged. */
static bool package_read(struct reading *r, const struct protobuf_field *message)
{
    struct cursor c = cursor_of(message->data, message->size), again = c;
    struct arena *a = r->all->arena;

    for (struct protobuf_field f = protobuf_next(&c); f.number && !budget_spent(); f = protobuf_next(&c))
        if (f.number == PACKAGE_ADVISORY && f.data)
            json_array_append_new(r->advisories,
                                  json_pack("{s:s}", "text", base64_encode(a, f.data, f.size)));
    for (struct protobuf_field f = protobuf_next(&again); f.number && !budget_spent();
         f = protobuf_next(&again))
        if (f.number == PACKAGE_RELEASE && f.data)
            release_read(r, &f);
    return message->data && !c.bad;
}

static enum err registry_parse(const struct document_source *s, const struct document_request *q,
                               struct releases *ret, struct why *why)
{
    struct reading r = { .all = ret, .package = q->package, .advisories = json_in(ret->arena, json_array()) };
    struct buf text;

    buf_init(&text, DOCUMENT_MOST);
    enum err e = archive_unpack(s->data, s->size, &text, why);
    struct protobuf_field payload = field_of(text.data, e ? 0 : text.length, SIGNED_PAYLOAD);
    bool good = package_read(&r, &payload);
    buf_free(&text);
    return good ? OK
                : fail(why, ERR_UPSTREAM, "'%.60s' returned an invalid signed release list for '%.100s'",
                       s->repo, q->package);
}

/* --- writing --- */

/* "REASON: MESSAGE", as retiring a release has stored it. */
static void retired_add(struct buf *release, const char *reason)
{
    static const char *const reasons[] = { "other", "invalid", "security", "deprecated", "renamed" };
    const char *message = reason ? strstr(reason, ": ") : NULL;
    unsigned code = 4;
    struct buf b;

    while (code && (!message || strncmp(reason, reasons[code], (size_t)(message - reason)) != 0))
        code--;
    buf_init(&b, KIB(64));
    protobuf_add_number(&b, 1, code);
    protobuf_add_text(&b, 2, message ? message + 2 : "");
    protobuf_add(release, RELEASE_RETIRED, b.data, b.length);
    buf_free(&b);
}

static void published_add(struct buf *release, int64_t released_ms)
{
    struct buf b;

    buf_init(&b, 64);
    protobuf_add_number(&b, 1, (uint64_t)released_ms / 1000);
    protobuf_add_number(&b, 2, (uint64_t)released_ms % 1000 * 1000000);
    protobuf_add(release, RELEASE_PUBLISHED, b.data, b.length);
    buf_free(&b);
}

static void decoded_add(struct buf *b, unsigned field, struct arena *a, const char *text, size_t length)
{
    size_t size = 0;
    const char *data = base64_decode(a, text, length, &size);

    if (field)
        protobuf_add(b, field, data, size);
    else
        (void)buf_add(b, data, size);
}

/* Gives each different text one number in this document. The advisory remembers its number, so that its text
 * is not looked up again for every release. */
static unsigned advisory_number(json_t *numbers, json_t *advisory)
{
    const char *text = json_string_value(json_object_get(advisory, "text"));

    if (!json_object_get(advisory, "number")) {
        if (!json_object_get(numbers, text))
            json_object_set_new(numbers, text, json_integer((json_int_t)json_object_size(numbers)));
        json_object_set(advisory, "number", json_object_get(numbers, text));
    }
    return (unsigned)json_integer_value(json_object_get(advisory, "number"));
}

static void release_write(struct buf *package, struct arena *a, const struct release *r, json_t *advisories)
{
    json_t *advisory;
    struct buf b;
    size_t i;

    buf_init(&b, DOCUMENT_MOST);
    decoded_add(&b, 0, a, r->entry, strlen(r->entry));
    json_array_foreach (r->shared, i, advisory)
        protobuf_add_number(&b, RELEASE_ADVISORIES, advisory_number(advisories, advisory));
    if (r->hosted && r->state != RELEASE_LISTED)
        retired_add(&b, r->reason);
    if (r->hosted)
        published_add(&b, r->released_ms);
    protobuf_add(package, PACKAGE_RELEASE, b.data, b.length);
    buf_free(&b);
}

static enum err sign(const struct signer *signer, const struct buf *payload, struct buf *ret)
{
    struct buf message, signature;

    buf_init(&message, payload->length + KIB(4));
    buf_init(&signature, KIB(2));
    enum err e = signer_raw(signer, DIGEST_SHA512, payload->data, payload->length, &signature);
    protobuf_add(&message, SIGNED_PAYLOAD, payload->data, payload->length);
    protobuf_add(&message, SIGNED_SIGNATURE, signature.data, signature.length);
    if (!e)
        e = gzip_pack(message.data, message.length, ret);
    buf_free(&message);
    buf_free(&signature);
    return e;
}

static enum err registry_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                                struct document_answer *answer, struct why *why)
{
    json_t *advisories = json_object(), *number;
    const char *text;
    struct buf b;

    buf_init(&b, DOCUMENT_MOST);
    for (unsigned i = 0; i < all->count; i++)
        release_write(&b, q->arena, &all->list[i], advisories);
    protobuf_add_text(&b, PACKAGE_NAME, q->package);
    protobuf_add_text(&b, PACKAGE_REPOSITORY, q->variant ? q->variant : q->repo);
    json_object_foreach (advisories, text, number) /* in the order in which they were added */
        decoded_add(&b, PACKAGE_ADVISORY, q->arena, text, strlen(text));
    json_decref(advisories);
    enum err e =
        buf_err(&b) ? fail(why, ERR_TOO_BIG, "the package has too many releases") : sign(q->signer, &b, ret);
    buf_free(&b);
    answer->content_type = "application/octet-stream";
    return e;
}

static enum err tarball_locate(const struct document_source *index, const struct file_want *want,
                               struct arena *a, struct file_facts *ret, struct why *why)
{
    ret->url = arena_printf(a, "../tarballs/%s", percent_encode(a, path_file_name(want->path), false));
    return OK;
}

const struct document_kind hexpm_registry = {
    PACKAGE_INDEX("hexpm-registry", MIB(16)),
    .is_signed = true,
    .parse = registry_parse,
    .render = registry_render,
    PACKAGE_DATES(tarball_locate),
};

/* --- for people: mix hex.info, searches --- */

static int newest_first(const void *x, const void *y)
{
    return semver_compare((*(const struct release *const *)y)->version,
                          (*(const struct release *const *)x)->version);
}

json_t *hexpm_describe(const char *package, const struct releases *all)
{
    const struct release **order = arena_alloc(all->arena, (all->count + 1) * sizeof *order);
    json_t *list = json_array(), *retired = json_object();
    char time[32];

    for (unsigned i = 0; i < all->count; i++)
        order[i] = &all->list[i];
    qsort(order, all->count, sizeof *order, newest_first);
    for (unsigned i = 0; i < all->count; i++) {
        const struct release *r = order[i];
        json_array_append_new(list, json_pack("{s:s, s:s}", "version", r->version, "inserted_at",
                                              clock_rfc3339(r->released_ms, time)));
        if (r->state != RELEASE_LISTED)
            json_object_set_new(retired, r->version, json_pack("{s:s?}", "message", r->reason));
    }
    const char *summary = all->count && order[0]->summary ? order[0]->summary : "";
    const char *version = all->count ? order[0]->version : "";
    return json_pack("{s:s, s:s, s:{s:s}, s:{s:o, s:o}, s:o, s:o}", "name", package, "latest_version",
                     version, "meta", "description", summary, "configs", "mix.exs",
                     json_sprintf("{:%s, \"~> %s\"}", package, version), "rebar.config",
                     json_sprintf("{%s, \"%s\"}", package, version), "releases", list, "retirements",
                     retired);
}

static enum err info_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                            struct document_answer *answer, struct why *why)
{
    json_t *info = hexpm_describe(q->package, all);

    (void)why;
    if (!q->variant)
        return document_json(info, ret, answer);
    enum err e = terms_encode(ret, info);
    json_decref(info);
    answer->content_type = "application/vnd.hex+erlang";
    return e;
}

const struct document_kind hexpm_info = {
    PACKAGE_INDEX("hexpm-info", MIB(16)),
    .parse = registry_parse,
    .render = info_render,
    PACKAGE_DATES(tarball_locate),
};
