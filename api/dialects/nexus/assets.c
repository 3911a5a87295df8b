/* SPDX-License-Identifier: Apache-2.0 */
/* Describes a stored file as an asset of Nexus, and its version as a component.
 *
 * Nothing stores the ids that Nexus's clients need, so an id says how to find its file again. It is
 * "REPOSITORY:DIGEST:START" in base64url. START is a prefix of the path, which limits the search, and
 * DIGEST is a short hash of the path or of the component's names, which picks the match. */
#include <string.h>

#include "api/dialects/nexus/nexus.h"
#include "pantera/base/text.h"
#include "pantera/meta/artifacts/retention.h"
#include "pantera/packages/model.h"

enum {
    ID_BYTES = LIMIT_PATH_SEGMENT / 4 * 3, /* before base64 */
    ID_DIGEST_BYTES = 12,
};

static struct foreign_names asset_names(const struct catalog_item *item)
{
    const struct file_identity id = file_identify(item->scratch, item->shelf->type, item->path);
    const struct package_model *model = package_model(item->shelf->type);
    struct foreign_names names = { "", "", "", "", "", "", id.is_prerelease };
    const struct artifact_row *row = item->row;

    if (model->kind == MODEL_PLAIN_FILES) { /* each file is a component, and its folder is the group */
        size_t folder_length = (size_t)(path_file_name(item->path) - item->path);
        names.name = arena_printf(item->scratch, "/%s", item->path);
        names.group = arena_strndup(item->scratch, names.name, folder_length ? folder_length : 1);
    } else if (id.group) {
        names.group = id.group;
        names.name = id.name;
        names.version = id.build ? id.build : id.version;
    } else if (!model_has_loose_files(model) && row->name && row->version && *row->version) {
        names.name = row->name;
        names.version = row->version;
    }
    if (id.extension) {
        names.base_version = id.version;
        names.extension = id.extension;
        names.classifier = id.classifier ? id.classifier : "";
    }
    return names;
}

struct asset asset_of(const struct catalog_item *item)
{
    struct asset asset = { .item = item,
                           .format = nexus_format(item->shelf->format),
                           .names = asset_names(item) };
    const struct foreign_names *names = &asset.names;

    if (*names->name)
        asset.component =
            arena_printf(item->scratch, "%s\n%s\n%s", names->group, names->name, names->version);
    return asset;
}

/* --- ids --- */

static const char *id_digest(const struct asset *a, bool component)
{
    const char *text = component ? a->component : a->item->path;
    unsigned char digest[32];
    char hex[2 * ID_DIGEST_BYTES + 1];

    sha256(text, strlen(text), digest);
    hex_encode(digest, ID_DIGEST_BYTES, hex);
    return arena_strdup(a->item->scratch, hex);
}

static const char *id_of(const struct asset *a, bool component)
{
    const char *path = a->item->path;
    bool has_siblings = component && *a->names.version;
    size_t start = has_siblings ? (size_t)(path_file_name(path) - path) : strlen(path);
    const char *head =
        arena_printf(a->item->scratch, "%s:%s:", a->item->shelf->name, id_digest(a, component));
    size_t room = strlen(head) < ID_BYTES ? ID_BYTES - strlen(head) : 0;
    const char *text =
        arena_printf(a->item->scratch, "%s%.*s", head, (int)(start < room ? start : room), path);

    return base64url_encode(a->item->scratch, text, strlen(text));
}

bool nexus_id_read(struct arena *a, const char *text, struct nexus_id *ret)
{
    size_t size;
    char *rest = base64_decode(a, text, strlen(text), &size);

    if (!rest || strlen(rest) != size)
        return false;
    ret->repo = strsep(&rest, ":");
    ret->digest = strsep(&rest, ":");
    ret->start = rest;
    return rest && name_valid(ret->repo);
}

bool nexus_id_is_of(const struct nexus_id *id, const struct asset *a, bool component)
{
    return (!component || a->component) && strcmp(id->digest, id_digest(a, component)) == 0;
}

/* --- JSON --- */

static const char *or_null(const char *text)
{
    return *text ? text : NULL;
}

const char *asset_url(const struct catalog *c, const struct asset *a)
{
    struct arena *scratch = a->item->scratch;

    return arena_printf(scratch, "%s/repository/%s/%s", c->url,
                        percent_encode(scratch, a->item->shelf->name, false),
                        percent_encode(scratch, a->item->path, true));
}

/* The member that is named after the format. */
static json_t *details_json(const struct asset *a)
{
    if (*a->names.base_version)
        return json_pack("{s:s, s:s, s:s*, s:s, s:s}", "extension", a->names.extension, "groupId",
                         a->names.group, "classifier", or_null(a->names.classifier), "artifactId",
                         a->names.name, "version", a->names.version);
    if (*a->names.version)
        return json_pack("{s:s, s:s}", "name", a->item->row->name, "version", a->names.version);
    return json_object();
}

json_t *asset_json(const struct catalog *c, const struct asset *a)
{
    struct arena *scratch = a->item->scratch;
    const struct artifact_row *row = a->item->row;
    const struct digest_values *d = &row->digests;
    json_t *checksums =
        json_pack("{s:s*, s:s*, s:s*, s:s*}", "sha1", digest_text(scratch, d, DIGEST_SHA1), "sha256",
                  digest_text(scratch, d, DIGEST_SHA256), "sha512", digest_text(scratch, d, DIGEST_SHA512),
                  "md5", digest_text(scratch, d, DIGEST_MD5));
    int64_t used_ms = download_last_ms(c->reader, a->item->shelf->members[a->item->member], a->item->path);
    const char *downloaded = used_ms ? time_text(scratch, used_ms, "+00:00") : NULL;

    return json_pack("{s:s, s:s+, s:s, s:s, s:s, s:o, s:s, s:s, s:s?, s:s?, s:n, s:n, s:I, s:s, s:o}",
                     "downloadUrl", asset_url(c, a), "path", "/", a->item->path, "id", id_of(a, false),
                     "repository", a->item->shelf->name, "format", a->format, "checksum", checksums,
                     "contentType", row->content_type ? row->content_type : "application/octet-stream",
                     "lastModified", time_text(scratch, row->modified_ms, "+00:00"), "lastDownloaded",
                     downloaded, "uploader", row->owner, "uploaderIp", "blobStoreName", "fileSize",
                     (json_int_t)row->size, "blobCreated", time_text(scratch, row->created_ms, "+00:00"),
                     a->format, details_json(a));
}

json_t *component_json(const struct asset *first)
{
    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:[]}", "id", id_of(first, true), "repository",
                     first->item->shelf->name, "format", first->format, "group", first->names.group, "name",
                     first->names.name, "version", first->names.version, "assets");
}
