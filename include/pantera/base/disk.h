/* SPDX-License-Identifier: Apache-2.0 */
/* Watches the free space of the volumes that this node writes to.
 * States:  DISK_LOW: less than the volume's reserve is free. Uploads are refused with 507.
 *          Sign-ins, reads and deletions may use the reserve and still work.
 *          DISK_FULL: the reserve is used up too. Only operations that free space may write.
 *          A state ends by itself when there is space again. The log reports each change.
 * Ballast: a file in the data folder that only occupies space. It is deleted when the volume is
 *          nearly full, so that the node can still work.
 * Threads: any. A separate thread measures the volumes, because a network mount may block. */
#ifndef PANTERA_DISK_H
#define PANTERA_DISK_H

#include <stdint.h>

#include "pantera/base/err.h"

struct scrape;

enum { DISK_RESERVE = 64 << 20 }; /* bytes; on a small volume a part of its size */
enum disk_state { DISK_OK, DISK_LOW, DISK_FULL };

#define DISK_ADVICE "try again later, or ask the operator to check `pantera status`"

struct disk;

/* Watches the volume of `folder`; if the folder does not exist yet, that of its parent. Measures
 * once before it returns. `name` is the label in the metrics: "home", "cache", "store default".
 * Calls with the same name and folder share the result. */
struct disk *disk_watch(const char *name, const char *folder);
/* The same for the data folder, with the ballast. Call it before any file in the folder is
 * opened. */
struct disk *disk_watch_home(const char *folder);
void disk_unwatch(struct disk *d);

enum disk_state disk_state(const struct disk *d);
/* NO_SPACE, with a sentence for the client, unless the volume has room for `size` more bytes (-1:
 * unknown) besides its reserve. */
enum err disk_room(const struct disk *d, int64_t size, struct why *why);
/* True if `size` more bytes leave half of the reserve free. */
bool disk_reserve_has_room(const struct disk *d, uint64_t size);
/* How many bytes must be freed before an upload of `size` bytes is accepted. */
int64_t disk_lack(const struct disk *d, int64_t size);
bool disk_is_roomy(const struct disk *d); /* More than a quarter of the volume is free. */
bool disk_is_same(const struct disk *a, const struct disk *b); /* Both folders are on one volume. */
/* Reports `size` written bytes, so that disk_room knows of them before the next measurement. */
void disk_wrote(struct disk *d, uint64_t size);

/* For caches, which leave twice the reserve free, so that they never cause DISK_LOW: how many bytes must be
 * freed before `size` more are written. */
uint64_t disk_shortage(const struct disk *d, uint64_t size);
/* For caches too: measures the volume of `fd` now, and may block. False: `size` more bytes would approach
 * the reserve. */
bool disk_cache_can_grow(const struct disk *d, int fd, uint64_t size);
/* Calls `relieve`, which may block, on the measuring thread after each measurement that finds a shortage.
 * NULL ends that, and waits for a running call. */
void disk_on_shortage(struct disk *d, void (*relieve)(uint64_t bytes, void *arg), void *arg);
/* Has the next measurement call `relieve` for at least so many bytes. */
void disk_relieve(struct disk *d, uint64_t bytes);

/* After ENOSPC in the data folder: measures at once, and so deletes the ballast. May block. */
void disk_home_is_full(void);
/* The volume of the data folder. False: it has not been measured yet. */
bool disk_home(uint64_t *ret_free_bytes, uint64_t *ret_size_bytes);
void disk_metrics(struct scrape *s);

#endif
