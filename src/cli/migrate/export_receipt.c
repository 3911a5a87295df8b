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

static struct question reading_of(const struct import *im, struct arena *a, const struct receipt *receipt)
{
    const char *url = arena_printf(a, "%s/api/v1/repositories/%s/artifact?path=%s", im->cli->url, im->repo,
                                   receipt_path(a, receipt->name));

    return (struct question){ .url = url, .ours = true };
}

static const char *round_read(struct import *im, struct arena *a, struct receipt *list, size_t count)
{
    struct question questions[QUESTIONS_AT_ONCE];
    struct answer answers[QUESTIONS_AT_ONCE];
    const char *error = NULL;
    struct arena scratch;

    arena_init(&scratch);
    for (size_t i = 0; i < count; i++)
        questions[i] = reading_of(im, &scratch, &list[i]);
    ask_together(im->cli, &scratch, questions, count, answers);
    for (size_t i = 0; i < count; i++) {
        const json_t *label = answer_json(&scratch, &answers[i]);
        list[i].sha256 =
            arena_strdup_or_null(a, json_string_at(json_object_get(label, "checksums"), "sha256"));
        list[i].exported_ms = strtoll(json_get_text(json_object_get(label, "imported"), "version"), NULL, 10);
        if (!label && answers[i].status != 404 && !error)
            error = arena_strdup(a, answer_error(&scratch, &answers[i]));
    }
    arena_release(&scratch);
    return error;
}

const char *receipts_read(struct import *im, struct arena *a, struct receipt *list, size_t count)
{
    const char *error = NULL;

    for (size_t first = 0; first < count && !error; first += QUESTIONS_AT_ONCE)
        error = round_read(im, a, list + first, round_size(count - first));
    return error;
}

static struct question writing_of(const struct import *im, struct arena *a, const struct receipt *receipt)
{
    char key[37];

    random_uuid(key);
    const char *const headers[] = {
        arena_printf(a, "X-Pantera-Repo-Type: %s", IMPORT_RECEIPT_TYPE),
        "X-Pantera-Metadata-Only: true",
        arena_printf(a, "X-Pantera-Idempotency-Key: %s", key),
        arena_printf(a, "X-Pantera-Checksum-Sha256: %s", receipt->sha256),
        arena_printf(a, "X-Pantera-Artifact-Version: %lld", (long long)receipt->exported_ms),
        NULL,
    };
    return (struct question){
        .method = "PUT",
        .url = arena_printf(a, "%s/.import/%s/%s", im->repo_url, im->repo, receipt_path(a, receipt->name)),
        .ours = true,
        .more_headers = arena_memdup(a, headers, sizeof headers),
        .body = "",
    };
}

static const char *round_write(struct import *im, struct arena *a, const struct receipt *list, size_t count)
{
    struct question questions[QUESTIONS_AT_ONCE];
    struct answer answers[QUESTIONS_AT_ONCE];
    const char *error = NULL;
    struct arena scratch;

    arena_init(&scratch);
    for (size_t i = 0; i < count; i++)
        questions[i] = writing_of(im, &scratch, &list[i]);
    ask_together(im->cli, &scratch, questions, count, answers);
    for (size_t i = 0; i < count && !error; i++)
        if (answers[i].status != 200 && answers[i].status != 201)
            error = arena_strdup(a, answer_error(&scratch, &answers[i]));
    arena_release(&scratch);
    return error;
}

const char *receipts_write(struct import *im, struct arena *a, const struct receipt *list, size_t count)
{
    const char *error = NULL;

    for (size_t first = 0; first < count && !error; first += QUESTIONS_AT_ONCE)
        error = round_write(im, a, list + first, round_size(count - first));
    return error;
}
