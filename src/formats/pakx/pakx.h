/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pakx/pakx.h: what the files of this format share.
 *
 *   OWNER/NAME/VERSION/NAME-VERSION.tgz   a bundle
 *   .pakx/OWNER/NAME.json                 {"kind", "description", "sponsors", "publisher"}: the package
 *                                         before its first version; later the defaults of its next one */
#ifndef FORMATS_PAKX_H
#define FORMATS_PAKX_H

#include "pantera/auth/account.h"
#include "pantera/format.h"
#include "pantera/packages/package.h"

#define PAKX_TOKEN "pakx_v1_"

/* --- bundle.c: names, uploads, the index. Pure --- */

/* For owners, names and versions: letters, digits, '.', '_', '-' and '+', without a dot or dash before
 * them and without "..". */
bool pakx_word_valid(const char *word);
/* "skills" → "skill"; NULL: there is no such kind. */
const char *pakx_kind(const char *word);
const char *pakx_package(struct arena *a, const char *owner, const char *name); /* "alice/pdf" */
const char *pakx_file(struct arena *a, const char *package, const char *version);

/* u->format: the package's registration, or NULL. */
enum err pakx_inspect(struct upload *u, int fd, struct why *why);
enum err pakx_parse(const struct document_source *s, const struct document_request *q, struct releases *ret,
                    struct why *why);
/* With the variant "all" also deprecated versions. */
enum err pakx_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                     struct document_answer *answer, struct why *why);
/* For searches: {"id", "kind", "description", "latestVersion"}, and for a data export with versions. */
json_t *pakx_describe(const struct releases *all);
json_t *pakx_describe_versions(const struct releases *all);

/* --- account.c, device.c --- */
#define HANDLER(name) void name(struct http_request *req, const struct repo *repo, const char *const *values)
HANDLER(pakx_whoami);
HANDLER(pakx_tokens_list);
HANDLER(pakx_tokens_post);
HANDLER(pakx_tokens_delete);
HANDLER(pakx_export);
HANDLER(pakx_erase);
HANDLER(pakx_device_begin);
HANDLER(pakx_device_poll);
HANDLER(pakx_device_page);
HANDLER(pakx_device_answer);
#undef HANDLER

/* --- pakx.c --- */
void pakx_error(struct http_request *req, struct reply_error *e);
/* Reads the request's body as a JSON object, and calls `then`. The request's memory. */
void pakx_body(struct http_request *req, void (*then)(struct http_request *req, json_t *body));

/* --- owner.c --- */
extern const struct package_ownership pakx_ownership;

/* --- model.c --- */
/* Rebuilds the registration at `path` if it is lost, because a new version takes its defaults from there. */
void pakx_registration_mend(struct http_request *req, const struct repo *repo, const char *path,
                            registry_done_cb *done);

extern const struct publish pakx_publish; /* pakx.c */

#endif
