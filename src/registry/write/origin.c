/* SPDX-License-Identifier: Apache-2.0 */
/* Reads from an import's request where the file comes from and when it was changed there
 * (pantera/registry/origin.h). */
#include "pantera/registry/origin.h"

#include <string.h>
#include <strings.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"

enum { ORIGIN_MAX = 255 };

enum err origin_read(const struct http_request *req, struct arena *a, json_t **ret, struct why *why)
{
    const char *from = http_header(req, "x-pantera-artifact-origin");
    const char *word = http_header(req, "x-pantera-overwrite");
    bool overwrite = word && strcasecmp(word, "true") == 0;

    *ret = NULL;
    if (!from || !*from)
        return OK;
    if (strlen(from) > ORIGIN_MAX || !utf8_valid(from, strlen(from)))
        return fail(why, ERR_BAD_REQUEST, "X-Pantera-Artifact-Origin must be valid UTF-8 of at most %d bytes",
                    ORIGIN_MAX);
    if (word && !overwrite && strcasecmp(word, "false") != 0)
        return fail(why, ERR_BAD_REQUEST, "X-Pantera-Overwrite must be true or false");
    *ret = json_in(a, json_pack("{s:s, s:b}", "from", from, "overwrite", overwrite));
    return OK;
}
