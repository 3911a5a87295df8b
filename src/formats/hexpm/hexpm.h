/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/hexpm/hexpm.h: what the files of this format share. All pure. */
#ifndef FORMATS_HEXPM_H
#define FORMATS_HEXPM_H

#include "pantera/format.h"
#include "pantera/packages/package.h"

/* --- package.c: uploads --- */
bool hexpm_name_valid(const char *name);
bool hexpm_requirement_valid(const char *requirement);
enum err hexpm_inspect(struct upload *u, int fd, struct why *why);

/* --- registry.c: what clients read about one package --- */
extern const struct document_kind hexpm_registry; /* signed; `variant`: the repository's name for clients */
extern const struct document_kind hexpm_info;     /* for people; `variant` HEXPM_TERMS or NULL: JSON */
#define HEXPM_TERMS "terms"
/* NULL: it has no release. */
json_t *hexpm_describe(const char *package, const struct releases *all);

/* --- terms.c: Erlang's values. Tuples and lists are arrays --- */
/* Reads texts as file:consult/1 does: each term ends with a dot. A new reference, or NULL. */
json_t *terms_read(const char *text);
/* The second value of the pair that begins with `key`, or NULL. */
const json_t *terms_get(const json_t *pairs, const char *key);
/* The External Term Format ("Erlang External Term Format" in the documentation of erts). */
enum err terms_encode(struct buf *ret, const json_t *value);
/* Reads a map of texts, as clients send it. A new reference to an object, or NULL. */
json_t *terms_decode(const char *data, size_t size);

/* --- protobuf.c ("Encoding" in the documentation of Protocol Buffers) --- */
struct protobuf_field {
    uint64_t number; /* of the field; 0: the message has ended, or it is damaged and the cursor is `bad` */
    uint64_t value;
    const char *data; /* of texts, bytes and messages; otherwise NULL */
    size_t size;
    const char *start; /* the whole field, up to the cursor */
};
struct protobuf_field protobuf_next(struct cursor *c);
uint64_t protobuf_number(struct cursor *c); /* a value of a packed list */
void protobuf_add_number(struct buf *b, unsigned field, uint64_t value);
void protobuf_add(struct buf *b, unsigned field, const void *data, size_t size);
void protobuf_add_text(struct buf *b, unsigned field, const char *text);

extern const struct publish hexpm_upload;      /* hexpm.c */
extern const struct publish hexpm_docs_upload; /* hexpm.c; its path is PACKAGE/VERSION */

#endif
