/* SPDX-License-Identifier: Apache-2.0 */
/* Devices that wait until a person lets them sign in (account.h).
 * Threads: the reader's. Strings are the arena's.
 * Ops:     device.begin {code, device: SHA-256 of its secret, client}. UNAVAILABLE: too many wait.
 *          device.answer {code, user, allow}. NOT_FOUND: unknown, expired, or answered.
 *          device.take {device} → {user, allowed}: also deletes the row. NOT_FOUND: there is no answer. */
#ifndef PANTERA_META_DEVICE_H
#define PANTERA_META_DEVICE_H

#include "pantera/meta.h"

enum { DEVICES_MOST = 10000 };

struct device_row {
    const char *client, *user; /* user: who has answered; NULL: nobody yet */
    int64_t expires_ms;
    const char *device; /* as device.begin got it */
};
/* By the short code, or else by the hash of the secret; the other is NULL. NOT_FOUND. */
enum err device_get(struct meta_reader *r, struct arena *a, const char *code, const char *device,
                    struct device_row *ret);

#endif
