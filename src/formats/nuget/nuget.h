/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/nuget/nuget.h: what the files of this format share. */
#ifndef FORMATS_NUGET_H
#define FORMATS_NUGET_H

#include "pantera/format.h"
#include "pantera/package.h"

/* --- nupkg.c: ids, versions and packages. Pure --- */
bool nuget_id_valid(const char *id);
/* "1.02.3.0-Beta+build" → "1.2.3-beta": equal versions give equal texts. NULL: not a version. */
const char *nuget_version_key(struct arena *a, const char *version);
int nuget_version_compare(const char *a, const char *b); /* of keys */
enum err nupkg_inspect(struct upload *u, int fd, struct why *why);

/* --- registration.c: the indexes of one package --- */
extern const struct package_index nuget_registration; /* everything about its versions */
extern const struct package_index nuget_versions;     /* a list of its versions */
struct document nuget_document(struct arena *a, const struct package_index *kind, const char *lower_id,
                               const char *variant);
enum err nuget_amend(struct release *r, struct arena *a, struct why *why);

extern const struct publish nupkg_publish; /* nuget.c */

#endif
