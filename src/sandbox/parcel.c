/* SPDX-License-Identifier: Apache-2.0 */
/* Serializes and validates the values in a parcel, which is a message between the server and a sandboxed
 * helper. Both sides are the same build on the same machine, so numbers are sent as they are in memory. The
 * server reads what a hostile helper may have written: every size is checked before it is used.
 *
 * One function handles a value on both sides: it receives the value if p->arrives, and sends it otherwise. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/claim.h"
#include "src/sandbox/internal.h"

bool parcel_arrives(const struct parcel *p)
{
    return p->arrives;
}

struct arena *parcel_arena(const struct parcel *p)
{
    return p->arena;
}

void parcel_require(struct parcel *p, bool condition)
{
    if (p->arrives && !condition && !p->state)
        p->state = PARCEL_INVALID;
}

bool parcel_cover(struct parcel *p)
{
    if (!p->state && !claim_cover(p->helper_bytes + p->received, 0))
        p->state = PARCEL_NO_MEMORY;
    return !p->state;
}

bool parcel_spend(struct parcel *p, size_t bytes)
{
    parcel_require(p, bytes < p->room);
    if (p->state)
        return false;
    p->room -= bytes;
    p->received += bytes;
    return parcel_cover(p);
}

void parcel_bool(struct parcel *p, bool *value)
{
    unsigned char byte = !p->arrives && *value;

    PARCEL_BELOW(p, byte, 2);
    if (p->arrives)
        *value = byte == 1;
}

/* Digests that are not set are not sent, because they could hold uninitialized memory of the sender. */
void parcel_digests(struct parcel *p, struct digest_values *d)
{
    const struct {
        unsigned kind;
        unsigned char *bytes;
        size_t size;
    } all[] = {
        { DIGEST_SHA256, d->sha256, sizeof d->sha256 },
        { DIGEST_SHA1, d->sha1, sizeof d->sha1 },
        { DIGEST_MD5, d->md5, sizeof d->md5 },
        { DIGEST_SHA512, d->sha512, sizeof d->sha512 },
        { DIGEST_SHA224, d->sha224, sizeof d->sha224 },
        { DIGEST_SHA384, d->sha384, sizeof d->sha384 },
        { DIGEST_GIT_BLOB, d->git_blob, sizeof d->git_blob },
    };

    PARCEL_BELOW(p, d->kinds, 1u << (sizeof all / sizeof *all));
    for (size_t i = 0; i < sizeof all / sizeof *all; i++)
        if (d->kinds & all[i].kind)
            parcel_plain(p, all[i].bytes, all[i].size);
}

/* --- texts --- */

void parcel_bytes(struct parcel *p, const char **data, size_t *size)
{
    bool present = *data != NULL;

    parcel_bool(p, &present);
    PARCEL_NUMBER(p, *size);
    if (p->arrives) {
        present = present && parcel_spend(p, *size) && parcel_spend(p, sizeof(max_align_t));
        *data = present ? arena_alloc(p->arena, *size + 1) : NULL;
        *size = p->state ? 0 : *size;
    }
    if (present)
        parcel_plain(p, (char *)*data, *size);
}

void parcel_buf(struct parcel *p, struct buf *b)
{
    size_t size = b->length;
    char *at = b->data;

    PARCEL_NUMBER(p, size);
    if (p->arrives && size)
        parcel_require(p, parcel_spend(p, size) && buf_reserve(b, size, &at) == OK);
    if (p->state || !size)
        return;
    parcel_plain(p, at, size);
    if (p->arrives)
        buf_advance(b, size);
}

void parcel_text_or_null(struct parcel *p, const char **text)
{
    size_t size = !p->arrives && *text ? strlen(*text) : 0;

    parcel_bytes(p, text, &size);
}

void parcel_text(struct parcel *p, const char **text)
{
    parcel_text_or_null(p, text);
    parcel_require(p, *text != NULL);
    if (p->arrives && !*text)
        *text = "";
}

void parcel_line(struct parcel *p, const char **text)
{
    parcel_text_or_null(p, text);
    parcel_require(p, !*text || !strpbrk(*text, "\r\n"));
}

static bool stays_inside(const char *path)
{
    if (!*path || *path == '/')
        return false;
    for (const char *at = path; *at; at += *at == '/') {
        size_t length = strcspn(at, "/");
        if (length && length <= 2 && strspn(at, ".") == length)
            return false;
        at += length;
    }
    return true;
}

void parcel_path(struct parcel *p, const char **path)
{
    parcel_text(p, path);
    parcel_require(p, !p->arrives || stays_inside(*path));
}

void parcel_chars(struct parcel *p, char *text, size_t room)
{
    size_t size = p->arrives ? 0 : strnlen(text, room - 1);

    PARCEL_BELOW(p, size, room);
    size = p->state ? 0 : size;
    parcel_plain(p, text, size);
    if (p->arrives)
        text[size] = 0;
}

/* --- structs and lists --- */

bool parcel_struct(struct parcel *p, void *pointer, size_t size)
{
    void **place = pointer;
    bool present = *place != NULL;

    parcel_bool(p, &present);
    if (p->arrives)
        *place = present && parcel_spend(p, size) ? arena_alloc(p->arena, size) : NULL;
    return *place != NULL;
}

void parcel_list(struct parcel *p, void *pointer, unsigned *count, size_t item_size)
{
    enum { CAPACITY_MIN = 8 }; /* as in arena_grow */
    void **place = pointer;
    size_t capacity = CAPACITY_MIN;

    PARCEL_NUMBER(p, *count);
    if (!p->arrives)
        return;
    while (capacity < *count)
        capacity *= 2;
    *place =
        *count && parcel_spend(p, capacity * item_size) ? arena_alloc(p->arena, capacity * item_size) : NULL;
    *count = *place ? *count : 0;
}

/* --- files --- */

void parcel_file(struct parcel *p, int *fd)
{
    char path[32];

    if (p->arrives || *fd < 0 || (fcntl(*fd, F_GETFL) & O_ACCMODE) == O_RDONLY) {
        parcel_descriptor(p, fd);
        return;
    }
    snprintf(path, sizeof path, "/proc/self/fd/%d", *fd);
    int readable = open(path, O_RDONLY | O_CLOEXEC);
    if (readable < 0) {
        p->state = PARCEL_NO_DESCRIPTOR;
        return;
    }
    parcel_descriptor(p, &readable);
    close(readable);
}

void parcel_output_file(struct parcel *p, int *fd)
{
    parcel_descriptor(p, fd);
    p->output_fd = *fd;
}

/* --- addresses, which are sent as offsets because each process loads the program elsewhere --- */

static uintptr_t distance_parcel(struct parcel *p, const void *pointer)
{
    const uintptr_t origin = (uintptr_t)distance_parcel;
    uintptr_t address;

    memcpy(&address, pointer, sizeof address);
    uintptr_t distance = address ? address - origin : 0;
    PARCEL_NUMBER(p, distance);
    return distance ? origin + distance : 0;
}

void parcel_address(struct parcel *p, void *pointer)
{
    check(p->arrives != p->in_server);
    uintptr_t address = distance_parcel(p, pointer);
    if (p->arrives)
        memcpy(pointer, &address, sizeof address);
}

/* The linker defines the bounds of the section, if any file has an entry. */
extern const struct parcel_constant constants_begin[] __asm__("__start_parcel_constants")
    __attribute__((weak));
extern const struct parcel_constant constants_end[] __asm__("__stop_parcel_constants") __attribute__((weak));

void parcel_constant(struct parcel *p, const char *type, void *pointer)
{
    uintptr_t address = distance_parcel(p, pointer);
    const void **place = pointer;

    if (!p->arrives)
        return;
    *place = NULL;
    for (const struct parcel_constant *c = constants_begin; c < constants_end; c++)
        if ((uintptr_t)c->address == address && strcmp(c->type, type) == 0)
            *place = c->address;
    parcel_require(p, *place || !address);
}
