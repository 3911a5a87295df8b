/* SPDX-License-Identifier: Apache-2.0 */
/* What the files of the format `cran` share. README.md says which file has which job. */
#ifndef FORMATS_CRAN_H
#define FORMATS_CRAN_H

#include "pantera/packages/suite.h"

#define CRAN_SOURCES "src/contrib"
#define CRAN_INDEX "PACKAGES"
#define CRAN_PACKED_INDEX "PACKAGES.gz"
#define CRAN_BLANKS " \t\r\n"

/* --- names.c; all pure --- */

bool cran_name_valid(const char *name);
/* Of the numbers between dots or dashes with which the text begins. 0: R could not read them. */
size_t cran_version_length(const char *text);
bool cran_version_valid(const char *version);
int cran_version_compare(const char *a, const char *b);
const char *cran_version_key(struct arena *a, const char *version);

/* A path in a folder that has an index. */
struct cran_path {
    const char *folder; /* "src/contrib" or "bin/windows/contrib/4.5", perhaps below other folders */
    const char *suffix; /* of that folder's packages */
    const char *rest;   /* the path inside the folder */
    const char *package, *version; /* NULL: the file is not named like a package */
    bool is_binary;
    bool is_nested; /* `folder` is below other folders */
};
/* Reads the paths that clients request, and those of stored files. False: there is no such folder in it. */
bool cran_path_read(struct arena *a, const char *path, struct cran_path *ret);
const char *cran_index_path(struct arena *a, const char *folder); /* of its PACKAGES.gz */
const char *cran_file_name(struct arena *a, const struct cran_path *p);
const char *cran_client_path(struct arena *a, const struct cran_path *p); /* FOLDER/FILE */
/* PACKAGE/VERSION/FOLDER/FILE, also in proxies. So a file keeps its path when upstream archives it. */
const char *cran_stored_path(struct arena *a, const struct cran_path *p);

/* --- record.c; all pure --- */

/* A field of a DESCRIPTION or of an entry in PACKAGES. It points into the text. */
struct cran_field {
    const char *begin, *end; /* of its lines */
    size_t name_length;      /* 0: the first line is not a field */
};
/* Reads the field at *at and moves *at behind it. False: the record ends there. */
bool cran_field_next(const char **at, struct cran_field *ret);
bool cran_field_is(const struct cran_field *f, const char *name);
/* The value in one line, without control characters. */
char *cran_field_value(struct arena *a, const struct cran_field *f);
/* Returns the next record of a text, and moves *at to its end. NULL: the text has ended. */
const char *cran_record_next(const char **at);
/* The value of the record's last field with that name, which is the one that R uses; or NULL. */
char *cran_record_value(struct arena *a, const char *record, const char *name);
/* Why R could not read an index that has this record, or NULL. */
const char *cran_record_damage(struct arena *a, const char *record);
/* The list with the spacing that R needs: "R(>=4.1 )" becomes "R (>= 4.1)". NULL: it is invalid. */
const char *cran_dependencies_canonical(struct arena *a, const char *value);
/* For suite_joint.next. The name of an index is its folder. */
bool cran_entry_next(struct arena *a, const char *folder, const char **at, struct suite_entry *ret);

/* --- package.c --- */

extern const struct publish cran_publish;

/* --- index.c --- */

extern const struct suite_kind cran_suite;
extern const struct suite_joint cran_joint;
void cran_index_get(struct http_request *req, const struct repo *repo, const struct cran_path *p);

#endif
