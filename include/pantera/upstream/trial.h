/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/upstream/trial.h: tests a remote by fetching one of its indexes.
 * What:      sends the requests that a proxy would send, tries the usual corrections of the URL, and says in
 *            one sentence what is wrong.
 * Not here:  the indexes of each format (format/clients.h), and stored secrets (the caller unseals them).
 * Threads:   the loop of the `struct upstream`.
 * Limits:    reads the first 64 KiB of an answer, and begins no request after 15 seconds. */
#ifndef PANTERA_UPSTREAM_TRIAL_H
#define PANTERA_UPSTREAM_TRIAL_H

#include "pantera/upstream.h"
#include "pantera/upstream/layout.h"

/* If several requests fail, the last of these in this order is reported. */
enum trial_problem {
    TRIAL_NO_PROBLEM,
    TRIAL_NOT_FOUND,
    TRIAL_CONTENT,
    TRIAL_HTML,
    TRIAL_SERVER,
    TRIAL_NEEDS_CREDENTIALS,
    TRIAL_REFUSED,
    TRIAL_UNREACHABLE, /* from here on, another path cannot help */
    TRIAL_CERTIFICATE,
    TRIAL_NOT_ALLOWED,
};
const char *trial_problem_name(enum trial_problem problem); /* "not_found", ...; NULL for no problem */

struct trial_result {
    enum trial_problem problem;
    bool uncertain;      /* in spite of the problem, a proxy may work */
    bool needs_key;      /* It uses plain HTTP, and has a signature or is on a public network. */
    const char *url;     /* to use for the remote: the given one, or a correction */
    const char *message; /* may contain text from the remote, also invalid UTF-8 */
};

struct trial_order {
    const struct upstream_remote *remote;
    const struct upstream_layout *layout;
    bool secret_is_stored; /* then corrections of the URL are tried without credentials */
    bool is_brief;         /* asks only for the first index at the given URL, for at most two seconds */
    /* Called once, possibly inside upstream_trial. Borrows the result. */
    void (*done)(const struct trial_result *result, void *arg);
    void *arg;
};
/* Copies the order, but borrows `remote` and `layout` until `done`. */
void upstream_trial(struct upstream *u, const struct trial_order *order);

/* Makes a URL of what people paste: removes white space, "sparse+" and slashes at the end, and adds a missing
 * scheme. Checks nothing. The result is the arena's. */
const char *upstream_url_tidy(struct arena *a, const char *pasted);

#endif
