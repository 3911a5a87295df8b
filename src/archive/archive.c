/* SPDX-License-Identifier: Apache-2.0 */
/* src/archive/archive.c: reads archives with libarchive, and limits their size.
 *
 *     compressed tar:  descriptor ─pread→ `packed`: decompresses ─→ `archive`: members
 *     all others:      descriptor ─pread→ `archive`: members
 *     compressed text: memory or descriptor ─→ `packed`: decompresses ─→ an input's window
 *
 * By itself, libarchive would remove up to 25 layers of compression before it reports the first
 * member. Therefore a separate reader decompresses a tar, and we check the limits for every
 * block between the two readers. */
#include "pantera/archive.h"

#include <archive.h>
#include <archive_entry.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/archive/stream.h"
#include "pantera/base/budget.h"
#include "pantera/base/limits.h"
#include "pantera/base/spool.h"
#include "pantera/base/text.h"
#include "src/archive/gzip.h"
#include "src/archive/zip_name.h"

enum { READ_BYTES = 65536, DEFAULT_MEMBERS = 100000, DEFAULT_RATIO = 200, DIRECTORY_GROWTH = 4 };
#define DEFAULT_UNPACKED ((int64_t)2 << 30)
#define RATIO_FROM (16 << 20) /* smaller archives do no harm, and small texts pack well */

struct walk {
    int fd;
    const char *memory; /* the input, if it is not in `fd` */
    int64_t at, size;
    int64_t in;  /* bytes read */
    int64_t out; /* unpacked bytes; skipped members count only if `packed` */
    unsigned kinds, members;
    size_t held; /* what libarchive may have allocated; it counts against the budget */
    struct archive_limits limits;
    const struct archive_visit *visit;
    struct archive *archive;
    struct archive *packed;   /* removes the compression; NULL for plain data */
    struct gzip_reader *gzip; /* does that for `packed`, or NULL */
    bool unpacking;           /* `packed` has given its first block */
    bool optional;            /* the walk ends at half of the budget */
    bool empty;               /* `packed` has no block at all */
    enum err err;             /* why a callback ended the walk; `why` is filled */
    struct why *why;
    int io_errno;
    char chunk[READ_BYTES];
    char name[ZIP_HEADER_MOST]; /* for zip_name_read */
};

/* The libarchive filter for this compression; 0: not compressed. Compares whole magic numbers,
 * because a tar begins with the name of a file, which could look like a short one. */
static int filter_of(const void *data, size_t size)
{
    static const struct {
        const char *magic;
        size_t size;
        int filter;
    } known[] = {
        { "\x1f\x8b\x08", 3, ARCHIVE_FILTER_GZIP },
        { "\xfd"
          "7zXZ\0",
          6, ARCHIVE_FILTER_XZ },
        { "\x28\xb5\x2f\xfd", 4, ARCHIVE_FILTER_ZSTD },
    };
    const unsigned char *b = data;

    for (size_t i = 0; i < sizeof known / sizeof *known; i++)
        if (size >= known[i].size && memcmp(data, known[i].magic, known[i].size) == 0)
            return known[i].filter;
    if (size >= 10 && memcmp(b, "BZh", 3) == 0 &&
        (memcmp(b + 4, "1AY&SY", 6) == 0 || memcmp(b + 4, "\x17\x72\x45\x38\x50\x90", 6) == 0))
        return ARCHIVE_FILTER_BZIP2;
    /* pzstd begins with a frame that decoders skip. */
    if (size >= 4 && (b[0] & 0xf0) == 0x50 && memcmp(b + 1, "\x2a\x4d\x18", 3) == 0)
        return ARCHIVE_FILTER_ZSTD;
    return 0;
}

/* Checks the unpacked bytes against the limits, and the budget. */
static enum err weigh(const struct walk *w, struct why *why)
{
    if (w->out > w->limits.unpacked_bytes)
        return fail(why, ERR_TOO_BIG, "the archive unpacks to more than %lld bytes",
                    (long long)w->limits.unpacked_bytes);
    if (w->out > RATIO_FROM && w->out / w->limits.ratio > w->in)
        return fail(why, ERR_TOO_BIG, "the archive unpacks to more than %u times its compressed size",
                    w->limits.ratio);
    if (w->optional && budget_half_spent())
        return ERR_TOO_BIG;
    return budget_check("the archive", why);
}

/* libarchive has no limit of memory, so the walk estimates its two needs that a sender can make large. */
static void hold(struct walk *w, size_t bytes)
{
    w->held += bytes;
    budget_take(bytes);
}

/* The dictionary of xz and LZMA can be as large as all unpacked bytes; zstd's has at most 128 MiB. */
static bool has_any_dictionary(const struct walk *w)
{
    if (w->packed)
        return archive_filter_code(w->packed, 0) == ARCHIVE_FILTER_XZ;
    const char *name = archive_format_name(w->archive); /* "ZIP 6.3 (xz)" */
    return name && (strstr(name, "(xz)") || strstr(name, "(lzma)"));
}

static ssize_t input_next(struct walk *w, const void **ret)
{
    ssize_t n;

    if (w->memory) {
        *ret = w->memory + w->at;
        return w->size - w->at < READ_BYTES ? w->size - w->at : READ_BYTES;
    }
    do
        n = pread(w->fd, w->chunk, sizeof w->chunk, w->at);
    while (n < 0 && errno == EINTR);
    *ret = w->chunk;
    return n;
}

/* Checks the limits here too, because empty blocks cost time and give no output. */
static la_ssize_t on_read(struct archive *a, void *arg, const void **ret)
{
    struct walk *w = arg;

    if (!w->err)
        w->err = weigh(w, w->why);
    if (w->err) {
        archive_set_error(a, EINVAL, "refused");
        return -1;
    }
    ssize_t n = input_next(w, ret);
    if (n < 0) {
        w->io_errno = errno;
        archive_set_error(a, errno, "read failed");
        return -1;
    }
    w->at += n;
    w->in += n;
    if (!w->packed && !w->members) /* a zip's directory is read as a whole before the first member */
        hold(w, DIRECTORY_GROWTH * (size_t)n);
    return n;
}

static la_int64_t on_skip(struct archive *a, void *arg, la_int64_t request)
{
    struct walk *w = arg;
    int64_t left = w->size - w->at, n = request < left ? request : left;

    if (n <= 0)
        return 0;
    w->at += n;
    return n;
}

static la_int64_t on_seek(struct archive *a, void *arg, la_int64_t offset, int whence)
{
    struct walk *w = arg;
    int64_t from = whence == SEEK_SET ? 0 : whence == SEEK_CUR ? w->at : w->size;

    if (offset < -from || offset > w->size - from) {
        archive_set_error(a, EINVAL, "the archive contains an offset that is outside the file");
        return ARCHIVE_FATAL;
    }
    w->at = from + offset;
    return w->at;
}

static bool begins_as_zip(const struct walk *w)
{
    char magic[4];

    return w->kinds & ARCHIVE_ZIP && pread(w->fd, magic, sizeof magic, 0) == sizeof magic &&
           memcmp(magic, "PK\3\4", sizeof magic) == 0;
}

static enum err broken(const struct walk *w, struct archive *reader, struct why *why)
{
    const char *text = archive_error_string(reader);

    if (w->err)
        return w->err;
    if (w->io_errno)
        return fail(why, err_from_errno(w->io_errno), "cannot read the archive: %s", strerror(w->io_errno));
    if (!w->members && !w->packed && begins_as_zip(w))
        return fail(
            why, ERR_BAD_REQUEST,
            "not a readable archive: the zip directory is missing or invalid; the file may be truncated");
    return fail(why, ERR_BAD_REQUEST, "not a readable archive: %.150s%s", text ? text : "damaged",
                w->members || w->packed ? "; the file may be truncated" : "");
}

/* The only place where foreign bytes are decompressed: gives the next block. *ret_size 0: the end. */
static enum err unpack_block(struct walk *w, const void **ret, size_t *ret_size)
{
    la_int64_t offset;
    int status = w->empty ? ARCHIVE_EOF : ARCHIVE_OK;

    *ret_size = 0;
    while (!*ret_size && status != ARCHIVE_EOF) {
        status = archive_read_data_block(w->packed, ret, ret_size, &offset);
        if (status < ARCHIVE_WARN)
            return broken(w, w->packed, w->why);
    }
    if (!w->unpacking && filter_of(*ret, *ret_size))
        return fail(w->why, ERR_BAD_REQUEST, "the archive is compressed more than once");
    w->unpacking = true;
    w->out += (int64_t)*ret_size;
    return weigh(w, w->why);
}

/* Gives the next decompressed block of a tar to the reader of its members. */
static la_ssize_t on_unpacked(struct archive *a, void *arg, const void **ret)
{
    struct walk *w = arg;
    size_t size = 0;

    if (!w->err)
        w->err = unpack_block(w, ret, &size);
    if (has_any_dictionary(w))
        hold(w, size);
    if (!w->err)
        return (la_ssize_t)size;
    archive_set_error(a, EINVAL, "refused");
    return -1;
}

static bool path_is_plain(const char *path)
{
    const char *segment = path;

    if (!*path || *path == '/' || !utf8_valid(path, strlen(path)))
        return false;
    for (const char *c = path; *c; c++)
        if ((unsigned char)*c < 0x20 || *c == 0x7f || *c == '\\')
            return false;
    for (;;) {
        size_t n = strcspn(segment, "/");
        if (n == 0) /* a folder's slash at the end is fine */
            return segment != path && !*segment;
        if ((n == 1 && segment[0] == '.') || (n == 2 && segment[0] == '.' && segment[1] == '.'))
            return false;
        if (!segment[n])
            return true;
        segment += n + 1;
    }
}

static void describe(struct walk *w, struct archive_entry *entry, struct archive_member *ret)
{
    const char *path = archive_entry_pathname_utf8(entry);
    bool folder = false;

    if (!path)
        path = archive_entry_pathname(entry);
    if (!path && archive_format(w->archive) == ARCHIVE_FORMAT_ZIP) {
        path = zip_name_read(w->fd, archive_filter_bytes(w->archive, 0), w->name);
        folder = path && text_has_suffix(path, "/");
    }
    if (path && path[0] == '.' && path[1] == '/')
        path += 2;
    /* An ar archive holds only files, and the program ar writes their mode without a type. */
    bool regular = archive_entry_filetype(entry) == AE_IFREG ||
                   (archive_format(w->archive) & ARCHIVE_FORMAT_BASE_MASK) == ARCHIVE_FORMAT_AR;
    *ret = (struct archive_member){
        .path = path ? path : "",
        .file = !folder && regular && !archive_entry_hardlink(entry),
        .plain = path && path_is_plain(path),
        .size = archive_entry_size_is_set(entry) ? archive_entry_size(entry) : -1,
    };
}

/* Gives the bytes of a member to the visitor. */
static enum err member_read(struct walk *w, const struct archive_member *m, struct why *why)
{
    const void *data;
    la_int64_t offset;
    size_t size;
    enum err e = OK;
    int status;

    while (!e && (status = archive_read_data_block(w->archive, &data, &size, &offset)) != ARCHIVE_EOF) {
        if (status <= ARCHIVE_WARN) /* libarchive 3.6 only warns of a wrong CRC in a zip */
            return broken(w, w->archive, why);
        if (!w->packed)
            w->out += (int64_t)size;
        if (!w->packed && has_any_dictionary(w))
            hold(w, size);
        e = weigh(w, why);
        /* The holes of a sparse file have no bytes. */
        if (!e && size)
            e = w->visit->data(m, data, size, w->visit->arg, why);
    }
    return e ? e : w->visit->data(m, NULL, 0, w->visit->arg, why);
}

/* A tar ends before its compression does, and clients refuse a file without that end. */
static enum err packed_finish(struct walk *w)
{
    const void *block = NULL;
    size_t size = 1;
    enum err e = OK;

    while (w->packed && size && !e)
        e = unpack_block(w, &block, &size);
    return e;
}

/* Visits the next member. *ret_more false: the archive or the visit has ended. */
static enum err step(struct walk *w, bool *ret_more, struct why *why)
{
    struct archive_entry *entry;
    struct archive_member m;
    enum archive_step what;
    enum err e = OK;
    int status = archive_read_next_header(w->archive, &entry);

    *ret_more = false;
    if (status == ARCHIVE_EOF)
        return packed_finish(w);
    if (status < ARCHIVE_WARN)
        return broken(w, w->archive, why);
    if (++w->members > w->limits.members)
        return fail(why, ERR_TOO_BIG, "the archive has more than %u entries", w->limits.members);
    e = weigh(w, why);
    if (e)
        return e;
    describe(w, entry, &m);
    what = w->visit->member(&m, w->visit->arg);
    if (what == ARCHIVE_STOP)
        return OK;
    if (what == ARCHIVE_READ && m.file) {
        if (archive_entry_is_encrypted(entry))
            return fail(why, ERR_BAD_REQUEST, "the archive is encrypted");
        e = member_read(w, &m, why);
    } else if (archive_read_data_skip(w->archive) < ARCHIVE_WARN) {
        e = broken(w, w->archive, why);
    }
    *ret_more = !e;
    return e;
}

static void read_from_file(struct archive *a, struct walk *w)
{
    archive_read_set_callback_data(a, w);
    archive_read_set_read_callback(a, on_read);
    archive_read_set_skip_callback(a, on_skip);
    archive_read_set_seek_callback(a, on_seek);
}

/* Opens the input with a reader that removes exactly one layer of compression. */
static enum err open_packed(struct walk *w, int filter, struct why *why)
{
    struct archive_entry *entry;

    w->packed = archive_read_new();
    check(w->packed != NULL);
    archive_read_support_format_raw(w->packed);
    archive_read_support_format_empty(w->packed);
    if (filter == ARCHIVE_FILTER_GZIP)
        w->gzip = gzip_reader_attach(w->packed, on_read, w);
    else
        read_from_file(w->packed, w);
    /* If the first block is damaged, libarchive notes an error but opens the input as an empty one. */
    if ((!w->gzip && archive_read_append_filter(w->packed, filter) < ARCHIVE_WARN) ||
        archive_read_open1(w->packed) < ARCHIVE_WARN || archive_error_string(w->packed))
        return broken(w, w->packed, why);
    int status = archive_read_next_header(w->packed, &entry);
    w->empty = status == ARCHIVE_EOF;
    return status < ARCHIVE_WARN ? broken(w, w->packed, why) : OK;
}

static enum err open_packed_tar(struct walk *w, int filter, struct why *why)
{
    archive_read_support_format_tar(w->archive);
    archive_read_set_callback_data(w->archive, w);
    archive_read_set_read_callback(w->archive, on_unpacked);
    return open_packed(w, filter, why);
}

static void open_plain(struct walk *w, unsigned kinds)
{
    if (kinds & ARCHIVE_TAR)
        archive_read_support_format_tar(w->archive);
    if (kinds & ARCHIVE_ZIP)
        archive_read_support_format_zip_seekable(w->archive);
    if (kinds & ARCHIVE_AR)
        archive_read_support_format_ar(w->archive);
    read_from_file(w->archive, w);
}

static enum err walk_all(struct walk *w, unsigned kinds, struct why *why)
{
    char magic[10];
    ssize_t n = kinds & ARCHIVE_TAR ? pread(w->fd, magic, sizeof magic, 0) : 0;
    int filter = n > 0 ? filter_of(magic, (size_t)n) : 0;
    bool more = true;
    enum err e = OK;

    if (filter)
        e = open_packed_tar(w, filter, why);
    else
        open_plain(w, kinds);
    if (!e && archive_read_open1(w->archive) < ARCHIVE_WARN)
        return broken(w, w->archive, why);
    while (!e && more)
        e = step(w, &more, why);
    return e;
}

static enum err walk_run(struct walk *w, struct why *why)
{
    struct stat st;
    enum err e;

    w->limits.members = w->limits.members ? w->limits.members : DEFAULT_MEMBERS;
    w->limits.ratio = w->limits.ratio ? w->limits.ratio : DEFAULT_RATIO;
    w->limits.unpacked_bytes = w->limits.unpacked_bytes ? w->limits.unpacked_bytes : DEFAULT_UNPACKED;
    if (fstat(w->fd, &st))
        return fail(why, err_from_errno(errno), "cannot read the archive: %s", strerror(errno));
    w->size = st.st_size;
    w->archive = archive_read_new();
    check(w->archive != NULL);
    if (w->limits.any_time) {
        e = walk_all(w, w->kinds, why);
    } else {
        budget_begin((size_t)w->size);
        e = budget_end(walk_all(w, w->kinds, why), "the archive", why);
    }
    archive_read_free(w->archive);
    archive_read_free(w->packed);
    gzip_reader_free(w->gzip);
    budget_return(w->held);
    return e;
}

enum err archive_walk(int fd, unsigned kinds, const struct archive_limits *limits,
                      const struct archive_visit *visit, struct why *why)
{
    struct walk w = { .fd = fd, .kinds = kinds, .visit = visit, .why = why };

    if (limits)
        w.limits = *limits;
    return walk_run(&w, why);
}

static enum archive_step member_skip(const struct archive_member *m, void *arg)
{
    return ARCHIVE_SKIP;
}

enum err archive_check_whole(int fd, unsigned kinds, const struct archive_limits *limits, struct why *why)
{
    const struct archive_visit visit = { member_skip, NULL, NULL };

    if (limits)
        return archive_walk(fd, kinds, limits, &visit, why);
    struct why cause = { "" };
    struct walk w = { .fd = fd, .kinds = kinds, .visit = &visit, .why = &cause, .optional = true };
    enum err e = walk_run(&w, &cause);

    return !e || e == ERR_TOO_BIG ? OK : fail(why, e, "%s", cause.text);
}

/* --- a compressed text --- */

struct unpacker {
    struct input_filter filter;
    struct walk walk;
};

static enum err unpacker_next(struct input_filter *f, const void **ret, size_t *ret_size)
{
    struct walk *w = &((struct unpacker *)f)->walk;
    enum err e = unpack_block(w, ret, ret_size);

    budget_add_unpacked(*ret_size);
    /* libarchive takes a cut bzip2 header for the end of the input. */
    if (!e && !*ret_size && !w->gzip && archive_filter_bytes(w->packed, -1) == 0)
        return fail(w->why, ERR_BAD_REQUEST, "the compressed file has a corrupt header");
    return e;
}

static void unpacker_free(struct input_filter *f)
{
    archive_read_free(((struct unpacker *)f)->walk.packed);
    gzip_reader_free(((struct unpacker *)f)->walk.gzip);
    free(f);
}

void archive_unpack_input(struct input *in)
{
    struct unpacker *u = calloc(1, sizeof *u);
    const void *first;

    check(u != NULL);
    u->filter = (struct input_filter){ unpacker_next, unpacker_free };
    in->filter = &u->filter;
    struct walk *w = &u->walk;
    w->fd = in->fd;
    w->memory = in->data;
    w->size = (int64_t)in->size;
    w->limits = (struct archive_limits){ .unpacked_bytes = DEFAULT_UNPACKED, .ratio = DEFAULT_RATIO };
    w->why = &in->why;
    ssize_t n = input_next(w, &first);
    int filter = n > 0 ? filter_of(first, (size_t)n) : 0;
    in->err = n < 0 ? fail(w->why, ERR_IO, "cannot read the compressed file: %s", strerror(errno))
              : filter
                  ? open_packed(w, filter, w->why)
                  : fail(w->why, ERR_BAD_REQUEST, "the file is not compressed with gzip, bzip2, xz or zstd");
}

enum err archive_unpack(const void *data, size_t size, struct buf *ret, struct why *why)
{
    struct input in;
    enum err e = OK;

    budget_begin(size);
    input_init(&in, data ? data : "", -1, size);
    archive_unpack_input(&in);
    spool_copy(NULL, ret, &in);
    if (buf_err(ret))
        e = fail(why, ERR_TOO_BIG, "the decompressed data exceeds %zu bytes", ret->limit);
    return budget_end(input_end(&in, e, why), "the compressed file", why);
}

bool archive_is_packed(const void *data, size_t size)
{
    return filter_of(data, size) != 0;
}

/* liblzma takes a few bytes after the footer for the cut header of a further stream. */
static bool xz_footer_is_near_end(struct walk *w)
{
    enum { TAIL_BYTES = 16 };
    const void *tail;

    w->at = w->size > TAIL_BYTES ? w->size - TAIL_BYTES : 0;
    ssize_t n = input_next(w, &tail);
    return n < 0 || memmem(tail, (size_t)n, "YZ", 2);
}

bool archive_packed_is_cut(const char *data, int fd, size_t size)
{
    struct input in;
    struct why why;
    const void *block = NULL;
    size_t block_size = 1;

    budget_begin(size);
    input_init(&in, data, fd, size);
    archive_unpack_input(&in);
    struct walk *w = &((struct unpacker *)in.filter)->walk;
    w->optional = true;
    while (in.err == OK && block_size) {
        in.err = unpack_block(w, &block, &block_size);
        if (has_any_dictionary(w))
            hold(w, block_size);
    }
    budget_return(w->held);
    /* libarchive tells a cut from other damage only in words. */
    const char *words = w->packed ? archive_error_string(w->packed) : NULL;
    bool is_cut = words && (strcasestr(words, "truncated") ||
                            (strstr(words, "No progress") && !xz_footer_is_near_end(w)));
    return budget_end(input_end(&in, OK, &why), "the archive", &why) == ERR_BAD_REQUEST && is_cut;
}

/* --- one member --- */

struct find {
    archive_wanted *match;
    void *arg;
    struct buf *ret;
    bool found;
};

static enum archive_step find_member(const struct archive_member *m, void *arg)
{
    struct find *f = arg;

    if (f->found)
        return ARCHIVE_STOP;
    return m->file && f->match(m->path, f->arg) ? ARCHIVE_READ : ARCHIVE_SKIP;
}

static enum err find_data(const struct archive_member *m, const void *data, size_t size, void *arg,
                          struct why *why)
{
    struct find *f = arg;

    f->found = !data;
    if (buf_add(f->ret, data, size)) /* also at the end, so that an empty member gives "" and not NULL */
        return fail(why, ERR_TOO_BIG, "'%.100s' in the archive is larger than %zu bytes", m->path,
                    f->ret->limit);
    return OK;
}

enum err archive_find(int fd, unsigned kinds, const struct archive_limits *limits, archive_wanted *match,
                      void *arg, struct buf *ret, struct why *why)
{
    struct find f = { .match = match, .arg = arg, .ret = ret };
    const struct archive_visit visit = { find_member, find_data, &f };
    enum err e = archive_walk(fd, kinds, limits, &visit, why);

    /* Ignore errors after the member, because some programs write garbage at the end of an
     * archive. */
    if (f.found)
        return OK;
    return e ? e : fail(why, ERR_NOT_FOUND, "file not found in the archive");
}

bool archive_is_below(const char *path, void *arg)
{
    const char *slash = strchr(path, '/');

    return slash && slash != path && strcmp(slash + 1, arg) == 0;
}

bool archive_is_exactly(const char *path, void *arg)
{
    return strcmp(path, arg) == 0;
}
