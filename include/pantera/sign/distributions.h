/* SPDX-License-Identifier: Apache-2.0 */
/* The public keys of Linux distributions, as they are installed on this machine.
 * What:     they verify a mirror that uses plain HTTP and has no `public_key`. Vendors' keys are never
 *           read, because a client trusts each of them for one repository only.
 * Threads:  distributions_load blocks, and must run before other threads start. Otherwise any thread. */
#ifndef PANTERA_SIGN_DISTRIBUTIONS_H
#define PANTERA_SIGN_DISTRIBUTIONS_H

#include "pantera/base/arena.h"

/* A format has a list of these, up to a row without a name. The functions also take NULL as a list. */
struct distribution {
    const char *name; /* as the URLs of its mirrors contain it */
    /* A pattern of glob(3) for its keyrings. A relative one begins at each folder of XDG_DATA_DIRS. */
    const char *keyrings;
};

void distributions_load(const struct distribution *list);
/* The keys, in the form of a remote's `public_key`, or "" if there are none. With a `url`, only those of the
 * distributions that it names. */
const char *distributions_keys(struct arena *a, const struct distribution *list, const char *url);

#endif
