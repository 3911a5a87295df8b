/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: the root documents and indexes of an upstream for apk, apt and dnf. Reading always advances,
 * and never leaves the text. */
#include <stdlib.h>
#include <string.h>

#include "src/formats/apk/apk.h"
#include "src/formats/deb/deb.h"
#include "src/formats/rpm/rpm.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_with(const struct suite_joint *joint, const char *root, const char *index, const char *text)
{
    struct document_source source = { .data = text, .size = strlen(text), .repo = "r", .proxied = true };
    static struct suite_parts parts;
    struct why why;
    struct suite_entry e;
    struct buf merged;
    struct arena a;

    arena_init(&a);
    check(joint->parts(&source, root, joint == &deb_joint ? " amd64 " : "", &a, &parts, &why) ||
          parts.count <= SUITE_PARTS);
    for (const char *at = text, *before = text; joint->next(&a, index, &at, &e); before = at) {
        check(at > before && at <= text + source.size);
        check(e.damage || (e.package && e.version && e.key && e.text));
    }
    buf_init(&merged, 1 << 20);
    if (joint->merge && !joint->merge(index, text, source.size, &merged, &why))
        (void)joint->merge(index, text, source.size, &merged, &why);
    buf_free(&merged);
    arena_release(&a);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = strndup((const char *)data, size);

    read_with(&apk_joint, "main/x86_64/APKINDEX.tar.gz", "main/x86_64", text);
    read_with(&deb_joint, "dists/x/InRelease", "main/binary-amd64", text);
    read_with(&rpm_joint, "repodata/repomd.xml", "primary", text);
    read_with(&rpm_joint, "repodata/repomd.xml", "group", text);
    free(text);
    return 0;
}
