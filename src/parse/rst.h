/* SPDX-License-Identifier: Apache-2.0 */
/* The two halves of the reader of reStructuredText: rst.c reads blocks, and rst_inline.c the text in them. */
#ifndef PARSE_RST_H
#define PARSE_RST_H

#include <jansson.h>
#include <stdbool.h>

#include "pantera/base/arena.h"

struct rst_document {
    struct arena arena;
    json_t *targets;       /* {rst_name: address}; an address that ends in '_' names another target */
    json_t *anonymous;     /* the addresses of anonymous targets, in their order */
    json_t *substitutions; /* {rst_name: {"replace": text} or {"image": address, "alt"?, "target"?}} */
    size_t anonymous_used, element_count, text_bytes;
    bool over_limit;
};

/* Appends an element to the array `parent`, and returns the element's children. */
json_t *rst_element(struct rst_document *d, json_t *parent, const char *tag);
void rst_text(struct rst_document *d, json_t *parent, const char *text, size_t length);
/* Appends a text with its emphasis, code, links and substitutions. */
void rst_inline(struct rst_document *d, json_t *parent, const char *text);
void rst_image(struct rst_document *d, json_t *parent, const json_t *image);
/* Names of targets ignore case and the kind of white space. */
const char *rst_name(struct rst_document *d, const char *text, size_t length);
/* The anchor of a title or a target, as the console spells it. */
const char *rst_anchor(struct rst_document *d, const char *name);

#endif
