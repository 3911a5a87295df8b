/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/nuget.h: what the files of this format share. */
#ifndef FORMATS_NUGET_H
#define FORMATS_NUGET_H

#include "pantera/format.h"
#include "pantera/packages/package.h"

/* --- nupkg.c: ids, versions and packages. Pure --- */
bool nuget_id_valid(const char *id);
/* "1.02.3.0-Beta+build" → "1.2.3-beta": equal versions give equal texts. NULL: not a version. */
const char *nuget_version_key(struct arena *a, const char *version);
int nuget_version_compare(const char *a, const char *b); /* of keys */
enum err nupkg_inspect(struct upload *u, int fd, struct why *why);
/* Sets the package and the version from the .nuspec of a symbol package. */
enum err snupkg_spec_inspect(struct upload *u, int fd, struct why *why);

/* --- snupkg.c: symbol packages. Pure --- */
enum { NUGET_GUID_DIGITS = 32 };
enum err snupkg_inspect(struct upload *u, int fd, struct why *why);
enum err snupkg_verify(struct upload *u, int fd, struct why *why); /* `fd` reads the package */

/* --- symbols.c: the symbol server --- */
struct nuget_symbol { /* in lower case */
    const char *name, *guid, *id, *version;
};
/* The folder of the PDB files with that key. Each of them is FOLDER/ID/VERSION. */
const char *nuget_symbol_folder(struct arena *a, const char *name, const char *guid);
bool nuget_symbol_parse(struct arena *a, const char *path, struct nuget_symbol *ret);
void nuget_symbol_get(struct http_request *req, const struct repo *repo,
                      const char *path); /* below symbols/ */
/* format.remove: a symbol package takes its PDB files with it, and leaves the release. */
void nuget_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                  registry_done_cb *done);
/* format.stored_judge: a PDB file is blocked with its package. */
void nuget_stored_evaluate(struct http_request *req, const struct repo *asked, const struct repo *holder,
                           const char *path, stored_send_fn *allowed);
extern const struct publish snupkg_publish;

/* --- grammar.c: what the client can parse. One text that it cannot parse spoils a whole index. Pure --- */
bool nuget_version_valid(const char *version);
bool nuget_range_valid(struct arena *a, const char *range); /* "" is any version */
/* A version needs a client that knows SemVer 2.0.0 if it has a dot in its pre-release, or build metadata. */
bool nuget_needs_semver2(const char *version);

/* --- service.c: service indexes --- */
void nuget_service_get(struct http_request *req, const struct repo *repo);
extern const struct document nuget_upstream_service;
/* The URL of the first of `types` (NULL-terminated) in an upstream's service index, or NULL. */
const char *nuget_resource(const struct document_source *service, const char *const *types, struct arena *a);
const char *nuget_vulnerabilities_url(const struct document_source *service, struct arena *a); /* or NULL */
/* A page that an index of upstream names by `url`. `state` must change with the page's content. */
struct document nuget_page(struct arena *a, const struct document_source *index, const char *folder,
                           const char *url, const char *state);
/* A member of an object if it is a string, otherwise "". */
const char *nuget_text(const json_t *object, const char *name);

/* --- query.c. Pure --- */
enum { NUGET_TERMS = 8 };
struct nuget_term {
    const char *text;           /* in lower case */
    const char *const *members; /* of a catalog entry, NULL-terminated: where to look */
    bool whole;
};
struct nuget_query {
    const char *text, *type; /* type "": any */
    bool prerelease, semver2;
    unsigned skip, take;
    struct nuget_term terms[NUGET_TERMS];
    unsigned term_count;
};
/* `query`: the query string of a request. */
struct nuget_query nuget_query_read(struct arena *a, const char *query);
bool nuget_query_allows(const struct nuget_query *q, const char *version);
json_t *nuget_match(const struct releases *all, const char *query); /* package_search */

/* --- search.c --- */
void nuget_search(struct http_request *req, const struct repo *repo);

/* --- vulnerabilities.c: `path` is below "vulnerabilities/" --- */
void nuget_vulnerabilities_get(struct http_request *req, const struct repo *repo, const char *path);

/* --- registration.c: the indexes of one package --- */
extern const struct document_kind nuget_registration; /* everything about its versions */
extern const struct document_kind nuget_leaf;         /* one version; the variant is its key */
extern const struct document_kind nuget_versions;     /* a list of its versions */
struct document nuget_document(struct arena *a, const struct document_kind *kind, const char *lower_id,
                               const char *variant);
enum err nuget_amend(struct release *r, struct arena *a, struct why *why);

extern const struct publish nupkg_publish; /* nuget.c */

#endif
