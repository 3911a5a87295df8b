/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/gem/gem.h: what the files of this format share. */
#ifndef FORMATS_GEM_H
#define FORMATS_GEM_H

#include "pantera/base/limits.h"
#include "pantera/format.h"
#include "pantera/packages/package.h"

#define GEM_LIST_MOST MIB(64) /* bytes of a list of all gems */
#define GEM_INFO_MOST MIB(32) /* of the index of one gem */

/* --- names.c. Pure --- */
#define GEM_PLATFORM "ruby" /* of a gem that runs everywhere; file names and indexes leave it out */
bool gem_name_valid(const char *name);
bool gem_version_valid(const char *version);
bool gem_platform_valid(const char *platform);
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
struct gem_spec;
/* The line of one gem file. `checksum` NULL: the line has neither it nor the date. NULL: a dependency is not
 * valid. */
const char *gem_info_line(struct arena *a, const char *number, const struct gem_spec *s, const char *checksum,
                          int64_t released_ms);
struct document gem_info_document(struct arena *a, const struct document_kind *kind, const char *name);
enum err gem_info_parse(const struct document_source *s, const struct document_request *q,
                        struct releases *ret, struct why *why);
enum err gem_info_render(const struct document_request *q, const struct releases *all, struct buf *ret,
                         struct document_answer *answer, struct why *why);
/* The same releases as /api/v1/versions/NAME.json, newest first. */
enum err gem_version_list_render(const struct document_request *q, const struct releases *all,
                                 struct buf *ret, struct document_answer *answer, struct why *why);

/* --- versions.c: /versions and what follows from it --- */
extern const struct suite_kind gem_suite;
extern const struct document_kind gem_versions, gem_names, gem_specs, gem_latest_specs, gem_early_specs;

/* --- allowed.c: blocks and the cooldown in /versions --- */
/* Appends the lines `text` of a source without the versions that its policy refuses. */
void gem_lines_allowed(const struct document_source *source, const char *text, struct arena *a,
                       struct buf *ret);
/* For document_kind.parts: also reads the dates of the gems that upstream has changed last. */
unsigned gem_dated_parts(const struct document_source *s, const struct document *d, struct arena *a,
                         struct document *ret, unsigned room);
/* Parts of an upstream can change while its list stays the same, so their result is cached only briefly. */
void gem_answer_expire(const struct document_source *sources, unsigned count, struct document_answer *answer);

/* --- classic.c: upstreams without a compact index. Pure --- */
/* For document_kind.instead of /versions and of /info/NAME. */
bool gem_versions_instead(const struct document *d, struct arena *a, struct document *ret);
bool gem_info_instead(const struct document *d, struct arena *a, struct document *ret);
bool gem_is_classic(const struct document_source *s);
/* Appends the lines of /versions for a classic source. */
enum err gem_classic_versions(const struct document_source *s, struct arena *a, struct buf *ret,
                              struct why *why);
/* Appends the text of /info/NAME for any source of an upstream. */
enum err gem_info_text(const struct document_source *s, const char *package, struct arena *a, struct buf *ret,
                       struct why *why);
/* For document_kind.locate_undated: the URL of a gem, relative to either form of the index. */
enum err gem_locate_undated(const struct document_source *index, const struct file_want *want,
                            struct arena *a, struct file_facts *ret, struct why *why);
/* For file_want.locate, with /info/NAME as index. */
enum err gem_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                    struct file_facts *ret, struct why *why);

/* --- unmarshal.c: reads what marshal.c writes, as a new reference. NULL: it is damaged. Pure --- */
json_t *gem_unmarshal(const char *data, size_t size);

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
