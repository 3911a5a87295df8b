/* SPDX-License-Identifier: Apache-2.0 */
/* The buffers that hold the parts of an upload. take_pending copies the caller's bytes into the part that is
 * being filled, and closes it when it is full. s3_put.c sends the closed parts.
 *
 * A part that outgrows WINDOW_BYTES reserves its memory. If the node has none, the part is *spooled*: it goes
 * through a *window* of that size into a file. It returns into memory when it can be sent, so no upload waits
 * for another's client. spool_step takes one of three steps, and each ends in spooling_end:
 *
 *   the window is full                      window_write appends it to the file
 *   the part can be sent, and gets memory   part_load reads the file back
 *   the part can be sent, but gets none     try again after MEMORY_POLL_MS */
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "s3_put.h"

enum { WINDOW_BYTES = 128 << 10, MEMORY_POLL_MS = 20 };

/* --- part buffers --- */

static bool part_reserve(struct part *p, enum memory_share share)
{
    if (p->share == MEMORY_NONE && memory_reserve(share, p->capacity))
        p->share = share;
    return p->share != MEMORY_NONE;
}

void part_unmap(struct part *p)
{
    if (p->data)
        munmap(p->data, p->capacity);
    if (p->share != MEMORY_NONE)
        memory_release(p->share, p->capacity);
    p->data = NULL;
    p->share = MEMORY_NONE;
}

/* mmap, not malloc: only filled pages use memory, and munmap returns them at once. */
static bool part_map(struct part *p, size_t capacity)
{
    if (p->data && p->capacity == capacity)
        return true;
    part_unmap(p);
    void *data = mmap(NULL, capacity, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    if (data == MAP_FAILED)
        return false;
    p->data = data;
    p->capacity = capacity;
    return true;
}

static size_t round_up(size_t size, size_t unit)
{
    return (size + unit - 1) / unit * unit;
}

/* All parts but the last have the same size, because some servers demand it (Cloudflare R2). If the size of
 * the object is known, the parts are large enough for 10,000 to suffice. */
static size_t part_capacity(const struct s3_put *u, unsigned number)
{
    size_t size = u->store->part_bytes, most = S3_PART_MOST;
    if (u->expected >= 0 && u->expected <= (int64_t)size && number == 1)
        return u->expected ? (size_t)u->expected : 1;
    if (u->expected >= 0) {
        size_t least = round_up((size_t)(u->expected / 9000 + 1), 1 << 20);
        size = least > size ? least : size;
    }
    return size < most ? size : most;
}

struct part *part_in(struct s3_put *u, enum part_state state)
{
    struct part *lowest = NULL;
    for (int i = 0; i < BUFFERS; i++) {
        struct part *p = &u->parts[i];
        if (p->state == state && (!lowest || p->number < lowest->number))
            lowest = p;
    }
    return lowest;
}

/* The part that is being filled, or a new one; NULL: wait until one has been sent. */
struct part *part_to_fill(struct s3_put *u)
{
    struct part *p = part_in(u, PART_FILLING), *held = NULL; /* held: any buffer that is in use */
    if (p)
        return p;
    if (u->spooled)
        return NULL;
    for (int i = 0; i < BUFFERS; i++) {
        if (u->parts[i].state != PART_FREE)
            held = &u->parts[i];
        else if (!p || u->parts[i].share != MEMORY_NONE)
            p = &u->parts[i];
    }
    size_t capacity = part_capacity(u, u->last_number + 1);
    /* Each upload may have one buffer: otherwise uploads could wait for each other. It gets more
     * only while the node's uploads use less than S3_BUFFERED_BYTES, and only in memory. */
    bool plenty = memory_reserved(MEMORY_PARTS_FILLING) + capacity <= S3_BUFFERED_BYTES;
    if (!p || (held && p->share == MEMORY_NONE && !plenty))
        return NULL;
    if (u->last_number == S3_PARTS_MOST) {
        put_fail_text(u, ERR_TOO_BIG,
                      "the upload needs more than 10,000 parts; send Content-Length, or raise the "
                      "storage's multipart.part-size");
        return NULL;
    }
    if (!part_map(p, capacity)) {
        put_fail_text(u, ERR_TOO_BIG, "out of memory");
        return NULL;
    }
    if (held && !part_reserve(p, MEMORY_PARTS_FILLING))
        return NULL;
    p->put = u;
    p->state = PART_FILLING;
    p->number = ++u->last_number;
    p->size = p->hashed = 0;
    p->hash_state = HASH_MISSING;
    return p;
}

/* The bytes that a part takes now. 0: its window must go to the file first. */
static size_t part_room(struct s3_put *u, struct part *p)
{
    size_t room = p->capacity - p->size, window = u->spool.size + WINDOW_BYTES;
    if (!u->spooled && p->size == WINDOW_BYTES && !part_reserve(p, MEMORY_PARTS_FILLING))
        u->spooled = p;
    if (p->share != MEMORY_NONE || p->capacity <= window)
        return room;
    return window - p->size;
}

void take_pending(struct s3_put *u)
{
    while (u->pending_size && u->err == OK && !u->spooling) {
        struct part *p = part_to_fill(u);
        size_t room = p ? part_room(u, p) : 0;
        if (!room)
            return;
        size_t n = room < u->pending_size ? room : u->pending_size;
        memcpy(p->data + p->size, u->pending, n);
        p->size += n;
        u->total += (int64_t)n;
        u->pending += n;
        u->pending_size -= n;
        if (p->size == p->capacity)
            p->state = PART_CLOSED;
    }
}

/* --- a part without memory --- */

static void window_write(struct work *work)
{
    struct s3_put *u = container_of(work, struct s3_put, spool_work);
    struct part *p = u->spooled;
    if (u->spool.fd < 0) {
        u->spool.fd = spool_file_open(u->store->spool_dir);
        madvise(p->data, p->capacity, MADV_NOHUGEPAGE); /* a huge page is larger than the window */
    }
    u->spool_err = u->spool.fd < 0 ? ERR_IO : spool_write(&u->spool, p->data + u->spool.size, WINDOW_BYTES);
    madvise(p->data, p->capacity, MADV_DONTNEED);
}

static void part_load(struct work *work)
{
    struct s3_put *u = container_of(work, struct s3_put, spool_work);
    u->spool_err = spool_read(&u->spool, u->spooled->data);
    close(u->spool.fd);
    u->spool = (struct spool){ .fd = -1 };
}

static void spooling_end(struct s3_put *u)
{
    u->spooling = false;
    u->calls--;
    if (u->spool_err != OK)
        put_fail_text(u, ERR_UNAVAILABLE,
                      "cannot buffer the upload: this node has no free upload memory, and its cache folder "
                      "is full or failing; try again");
    put_step(u);
}

static void on_window_written(struct work *work)
{
    spooling_end(container_of(work, struct s3_put, spool_work));
}

static void on_part_loaded(struct work *work)
{
    struct s3_put *u = container_of(work, struct s3_put, spool_work);
    u->spooled = NULL;
    spooling_end(u);
}

static void on_memory_poll(struct s3_delay *delay)
{
    spooling_end(container_of(delay, struct s3_put, memory_poll));
}

/* True if there is a second part, or there will certainly be one. */
bool needs_multipart(const struct s3_put *u)
{
    const struct part *first = &u->parts[0];
    return u->last_number > 1 || (u->last_number == 1 && first->state >= PART_CLOSED &&
                                  (u->pending_size || u->expected > (int64_t)first->capacity));
}

void spool_step(struct s3_put *u)
{
    struct part *p = u->spooled;
    if (!p || u->spooling)
        return;
    bool window_full = p->state == PART_FILLING && p->size == u->spool.size + WINDOW_BYTES;
    bool sendable = p->state == PART_CLOSED && (u->finishing || needs_multipart(u));
    if (!window_full && !sendable)
        return;
    u->spooling = true;
    u->calls++;
    if (window_full)
        work_submit(&u->spool_work, u->store->base.loop, window_write, on_window_written);
    else if (part_reserve(p, MEMORY_PARTS_SENDING))
        work_submit(&u->spool_work, u->store->base.loop, part_load, on_part_loaded);
    else
        s3_delay_start(u->store, &u->memory_poll, MEMORY_POLL_MS, on_memory_poll);
}
