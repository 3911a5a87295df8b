/* SPDX-License-Identifier: Apache-2.0 */
/* tests/fuzz/harness/harness.h: runs one input through the handlers of the package formats. The three
 * targets over formats.def and test_fuzz_inputs.c share it. tests/fuzz/README.md describes the inputs. */
#ifndef FUZZ_HARNESS_H
#define FUZZ_HARNESS_H

#include <stddef.h>
#include <stdint.h>

struct harness_outcome {
    const char *format;                  /* of the first request; NULL: the input has no request */
    unsigned inspected, composed, shown; /* uploads, documents and pages that the format accepted */
    unsigned removed;                    /* releases that were deleted again */
    char refusal[400];                   /* the first request that got no 2xx, and why; or "" */
};

/* Aborts if a request gets status 500 or not exactly one answer, or if the input needs too much memory or
 * processor time. */
struct harness_outcome harness_run(const uint8_t *data, size_t size);

/* The size of the requests at the beginning of an input, with the empty line after them; 0 without it. */
size_t harness_head_size(const uint8_t *data, size_t size);

#endif
