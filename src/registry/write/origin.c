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

enum err origin_read(const struct http_request *req, struct arena *a, json_t **ret, struct why *why)
{
    const char *from = http_header(req, "x-pantera-artifact-origin");
    const char *word = http_header(req, "x-pantera-overwrite");
    const char *date = http_header(req, "x-pantera-artifact-created");
    bool overwrite = word && strcasecmp(word, "true") == 0;

    *ret = NULL;
    if (!from || !*from)
        return OK;
    if (strlen(from) > ORIGIN_MAX || !utf8_valid(from, strlen(from)))
        return fail(why, ERR_BAD_REQUEST, "X-Pantera-Artifact-Origin must be valid UTF-8 of at most %d bytes",
                    ORIGIN_MAX);
    if (word && !overwrite && strcasecmp(word, "false") != 0)
        return fail(why, ERR_BAD_REQUEST, "X-Pantera-Overwrite must be true or false");
    if (date && (date[strspn(date, "0123456789")] || strlen(date) > DATE_DIGITS_MAX))
        return fail(why, ERR_BAD_REQUEST,
                    "X-Pantera-Artifact-Created must be a number of milliseconds since 1970");
    int64_t ms = date ? strtoll(date, NULL, 10) : 0;
    *ret = json_in(a, json_pack("{s:s, s:b}", "from", from, "overwrite", overwrite));
    if (ms > 0)
        json_object_set_new(*ret, "ms", json_integer(ms));
    return OK;
}
