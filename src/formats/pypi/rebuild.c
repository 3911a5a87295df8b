/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/pypi/rebuild.c: what a rebuild of lost indexes needs to know (pantera/packages/rebuild.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/pypi/pypi.h"

/* A project's document, the metadata of one of its wheels, or the mark of its quarantine. */
static bool plan(struct rebuild *r)
{
    struct arena *a = &r->arena;
    const char *wheel = rebuild_between(r, ".pypi/metadata/", ""), *project;

    if (wheel) {
        project = arena_strndup(a, wheel, strcspn(wheel, "/"));
        r->plan = (struct rebuild_plan){ project, { project }, NULL };
    } else if ((project = rebuild_between(r, ".pypi/quarantine/", ""))) {
        r->plan.package = project;
    } else if ((project = rebuild_between(r, ".pypi/", ".json")) && !strchr(project, '/')) {
        r->plan = (struct rebuild_plan){
            project,
            { project, pypi_quarantine_path(a, project), arena_printf(a, ".pypi/provenance/%s", project) },
            "yanks, the statuses 'archived' and 'deprecated', and the reason for a quarantine",
        };
    }
    return r->plan.package != NULL;
}

static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    const char *wheel = rebuild_between(r, ".pypi/metadata/", "");

    if (!wheel || strcmp(path_file_name(wheel), path_file_name(upload->path)) == 0)
        rebuild_add(r, upload);
}

/* Rows show that a project is in quarantine, and which files have a provenance. */
static enum err finish(struct rebuild *r, struct buf *document, struct why *why)
{
    struct arena *a = &r->arena;
    const char *name = r->plan.package, *quarantine = pypi_quarantine_path(a, name);
    json_t *entry;
    size_t i;

    (void)why;
    if (strcmp(r->lost.path, quarantine) == 0)
        return buf_puts(document, "quarantined\n");
    if (strcmp(r->lost.path, pypi_document_path(a, name)) != 0 || !document->length)
        return OK;
    json_t *project = json_in(a, json_read(document->data, document->length, 0, NULL));
    if (rebuild_file(r, quarantine))
        json_object_set_new(project, "project-status", json_pack("{s:s}", "status", "quarantined"));
    json_array_foreach (json_object_get(project, "files"), i, entry)
        if (rebuild_file(
                r, pypi_provenance_path(a, name, json_string_value(json_object_get(entry, "filename")))))
            json_object_set_new(entry, "provenance", json_true());
    buf_clear(document);
    return json_write(document, project, 0);
}

const struct rebuild_kind pypi_rebuild = {
    .publish = &pypi_upload,
    .plan = plan,
    .uploads = uploads,
    .finish = finish,
};
