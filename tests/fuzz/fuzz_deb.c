/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: the texts that publishers send to a repository for apt: a .dsc and a translation. The entry of
 * an accepted source package is exactly one stanza, so that it cannot add others to the index. */
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "src/formats/deb/deb.h"
#include "src/packages/publish/publication.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void inspect(const char *name, const uint8_t *data, size_t size)
{
    static const struct digest_values digests;
    struct publication p = { .upload = {
                                 .repo = "r", .path = name, .file_name = name, .digests = &digests } };
    const struct publish *kind = deb_upload_kind(name);
    int fd = memfd_create("upload", 0);
    struct why why;

    check(fd >= 0 && pwrite(fd, data, size, 0) == (ssize_t)size);
    arena_init(&p.upload.arena);
    if (!kind->inspect(&p.upload, fd, &why) && kind == &deb_source) {
        const char *end = strstr(p.upload.release.entry, "\n\n");
        check(end && !end[2]);
    }
    arena_release(&p.upload.arena);
    close(fd);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    inspect("demo.dsc", data, size);
    inspect("Translation-de", data, size);
    return 0;
}
