/* SPDX-License-Identifier: Apache-2.0 */
/* The checks from which formats build `rules.validate`. pantera/registry/response.h explains the results. */
#ifndef FORMATS_VALIDATE_H
#define FORMATS_VALIDATE_H

#include "pantera/registry/response.h"

/* Text that is not an error message. */
enum err validate_text(const struct response *r, struct why *why);
/* One or more JSON objects or arrays that are not an error message. */
enum err validate_json(const struct response *r, struct why *why);
enum err validate_xml(const struct response *r, const char *root, struct why *why);
/* A complete zip or compressed stream. */
enum err validate_archive(const struct response *r, struct why *why);
/* A file with any content, except what its name rules out: a web page, or an error instead of an archive. */
enum err validate_file(const struct response *r, struct why *why);
/* A file that would replace the proxy's copy. With another content type than the copy, it must not be empty,
 * a web page or an error message. */
enum err validate_replacement(const struct response *r, struct why *why);
/* Any response of a format. An index is read by its kind's `parse`, if that needs no parts. Other indexes are
 * JSON for the first function, and text or binary data for the second. */
enum err validate_json_format(const struct response *r, struct why *why);
enum err validate_mixed_format(const struct response *r, struct why *why);

/* Returns UPSTREAM. The message is `reason`, unless the response is empty or a web page. */
enum err response_reject(const struct response *r, const char *reason, struct why *why);
/* The first character after a byte order mark, blanks and XML's prolog; or 0. */
char response_first(const struct response *r);
bool response_is_text(const struct response *r);
bool response_has_markup(const struct response *r); /* as in "Denied<br>" or {"error": "denied"} */
bool is_archive_name(const char *path);

#endif
