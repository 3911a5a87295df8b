/* SPDX-License-Identifier: Apache-2.0 */
/* Answers the questions of pantera/format/view.h from each format's description of its clients. */
#include "pantera/format.h"
#include "src/formats/common/clients.h"

bool format_path_is_part(struct registry *r, struct arena *a, const struct repo *repo, const char *path)
{
    const struct format_clients *clients = format_clients(repo->format);

    return clients->is_part && clients->is_part(r, a, repo, path);
}

void format_whole_of(struct http_request *req, const struct repo *repo, const char *path,
                     format_whole_cb *done)
{
    const struct format_clients *clients = format_clients(repo->format);

    if (clients->whole_of)
        clients->whole_of(req, repo, path, done);
    else
        done(req, OK, NULL);
}

bool format_has_images(const char *format)
{
    return format_clients(format)->images != NULL;
}

void format_images(struct http_request *req, const struct repo *repo, const char *name, const char *reference,
                   format_images_cb *done, void *arg)
{
    const struct format_clients *clients = format_clients(repo->format);

    if (format_has_images(repo->format))
        clients->images(req, repo, name, reference, done, arg);
    else
        done(req, NULL, arg);
}
