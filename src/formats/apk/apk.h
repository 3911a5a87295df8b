/* SPDX-License-Identifier: Apache-2.0 */
/* Alpine's packages and indexes, in the format that apk-v2(5) describes.
 *
 * Clients are configured with a folder, such as "v3.22/main/" or "". They read FOLDER/ARCHITECTURE/
 * APKINDEX.tar.gz, and download FOLDER/ARCHITECTURE/NAME-VERSION.apk with the architecture of the entry.
 * We call FOLDER/ARCHITECTURE a place, and store a file as NAME/VERSION/PLACE/NAME-VERSION.apk. */
#ifndef FORMATS_APK_H
#define FORMATS_APK_H

#include "pantera/packages/suite.h"

#define APK_INDEX "APKINDEX.tar.gz"
#define APK_NOARCH "noarch"
/* apk gives up on the whole index if a line does not fit into its buffer of 128 KiB. */
#define APK_ENTRY_MAX KIB(120)

/* --- names.c --- */

bool apk_is_name(const char *text);
bool apk_is_architecture(const char *text);       /* it can be one */
bool apk_is_known_architecture(const char *text); /* apk has been ported to it, or it is noarch */

struct apk_path {
    const char *folder; /* "", or with a slash at its end */
    const char *architecture, *file;
    const char *package, *version; /* NULL: the file is not a package */
};
/* Reads the path that a client requests, or the one where a package is stored. False: it has no
 * architecture. */
bool apk_path_read(struct arena *a, const char *path, struct apk_path *ret);
/* Reads NAME-VERSION.apk into `package` and `version`, which stay unchanged for other names. */
void apk_file_name_read(struct arena *a, const char *file, struct apk_path *ret);
const char *apk_stored_path(struct arena *a, const struct apk_path *p);
const char *apk_client_path(struct arena *a, const struct apk_path *p);
const char *apk_folder_of(struct arena *a, const char *place);

/* --- version.c --- */

bool apk_version_valid(const char *version);
int apk_version_compare(const char *a, const char *b); /* <0, 0, >0; takes any text */

/* --- tar.c --- */

struct apk_tar_member {
    char name[101];
    size_t size;
    bool is_file;
};
/* Reads a header. False: the end, or the tar is damaged. */
bool apk_tar_next(struct input *in, struct apk_tar_member *ret);
/* Moves from a member's content to the next header. False: the tar is truncated. */
bool apk_tar_skip(struct input *in, const struct apk_tar_member *member);
/* Moves `in` to the content of the regular file `name`. False: the tar lacks it, or is damaged. */
bool apk_tar_find(struct input *in, const char *name, size_t *ret_size);
/* Turns the content in `b` into a member of a tar. */
void apk_tar_wrap(struct buf *b, const char *name);
void apk_tar_end(struct buf *b);

/* --- inspect.c --- */

extern const struct publish apk_publish;

/* --- hosted.c --- */

extern const struct suite_kind apk_suite;
/* The path of the document that lists the architectures of a folder. */
const char *apk_root_path(struct arena *a, const char *folder);
/* Lists the stored indexes whose entries belong in the index of `place`. */
void apk_root_read(struct arena *a, const char *root, const char *place, struct suite_parts *ret);

/* --- entry.c --- */

bool apk_entry_next(struct arena *a, const char *place, const char **at, struct suite_entry *ret);
const char *apk_strip_provides(struct arena *a, const char *text, size_t size,
                               const struct suite_names *names);

/* --- index.c --- */

extern const struct suite_joint apk_joint;
static inline bool apk_signs(const struct repo *repo)
{
    return repository_kind(repo) == REPO_LOCAL || suite_signs(repo);
}
/* Answers a GET of APKINDEX.tar.gz, or of an index in the v3 format, which can only be passed on. */
void apk_index_get(struct http_request *req, const struct repo *repo, const struct apk_path *p);
/* UPSTREAM unless `s` is a complete APKINDEX.tar.gz. */
enum err apk_index_check(const struct document_source *s, struct why *why);

/* --- signature.c --- */

/* Appends the gzip stream that comes before `stream` and has its signature. */
enum err apk_sign(const struct document_request *q, const struct buf *stream, struct buf *ret);
enum err apk_verify(const struct document_source *index, struct why *why); /* suite_joint.verify */

/* --- download.c --- */

void apk_download(struct http_request *req, const struct repo *repo, const struct apk_path *p);

#endif
