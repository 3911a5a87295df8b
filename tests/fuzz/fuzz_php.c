/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: metadata of an upstream for Composer. What is read can be written, and read again. */
#include <stdint.h>

#include "src/formats/php/php.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct document_source source = {
        .data = (const char *)data, .size = size, .repo = "r", .proxied = true
    };
    struct document_answer answer = { 0 };
    struct releases all, again;
    struct arena a;
    struct buf text;
    struct why why;

    arena_init(&a);
    buf_init(&text, 64 << 20);
    releases_init(&all, &a);
    releases_init(&again, &a);
    struct document_request q = { .package = "a/b", .base = "https://h.example", .arena = &a };
    if (!php_parse(&source, &q, &all, &why)) {
        unsigned stable = 0;
        for (unsigned i = 0; i < all.count; i++)
            stable += !php_version_is_dev(release_key(&all.list[i]));
        check(!php_render(&q, &all, &text, &answer, &why));
        source.data = text.data;
        source.size = text.length;
        check(!php_parse(&source, &q, &again, &why));
        /* A version that Composer could not load is left out, and a header of the answer says so. */
        bool left_out = answer.headers[sizeof answer.headers / sizeof *answer.headers - 1][0];
        check(left_out ? again.count < stable : again.count == stable);
    }
    buf_free(&text);
    arena_release(&a);
    return 0;
}
