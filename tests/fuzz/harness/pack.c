/* SPDX-License-Identifier: Apache-2.0 */
/* tests/fuzz/harness/pack.c: reads an outline and applies the steps of each file (pack.h). */
#include "tests/fuzz/harness/pack.h"

#include <archive.h>
#include <archive_entry.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/archive.h"
#include "pantera/base/buf.h"
#include "pantera/base/digest.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "pantera/packages/gzip.h"
#include "src/formats/apk/apk.h"

enum { DEPTH_MAX = 8, STEPS_MAX = 4 };
#define PACKED_MAX MIB(1)
#define BOUNDARY "fuzz-boundary"

/* A file while its steps run. */
struct packing {
    struct arena *arena;
    struct packed *file;          /* the result of the step before */
    const struct packed *members; /* the files one level below */
    const struct packed *earlier; /* the files of the same level before this one */
    struct buf out;
};

struct packed *packed_new(struct arena *a, const char *name, const void *data, size_t size)
{
    struct packed *file = arena_alloc(a, sizeof *file);
    char *copy = calloc(1, size + 1);

    check(copy != NULL);
    if (size)
        memcpy(copy, data, size);
    arena_on_release(a, free, copy);
    *file = (struct packed){ .name = name, .data = copy, .size = size };
    return file;
}

/* --- archives and compression --- */

static la_ssize_t on_written(struct archive *writer, void *out, const void *data, size_t size)
{
    (void)buf_add(out, data, size);
    return (la_ssize_t)size;
}

/* Leaves out a member whose name the archive's format cannot hold. */
static void archive_write(struct buf *out, const struct packed *members, int (*format)(struct archive *),
                          int (*filter)(struct archive *))
{
    struct archive *writer = archive_write_new();
    struct archive_entry *entry = archive_entry_new();

    check(format(writer) == ARCHIVE_OK && filter(writer) == ARCHIVE_OK);
    (void)archive_write_set_filter_option(writer, NULL, "compression-level", "1");
    check(archive_write_set_bytes_per_block(writer, 0) == ARCHIVE_OK);
    check(archive_write_open(writer, out, NULL, on_written, NULL) == ARCHIVE_OK);
    for (const struct packed *m = members; m; m = m->next) {
        archive_entry_set_pathname(entry, m->name);
        archive_entry_set_mode(entry, AE_IFREG | 0755);
        archive_entry_set_size(entry, (la_int64_t)m->size);
        if (archive_write_header(writer, entry) >= ARCHIVE_WARN)
            (void)archive_write_data(writer, m->data, m->size);
    }
    archive_entry_free(entry);
    (void)archive_write_close(writer); /* after a fatal error, archive_write_free alone leaks */
    (void)archive_write_free(writer);
}

static void step_tar(struct packing *p)
{
    archive_write(&p->out, p->members, archive_write_set_format_gnutar, archive_write_add_filter_none);
}

static void step_zip(struct packing *p)
{
    archive_write(&p->out, p->members, archive_write_set_format_zip, archive_write_add_filter_none);
}

static void step_ar(struct packing *p)
{
    archive_write(&p->out, p->members, archive_write_set_format_ar_bsd, archive_write_add_filter_none);
}

static void step_bzip2(struct packing *p)
{
    archive_write(&p->out, p->file, archive_write_set_format_raw, archive_write_add_filter_bzip2);
}

static void step_xz(struct packing *p)
{
    archive_write(&p->out, p->file, archive_write_set_format_raw, archive_write_add_filter_xz);
}

static void step_gzip(struct packing *p)
{
    (void)gzip_pack(p->file->data, p->file->size, &p->out);
}

static void step_zstd(struct packing *p)
{
    if (archive_zstd(p->file->data, p->file->size, &p->out))
        buf_clear(&p->out);
}

/* --- bodies of uploads --- */

/* A member with the name FIELD=FILE is a file, the others are texts. */
static void step_form(struct packing *p)
{
    for (const struct packed *m = p->members; m; m = m->next) {
        int field = (int)strcspn(m->name, "=");
        (void)buf_printf(&p->out, "--" BOUNDARY "\r\nContent-Disposition: form-data; name=\"%.*s\"", field,
                         m->name);
        if (m->name[field])
            (void)buf_printf(&p->out, "; filename=\"%s\"", m->name + field + 1);
        (void)buf_puts(&p->out, "\r\n\r\n");
        (void)buf_add(&p->out, m->data, m->size);
        (void)buf_puts(&p->out, "\r\n");
    }
    (void)buf_puts(&p->out, "--" BOUNDARY "--\r\n");
    p->file->content_type = "multipart/form-data; boundary=" BOUNDARY;
}

static void step_frames(struct packing *p)
{
    for (const struct packed *m = p->members; m; m = m->next) {
        for (unsigned shift = 0; shift < 32; shift += 8)
            buf_u8(&p->out, (uint8_t)(m->size >> shift));
        (void)buf_add(&p->out, m->data, m->size);
    }
}

/* --- binary formats --- */

static void big_endian_add(struct buf *out, uint64_t number, unsigned size)
{
    while (size--)
        buf_u8(out, (uint8_t)(number >> 8 * size));
}

/* Appends one value for each line of `text`, and returns their number. */
static unsigned rpm_values_add(struct buf *store, unsigned long type, char *text)
{
    enum { INT8 = 2, INT64 = 5 };
    unsigned count = 0;

    for (const char *line; (line = strsep(&text, "\n")); count++)
        if (type >= INT8 && type <= INT64)
            big_endian_add(store, strtoull(line, NULL, 0), 1U << (type - INT8));
        else
            (void)buf_add(store, line, strlen(line) + 1);
    return count;
}

/* A lead, an empty signature, and a header with a tag for each member. The members have names TAG:TYPE. */
static void step_rpm(struct packing *p)
{
    static const char lead[96] = "\xed\xab\xee\xdb\x03", intro[16] = "\x8e\xad\xe8\x01";
    struct buf index, store;

    buf_init(&index, PACKED_MAX);
    buf_init(&store, PACKED_MAX);
    for (const struct packed *m = p->members; m; m = m->next) {
        char *rest;
        big_endian_add(&index, strtoul(m->name, &rest, 10), 4);
        unsigned long type = *rest ? strtoul(rest + 1, NULL, 10) : 0;
        big_endian_add(&index, type, 4);
        big_endian_add(&index, store.length, 4);
        big_endian_add(&index, rpm_values_add(&store, type, arena_strdup(p->arena, m->data)), 4);
    }
    (void)buf_add(&p->out, lead, sizeof lead);
    (void)buf_add(&p->out, intro, sizeof intro);
    (void)buf_add(&p->out, intro, 8);
    big_endian_add(&p->out, index.length / 16, 4);
    big_endian_add(&p->out, store.length, 4);
    (void)buf_add(&p->out, index.data, index.length);
    (void)buf_add(&p->out, store.data, store.length);
    buf_free(&index);
    buf_free(&store);
}

static void varint_add(struct buf *out, uint64_t number)
{
    for (; number >= 0x80; number >>= 7)
        buf_u8(out, (uint8_t)(number | 0x80));
    buf_u8(out, (uint8_t)number);
}

/* A message with a field of bytes for each member, whose name is the field's number. A member without a
 * number is copied. */
static void step_protobuf(struct packing *p)
{
    enum { WITH_LENGTH = 2 };

    for (const struct packed *m = p->members; m; m = m->next) {
        uint64_t field = strtoull(m->name, NULL, 10);
        if (field) {
            varint_add(&p->out, field << 3 | WITH_LENGTH);
            varint_add(&p->out, m->size);
        }
        (void)buf_add(&p->out, m->data, m->size);
    }
}

/* --- texts --- */

static void step_base64(struct packing *p)
{
    (void)buf_puts(&p->out, base64_encode(p->arena, p->file->data, p->file->size));
}

/* Turns %XX into a byte. */
static void step_bytes(struct packing *p)
{
    for (size_t i = 0; i < p->file->size; i++) {
        uint8_t byte = (uint8_t)p->file->data[i];
        if (byte == '%' && i + 2 < p->file->size && hex_decode(p->file->data + i + 1, 2, &byte))
            i += 2;
        buf_u8(&p->out, byte);
    }
}

static void step_sha256(struct packing *p)
{
    struct sha256_state state;
    unsigned char digest[32];
    char hex[65];

    sha256_begin(&state);
    for (const struct packed *file = p->earlier; file; file = file->next)
        sha256_more(&state, file->data, file->size);
    sha256_end(&state, digest);
    hex_encode(digest, sizeof digest, hex);
    (void)buf_puts(&p->out, hex);
}

/* Alpine's package: the first member is .PKGINFO, which gets the digest of a tar of the others. */
static void step_apk(struct packing *p)
{
    struct buf tar, data, control;
    unsigned char digest[32];
    char hex[65];

    if (!p->members)
        return;
    buf_init(&tar, p->out.limit);
    buf_init(&data, p->out.limit);
    buf_init(&control, p->out.limit);
    archive_write(&tar, p->members->next, archive_write_set_format_gnutar, archive_write_add_filter_none);
    (void)gzip_pack(tar.data, tar.length, &data);
    sha256(data.data, data.length, digest);
    hex_encode(digest, sizeof digest, hex);
    (void)buf_printf(&control, "datahash = %s\n", hex);
    (void)buf_add(&control, p->members->data, p->members->size);
    apk_tar_wrap(&control, p->members->name);
    (void)gzip_pack(control.data, control.length, &p->out);
    (void)buf_add(&p->out, data.data, data.length);
    buf_free(&control);
    buf_free(&data);
    buf_free(&tar);
}

/* --- the outline --- */

static const struct step {
    const char *name;
    void (*run)(struct packing *p);
} steps[] = {
    { "ar", step_ar },     { "base64", step_base64 }, { "bytes", step_bytes }, { "bzip2", step_bzip2 },
    { "form", step_form }, { "frames", step_frames }, { "gzip", step_gzip },   { "protobuf", step_protobuf },
    { "rpm", step_rpm },   { "sha256", step_sha256 }, { "tar", step_tar },     { "xz", step_xz },
    { "zip", step_zip },   { "zstd", step_zstd },     { "apk", step_apk },
};

/* Makes `out` the content of the file. */
static void packing_advance(struct packing *p)
{
    struct packed *file = packed_new(p->arena, p->file->name, p->out.data, p->out.length);

    file->content_type = p->file->content_type;
    p->file = file;
    buf_clear(&p->out);
}

/* A word with a slash is the file's content type. Unknown words have no effect. */
static void word_apply(struct packing *p, const char *word)
{
    if (strchr(word, '/'))
        p->file->content_type = word;
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++)
        if (strcmp(steps[i].name, word) == 0) {
            steps[i].run(p);
            packing_advance(p);
        }
}

struct outline {
    struct arena *arena;
    const char *at, *end;
};

/* The number of '@' before the blank of a line that begins a file; 0: the line is content. */
static unsigned line_depth(const struct outline *o)
{
    unsigned depth = 0;

    while (o->at + depth < o->end && o->at[depth] == '@' && depth < DEPTH_MAX)
        depth++;
    return o->at + depth < o->end && o->at[depth] == ' ' ? depth : 0;
}

static void line_skip(struct outline *o)
{
    const char *feed = memchr(o->at, '\n', (size_t)(o->end - o->at));

    o->at = feed ? feed + 1 : o->end;
}

/* The size of the text from `from` to the current line, without the last line feed. */
static size_t size_since(const struct outline *o, const char *from)
{
    return (size_t)(o->at - from) - (o->at > from && o->at[-1] == '\n');
}

static size_t content_skip(struct outline *o)
{
    const char *from = o->at;

    while (o->at < o->end && !line_depth(o))
        line_skip(o);
    return size_since(o, from);
}

static struct packed *level_read(struct outline *o, unsigned depth);

/* Before the first step, a file is its own text followed by its members. */
static struct packed *file_read(struct outline *o, const struct packed *earlier)
{
    struct packing p = { .arena = o->arena, .earlier = earlier };
    unsigned depth = line_depth(o);
    const char *line = o->at + depth + 1;

    line_skip(o);
    char *words = arena_strndup(o->arena, line, size_since(o, line));
    const char *text = o->at;
    p.file = packed_new(o->arena, strsep(&words, " "), NULL, 0);
    buf_init(&p.out, PACKED_MAX);
    (void)buf_add(&p.out, text, content_skip(o));
    p.members = level_read(o, depth + 1);
    for (const struct packed *m = p.members; m; m = m->next)
        (void)buf_add(&p.out, m->data, m->size);
    packing_advance(&p);
    for (unsigned i = 0; words && i < STEPS_MAX; i++)
        word_apply(&p, strsep(&words, " "));
    buf_free(&p.out);
    return p.file;
}

static struct packed *level_read(struct outline *o, unsigned depth)
{
    struct packed *first = NULL, **last = &first;

    while (line_depth(o) >= depth) {
        *last = file_read(o, first);
        last = &(*last)->next;
    }
    return first;
}

struct packed *pack_outline(struct arena *a, const char *outline, size_t size)
{
    struct outline o = { a, outline, outline + size };

    (void)content_skip(&o);
    return level_read(&o, 1);
}
