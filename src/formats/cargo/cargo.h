/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/cargo/cargo.h: what the files of this format share. */
#ifndef FORMATS_CARGO_H
#define FORMATS_CARGO_H

#include "pantera/format.h"
#include "pantera/packages/package.h"

/* --- crate.c: names, uploads and lines of the index. Pure --- */
enum { CRATE_NAME_LIMIT = 64 };
bool crate_name_valid(const char *name);
/* The name by which crates are compared: lower case, '-' for '_'. */
const char *crate_key(struct arena *a, const char *name);
enum err crate_inspect(struct upload *u, int fd, struct why *why);
enum err crate_amend(struct release *r, struct arena *a, struct why *why);
enum err crate_lines_parse(const struct document_source *s, const struct document_request *q,
                           struct releases *ret, struct why *why);
enum err crate_lines_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                            struct document_answer *answer, struct why *why);
/* The answer of a search about a package, from its list of releases. */
json_t *crate_describe(const struct releases *all);

/* --- manifest.c: the line of the index for an upload. `sent`: what the request says about the crate, or
 * NULL. A new reference --- */
json_t *crate_line(struct upload *u, const json_t *sent, const json_t *manifest);

/* --- import.c: adds the registries that the manifest leaves out to the line of an import, or sets
 * u->omitted. Pure --- */
void crate_registries_find(struct upload *u, int fd, json_t *line);

/* --- check.c: BAD_REQUEST: cargo could not read the line that crate_line has made. Pure --- */
enum err crate_line_check(const json_t *line, struct why *why);

extern const struct publish crate_publish; /* cargo.c */
/* Where the index has a crate: 1/a, 2/ab, 3/a/abc, ab/cd/abcd */
const char *crate_index_path(struct arena *a, const char *name);

#endif
