/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and writes receipts, many in each request. The server knows a receipt by the SHA-256 of its name. */
#include "src/cli/migrate/export_receipt.h"

#include "pantera/base/export_names.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "src/cli/migrate/export.h"

static size_t request_size(size_t remaining)
{
    return remaining < RECEIPTS_AT_ONCE ? remaining : RECEIPTS_AT_ONCE;
}

static const char *receipts_path(const struct import *im, struct arena *a)
{
    return arena_printf(a, "/repositories/%s/receipts", im->repo);
}

static const char *some_read(struct import *im, struct arena *a, struct receipt *list, size_t count)
{
    struct arena scratch;

    arena_init(&scratch);
    struct strbuf path = strbuf_in(&scratch);
    strbuf_printf(&path, "%s?keys=", receipts_path(im, &scratch));
    for (size_t i = 0; i < count; i++)
        strbuf_printf(&path, "%s%s", i ? "," : "", text_sha256(&scratch, list[i].name));
    struct answer got = api_ask(im->cli, &scratch, NULL, path.text, NULL);
    const json_t *found = json_object_get(answer_json(&scratch, &got), "receipts");
    for (size_t i = 0; i < count; i++) {
        const json_t *receipt = json_object_get(found, text_sha256(&scratch, list[i].name));
        list[i].sha256 = arena_strdup_or_null(a, json_string_at(receipt, "sha256"));
        list[i].exported_ms = json_integer_value(json_object_get(receipt, "exported_ms"));
    }
    const char *error = found ? NULL : arena_strdup(a, answer_error(&scratch, &got));
    arena_release(&scratch);
    return error;
}

const char *receipts_read(struct import *im, struct arena *a, struct receipt *list, size_t count)
{
    const char *error = NULL;

    for (size_t first = 0; first < count && !error; first += RECEIPTS_AT_ONCE)
        error = some_read(im, a, list + first, request_size(count - first));
    return error;
}

static const char *some_write(struct import *im, struct arena *a, const struct receipt *list, size_t count)
{
    json_t *receipts = json_object();
    struct arena scratch;

    arena_init(&scratch);
    for (size_t i = 0; i < count; i++)
        json_object_set_new(receipts, text_sha256(&scratch, list[i].name),
                            json_pack("{s:s, s:I}", "sha256", list[i].sha256, "exported_ms",
                                      (json_int_t)list[i].exported_ms));
    struct answer got = api_ask(im->cli, &scratch, "PATCH", receipts_path(im, &scratch),
                                json_pack("{s:o}", "receipts", receipts));
    const char *error = got.status == 204 ? NULL : arena_strdup(a, answer_error(&scratch, &got));
    arena_release(&scratch);
    return error;
}

const char *receipts_write(struct import *im, struct arena *a, const struct receipt *list, size_t count)
{
    const char *error = NULL;

    for (size_t first = 0; first < count && !error; first += RECEIPTS_AT_ONCE)
        error = some_write(im, a, list + first, request_size(count - first));
    return error;
}
