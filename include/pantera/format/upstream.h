/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/format/upstream.h: how to find and to recognise an upstream of each format. The rows are in
 * src/formats/common/upstreams.def. Any thread. */
#ifndef PANTERA_FORMAT_UPSTREAM_H
#define PANTERA_FORMAT_UPSTREAM_H

#include "pantera/upstream/layout.h"

struct format_upstream {
    const char *format;
    /* A shell command. The first URL in its output is the registry that the format's client uses on this
     * machine. NULL: the client has no such setting. */
    const char *command;
    struct upstream_layout layout;
};

/* NULL: there is no such format. */
const struct format_upstream *format_upstream(const char *format);

#endif
