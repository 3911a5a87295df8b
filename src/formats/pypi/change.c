/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/change.c: sets the status of a project. */
#include <string.h>

#include "src/formats/pypi/project.h"
#include "src/formats/pypi/pypi.h"

static const char *kept(struct upload *u, const char *text)
{
    return text ? arena_strdup(&u->arena, text) : NULL;
}

void pypi_set_status(struct http_request *req, const struct repo *repo, const char *project,
                     const char *status, const char *reason, registry_done_cb *done)
{
    struct upload *u = package_change(req, repo, done);

    u->package = pypi_name_normal(&u->arena, project);
    u->document = pypi_document_path(&u->arena, u->package);
    const struct project_status s = { kept(u, status), kept(u, reason) };
    const char *marker = pypi_quarantine_path(&u->arena, u->package);
    u->format = arena_memdup(&u->arena, &s, sizeof s);
    if (strcmp(status, "quarantined") == 0)
        upload_put(u, &(struct upload_file){ .path = marker,
                                             .content_type = "text/plain; charset=utf-8",
                                             .data = "quarantined\n",
                                             .size = strlen("quarantined\n"),
                                             .hidden = true });
    else
        upload_delete(u, marker, true);
    package_change_run(u, &project_set_status);
}
