/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: what strangers send in a Hex package, in a request to retire it, and in upstream's list. */
#include "pantera/packages/gzip.h"
#include "src/formats/hexpm/hexpm.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void terms(const char *data, size_t size)
{
    struct arena a;

    arena_init(&a);
    json_decref(terms_read(arena_strndup(&a, data, size)));
    json_decref(terms_decode(data, size));
    arena_release(&a);
}

/* Packs the bytes itself, because a changed gzip file is only refused. */
static void list(const char *data, size_t size)
{
    struct buf packed;

    buf_init(&packed, 2 * size + 1000);
    check(gzip_pack(data, size, &packed) == OK);
    struct document_source source = { .repo = "upstream", .data = packed.data, .size = packed.length };
    struct document_request q = { .package = "demo" };
    struct releases all;
    struct arena a;
    struct why why;

    arena_init(&a);
    releases_init(&all, &a);
    (void)hexpm_registry.parse(&source, &q, &all, &why);
    for (unsigned i = 0; i < all.count; i++)
        check(all.list[i].entry && all.list[i].file_count == 1);
    arena_release(&a);
    buf_free(&packed);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    terms((const char *)data, size);
    list((const char *)data, size);
    return 0;
}
