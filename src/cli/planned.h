/* SPDX-License-Identifier: Apache-2.0 */
/* For commands that compare planned objects with those of the server: `migrate` and `config`. */
#ifndef SRC_CLI_PLANNED_H
#define SRC_CLI_PLANNED_H

#include <jansson.h>

#include "pantera/base/strbuf.h"

bool texts_have(const json_t *texts, const char *text);
/* True if the server would store `planned` as `found`: "1GB" as a number, a secret behind a mask, and so
 * on. */
bool cli_value_means(struct arena *a, json_t *planned, const json_t *found);
/* Adds an object to the header Pantera-Assume of a dry run. `type` is that of a repository, or NULL. */
void cli_assume(struct strbuf *header, const char *kind, const char *name, const char *type);

#endif
