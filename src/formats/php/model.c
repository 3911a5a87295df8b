/* SPDX-License-Identifier: Apache-2.0 */
/* How php repositories store their packages, and rebuild a lost index (pantera/packages/model.h). */
#include "pantera/packages/rebuild.h"

#include <string.h>

#include "pantera/base/text.h"
#include "src/formats/common/clients.h"
#include "src/formats/php/php.h"

/* Replays a stored file as an upload, to rebuild the index. Most archives do not contain their version, so
 * the query passes the version from the file's row. */
static void uploads(struct rebuild *r, struct rebuild_upload *upload)
{
    upload->query =
        arena_printf(&r->arena, "version=%s", percent_encode(&r->arena, upload->file->version, false));
    if (!php_archive_type(upload->path))
        upload->kind = &php_text_publish;
    rebuild_add(r, upload);
}

void identify_php(struct arena *a, const char *path, struct file_identity *ret)
{
    bool is_url = slashes(path) == 4 && strncmp(path, "artifacts/", strlen("artifacts/")) == 0;

    identify_release(a, is_url ? path + strlen("artifacts/") : path, ret);
}

const char *variant_php(struct arena *a, const char *path)
{
    struct file_identity file = { 0 };

    identify_release(a, path, &file);
    const char *version = file.version;
    const char *normal =
        version ? php_version_normal(a, text_replace(a, version, PHP_FOLDER_SLASH, "/")) : NULL;
    return normal && !php_version_is_dev(normal) ? "" : NULL; /* a branch moves */
}

const struct package_model php_model = {
    RELEASE_LIST,
    .publish = &php_publish,
    .loses = "metadata-only versions published before Pantera 0.3.0",
    .uploads = uploads,
};
