/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera status`. The command line's arena owns every text and JSON value. */
#ifndef SRC_CLI_STATUS_H
#define SRC_CLI_STATUS_H

#include "pantera/base/json.h"
#include "src/cli/cli.h"

/* From best to worst. */
enum status_state { STATUS_OK, STATUS_UNKNOWN, STATUS_WARNING, STATUS_FAILING, STATUS_STATES };

struct status_run {
    struct cli *cli;
    json_t *responses;   /* by path: the body, or the HTTP status of a failure */
    bool is_unavailable; /* a request got no response, so no more are sent */
    /* The current check: */
    enum status_state state;
    json_t *details; /* texts, of which the first explains the state */
    bool is_incomplete;
};

struct status_check {
    const char *name;
    void (*evaluate)(struct status_run *run);
    const char *all_clear; /* shown if `evaluate` notes nothing */
};
extern const struct status_check status_checks[]; /* ends with a NULL name */

void status_note(struct status_run *run, enum status_state state, const char *fmt, ...) PRINTF_LIKE(3, 4);
/* Returns the response, as a JSON string if it is plain text. NULL: the failure was noted. */
const json_t *status_get(struct status_run *run, const char *path);
/* Returns a metric's samples as {value of `label`: number}. NULL: the failure was noted. */
json_t *status_metric(struct status_run *run, const char *name, const char *label);

/* Checks that have a file of their own. */
void blocks_evaluate(struct status_run *run);
void encryption_evaluate(struct status_run *run);
void tokens_evaluate(struct status_run *run);

#endif
