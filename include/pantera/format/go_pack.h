/* SPDX-License-Identifier: Apache-2.0 */
/* Packs a source tree into the zip file of a Go module, by the rules of the go command ("Go Modules
 * Reference", "Module zip files"), so that both compute the same checksum.
 * Not here:  finding the tree in git or in a folder (src/cli/go).
 * Threads:   it blocks, so it is for the command line. */
#ifndef PANTERA_FORMAT_GO_PACK_H
#define PANTERA_FORMAT_GO_PACK_H

#include "pantera/archive.h"

struct go_source {
    const char *module; /* NULL: the one that `mod` names */
    const char *version;
    const char *mod; /* the text of go.mod; NULL: the module has none */
    /* Visits the files of the module's folder as archive_walk does, with paths relative to that folder and
     * with exact sizes. It runs twice. */
    enum err (*walk)(const struct go_source *source, const struct archive_visit *visit, struct why *why);
};

struct go_packed { /* the strings belong to the arena */
    const char *module;
    const char *stem;          /* in a repository: "example.com/!lib/@v/v1.2.0" */
    const char *sum, *mod_sum; /* as in go.sum: "h1:..." */
    bool has_converted_mod;    /* git attributes have changed the go.mod in the zip file */
};

/* Writes the zip file to the empty file `fd`, which must be readable too. BAD_REQUEST or TOO_BIG: the go
 * command would reject the module. */
MUST_USE enum err go_pack(struct arena *a, const struct go_source *source, int fd, struct go_packed *ret,
                          struct why *why);

/* What the go command concludes from a version when it looks for a module in git. */
struct go_version_facts {
    const char *tag;    /* without the module's folder: "v2.1.0" */
    const char *commit; /* of a pseudo-version, which has no tag; otherwise NULL */
    const char *major;  /* "v2" if the module can be in a subfolder of that name; otherwise NULL */
};
/* BAD_REQUEST: the version is not canonical. */
MUST_USE enum err go_version_facts(struct arena *a, const char *version, struct go_version_facts *ret,
                                   struct why *why);

#endif
