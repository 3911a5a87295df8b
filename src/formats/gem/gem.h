/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/gem.h: what the files of this format share. */
#ifndef FORMATS_GEM_H
#define FORMATS_GEM_H

#include "pantera/format.h"
#include "pantera/package.h"

/* --- names.c. Pure --- */
#define GEM_PLATFORM "ruby" /* of a gem that runs everywhere; file names and indexes leave it out */
bool gem_name_valid(const char *name);
bool gem_version_valid(const char *version);
bool gem_version_is_early(const char *version); /* a pre-release */
/* Versions with equal keys are equal for clients: "1.0" and "1.0.0". */
const char *gem_version_key(struct arena *a, const char *version);
int gem_version_compare(const char *x, const char *y);
/* "VERSION" or "VERSION-PLATFORM", as indexes and file names have it. */
const char *gem_number(struct arena *a, const char *version, const char *platform);
/* Divides "NAME-VERSION-PLATFORM". A name can contain what looks like a version, so there can be several
 * ways. Returns how many; the first is the likeliest. */
struct gem_name {
    const char *name, *version;
};
unsigned gem_names_of(struct arena *a, const char *full, struct gem_name *ret, unsigned room);

/* --- spec.c: uploads, and /info/NAME. Pure --- */
enum err gem_inspect(struct upload *u, int fd, struct why *why);
enum err gem_info_parse(const struct document_source *s, const struct document_request *q,
                        struct releases *ret, struct why *why);
enum err gem_info_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                         struct document_answer *answer, struct why *why);

/* --- versions.c: /versions and what follows from it --- */
extern const struct suite_kind gem_suite;
extern const struct document_kind gem_versions, gem_names, gem_specs, gem_latest_specs, gem_early_specs;

/* --- marshal.c: the binary form in which Ruby programs store objects. Pure --- */
struct gem_spec {
    const char *name, *version, *platform, *summary;
    const json_t *authors, *dependencies;      /* as the gem's metadata has them */
    const json_t *needs_ruby, *needs_rubygems; /* requirements */
};
/* NAME-VERSION.gemspec.rz */
enum err gem_marshal_spec(const struct gem_spec *s, struct buf *ret);
/* Lists of gems (specs.4.8): the beginning, then each of `count` gems. */
void gem_marshal_list(struct buf *ret, unsigned count);
void gem_marshal_gem(struct buf *ret, const char *name, const char *version, const char *platform);

extern const struct publish gem_publish; /* gem.c */

#endif
