/* SPDX-License-Identifier: Apache-2.0 */
/* The values of the placeholders in setup.toml and format_clients.pull. */
#ifndef FORMATS_VALUES_H
#define FORMATS_VALUES_H

#include "pantera/format.h"

/* The values that follow from a repository's name and address, as an object of the arena. A placeholder
 * that has no value there is null. */
json_t *values_of_place(struct arena *a, const struct pull_place *place, const char *repo);
/* The repository's name with only letters, digits and `signs`. */
const char *values_name(struct arena *a, const char *repo, const char *signs, bool letter_first);
void values_set(json_t *values, const char *name, const char *text); /* `text` may be NULL */
/* {if_NAME} is empty if the condition holds, and otherwise has no value. */
void values_set_condition(struct arena *a, json_t *values, const char *name, bool holds);
/* Replaces the placeholders in one pass, so that no value is searched for others. Other braces stay.
 * NULL: a placeholder has no value. */
const char *values_fill(struct arena *a, const json_t *values, const char *text, size_t length);

#endif
