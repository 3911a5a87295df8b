/* SPDX-License-Identifier: Apache-2.0 */
/* src/packages/release.c: lists of releases, and the document that lists those of a hosted package: one JSON
 * object a line. A later line replaces an earlier one for the same release. Pure; any thread.
 *
 *     {"version":"1.0.0","released":1700000000000,"state":"yanked","reason":"…","entry":"…",
 *      "files":[{"path":"lib/1.0.0/lib-1.0.0.crate","size":512,"sha256":"…"}]} */
#include <jansson.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/packages/package.h"

static const char *const states[RELEASE_STATES] = { "listed", "yanked", "deprecated" };

/* --- lists --- */

void releases_init(struct releases *all, struct arena *a)
{
    *all = (struct releases){ .arena = a, .index = json_in(a, json_object()) };
}

const char *release_state_name(enum release_state state)
{
    return states[state];
}

const char *release_key(const struct release *r)
{
    return r->key ? r->key : r->version;
}

/* The key in `index`. Versions have no line breaks. */
static const char *index_key(struct arena *a, const char *key, const char *variant)
{
    return variant && *variant ? arena_printf(a, "%s\n%s", key, variant) : key;
}

struct release *releases_add(struct releases *all, const struct release *r)
{
    const char *key = index_key(all->arena, release_key(r), r->variant);

    all->list = arena_grow(all->arena, all->list, all->count, sizeof *r);
    all->list[all->count] = *r;
    json_object_set_new_nocheck(all->index, key, json_integer(all->count));
    return &all->list[all->count++];
}

struct release *releases_find(const struct releases *all, const char *key, const char *variant)
{
    const json_t *at = json_object_get(all->index, index_key(all->arena, key, variant));

    return at ? &all->list[json_integer_value(at)] : NULL;
}

void releases_date(struct releases *all)
{
    int64_t next_ms = 0;

    for (unsigned i = all->count; i-- > 0;) {
        if (!all->list[i].released_ms)
            all->list[i].released_ms = next_ms;
        next_ms = all->list[i].released_ms;
    }
}

void release_add_file(struct release *r, struct arena *a, const struct release_file *file)
{
    unsigned count = r->file_count;

    /* The room doubles, but begins with one file: arena_grow's eight would be most of a release's memory. */
    if ((count & (count - 1)) == 0) {
        struct release_file *larger = arena_alloc(a, (count ? 2 * count : 1) * sizeof *larger);
        r->files = count ? memcpy(larger, r->files, count * sizeof *larger) : larger;
    }
    r->files[r->file_count++] = *file;
}

/* --- the document --- */

static const struct {
    const char *name;
    enum digest_kind kind;
    size_t offset, size;
} digests[] = {
    { "sha256", DIGEST_SHA256, offsetof(struct digest_values, sha256), 32 },
    { "sha1", DIGEST_SHA1, offsetof(struct digest_values, sha1), 20 },
    { "md5", DIGEST_MD5, offsetof(struct digest_values, md5), 16 },
    { "sha512", DIGEST_SHA512, offsetof(struct digest_values, sha512), 64 },
};

const char *releases_path(struct arena *a, const char *package)
{
    return arena_printf(a, ".packages/%s.json", package);
}

const char *releases_package(struct arena *a, const char *path)
{
    size_t n = path ? strlen(path) : 0, before = strlen(".packages/"), after = strlen(".json");

    return n > before + after && strncmp(path, ".packages/", before) == 0
               ? arena_strndup(a, path + before, n - before - after)
               : NULL;
}

static const char *text_of(struct arena *a, const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));

    return text ? arena_strdup(a, text) : NULL;
}

static struct release_file file_read(struct arena *a, const json_t *object)
{
    struct release_file f = { .path = text_of(a, object, "path"),
                              .size = json_integer_value(json_object_get(object, "size")) };

    for (size_t i = 0; i < sizeof digests / sizeof *digests; i++) {
        const char *hex = json_string_value(json_object_get(object, digests[i].name));
        if (hex && strlen(hex) == 2 * digests[i].size &&
            hex_decode(hex, 2 * digests[i].size, (char *)&f.digests + digests[i].offset))
            f.digests.kinds |= digests[i].kind;
    }
    return f;
}

static struct release release_of(struct arena *a, const json_t *object)
{
    struct release r = { .version = text_of(a, object, "version"),
                         .key = text_of(a, object, "key"),
                         .variant = text_of(a, object, "variant"),
                         .released_ms = json_integer_value(json_object_get(object, "released")),
                         .reason = text_of(a, object, "reason"),
                         .summary = text_of(a, object, "summary"),
                         .entry = text_of(a, object, "entry"),
                         .hosted = true };
    const char *state = json_string_value(json_object_get(object, "state"));
    const json_t *file;
    size_t i;

    for (unsigned s = 0; state && s < RELEASE_STATES; s++)
        if (strcmp(state, states[s]) == 0)
            r.state = s;
    json_array_foreach (json_object_get(object, "files"), i, file) {
        struct release_file f = file_read(a, file);
        if (f.path)
            release_add_file(&r, a, &f);
    }
    return r;
}

static bool release_read(struct releases *all, const json_t *object)
{
    struct release r = release_of(all->arena, object);

    if (!r.version || !r.entry)
        return false;
    struct release *earlier = releases_find(all, release_key(&r), r.variant);
    if (earlier)
        *earlier = r;
    else
        releases_add(all, &r);
    all->summary = all->list[all->count - 1].summary; /* the newest release describes the package */
    return true;
}

enum err releases_read(struct releases *all, const char *data, size_t size, struct why *why)
{
    for (size_t at = 0; at < size;) {
        const char *end = memchr(data + at, '\n', size - at);
        size_t length = end ? (size_t)(end - data) - at : size - at;
        json_t *object = json_loadb(data + at, length, 0, NULL);
        bool good = release_read(all, object);

        json_decref(object);
        if (!good)
            return fail(why, ERR_INTERNAL, "the stored list of releases is damaged at byte %zu", at);
        at += length + 1;
    }
    return OK;
}

static void set_text(json_t *object, const char *name, const char *text)
{
    if (text)
        json_object_set_new(object, name, json_string(text));
}

static json_t *file_json(const struct release_file *f)
{
    json_t *object = json_object();
    char hex[129];

    set_text(object, "path", f->path);
    json_object_set_new(object, "size", json_integer(f->size));
    for (size_t i = 0; i < sizeof digests / sizeof *digests; i++)
        if (f->digests.kinds & digests[i].kind) {
            hex_encode((const char *)&f->digests + digests[i].offset, digests[i].size, hex);
            set_text(object, digests[i].name, hex);
        }
    return object;
}

static json_t *release_json(const struct release *r)
{
    json_t *object = json_object(), *files = json_array();

    set_text(object, "version", r->version);
    set_text(object, "key", r->key);
    set_text(object, "variant", r->variant);
    json_object_set_new(object, "released", json_integer(r->released_ms));
    set_text(object, "state", r->state == RELEASE_LISTED ? NULL : release_state_name(r->state));
    set_text(object, "reason", r->reason);
    set_text(object, "summary", r->summary);
    set_text(object, "entry", r->entry);
    for (unsigned i = 0; i < r->file_count; i++)
        json_array_append_new(files, file_json(&r->files[i]));
    json_object_set_new(object, "files", files);
    return object;
}

enum err releases_write(const struct releases *all, struct buf *ret)
{
    for (unsigned i = 0; i < all->count; i++) {
        json_t *object = release_json(&all->list[i]);

        (void)json_write(ret, object, 0);
        (void)buf_puts(ret, "\n");
        json_decref(object);
    }
    return buf_err(ret);
}

bool upstream_release_read(struct arena *a, const char *text, struct release *ret)
{
    const json_t *object = json_in(a, json_loads(text, 0, NULL));

    *ret = release_of(a, object);
    ret->hosted = false;
    ret->shared = json_object_get(object, "shared");
    return ret->version && ret->entry;
}

const char *upstream_release_write(struct arena *a, const struct release *r)
{
    json_t *object = release_json(r);

    if (r->shared)
        json_object_set(object, "shared", r->shared);
    return json_text(a, object);
}

/* --- appending (pantera/registry/tail.h) --- */

const char *release_tail_key(struct arena *a, const struct release *r)
{
    return index_key(a, release_key(r), r->variant);
}

static enum err releases_excerpt(const char *data, size_t size, struct tail_excerpt *x, struct why *why)
{
    struct releases all, kept;
    struct arena a;

    arena_init(&a);
    releases_init(&all, &a);
    releases_init(&kept, &a);
    enum err e = releases_read(&all, data, size, why);
    for (unsigned i = 0; e == OK && i < all.count; i++) {
        const char *key = release_tail_key(&a, &all.list[i]);
        tail_excerpt_add_key(x, key);
        if (strcmp(key, x->key) == 0)
            releases_add(&kept, &all.list[i]);
    }
    if (e == OK)
        e = releases_write(&kept, &x->text);
    arena_release(&a);
    return e;
}

const struct tail_format releases_tail = { .excerpt = releases_excerpt, .key_bytes = KIB(1) };
