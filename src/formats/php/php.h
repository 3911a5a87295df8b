/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/php.h: what the files of this format share. */
#ifndef FORMATS_PHP_H
#define FORMATS_PHP_H

#include "pantera/format.h"
#include "pantera/package.h"

/* --- version.c. Pure --- */
const char *php_version_normal(struct arena *a, const char *version); /* NULL: not a version */
/* Development versions ("dev-main", "1.2.9999999.9999999-dev") are in an index of their own. */
bool php_version_is_dev(const char *normal);
int php_version_compare(const char *left, const char *right); /* any text */

/* --- composer.c. Pure --- */
enum { PHP_NAME_LIMIT = 200 };
bool php_name_valid(const char *name); /* "vendor/name" */
/* Versions with other letters cannot be uploaded, because they become folders. */
#define PHP_VERSION_LETTERS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789._+-"
enum err php_inspect(struct upload *u, int fd, struct why *why);
enum err php_extend(struct upload *u, struct release *known, struct why *why);
enum err php_parse(const struct document_source *s, const struct document_request *q, struct releases *ret,
                   struct why *why);
enum err php_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                    struct document_answer *answer, struct why *why);
/* A result of a search, from the list of releases. */
json_t *php_describe(struct arena *a, const char *package, const char *data, size_t size);

extern const struct publish php_publish; /* php.c */

#endif
