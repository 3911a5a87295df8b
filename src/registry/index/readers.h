/* SPDX-License-Identifier: Apache-2.0 */
/* Calls the functions of formats that read indexes: each in the sandbox, and within a budget. They block, so
 * call them on a pool thread. Bad bytes of an upstream give ERR_UPSTREAM. */
#ifndef REGISTRY_READERS_H
#define REGISTRY_READERS_H

#include "pantera/base/work.h"
#include "pantera/registry/response.h"
#include "src/registry/index/source.h"

/* document_kind.compose. Afterwards the whole result is either in q->spool or in `ret`. `key` identifies the
 * sources. */
enum err reader_compose(const struct document_request *q, const struct document_source *sources,
                        unsigned count, const unsigned char key[32], struct buf *ret,
                        struct document_answer *answer, struct why *why);
/* document_kind.parts, .undated and .targets. Texts belong to the source's arena. */
enum err reader_parts(struct source *s, struct document *ret, unsigned room, unsigned *ret_count,
                      struct why *why);
enum err reader_undated(struct source *s, struct document_date *ret, unsigned room, unsigned *ret_count,
                        struct why *why);
enum err reader_targets(struct source *s, struct target *ret, unsigned room, unsigned *ret_count,
                        struct why *why);
/* file_want.locate, which adds to `facts`. */
enum err reader_locate(const struct source *s, const struct file_want *want, struct arena *a,
                       struct file_facts *facts, struct why *why);
/* meta_format.validate. UNAVAILABLE can also mean that there is no helper. */
enum err reader_validate(const struct meta_format *format, const struct response *r, struct arena *a,
                         struct why *why);

/* False: the format gets the whole text in memory, also if the source has waited in a file. */
bool source_is_streamed(const struct document_source *s);
struct work_input sources_input(const struct document_source *sources, unsigned count);

#endif
