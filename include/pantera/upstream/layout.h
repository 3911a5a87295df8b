/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/upstream/layout.h: how a test (trial.h) recognises a registry of one format. Formats fill it in. */
#ifndef PANTERA_UPSTREAM_LAYOUT_H
#define PANTERA_UPSTREAM_LAYOUT_H

#include <stdbool.h>

enum { LAYOUT_INDEXES = 5, LAYOUT_TEXTS = 4 };

/* The arrays end at their first empty element. */
struct upstream_layout {
    struct upstream_index {
        const char *path; /* below the remote's URL */
        /* The answer contains one of these. Without any, every answer fits that is not HTML. */
        const char *marks[LAYOUT_TEXTS];
    } indexes[LAYOUT_INDEXES]; /* one that fits is enough */
    const char *usual_end;     /* which people forget: "/simple"; or NULL */
    /* Almost every registry has that end. It is tried first, because a start page can look like an index. */
    bool expects_end;
    const char *surplus[LAYOUT_TEXTS]; /* segments that people copy along: the URL ends before them */
    bool may_lack_indexes;             /* a registry can work without any of `indexes` */
    bool may_refuse_anonymous;         /* also a public registry can answer 401 there */
    /* For formats whose indexes have OpenPGP or RSA signatures. Either clients always demand one, or it is
     * optional and has a well-known path. */
    bool is_always_signed;
    const char *signature_path;
};

#endif
