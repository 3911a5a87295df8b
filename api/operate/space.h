/* SPDX-License-Identifier: Apache-2.0 */
/* The space that a repository uses, and how close it is to its quota. */
#ifndef API_OPERATE_SPACE_H
#define API_OPERATE_SPACE_H

#include <jansson.h>

#include "pantera/meta.h"

struct scrape;

/* Sets "size" and "deleted_size". If the repository has a quota, also "quota" and "nearly_full". */
void space_figures_add(struct meta_reader *r, int64_t repo_id, const char *type, json_t *item);
void space_metrics(struct scrape *s, struct meta_reader *r);

#endif
