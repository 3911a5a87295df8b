/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/rpm/rpm.h: RPM packages, and the repodata that dnf, yum and zypper read.
 * A folder with repodata is a suite (suite.h). Its name is a path with a slash at its end, or "" if the
 * repository has only one, at its top. */
#ifndef FORMATS_RPM_H
#define FORMATS_RPM_H

#include "pantera/packages/suite.h"
#include "src/formats/rpm/header.h"

#define RPM_ROOT "repodata/repomd.xml"

/* The entry of a release consists of the folder and the texts for the indexes, with this character between
 * them, which XML cannot contain. */
#define RPM_SEPARATOR '\f'

/* xml.c: writes the entries of a package. */
enum { RPM_PRIMARY, RPM_FILELISTS, RPM_OTHER, RPM_INDEXES };
struct rpm_package {
    struct rpm_headers headers;
    const char *name, *version, *release, *architecture;
    const char *source_rpm; /* or "" */
    uint64_t epoch;
    const char *path; /* relative to the folder with repodata */
    const char *sha256;
    int64_t size, added_s;
};
/* `ret`: initialised; TOO_BIG over their limits. BAD_REQUEST: the headers are damaged. */
enum err rpm_describe(struct arena *a, const struct rpm_package *p, struct buf ret[RPM_INDEXES],
                      struct why *why);

/* inspect.c: describe uploads. */
extern const struct publish rpm_publish;  /* a package */
extern const struct publish rpm_metadata; /* comps.xml, updateinfo.xml or modules.yaml */
bool rpm_is_metadata(const char *path);

/* repodata.c */
extern const struct suite_kind rpm_suite;
/* Finds the type of data, such as "primary", whose files have this name without digest and ending; NULL:
 * none. */
const char *rpm_index_of(const char *file);

/* join.c: the repodata of proxies and groups, written again. */
extern const struct suite_joint rpm_joint;
extern const struct document_kind rpm_content; /* document_kind.content of repomd.xml */
/* Answers a GET of a file of the repodata at the top of a repository that has no package yet, or with 404. */
void rpm_empty_get(struct http_request *req, const struct repo *repo, const char *path);

/* entry.c */
bool rpm_entry_next(struct arena *a, const char *index, const char **at,
                    struct suite_entry *ret); /* suite_joint.next */
/* The source package (meta/artifacts/source_package.h) of a binary. `source_rpm` is a file's name, or "". */
const char *rpm_source_package(struct arena *a, const char *source_rpm, const char *name,
                               const char *version);
const char *rpm_file_source(struct arena *a, int fd); /* inspect.c: the same for a file; NULL: unreadable */
/* The URL of a `location` with these attributes xml:base and href; NULL: the file is beside repodata. */
const char *rpm_url_elsewhere(struct arena *a, const char *base, const char *href);

/* provides.c: suite_joint.strip_provides */
const char *rpm_strip_provides(struct arena *a, const char *text, size_t size,
                               const struct suite_names *names);

/* merge.c: comps.xml, updateinfo.xml and modules.yaml */
enum err rpm_merge(const char *index, const char *text, size_t size, struct buf *ret,
                   struct why *why); /* suite_joint.merge */
/* BAD_REQUEST unless `text` is well-formed and has the root element `root`. It may have a document type
 * without definitions, as most comps.xml have. */
enum err rpm_xml_check(const char *text, const char *root, struct why *why);

/* download.c: answers a GET of a file outside of repodata through a proxy or a group. */
void rpm_download(struct http_request *req, const struct repo *repo, const char *path);

/* rpm.c. The end "repodata/FILE" of a path; NULL: the file is in another folder. */
const char *rpm_repodata(const char *path);
/* Answers a GET of a hosted repository. */
void rpm_hosted_get(struct http_request *req, const struct repo *repo, const char *path);
/* version.c: <0, 0, >0 in rpm's order. Takes any text. */
int rpm_version_compare(const char *a, const char *b);
/* remote.c: the same for a proxy or a group. */
void rpm_remote_get(struct http_request *req, const struct repo *repo, const char *path);

#endif
