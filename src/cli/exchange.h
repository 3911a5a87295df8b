/* SPDX-License-Identifier: Apache-2.0 */
/* Sends HTTP requests and waits for their responses, with retries after temporary failures. Every blocking
 * request of the command line goes through these functions, which print nothing. */
#ifndef SRC_CLI_EXCHANGE_H
#define SRC_CLI_EXCHANGE_H

#include "pantera/base/buf.h"
#include "src/cli/cli.h"

struct exchange {
    struct client_request request; /* exchange_run sets on_data and on_done */
    unsigned retries;              /* after no response, 429, 502, 503 or 504 */
    FILE *to;        /* receives the body of a 200, or NULL; a retry empties it; the caller checks ferror */
    struct buf body; /* receives any other body; the caller initializes it, checks buf_err and frees it */
    void (*read_headers)(struct exchange *exchange); /* called at the end of each attempt */
    /* out */
    enum err err; /* OK: the last attempt got a response, whose status is in `request` */
    struct why why;
    /* private */
    struct client_request unsent;
    unsigned retry_after_ms;
    bool is_due; /* for its first or a further attempt */
    volatile bool done;
};

/* Sends all requests at the same time, and waits for all of them. */
void exchanges_run(struct cli *cli, struct exchange *const *list, size_t count);
/* The same for one request. Returns its `err`. */
enum err exchange_run(struct cli *cli, struct exchange *exchange, struct why *why);
/* The pause before a retry, of which the first has the number 0. */
unsigned exchange_backoff_ms(unsigned retry);

#endif
