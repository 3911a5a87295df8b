/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from an import's request where the file comes from and when it was changed there
 * (pantera/registry/origin.h). */
#include "pantera/registry/origin.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"

enum { ORIGIN_MAX = 255, DATE_DIGITS_MAX = 16 };

static bool is_true(const char *header)
{
    return header && strcasecmp(header, "true") == 0;
}

static bool is_true_or_false(const char *header)
{
    return !header || is_true(header) || strcasecmp(header, "false") == 0;
}

enum err origin_read(const struct http_request *req, struct arena *a, json_t **ret, struct why *why)
{
    const char *from = http_header(req, "x-pantera-artifact-origin");
    const char *overwrite = http_header(req, "x-pantera-overwrite");
    const char *include_purged = http_header(req, "x-pantera-include-purged");
    const char *date = http_header(req, "x-pantera-artifact-created");

    *ret = NULL;
    if (!from || !*from)
        return OK;
    if (strlen(from) > ORIGIN_MAX || !utf8_valid(from, strlen(from)))
        return fail(why, ERR_BAD_REQUEST, "X-Pantera-Artifact-Origin must be valid UTF-8 of at most %d bytes",
                    ORIGIN_MAX);
    if (!is_true_or_false(overwrite))
        return fail(why, ERR_BAD_REQUEST, "X-Pantera-Overwrite must be true or false");
    if (!is_true_or_false(include_purged))
        return fail(why, ERR_BAD_REQUEST, "X-Pantera-Include-Purged must be true or false");
    if (date && (date[strspn(date, "0123456789")] || strlen(date) > DATE_DIGITS_MAX))
        return fail(why, ERR_BAD_REQUEST,
                    "X-Pantera-Artifact-Created must be a number of milliseconds since 1970");
    int64_t ms = date ? strtoll(date, NULL, 10) : 0;
    *ret = json_in(a, json_pack("{s:s, s:b}", "from", from, "overwrite", is_true(overwrite)));
    if (is_true(include_purged))
        json_object_set_new(*ret, "include_purged", json_true());
    if (ms > 0)
        json_object_set_new(*ret, "ms", json_integer(ms));
    return OK;
}
