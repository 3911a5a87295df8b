/* SPDX-License-Identifier: Apache-2.0 */
/* What remote_manifest.c and remote_tag.c read from the members of a repository. */
#ifndef FORMATS_DOCKER_REMOTE_DOCUMENTS_H
#define FORMATS_DOCKER_REMOTE_DOCUMENTS_H

#include "src/formats/docker/docker.h"

enum { PARTS_MOST = 500 };

extern const struct document_kind remote_manifest_kind; /* the manifest itself */
extern const struct document_kind remote_facts_kind;    /* a JSON array about each member's manifest */
extern const struct document_kind remote_config_kind;   /* a configuration's date in ms, as text */
extern const struct document_kind remote_layer_kind;    /* "archive" or "other" */

/* `more` is the digest that a manifest must have, the known dates for facts, or "". */
struct document remote_document(struct oci_call *c, const struct document_kind *kind, const char *reference,
                                const char *more);
/* Looks up `digest` in the known dates, "sha256:…=1700000000000;…". -1: not read yet. */
int64_t remote_date_of(const char *dates, const char *digest);

#endif
