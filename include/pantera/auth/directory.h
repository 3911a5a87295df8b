/* SPDX-License-Identifier: Apache-2.0 */
/* Sign-in with an LDAP directory, such as OpenLDAP or Active Directory: the provider type `ldap`.
 * What:    the parts that other layers call. Sign-ins need none of them: auth_guard and auth_login ask the
 *          directory by themselves.
 * Not:     groups and roles, which work as for every provider (sso.h).
 * Threads: a worker's loop, unless a function says otherwise. The directory is asked on other threads. */
#ifndef PANTERA_AUTH_DIRECTORY_H
#define PANTERA_AUTH_DIRECTORY_H

#include "pantera/auth/sso.h"
#include "pantera/worker/periodic.h"

struct scrape;

void directory_prepare(void); /* call it before threads start */

/* Tries the settings of `p` step by step, and changes nothing. Without `name` it stops before the search for
 * a user; without `password` it leaves out the bind as that user. `done` borrows `steps`, an array of
 * {"step", "ok", "detail"}. It may run inside the call, and does not run if the request has ended. */
typedef void directory_tested_cb(struct http_request *req, bool ok, json_t *steps);
void directory_test(struct http_request *req, const struct provider *p, const char *name,
                    const char *password, directory_tested_cb *done);

/* A row of the periodic work. When `sync-seconds` have passed, it looks up every linked user again, updates
 * the roles, and disables users who have left. */
periodic_fn directory_compare;

void directory_metrics(struct scrape *s); /* any thread */

/* --- passwords that another server checks (src/auth/passwords/remote.h) --- */
/* True if auth_login would send the password of `name` to another server. */
bool remote_password_applies(struct auth *a, const char *name);

#endif
