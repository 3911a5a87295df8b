/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: the indexes of an upstream for RubyGems. A list can be shortened only once. */
#include <stdint.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/packages/suite.h"
#include "src/formats/gem/gem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct buf once, twice;
    struct releases all;
    struct arena a;
    struct why why;

    arena_init(&a);
    buf_init(&once, MIB(64));
    buf_init(&twice, MIB(64));
    releases_init(&all, &a);
    const char *text = arena_strndup(&a, (const char *)data, size);
    struct document_source source = { .data = text, .size = strlen(text), .repo = "r", .proxied = true };
    struct document_request q = { .package = "demo", .base = "https://h.example", .arena = &a };
    (void)gem_info_parse(&source, &q, &all, &why);
    json_decref(gem_unmarshal((const char *)data, size));
    gem_suite.shorten(text, strlen(text), &once);
    if (once.length) {
        gem_suite.shorten(once.data, once.length, &twice);
        check(twice.length == once.length && memcmp(once.data, twice.data, once.length) == 0);
    }
    buf_free(&once);
    buf_free(&twice);
    arena_release(&a);
    return 0;
}
