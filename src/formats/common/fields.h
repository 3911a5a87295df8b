/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the fields of a JSON index that are passed on (pantera/packages/unknown.h). Pure. */
#ifndef FORMATS_COMMON_FIELDS_H
#define FORMATS_COMMON_FIELDS_H

#include "pantera/packages/unknown.h"

/* For document_kind.read_fields. */
void json_fields_read(struct unknown_fields *u, const struct document_source *s, const char *const *known);

#endif
