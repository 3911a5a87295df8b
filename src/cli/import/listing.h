/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the HTML listing of a folder. Pure. `folder` is the listing's URL, which ends with a slash. */
#ifndef SRC_CLI_IMPORT_LISTING_H
#define SRC_CLI_IMPORT_LISTING_H

#include <stdbool.h>

#include "pantera/base/arena.h"

enum listing_kind {
    LISTING_DECLARED, /* its title or layout says that it is a listing */
    LISTING_POSSIBLE, /* it has no title, like the listings of minimal servers and some pages */
    LISTING_NONE      /* a page, such as a report or a sign-in form */
};

enum listing_kind listing_kind(struct arena *a, const char *html, const char *folder);

enum listing_link {
    LINK_FILE,      /* the text is the decoded name of a direct child */
    LINK_FOLDER,    /* the same, without a slash */
    LINK_UNUSABLE,  /* the text is the link; its name is not valid */
    LINK_ELSEWHERE, /* it looks like an entry, but leads out of the folder */
    LINK_NEXT_PAGE, /* the listing continues there */
};

/* Calls `each` for the links of these kinds, and ignores navigation, sorting, icons and styles. */
void listing_links(struct arena *a, const char *html, const char *folder, void *arg,
                   void (*each)(void *arg, enum listing_link kind, const char *text));

#endif
