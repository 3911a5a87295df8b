/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/maven.h: what the files of this format share. */
#ifndef FORMATS_MAVEN_H
#define FORMATS_MAVEN_H

#include "pantera/base/limits.h"
#include "pantera/format.h"
#include "pantera/packages/package.h"
#include "src/formats/maven/path.h"

/* --- upload.c --- */
const struct publish *maven_publish(const struct maven_path *p);
/* True if the path belongs to a release and this repository does not allow redeploys. */
bool maven_is_final(const json_t *config, const struct maven_path *p);
/* Checks a path for an upload. `config`: of the repository `repo`. BAD_REQUEST, URI_TOO_LONG; CONFLICT: the
 * repository's settings forbid it. */
enum err maven_judge(const json_t *config, const char *repo, const char *path, const struct maven_path *p,
                     struct why *why);

/* --- packaging.c --- */
/* True for a POM that needs no other file: a parent, a BOM or a relocation. Also if it cannot be read. */
bool maven_pom_stands_alone(const char *pom, size_t size);
/* For meta_format.descriptor_is_package. A POM that cannot be read counts as a package. */
bool maven_descriptor_is_package(const char *path, const char *data, size_t size);

/* --- deploy.c: when a release is complete. The functions with an upload are for publish.compare --- */
struct maven_deployed_file {
    const struct maven_path *path;
    bool pom_stands_alone;
    bool client_sends_metadata;
};
bool maven_client_sends_metadata(const struct http_request *req); /* `req` can be NULL */
bool maven_is_pom(const struct maven_path *p);
/* Tells the commit whether the file completes its release. */
void maven_file_describe(struct upload *u, struct worker *w, const struct repo *repo,
                         const struct maven_deployed_file *file);
/* The upload is the metadata of the artifact in `folder`. */
void maven_releases_finish(struct upload *u, struct worker *w, const struct repo *repo, const char *folder);
/* The upload is the metadata of the snapshot in `folder`, and names `build`: "TIMESTAMP-NUMBER". */
void maven_build_finish(struct upload *u, struct worker *w, const struct repo *repo, const char *folder,
                        const char *build);

/* --- elsewhere.c: files of proxies and groups --- */
/* The metadata that lists all versions of the path's artifact, or NULL. */
const struct document *maven_version_list(struct arena *a, const struct maven_path *p);
void maven_elsewhere_get(struct http_request *req, const struct repo *repo, const struct maven_path *p);
void maven_elsewhere_checksum(struct http_request *req, const struct repo *repo, const struct maven_path *p);

/* --- compose.c --- */
extern const struct document_kind maven_metadata_kind, maven_checksum_kind;
enum err maven_validate(const struct response *r, struct why *why);
/* Finds the first run of hex digits with the length of that digest. False: there is none. */
bool maven_checksum_read(const char *text, enum digest_kind kind, char ret_hex[129]);

/* --- checksums.c --- */
/* Replies with the checksum of a file in this repository. False, without a reply: there is no such file. */
bool maven_checksum_of(struct http_request *req, const struct repo *repo, const struct maven_path *p);
void maven_checksum_get(struct http_request *req, const struct repo *repo, const char *path,
                        const struct maven_path *p);
/* Replies with maven-metadata.xml, or if p->checksum is set with its checksum. */
void maven_document_get(struct http_request *req, const struct repo *repo, const struct maven_path *p);

/* --- rows.c: the metadata of a hosted repository's folder: struct document_kind's `source` --- */
typedef void maven_give(enum err e, const struct why *why, const char *data, size_t size, void *arg);
void maven_rows(struct worker *w, const struct repo *repo, const char *path, const char *package,
                maven_give *give, void *arg);
uint64_t maven_rows_generation(struct arena *a, const struct repo *repo, const char *path);
/* struct document's `owns` */
bool maven_owns(struct registry *r, struct arena *a, const struct repo *repo, const char *package);
/* The path of the document about a group's plugins. */
const char *maven_plugins_path(struct arena *a, const char *folder);
#define MAVEN_METADATA_LIMIT MIB(8)

struct copy_plan;
enum err maven_copy(struct copy_plan *plan, struct why *why); /* copy.c */

/* --- retention.c: package_model.links --- */
enum err maven_links(struct arena *a, const char *path, const char *data, size_t size, json_t *needs,
                     json_t *offers, struct why *why);

/* --- foreign.c --- */
const char *maven_foreign_folder(struct arena *a, const char *group, const char *name);
extern const struct foreign_form maven_foreign_form;

#endif
