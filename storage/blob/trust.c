/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps what is known about each local file in a shared cache (trust.h). */
#include "trust.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "pantera/base/checksums.h"
#include "pantera/base/clock.h"
#include "pantera/base/shared_cache.h"

enum {
    TRUST_MS = 9 * 60 * 1000,
    TICK_MS = 20, /* Two writes within one tick of the kernel's clock can give a file the same times. */
};

/* An entry for the whole file ends before `blocks`. */
struct trust {
    int64_t size;
    struct timespec modified, changed;
    uint64_t until_ms; /* monotonic */
    unsigned char blocks[CHECKSUMS_MAX / NBBY];
};
enum { WHOLE_ENTRY_BYTES = offsetof(struct trust, blocks) };

static struct cache_key key_of(const char *key, const struct stat *file)
{
    return cache_key_of_text((int64_t)file->st_ino, key);
}

/* Returns the entry's size, or 0 if the entry is missing or expired, or the file has changed. */
static size_t trust_get(const char *key, const struct stat *file, struct trust *ret)
{
    size_t bytes = shared_cache_get(CACHE_VERIFIED, key_of(key, file), ret, sizeof *ret);
    bool applies = bytes && ret->size == file->st_size && clock_mono_ms() < ret->until_ms &&
                   memcmp(&ret->modified, &file->st_mtim, sizeof ret->modified) == 0 &&
                   memcmp(&ret->changed, &file->st_ctim, sizeof ret->changed) == 0;

    return applies ? bytes : 0;
}

static bool has_blocks(const struct trust *t, int64_t first, int64_t end)
{
    int64_t block = checksums_block_bytes(t->size);

    for (int64_t i = first / block; i * block < end; i++)
        if (isclr(t->blocks, i))
            return false;
    return true;
}

bool trust_covers(const char *key, const struct stat *file, int64_t first, int64_t end)
{
    struct trust t;
    size_t bytes = trust_get(key, file, &t);

    return bytes == WHOLE_ENTRY_BYTES || (bytes && has_blocks(&t, first, end));
}

void trust_add(const char *key, const struct stat *file, int64_t first, int64_t end)
{
    int64_t modified_ms = file->st_mtim.tv_sec * 1000 + file->st_mtim.tv_nsec / 1000000;
    int64_t block = checksums_block_bytes(file->st_size);
    struct trust t;
    size_t bytes = trust_get(key, file, &t);

    if (bytes == WHOLE_ENTRY_BYTES || llabs(clock_wall_ms() - modified_ms) < TICK_MS)
        return;
    if (!bytes)
        t = (struct trust){ .size = file->st_size,
                            .modified = file->st_mtim,
                            .changed = file->st_ctim,
                            .until_ms = clock_mono_ms() + TRUST_MS };
    for (int64_t i = first / block; i * block < end; i++)
        setbit(t.blocks, i);
    bytes = has_blocks(&t, 0, t.size) ? WHOLE_ENTRY_BYTES : sizeof t;
    shared_cache_put(CACHE_VERIFIED, key_of(key, file), &t, bytes);
}

/* The file is dated back a little, so that even a write in the same tick changes its time. */
void trust_add_written(const char *key, int fd)
{
    int64_t ms = clock_wall_ms() - 2 * (int64_t)TICK_MS;
    const struct timespec times[2] = { { .tv_nsec = UTIME_OMIT }, { ms / 1000, ms % 1000 * 1000000 } };
    struct stat file;

    if (futimens(fd, times) == 0 && fstat(fd, &file) == 0)
        trust_add(key, &file, 0, file.st_size);
}
