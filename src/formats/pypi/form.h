/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/form.h: the fields of an upload, and of the core metadata in a file. Both have the names
 * of the upload form: {name: text, or a list of texts}. Pure. */
#ifndef PYPI_FORM_H
#define PYPI_FORM_H

#include <jansson.h>

#include "pantera/packages/package.h"
#include "src/formats/pypi/names.h"

#define FORM_BYTES MIB(8) /* all fields together, including ignored ones */

/* Adds a value; unknown names are ignored. BAD_REQUEST: it is too long, not text, or contradicts an earlier
 * one. */
enum err fields_add(json_t *fields, const char *name, const char *value, size_t size, struct why *why);
const char *field_text(const json_t *fields, const char *name); /* NULL: missing or empty */
/* Parses the core metadata of a distribution (METADATA, PKG-INFO). `text` is NUL-terminated. */
enum err metadata_read(const char *text, size_t size, struct arena *a, json_t *fields, struct why *why);

/* What the fields and the file's name say about an upload. Strings are in the arena. BAD_REQUEST:
 * `why` explains the problem; clients show it to users. */
struct upload_facts {
    const char *name, *project;   /* name: as spelled; project: in normal form */
    const char *file_name, *path; /* path: "project/version/file name" */
    struct pypi_version version;
    struct pypi_file file;
    const char *requires_python; /* or NULL */
};
enum err form_facts(const json_t *fields, struct arena *a, const char *file_name, struct upload_facts *ret,
                    struct why *why);
/* BAD_REQUEST: a digest in the form does not match the file. */
enum err form_digests(const json_t *fields, const struct digest_values *d, const unsigned char blake2[32],
                      struct why *why);
/* BAD_REQUEST: the metadata is of another project or version than the upload. */
enum err metadata_check(const json_t *metadata, struct arena *a, const struct upload_facts *facts,
                        struct why *why);

#endif
