/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/terraform/terraform.h: what the files of this format share.
 * Words: a package is a provider, "providers/NAMESPACE/TYPE", or a module, "modules/NAMESPACE/NAME/SYSTEM".
 *        A provider has an archive for each platform, "linux_amd64", and a module has one. */
#ifndef FORMATS_TERRAFORM_H
#define FORMATS_TERRAFORM_H

#include "pantera/format.h"
#include "pantera/packages/package.h"

/* --- upload.c: names, and checks of archives. Pure --- */
bool terraform_is_module(const char *path);
struct terraform_path {
    const char *package, *version, *rest; /* none is NULL */
};
/* Divides "PACKAGE/VERSION/REST". False: there is no valid name of a package, or nothing follows it. */
bool terraform_path_parse(struct arena *a, const char *path, struct terraform_path *ret);
bool terraform_word_valid(const char *word, size_t length); /* a namespace, a name, a system, ... */
/* Where an archive is stored: PACKAGE/VERSION/FILE. `platform` NULL: of a module, without its suffix. */
const char *terraform_file(struct arena *a, const char *package, const char *version, const char *platform);
enum err terraform_inspect(struct upload *u, int fd, struct why *why);

/* The version of a module as clients ask for it: "1.2.0" for "v1.2". Any other text stays as it is. */
const char *terraform_module_version(struct arena *a, const char *version);
bool terraform_protocols_valid(const json_t *protocols); /* a list like ["5.0", "6"] */

/* --- location.c: where an upstream has a module. Pure --- */
#define ANY_TOP_FOLDER "//*"
struct module_location {
    const char *whole;  /* the address for a client that fetches the module itself; never relative */
    const char *url;    /* of an archive with the module; NULL: there is no archive */
    const char *suffix; /* of that archive: ".zip", ".tar.gz", ".tar.bz2" or ".tar.xz" */
    const char *folder; /* "", or "//FOLDER" in the archive */
    struct digest_values digests;
};
/* `base`: the URL of the answer that has named the location. */
struct module_location terraform_location(struct arena *a, const char *base, const char *location);

/* --- index.c: indexes, ours and those of upstream --- */

/* The answer to a request for the versions of a package. */
extern const struct document_kind terraform_versions, terraform_mirror_versions;
/* All archives of a version. For this server only, because it has no URLs that clients may use:
 *     {"archives": {"linux_amd64": {"path", "protocols", "shasum", "size", "hashes": ["zh:...", "h1:..."]}},
 *      "key": "the repository's public keys, armoured"}
 * A module has one archive, "", with "path", or with the "location" of sources elsewhere. */
extern const struct document_kind terraform_archives, terraform_signed_archives;
/* SHA256SUMS and its signature, for the platforms in the variant: "1.0.0/linux_amd64,darwin_arm64". */
extern const struct document_kind terraform_sums, terraform_signature;
/* `variant`: for all but the lists of versions, the version. */
struct document terraform_document(struct arena *a, const struct document_kind *kind, const char *package,
                                   const char *variant);
/* For file_want.locate, with terraform_archives as index. */
enum err terraform_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                          struct file_facts *ret, struct why *why);

extern const struct publish terraform_publish; /* terraform.c */

#endif
