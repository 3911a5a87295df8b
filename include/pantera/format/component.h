/* SPDX-License-Identifier: Apache-2.0 */
/* Parses a package that a user asks about, and normalizes it as the index of SBOM components does. Unlike a
 * block, it can be of an ecosystem for which Pantera has no format, as in "alpm:xz@5.6.1". Any thread. */
#ifndef PANTERA_FORMAT_COMPONENT_H
#define PANTERA_FORMAT_COMPONENT_H

#include "pantera/base/arena.h"
#include "pantera/base/err.h"

struct component_subject {
    const char *family, *package;
    const char *versions; /* a plain range */
};

struct component_question {
    /* Some questions have two meanings: "generic:NAME" can be a stored file or a component, and the subpath
     * of a package URL can be a folder of a module or a part of its name. */
    struct component_subject subjects[2];
    unsigned count;
    bool is_doubtful; /* the name or the type looks wrong, so "nobody" would mislead. `why` has the reason */
};

/* `text` is a package URL or TYPE:PACKAGE; `versions` may be NULL. The arena owns the result. BAD_REQUEST. */
MUST_USE enum err component_question_read(struct arena *a, const char *text, const char *versions,
                                          struct component_question *ret, struct why *why);

#endif
