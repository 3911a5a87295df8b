/* SPDX-License-Identifier: Apache-2.0 */
/* How security tools name formats, packages and versions. Any thread. */
#ifndef FORMATS_PURL_H
#define FORMATS_PURL_H

#include "pantera/meta/policy/notation.h"

#define PURL_GENERIC "generic"

/* The decoded parts of a package URL. All but the first two can be NULL. */
struct purl {
    const char *type; /* a format, or a type that we do not serve, such as "alpm" or PURL_GENERIC */
    const char *name;
    const char *version, *epoch, *subpath;
    const char *longer_name; /* the name with the subpath, if that can be meant instead */
    struct written source;   /* the package that it was built from */
};

/* The arena owns the result. It does not check the version. BAD_REQUEST. */
enum err purl_read(struct arena *a, const char *text, struct purl *ret, struct why *why);
/* Replaces the spellings of tools by the format's own. */
void purl_respell(struct arena *a, struct purl *p);
/* The family of a known type that is no format; otherwise NULL. */
const char *purl_foreign_family(const char *type);
/* NULL: the text is NULL, empty or wrongly encoded. */
const char *purl_decode(struct arena *a, const char *text);

/* The first format that has this type in package URLs, or this name in OSV; either may be NULL. */
const char *format_of_ecosystem(const char *purl, const char *osv);
/* A version that would mean more than itself inside a range (meta/repositories/format.h) is refused. */
bool is_one_version(const char *version);

#endif
