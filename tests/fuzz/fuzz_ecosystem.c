/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzz target: package URLs of reporters, SBOMs, and OSV records of public feeds. */
#include <stdint.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/format.h"
#include "pantera/format/osv.h"
#include "pantera/parse/cvss.h"
#include "src/formats/common/inventory/readers.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct arena a;
    json_t *subject = NULL;

    arena_init(&a);
    if (format_purl_subject(&a, arena_strndup(&a, (const char *)data, size), &subject, NULL) == OK)
        check(json_string_length(json_object_get(subject, "package")) > 0);
    (void)osv_record_read(&a, "record.json", (const char *)data, size);
    check(cvss_score(arena_strndup(&a, (const char *)data, size)) <= 100);
    const char *text = arena_strndup(&a, (const char *)data, size);
    struct file_inventory inventory = { .arena = &a,
                                        .size = strlen(text),
                                        .items = json_in(&a, json_array()) };
    (void)sbom_read(&inventory, text, &(struct why){ "" });
    arena_release(&a);
    return 0;
}
