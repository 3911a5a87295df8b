/* SPDX-License-Identifier: Apache-2.0 */
/* The check "encryption": whether passwords and tokens reach any node over a network without TLS. */
#include "pantera/base/clock.h"
#include "src/cli/status/status.h"

enum { DAY_SECONDS = 86400 };

void encryption_evaluate(struct status_run *run)
{
    const json_t *samples = status_metric(run, "pantera_cleartext_credentials_seconds", "");
    const json_t *last = json_object_get(samples, "");

    if (samples && !last)
        status_note(run, STATUS_UNKNOWN, "Not checked: this needs a server of 0.9.0 or later");
    else if (json_number_value(last) + DAY_SECONDS > (double)clock_wall_ms() / 1000)
        status_note(run, STATUS_WARNING,
                    "Passwords or tokens have crossed the network unencrypted in the last day. Turn on TLS "
                    "(meta.ssl). If a proxy terminates TLS, list it in meta.http_server.trusted_proxies");
}
