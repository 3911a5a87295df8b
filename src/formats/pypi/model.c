/* SPDX-License-Identifier: Apache-2.0 */
/* How pypi repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include <stdlib.h>
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/pypi/names.h"
#include "src/formats/pypi/project.h"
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
            "yanks, the project status ('archived' or 'deprecated'), and the quarantine reason",
        };
    }
    return r->plan.package != NULL;
}

/* A lost metadata file needs only its own wheel replayed. A lost document needs all files. */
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
    if (rebuild_file(r, quarantine) && !json_object_get(project, "project-status"))
        json_object_set_new(project, "project-status", json_pack("{s:s}", "status", "quarantined"));
    json_array_foreach (json_object_get(project, "files"), i, entry)
        if (rebuild_file(
                r, pypi_provenance_path(a, name, json_string_value(json_object_get(entry, "filename")))))
            json_object_set_new(entry, "provenance", json_true());
    buf_clear(document);
    return json_write(document, project, 0);
}

/* --- releases and paths --- */

/* "manylinux x86_64" for "lib-1.0-cp312-cp312-manylinux_2_17_x86_64.whl". The version of the system is left
 * out, because it rises over the years while the platform stays the same. NULL: the file is portable. */
static const char *platform_of(struct arena *a, const struct release *r)
{
    const char *dash = strrchr(r->variant, '-');

    if (!dash || !text_has_suffix(r->variant, ".whl") || strcmp(dash, "-any.whl") == 0)
        return NULL;
    const char *tag = arena_strndup(a, dash + 1, strcspn(dash + 1, "."));
    size_t system = strcspn(tag, "0123456789_");
    const char *processor = tag + system + strspn(tag + system, "0123456789_");
    return *processor ? arena_printf(a, "%.*s %s", (int)system, tag, processor) : tag;
}

void identify_pypi(struct arena *a, const char *path, struct file_identity *ret)
{
    identify_release(a, path, ret);
    if (text_has_suffix(path, ".metadata") ||
        strncmp(path, ".pypi/metadata/", strlen(".pypi/metadata/")) == 0)
        ret->kind = FILE_DESCRIPTOR;
}

static int tag_compare(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* The order in a compressed tag set has no meaning: "py2.py3" is "py3.py2". */
static const char *tags_sorted(struct arena *a, char *tags)
{
    const char **words = arena_alloc(a, (strlen(tags) + 1) * sizeof *words);
    struct strbuf sorted = strbuf_in(a);
    size_t count = 0;

    while (tags)
        words[count++] = strsep(&tags, "-.");
    qsort(words, count, sizeof *words, tag_compare);
    for (size_t i = 0; i < count; i++)
        strbuf_printf(&sorted, ".%s", words[i]);
    return sorted.text;
}

const char *variant_pypi(struct arena *a, const char *path)
{
    struct file_identity folders = { 0 };
    struct pypi_file file;
    const char *name = path_file_name(path);

    identify_release(a, path, &folders);
    if (!folders.package || !pypi_file_parse(a, folders.package, name, &file) || file.kind == PYPI_OTHER)
        return path;
    /* Installers ignore only trailing zeros in the release number, so the rest of the version counts. */
    const char *after_release = file.version.text + strspn(file.version.text, "0123456789!.");
    if (file.kind == PYPI_SDIST)
        return after_release;
    const char *tags = name + strlen(file.stem); /* "[-BUILD]-PYTHON-ABI-PLATFORM.whl" */
    return arena_printf(a, "%s %s", after_release, tags_sorted(a, text_lower(a, tags)));
}

const struct package_model pypi_model = {
    .kind = MODEL_DOCUMENT,
    .path = pypi_document_path,
    .content_type = "application/json",
    .limit = PROJECT_BYTES,
    .read = project_releases_read,
    .write = project_releases_write,
    .can_yank = true,
    .place = platform_of,
    .other_places = "other platforms",
    .publish = &pypi_upload,
    .plan = plan,
    .uploads = uploads,
    .finish = finish,
};
