/* SPDX-License-Identifier: Apache-2.0 */
/* The command line's blocking requests, and their retries. */
#include "src/cli/exchange.h"

#include <unistd.h>

enum { BACKOFF_FIRST_MS = 200, BACKOFF_DOUBLINGS = 5, BACKOFF_LAST_MS = 10000 };

unsigned exchange_backoff_ms(unsigned retry)
{
    return retry <= BACKOFF_DOUBLINGS ? (unsigned)BACKOFF_FIRST_MS << retry : BACKOFF_LAST_MS;
}

static bool on_data(struct client_request *request, const void *data, size_t size)
{
    struct exchange *exchange = container_of(request, struct exchange, request);

    if (exchange->to && request->status == 200)
        (void)fwrite(data, 1, size, exchange->to);
    else
        buf_add(&exchange->body, data, size);
    return true;
}

static void on_done(struct client_request *request)
{
    struct exchange *exchange = container_of(request, struct exchange, request);

    exchange->retry_after_ms = (unsigned)client_pause_ms(request, CLI_PAUSE_MOST_MS);
    exchange->err = request->err;
    exchange->why = request->why;
    exchange->read_headers(exchange);
    exchange->done = true;
}

static bool failed_temporarily(const struct client_request *request)
{
    return request->err != OK || request->status == 429 || (request->status >= 502 && request->status <= 504);
}

/* False: the file cannot be emptied, so a retry would append to a partial download. */
static bool response_discard(struct exchange *exchange)
{
    if (exchange->to && (fseek(exchange->to, 0, SEEK_SET) != 0 || ftruncate(fileno(exchange->to), 0) != 0))
        return false;
    buf_clear(&exchange->body);
    return true;
}

static void attempt_start(struct cli *cli, struct exchange *exchange)
{
    exchange->request = exchange->unsent;
    exchange->done = false;
    exchange->err = client_submit(cli->client, &exchange->request, &exchange->why);
    exchange->is_due = exchange->err == OK;
}

/* Waits for the attempt's end. Returns the pause before the next attempt, or 0 if this one was the last. */
static unsigned attempt_await(struct cli *cli, struct exchange *exchange, unsigned retry)
{
    unsigned backoff_ms = exchange_backoff_ms(retry);

    loop_run_until(&cli->loop, &exchange->done);
    exchange->is_due =
        retry < exchange->retries && failed_temporarily(&exchange->request) && response_discard(exchange);
    if (!exchange->is_due)
        return 0;
    return exchange->retry_after_ms > backoff_ms ? exchange->retry_after_ms : backoff_ms;
}

void exchanges_run(struct cli *cli, struct exchange *const *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        list[i]->unsent = list[i]->request;
        list[i]->unsent.on_data = on_data;
        list[i]->unsent.on_done = on_done;
        list[i]->is_due = true;
    }
    for (unsigned retry = 0;; retry++) {
        unsigned longest_pause_ms = 0;
        for (size_t i = 0; i < count; i++)
            if (list[i]->is_due)
                attempt_start(cli, list[i]);
        for (size_t i = 0; i < count; i++) {
            unsigned pause_ms = list[i]->is_due ? attempt_await(cli, list[i], retry) : 0;
            if (pause_ms > longest_pause_ms)
                longest_pause_ms = pause_ms;
        }
        if (longest_pause_ms == 0)
            return;
        cli_pause(cli, longest_pause_ms);
    }
}

enum err exchange_run(struct cli *cli, struct exchange *exchange, struct why *why)
{
    exchanges_run(cli, &exchange, 1);
    *why = exchange->why;
    return exchange->err;
}
