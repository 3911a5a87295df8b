/* SPDX-License-Identifier: Apache-2.0 */
/* tests/fuzz/harness/node.h: the node that the formats see in the harness. It has one thread, keeps its files
 * in memory, and calls each callback at once.
 *
 * The linker sends the calls of the product to each function that STAND_IN names (harness.cmake). */
#ifndef FUZZ_NODE_H
#define FUZZ_NODE_H

#include "pantera/format.h"
#include "pantera/packages/package.h"
#include "tests/fuzz/harness/harness.h"
#include "tests/fuzz/harness/pack.h"

/* Begins the definition of a stand-in. The compiler checks that it has the type of the original. */
#define STAND_IN(result, name, ...)                                                                          \
    __typeof__(name) stand_in_##name __asm__("__wrap_" #name);                                               \
    result stand_in_##name(__VA_ARGS__)

/* A package's document that an upload has written. */
struct hosted {
    struct repo repo;
    const char *package, *document;
    struct hosted *next;
};

extern struct node {
    struct arena arena;    /* lives as long as the input */
    struct packed *files;  /* of the input: the body of uploads, and upstream's documents */
    struct packed *stored; /* what uploads have written, the newest first */
    struct hosted *hosted;
    struct harness_outcome outcome;
    /* of the current request */
    struct repo repo;
    unsigned answers;
    int status;
    struct why why; /* the beginning of the answer's body */
} node;

/* The file "body" of the input, or an empty file if the input has no body. */
const struct packed *node_body(void);
/* What `repo` has at `path`; NULL: nothing. Upstream has the first file whose name is a part of `path`. */
const struct packed *node_find(const char *path, bool proxied);
void node_store(const char *path, const void *data, size_t size); /* no bytes: deletes the file */
/* A descriptor that reads these bytes. The caller closes it. */
int node_descriptor(const void *data, size_t size);
/* Stands for the keys of a repository. */
struct signer *node_signer(void);

/* Writes the indexes of a whole repository again, if the format has any, after `document` has changed. */
enum err node_suite_write(const struct upload *u, struct why *why);
/* hosted.c: reads and rewrites each document that uploads have written, and then deletes its releases one by
 * one. Aborts if a step fails, because all of that was accepted. */
void hosted_remove_all(void);

#endif
