/* SPDX-License-Identifier: Apache-2.0 */
/* The space that a repository uses, and how close it is to its quota. */
#ifndef API_OPERATE_SPACE_H
#define API_OPERATE_SPACE_H

#include <jansson.h>

#include "pantera/base/buf.h"
#include "pantera/meta.h"

/* Sets "size" and "deleted_size". If the repository has a quota, also "quota" and "nearly_full". */
void space_figures_add(struct meta_reader *r, int64_t repo_id, const char *type, json_t *item);
/* `names`: the scraper is allowed to see the names of repositories. */
void space_metrics(struct buf *b, struct meta_reader *r, bool names);

#endif
