/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/php/php.h: what the files of this format share. */
#ifndef FORMATS_PHP_H
#define FORMATS_PHP_H

#include "pantera/format.h"
#include "pantera/packages/package.h"

/* --- version.c. Pure --- */
const char *php_version_normal(struct arena *a, const char *version); /* NULL: not a version */
/* Development versions ("dev-main", "1.2.9999999.9999999-dev") are in an index of their own. */
bool php_version_is_dev(const char *normal);
int php_version_compare(const char *left, const char *right); /* any text */

/* --- constraint.c. Pure --- */
bool php_constraint_valid(struct arena *a, const char *text);

/* --- schema.c. Pure --- */
enum { PHP_NAME_LIMIT = 200 };
bool php_name_valid(const char *name); /* "vendor/name" */
/* BAD_REQUEST: Composer cannot load this version, and then loads no version of the package. Members that are
 * the same values as in `checked` (or NULL) are skipped. */
enum err php_entry_check(struct arena *a, const json_t *entry, const json_t *checked, struct why *why);
/* A member of an object if it is a string, otherwise "". */
const char *php_text(const json_t *object, const char *name);

/* --- upload.c. Pure --- */
/* A folder cannot have the slash of "dev-feature/login". It has this sign, which git forbids. */
#define PHP_FOLDER_SLASH "~"
enum err php_inspect(struct upload *u, int fd, struct why *why);
enum err php_extend(struct upload *u, struct release *known, struct why *why);
/* The `type` of a hosted file for Composer; NULL: it is a composer.json, not an archive. */
const char *php_archive_type(const char *path);

/* --- upstream.c: finds and reads an upstream's metadata. Pure --- */
#define PHP_ROOT "packages.json"
#define PHP_ROOT_LIMIT MIB(64)
extern const struct document php_upstream_root;
extern const struct document_link php_metadata_link, php_search_link;
unsigned php_parts(const struct document_source *s, const struct document *d, struct arena *a,
                   struct document *ret, unsigned room);
enum err php_parse(const struct document_source *s, const struct document_request *q, struct releases *ret,
                   struct why *why);

/* --- composer.c: writes our metadata. Pure --- */
enum err php_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                    struct document_answer *answer, struct why *why);
/* A result of a search, from the list of releases. */
json_t *php_describe(const struct releases *all);

/* --- warnings.c: upstream's security advisories and filter lists. Pure --- */
#define PHP_AUDIT_PATH "security-advisories.json"
#define PHP_SUMMARY_PATH "filter-summary.json"
/* What the upstreams offer: {apis?: [{url, proxy}], metadata?, lists?, summary?}. `metadata` means that one
 * has advisories but no API. */
extern const struct document php_offers;
extern const struct document php_summary; /* the names on the filter lists */
/* `offers` NULL: the upstreams can't be asked now. Then the API is announced, so that an audit fails. */
void php_root_add_warnings(json_t *root, const json_t *offers, const char *base);
/* Writes an array of the advisories in the metadata of a package. */
enum err php_advisories_compose(const struct document_request *q, const struct document_source *sources,
                                unsigned count, struct buf *ret, struct document_answer *answer,
                                struct why *why);
/* package_compose, and the upstreams' warnings about the package. */
enum err php_metadata_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why);

/* --- php.c --- */
struct document php_advisories_of(struct arena *a, const char *package); /* see php_advisories_compose */
struct document php_metadata_of(struct arena *a, const char *package, bool dev);

/* --- audit.c --- */
void php_root_add_audit(json_t *root, const char *base); /* announces the route */
void php_audit(struct http_request *req, const struct repo *repo, const char *const *values);

extern const struct publish php_publish, php_text_publish; /* php.c: an archive; a composer.json alone */

#endif
