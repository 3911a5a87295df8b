/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes receipts. The label's version is the time of the export, because the API rounds dates. */
#include "src/cli/migrate/export_receipt.h"

#include <stdlib.h>

#include "pantera/base/export_names.h"
#include "pantera/base/ids.h"
#include "pantera/base/text.h"
#include "src/cli/migrate/export.h"

static const char *receipt_path(struct arena *a, const char *name)
{
    return arena_printf(a, IMPORT_RECEIPT_FOLDER "%s", text_sha256(a, name));
}

const char *receipt_read(struct import *im, struct arena *a, const char *name, struct receipt *ret)
{
    const char *url = arena_printf(a, "/repositories/%s/artifact?path=%s", im->repo, receipt_path(a, name));
    struct answer r = api_ask(im->cli, a, "GET", url, NULL);
    const json_t *label = answer_json(a, &r);

    ret->sha256 = json_string_at(json_object_get(label, "checksums"), "sha256");
    ret->exported_ms = strtoll(json_get_text(json_object_get(label, "imported"), "version"), NULL, 10);
    return label || r.status == 404 ? NULL : answer_error(a, &r);
}

const char *receipt_write(struct import *im, struct arena *a, const char *name, struct receipt receipt)
{
    char key[37];

    random_uuid(key);
    const char *const headers[] = {
        arena_printf(a, "X-Pantera-Repo-Type: %s", IMPORT_RECEIPT_TYPE),
        "X-Pantera-Metadata-Only: true",
        arena_printf(a, "X-Pantera-Idempotency-Key: %s", key),
        arena_printf(a, "X-Pantera-Checksum-Sha256: %s", receipt.sha256),
        arena_printf(a, "X-Pantera-Artifact-Version: %lld", (long long)receipt.exported_ms),
        NULL,
    };
    const char *url = arena_printf(a, "%s/.import/%s/%s", im->repo_url, im->repo, receipt_path(a, name));
    struct answer r = ask(
        im->cli, a,
        (struct question){ .method = "PUT", .url = url, .ours = true, .more_headers = headers, .body = "" });
    if (r.status == 200 || r.status == 201)
        return NULL;
    return answer_error(a, &r);
}
