/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the contents of one folder for the listings of the dialects, on the thread pool (catalog.h). */
#ifndef API_FOLDER_H
#define API_FOLDER_H

#include "api/dialects/stand_in/catalog.h"

struct folder_entry {
    const char *name; /* relative to the folder */
    bool is_folder;
    int64_t size, modified_ms; /* a folder has the time of its first file */
    const char *sha1, *sha256; /* NULL: not known */
};

struct folder {
    const char *repo, *path; /* the path has no slash at its ends; "": the root */
    bool deep;               /* also has the contents of its folders */
    bool without_folders;
    /* Writes c->answer, on the thread pool. It is not called for a folder that does not exist. */
    void (*write)(struct catalog *c, const struct folder *f);
    void (*send)(struct catalog *c);
    /* Answers if the folder does not exist, or the caller sees nothing in it. */
    void (*missing)(struct http_request *req, const struct folder *f);
    /* The result, sorted by name. */
    struct folder_entry *entries;
    unsigned count;
    bool exists;
};

/* Copies `asked`. The caller has checked the right to read. */
void folder_list(struct http_request *req, const struct folder *asked);

#endif
