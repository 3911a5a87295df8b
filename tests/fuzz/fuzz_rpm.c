/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: packages of strangers. Whatever their headers contain, the indexes stay valid XML; otherwise
 * one package would make the repository unreadable. */
#include <string.h>

#include "pantera/base/limits.h"
#include "pantera/parse/xml.h"
#include "src/formats/rpm/rpm.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct rpm_package p = {
        .name = "n", .version = "1", .release = "1", .architecture = "a", .path = "p", .sha256 = "0"
    };
    const struct xml_reader reader = { .text_limit = MIB(1) };
    struct buf texts[RPM_INDEXES];
    struct why why = { "" };
    struct arena a;
    size_t need;

    enum err e = rpm_headers_read(data, size, &p.headers, &need, &why);
    check(e != ERR_AGAIN || need > size);
    if (e)
        return 0;
    arena_init(&a);
    for (unsigned i = 0; i < RPM_INDEXES; i++)
        buf_init(&texts[i], MIB(1));
    e = rpm_describe(&a, &p, texts, &why);
    for (unsigned i = 0; i < RPM_INDEXES; i++) {
        check(e || !xml_read(texts[i].data, texts[i].length, &reader, &why));
        buf_free(&texts[i]);
    }
    arena_release(&a);
    return 0;
}
