/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/archive.h: reads untrusted archives.
 * What:      visits the members of an archive, or reads one member, from a file descriptor
 *            (stage_look, registry_fd). It never writes to disk and never uses a member's name as a
 *            path.
 * Not here:  making archives; what their members mean. (Single texts can be packed with zstd.)
 * Threads:   it blocks, so call it on a pool thread. It neither uses nor moves the descriptor's
 *            offset.
 * Errors:    BAD_REQUEST: not an archive of the expected kind, damaged, encrypted, or compressed
 *            more than once; TOO_BIG: over a limit, or over the budget (budget.h);
 *            NOT_FOUND; IO; or the error that a callback returned.
 *
 *     struct buf text;
 *     buf_init(&text, MIB(1));
 *     e = archive_find(fd, ARCHIVE_TAR, NULL, is_metadata, NULL, &text, why); */
#ifndef PANTERA_ARCHIVE_H
#define PANTERA_ARCHIVE_H

#include <stdint.h>

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"
#include "pantera/base/err.h"

/* A tar may be compressed once with gzip, bzip2, xz or zstd. Debian packages are ar archives. */
enum archive_kind { ARCHIVE_TAR = 1, ARCHIVE_ZIP = 2, ARCHIVE_AR = 4 };

struct archive_limits {     /* 0: the default */
    unsigned members;       /* default 100,000 */
    int64_t unpacked_bytes; /* default 2 GiB; skipped members of a compressed tar count too */
    unsigned ratio;         /* unpacked to packed bytes, checked after 16 MiB; default 200 */
    bool any_time;          /* no budget: for the command line, where nobody else waits */
};

struct archive_member {
    const char *path; /* unchanged, but without a leading "./"; "" if there is none */
    bool file;        /* a regular file: no folder, no link, no device */
    bool plain;       /* relative, UTF-8, no control byte or '\', no empty, "." or ".." segment */
    int64_t size;     /* as the archive claims: the real size may differ; -1: unknown */
};

enum archive_step { ARCHIVE_SKIP, ARCHIVE_READ, ARCHIVE_STOP };
struct archive_visit {
    /* Called once for each member, in the archive's order. */
    enum archive_step (*member)(const struct archive_member *m, void *arg);
    /* Gets the bytes of each regular file for which `member` returned ARCHIVE_READ, piece by
     * piece, and then once size 0 and data NULL. Another result than OK ends the walk with that
     * error. May be NULL if `member` never returns ARCHIVE_READ. */
    enum err (*data)(const struct archive_member *m, const void *data, size_t size, void *arg,
                     struct why *why);
    void *arg;
};
/* `kinds`: the allowed values of enum archive_kind. `limits` NULL: the defaults. */
MUST_USE enum err archive_walk(int fd, unsigned kinds, const struct archive_limits *limits,
                               const struct archive_visit *visit, struct why *why);

/* For an upload of which archive_find has read only the beginning. BAD_REQUEST: the archive is cut off or
 * damaged. TOO_BIG: it is over `limits` or the budget. Without `limits`, an archive is not refused for its
 * size, but only checked as far as the default limits and half of the budget reach. */
MUST_USE enum err archive_check_whole(int fd, unsigned kinds, const struct archive_limits *limits,
                                      struct why *why);

/* Appends the first regular file for whose path `match` returns true to `ret`. TOO_BIG over the
 * limit of `ret`. */
typedef bool archive_wanted(const char *path, void *arg);
MUST_USE enum err archive_find(int fd, unsigned kinds, const struct archive_limits *limits,
                               archive_wanted *match, void *arg, struct buf *ret, struct why *why);
/* The same for a file in an archive that is a member of another one, and has at most 64 MiB: the control file
 * of a Debian package. */
struct archive_place {
    unsigned kinds;
    archive_wanted *match;
    void *arg;
};
MUST_USE enum err archive_find_inside(int fd, const struct archive_place *outer,
                                      const struct archive_place *inner, struct buf *ret, struct why *why);
MUST_USE enum err archive_walk_inside(int fd, const struct archive_place *outer, unsigned inner_kinds,
                                      const struct archive_visit *visit, struct why *why);
/* Matches "<any one folder>/<arg>": npm's package.json, an sdist's PKG-INFO, a chart's
 * Chart.yaml. */
bool archive_is_below(const char *path, void *arg);
bool archive_is_exactly(const char *path, void *arg);

/* Reads the file that describes a package: `name` at the archive's top, or in the one folder that contains
 * all files. *ret_folder: "" or that folder; `a` owns it. Reads the whole archive. BAD_REQUEST: there are
 * two such files. */
MUST_USE enum err archive_manifest(int fd, unsigned kinds, const char *name, struct arena *a, struct buf *ret,
                                   const char **ret_folder, struct why *why);

/* Removes one layer of gzip, bzip2, xz or zstd and appends the bytes to `ret`, which then has data. TOO_BIG
 * over the limit of `ret` or the default limits of an archive. */
MUST_USE enum err archive_unpack(const void *data, size_t size, struct buf *ret, struct why *why);
/* Appends the bytes packed as one zstd frame. TOO_BIG over the limit of `ret`. */
MUST_USE enum err archive_zstd(const void *data, size_t size, struct buf *ret);

#endif
