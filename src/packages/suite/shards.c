/* SPDX-License-Identifier: Apache-2.0 */
/* Changes an index that consists of shards (shards.h).
 *
 *   find the shards of the changed packages → replace their entries, divide shards that became too large
 *   → continue the digests from the first changed shard on → changed shards last */
#include "src/packages/suite/shards.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/ids.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/packages/gzip.h"

enum { NAME_BYTES = 8, READ_AHEAD = 32 };
/* A shard with more bytes of entries than the limit is divided into shards of half the limit. Small shards
 * are cheap to rewrite, but the list of a large index would get long. */
#define SHARD_LIMIT_LOWEST KIB(32)
#define SHARD_LIMIT_HIGHEST KIB(256)
#define INDEX_BYTES_PER_LIMIT 64
#define FRAME_MOST KIB(16)
#define UNPACKED_MOST MIB(64) /* one entry can be large: the list of files of a package */

/* --- entries of a shard --- */

struct entries { /* belongs to an arena; sorted by key */
    struct shard_entry *list;
    unsigned count;
};

static void entries_add(struct entries *all, struct arena *a, const struct shard_entry *e)
{
    all->list = arena_grow(a, all->list, all->count, sizeof *e);
    all->list[all->count++] = *e;
}

static int by_key(const void *a, const void *b)
{
    return strcmp(((const struct shard_entry *)a)->key, ((const struct shard_entry *)b)->key);
}

/* The table of keys has a line "LENGTH KEY" for each entry. `text` keeps the entries' memory. */
static bool entries_read(struct entries *ret, struct arena *a, const struct shard *s, const struct buf *file,
                         struct buf *text)
{
    struct buf table;
    bool good = (int64_t)file->length == s->size && s->packed <= s->size;

    buf_init(&table, UNPACKED_MOST);
    good = good && gzip_unpack(file->data, (size_t)s->packed, text) && (int64_t)text->length == s->plain &&
           gzip_unpack(file->data + s->packed, (size_t)(s->size - s->packed), &table);
    size_t at = 0;
    for (char *line = table.data, *end; good && line && *line; line = end + 1) {
        char *key;
        size_t size = strtoul(line, &key, 10);
        end = strchr(line, '\n');
        good = end && *key == ' ' && size <= text->length - at;
        if (good)
            entries_add(ret, a,
                        &(struct shard_entry){ arena_strndup(a, key + 1, (size_t)(end - key - 1)),
                                               text->data + at, size });
        at += size;
    }
    buf_free(&table);
    return good && at == text->length && ret->count == s->entries;
}

/* --- finding shards --- */

/* Does the key belong to this package? Names of packages contain no blanks. */
static bool is_of(const char *key, const char *package)
{
    size_t n = strlen(package);

    return strncmp(key, package, n) == 0 && key[n] == ' ';
}

/* The first key behind the shard's; NULL: it has the highest keys. */
static const char *end_of(const struct shards *s, const struct shard *shard)
{
    const char *end = NULL;

    for (unsigned i = 0; i < s->count; i++)
        if (strcmp(s->list[i].first, shard->first) > 0 && (!end || strcmp(s->list[i].first, end) < 0))
            end = s->list[i].first;
    return end;
}

static bool is_within(const char *key, const char *first, const char *end)
{
    return strcmp(key, first) >= 0 && (!end || strcmp(key, end) < 0);
}

/* Can the change concern the shard? The keys of a package lie between "PACKAGE " and "PACKAGE!". */
static bool may_concern(const struct shard_change *change, const char *first, const char *end,
                        struct arena *a)
{
    if (!change->only_adds)
        return strcmp(first, arena_printf(a, "%s!", change->package)) < 0 &&
               (!end || strcmp(arena_printf(a, "%s ", change->package), end) < 0);
    for (unsigned i = 0; i < change->count; i++)
        if (is_within(change->entries[i].key, first, end))
            return true;
    return false;
}

/* --- new shards --- */

struct fresh {
    struct shard shard;
    struct buf text, file; /* file: the packed entries, then the packed table */
};

struct fresh_list { /* belongs to an arena, the buffers excepted */
    struct fresh *list;
    unsigned count;
};

static void fresh_free(struct fresh_list *all)
{
    for (unsigned i = 0; i < all->count; i++) {
        buf_free(&all->list[i].text);
        buf_free(&all->list[i].file);
    }
}

static void fresh_add(struct fresh_list *all, struct arena *a, const char *first,
                      const struct shard_entry *entries, unsigned count)
{
    char *name = arena_alloc(a, 2 * NAME_BYTES + 1);
    struct buf table;

    all->list = arena_grow(a, all->list, all->count, sizeof *all->list);
    struct fresh *f = &all->list[all->count++];
    random_hex(name, NAME_BYTES);
    *f = (struct fresh){ .shard = { .file = name, .first = arena_strdup(a, first), .entries = count } };
    buf_init(&f->text, UNPACKED_MOST);
    buf_init(&f->file, 2 * UNPACKED_MOST);
    buf_init(&table, UNPACKED_MOST);
    for (unsigned i = 0; i < count; i++) {
        (void)buf_add(&f->text, entries[i].text, entries[i].size);
        (void)buf_printf(&table, "%zu %s\n", entries[i].size, entries[i].key);
    }
    (void)gzip_pack(f->text.data, f->text.length, &f->file);
    f->shard.plain = (int64_t)f->text.length;
    f->shard.packed = (int64_t)f->file.length;
    (void)gzip_pack(table.data, table.length, &f->file);
    f->shard.size = (int64_t)f->file.length;
    buf_free(&table);
}

static size_t shard_limit(const struct shards *s, size_t new_bytes)
{
    size_t index_bytes = new_bytes + (s->count ? s->list[s->count - 1].plain_until.size : 0);
    size_t limit = index_bytes / INDEX_BYTES_PER_LIMIT;

    if (limit < SHARD_LIMIT_LOWEST)
        return SHARD_LIMIT_LOWEST;
    return limit < SHARD_LIMIT_HIGHEST ? limit : SHARD_LIMIT_HIGHEST;
}

/* Writes entries as one shard of `s`, or as several if they are too large for one. */
static void fresh_divide(struct fresh_list *all, struct arena *a, const struct shards *s, const char *first,
                         const struct entries *entries)
{
    size_t total = 0, size = 0;
    unsigned from = 0;

    for (unsigned i = 0; i < entries->count; i++)
        total += entries->list[i].size;
    size_t limit = shard_limit(s, total);
    for (unsigned i = 0; total > limit && i < entries->count; i++) {
        if (i > from && size + entries->list[i].size > limit / 2) {
            fresh_add(all, a, from ? entries->list[from].key : first, &entries->list[from], i - from);
            from = i;
            size = 0;
        }
        size += entries->list[i].size;
    }
    fresh_add(all, a, from ? entries->list[from].key : first, entries->count ? &entries->list[from] : NULL,
              entries->count - from);
}

/* --- changes --- */

struct shard_work {
    struct shards *shards;
    const struct shard_change *changes;
    unsigned count;
    struct shard_files *files;
    struct arena arena;
    bool *replaced; /* by position in the index; NULL: the new shards are not made yet */
    struct fresh_list fresh;
    /* Digests of all shards that stay, up to `hashed` (a position) */
    unsigned hashed;
    struct sha256_state packed, plain;
};

/* Adds the new entries of the changed packages that belong to the shard. */
static unsigned add_new(struct shard_work *c, const char *first, const char *end, struct entries *ret)
{
    unsigned added = 0;

    for (unsigned i = 0; i < c->count; i++)
        for (unsigned j = 0; j < c->changes[i].count; j++)
            if (is_within(c->changes[i].entries[j].key, first, end)) {
                entries_add(ret, &c->arena, &c->changes[i].entries[j]);
                added++;
            }
    return added;
}

static bool change_replaces(const struct shard_change *change, const char *key)
{
    if (!change->only_adds)
        return is_of(key, change->package);
    for (unsigned i = 0; i < change->count; i++)
        if (strcmp(change->entries[i].key, key) == 0)
            return true;
    return false;
}

bool shard_changes_replace(const struct shard_change *changes, unsigned count, const char *key)
{
    for (unsigned i = 0; i < count; i++)
        if (change_replaces(&changes[i], key))
            return true;
    return false;
}

static bool are_equal(const struct entries *a, const struct entries *b)
{
    bool equal = a->count == b->count;

    for (unsigned i = 0; equal && i < a->count; i++)
        equal = strcmp(a->list[i].key, b->list[i].key) == 0 && a->list[i].size == b->list[i].size &&
                memcmp(a->list[i].text, b->list[i].text, a->list[i].size) == 0;
    return equal;
}

static bool has_entry(const struct entries *all, const struct shard_entry *e)
{
    const struct shard_entry *found =
        all->count ? bsearch(e, all->list, all->count, sizeof *all->list, by_key) : NULL;

    return found && found->size == e->size && memcmp(found->text, e->text, e->size) == 0;
}

/* Writes the shard again, if that changes it. False: the file is damaged. */
static bool replace(struct shard_work *c, const struct shard *s, const char *end, const struct buf *file,
                    bool *ret_replaced)
{
    struct entries old = { 0 }, new = { 0 };
    struct buf text;

    buf_init(&text, (size_t)s->plain + KIB(128));
    bool good = entries_read(&old, &c->arena, s, file, &text);
    for (unsigned i = 0; good && i < old.count; i++)
        if (!shard_changes_replace(c->changes, c->count, old.list[i].key))
            entries_add(&new, &c->arena, &old.list[i]);
    if (good && (add_new(c, s->first, end, &new) || new.count < old.count)) {
        if (new.count)
            qsort(new.list, new.count, sizeof *new.list, by_key);
        *ret_replaced = !are_equal(&old, &new);
        for (unsigned i = 0; *ret_replaced && i < old.count; i++)
            if (!has_entry(&new, &old.list[i]))
                c->files->gone(c->files, &old.list[i]);
        if (*ret_replaced && (new.count || !*s->first))
            fresh_divide(&c->fresh, &c->arena, c->shards, s->first, &new);
    }
    buf_free(&text);
    return good;
}

/* Replaces the shards of the changed packages. */
static enum err replace_all(struct shard_work *c, struct why *why)
{
    const struct shards *s = c->shards;
    const struct buf **files = arena_alloc(&c->arena, (s->count + 1) * sizeof *files);
    const char **ends = arena_alloc(&c->arena, (s->count + 1) * sizeof *ends);
    bool waits = false;

    for (unsigned i = 0; i < s->count; i++) {
        bool concerned = false;
        ends[i] = end_of(s, &s->list[i]);
        for (unsigned j = 0; j < c->count && !concerned; j++)
            concerned = may_concern(&c->changes[j], s->list[i].first, ends[i], &c->arena);
        if (concerned)
            waits = !(files[i] = c->files->read(c->files, s->list[i].file)) || waits;
    }
    if (waits)
        return ERR_AGAIN;
    c->replaced = arena_alloc(&c->arena, s->count + 1);
    for (unsigned i = 0; i < s->count; i++)
        if (files[i] && !replace(c, &s->list[i], ends[i], files[i], &c->replaced[i]))
            return fail(why, ERR_INTERNAL, "cannot read the package index: shard %s is damaged",
                        s->list[i].file);
    if (!s->count) {
        struct entries all = { 0 };
        if (add_new(c, "", NULL, &all))
            qsort(all.list, all.count, sizeof *all.list, by_key);
        fresh_divide(&c->fresh, &c->arena, s, "", &all);
    }
    return OK;
}

/* --- digests --- */

static void frame_hash(const struct shard_frame *f, struct sha256_state *packed, struct sha256_state *plain)
{
    sha256_more(packed, f->packed, f->size);
    sha256_more(plain, f->text, strlen(f->text));
}

/* Continues both digests with a shard that stays. AGAIN: its file was requested. */
static enum err hash_old(struct shard_work *c, struct shard *s, struct why *why)
{
    const struct buf *file = c->files->read(c->files, s->file);
    struct buf text;

    if (!file)
        return ERR_AGAIN;
    buf_init(&text, (size_t)s->plain + KIB(128));
    bool good = (int64_t)file->length >= s->packed && gzip_unpack(file->data, (size_t)s->packed, &text);
    if (good) {
        sha256_more(&c->packed, file->data, (size_t)s->packed);
        sha256_more(&c->plain, text.data, text.length);
        s->packed_until = c->packed;
        s->plain_until = c->plain;
    }
    buf_free(&text);
    c->files->done(c->files, s->file);
    return good ? OK : fail(why, ERR_INTERNAL, "cannot read the package index: shard %s is damaged", s->file);
}

/* Calculates the digests of the shards that stay, from the first change on. AGAIN: files were requested. */
static enum err hash_rest(struct shard_work *c, struct why *why)
{
    struct shards *s = c->shards;
    unsigned *at = &c->hashed;

    while (*at < s->count) {
        enum err e = c->replaced[*at] ? OK : hash_old(c, &s->list[*at], why);
        for (unsigned i = *at + 1, n = 0; e == ERR_AGAIN && i < s->count && n < READ_AHEAD; i++, n++)
            if (!c->replaced[i])
                (void)c->files->read(c->files, s->list[i].file);
        if (e)
            return e;
        ++*at;
    }
    return OK;
}

/* The digests before the first change are known. */
static void hash_begin(struct shard_work *c)
{
    while (c->hashed < c->shards->count && !c->replaced[c->hashed])
        c->hashed++;
    sha256_begin(&c->packed);
    sha256_begin(&c->plain);
    frame_hash(&c->shards->before, &c->packed, &c->plain);
    if (c->hashed) {
        c->packed = c->shards->list[c->hashed - 1].packed_until;
        c->plain = c->shards->list[c->hashed - 1].plain_until;
    }
}

/* --- the new index --- */

static void finish(struct shard_work *c)
{
    struct shards *s = c->shards;
    struct shard *list = arena_alloc(s->arena, (s->count + c->fresh.count) * sizeof *list);
    unsigned n = 0;

    for (unsigned i = 0; i < s->count; i++) {
        if (c->replaced[i])
            c->files->retire(c->files, s->list[i].file);
        else
            list[n++] = s->list[i];
    }
    for (unsigned i = 0; i < c->fresh.count; i++) {
        struct fresh *f = &c->fresh.list[i];
        sha256_more(&c->packed, f->file.data, (size_t)f->shard.packed);
        sha256_more(&c->plain, f->text.data, f->text.length);
        f->shard.packed_until = c->packed;
        f->shard.plain_until = c->plain;
        f->shard.file = arena_strdup(s->arena, f->shard.file);
        f->shard.first = arena_strdup(s->arena, f->shard.first);
        c->files->write(c->files, f->shard.file, f->file.data, f->file.length);
        list[n++] = f->shard;
    }
    s->list = list;
    s->count = n;
}

struct shard_work *shard_work_new(struct shards *s, const struct shard_change *changes, unsigned count,
                                  struct shard_files *files)
{
    struct shard_work *c = calloc(1, sizeof *c);

    check(c != NULL);
    *c = (struct shard_work){ .shards = s, .changes = changes, .count = count, .files = files };
    arena_init(&c->arena);
    return c;
}

void shard_work_free(struct shard_work *c)
{
    if (!c)
        return;
    fresh_free(&c->fresh);
    arena_release(&c->arena);
    free(c);
}

enum err shard_work_run(struct shard_work *c, bool *ret_changed, struct why *why)
{
    enum err e = OK;

    if (!c->replaced) {
        if ((e = replace_all(c, why)))
            return e;
        hash_begin(c);
    }
    bool changed = c->fresh.count || c->hashed < c->shards->count;
    if (changed && !(e = hash_rest(c, why)))
        finish(c);
    if (!e)
        *ret_changed = changed;
    return e;
}

enum err shards_entries(const struct shards *s, struct shard_files *files, struct shard_entry **ret,
                        unsigned *ret_count, struct why *why)
{
    struct entries all = { 0 };
    bool waits = false;

    for (unsigned i = 0; i < s->count; i++)
        waits = !files->read(files, s->list[i].file) || waits;
    for (unsigned i = 0; i < s->count && !waits; i++) {
        const struct buf *file = files->read(files, s->list[i].file);
        struct entries one = { 0 };
        struct buf text;
        buf_init(&text, (size_t)s->list[i].plain + KIB(128));
        bool good = entries_read(&one, s->arena, &s->list[i], file, &text);
        for (unsigned j = 0; good && j < one.count; j++) {
            one.list[j].text = arena_strndup(s->arena, one.list[j].text, one.list[j].size);
            entries_add(&all, s->arena, &one.list[j]);
        }
        buf_free(&text);
        if (!good)
            return fail(why, ERR_INTERNAL, "cannot read the package index: shard %s is damaged",
                        s->list[i].file);
    }
    *ret = all.list;
    *ret_count = all.count;
    return waits ? ERR_AGAIN : OK;
}

/* --- frames --- */

static void frame_set(struct shard_frame *f, struct arena *a, const char *text, const char *comment)
{
    struct buf b;

    buf_init(&b, 2 * FRAME_MOST + 100);
    if (*text || *comment)
        gzip_store(text, comment, &b);
    *f = (struct shard_frame){ arena_strdup(a, text), arena_strndup(a, b.data ? b.data : "", b.length),
                               b.length };
    buf_free(&b);
}

void shards_frame(struct shards *s, const char *before, const char *after, const char *label)
{
    s->label = arena_strdup(s->arena, label);
    frame_set(&s->before, s->arena, before, label);
    frame_set(&s->after, s->arena, after, "");
}

/* Reads a line "BEFORE AFTER LABEL", each in hex. Older lists have no label. False: the line is damaged. */
static bool frame_read(struct shards *s, const char *line)
{
    char *texts[3];

    for (unsigned i = 0; i < 3; i++) {
        size_t n = strcspn(line, " \n");
        texts[i] = arena_alloc(s->arena, n / 2 + 1);
        if (n > 2 * FRAME_MOST || !hex_decode(line, n, texts[i]) || (i == 0 && line[n] != ' '))
            return false;
        line += n + (line[n] == ' ');
    }
    shards_frame(s, texts[0], texts[1], texts[2]);
    return true;
}

static void frame_write(const char *text, struct buf *ret)
{
    for (; *text; text++)
        (void)buf_printf(ret, "%02x", (unsigned char)*text);
}

/* --- the list of shards, as text: the frame, then a line for each --- */

#define HEAD "pantera-shards 2\n"

enum err shards_read(struct shards *s, struct arena *a, const char *data, size_t size, struct why *why)
{
    unsigned lines = 0;
    uint64_t packed, plain;

    *s = (struct shards){ .arena = a };
    shards_frame(s, "", "", "");
    if (!data)
        return OK;
    char *text = arena_strndup(a, data, size);
    for (const char *c = text; *c; c++)
        lines += *c == '\n';
    s->list = arena_alloc(a, (lines + 1) * sizeof *s->list);
    bool good = strncmp(text, HEAD, strlen(HEAD)) == 0;
    char *frame = good ? text + strlen(HEAD) : text, *first = good ? strchr(frame, '\n') : NULL;
    good = first && frame_read(s, frame);
    packed = s->before.size;
    plain = strlen(s->before.text);
    for (char *line = good ? first + 1 : text, *end; good && *line; line = end + 1) {
        struct shard *shard = &s->list[s->count++];
        char *words[8], *rest = line;
        end = strchr(line, '\n');
        good = end != NULL;
        for (unsigned i = 0; good && i < 7; i++) {
            words[i] = rest;
            rest = strchr(rest, ' ');
            good = rest && rest < end;
            if (good)
                *rest++ = 0;
        }
        if (!good)
            break;
        *end = 0;
        *shard = (struct shard){ .file = words[0],
                                 .first = rest,
                                 .entries = (unsigned)strtoul(words[1], NULL, 10),
                                 .packed = strtoll(words[2], NULL, 10),
                                 .plain = strtoll(words[3], NULL, 10),
                                 .size = strtoll(words[4], NULL, 10) };
        packed += (uint64_t)shard->packed;
        plain += (uint64_t)shard->plain;
        good = sha256_restore(&shard->packed_until, a, words[5], packed) &&
               sha256_restore(&shard->plain_until, a, words[6], plain);
    }
    return good ? OK
                : fail(why, ERR_INTERNAL, "cannot read the package index: its list of shards is damaged");
}

enum err shards_write(const struct shards *s, struct buf *ret)
{
    struct arena a;

    arena_init(&a);
    (void)buf_puts(ret, HEAD);
    frame_write(s->before.text, ret);
    (void)buf_puts(ret, " ");
    frame_write(s->after.text, ret);
    (void)buf_puts(ret, " ");
    frame_write(s->label, ret);
    (void)buf_puts(ret, "\n");
    for (unsigned i = 0; i < s->count; i++) {
        const struct shard *d = &s->list[i];
        (void)buf_printf(ret, "%s %u %lld %lld %lld %s %s %s\n", d->file, d->entries, (long long)d->packed,
                         (long long)d->plain, (long long)d->size, sha256_save(&d->packed_until, &a),
                         sha256_save(&d->plain_until, &a), d->first);
    }
    arena_release(&a);
    return buf_err(ret);
}

void shards_total(const struct shards *s, struct shards_total *ret)
{
    struct sha256_state packed, plain;

    sha256_begin(&packed);
    sha256_begin(&plain);
    frame_hash(&s->before, &packed, &plain);
    if (s->count) {
        packed = s->list[s->count - 1].packed_until;
        plain = s->list[s->count - 1].plain_until;
    }
    frame_hash(&s->after, &packed, &plain);
    *ret = (struct shards_total){ .packed = packed.size, .plain = plain.size };
    sha256_end(&packed, ret->packed_sha256);
    sha256_end(&plain, ret->plain_sha256);
    for (unsigned i = 0; i < s->count; i++)
        ret->entries += s->list[i].entries;
}
