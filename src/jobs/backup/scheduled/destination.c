/* SPDX-License-Identifier: Apache-2.0 */
/* Turns what a user gives as the place for backups into a storage location. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/blob.h"
#include "pantera/jobs/backup_plan.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/storage_key.h"

static const struct scheme {
    const char *prefix, *type;
    const char *segments[2]; /* the keys that the first parts of the path set; the rest is the prefix */
} schemes[] = {
    { "s3://", "s3", { "bucket" } },
    { "gs://", "gcs", { "bucket" } },
    { "azure://", "azure", { "account", "container" } },
};

static enum err url_refuse(struct why *why)
{
    return fail(why, ERR_BAD_REQUEST,
                "expected s3://BUCKET/PREFIX, gs://BUCKET/PREFIX, azure://ACCOUNT/CONTAINER/PREFIX, "
                "an absolute path, or the name of a storage location");
}

static enum err bucket_read(const struct scheme *scheme, const char *rest, json_t *config, struct why *why)
{
    if (rest[strcspn(rest, "@?#")]) /* Credentials and options would become part of a name. */
        return url_refuse(why);
    json_object_set_new(config, "type", json_string(scheme->type));
    for (size_t i = 0; i < 2 && scheme->segments[i]; i++) {
        size_t length = strcspn(rest, "/");
        if (length == 0)
            return url_refuse(why);
        json_object_set_new(config, scheme->segments[i], json_stringn(rest, length));
        rest += length + strspn(rest + length, "/");
    }
    if (*rest)
        json_object_set_new(config, "prefix", json_string(rest));
    return OK;
}

static enum err url_read(const char *to, json_t *config, struct why *why)
{
    if (strncmp(to, "file:///", strlen("file:///")) == 0)
        to = url_after_scheme(to);
    if (*to == '/') {
        json_object_update_new(config,
                               json_pack("{s:s, s:s, s:b}", "type", "fs", "path", to, "shared", true));
        return OK;
    }
    for (size_t i = 0; i < sizeof schemes / sizeof *schemes; i++)
        if (strncmp(to, schemes[i].prefix, strlen(schemes[i].prefix)) == 0)
            return bucket_read(&schemes[i], url_after_scheme(to), config, why);
    return url_refuse(why);
}

/* A stored secret goes only to the service for which it was stored. */
static bool is_same_service(const json_t *config, const json_t *other)
{
    static const char *const keys[] = { "type", "account", "endpoint" };

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        const json_t *value = json_object_get(config, keys[i]);
        if (value && !json_equal(value, json_object_get(other, keys[i])))
            return false;
    }
    return true;
}

static void access_inherit(json_t *config, const json_t *from)
{
    static const char *const keys[] = { "endpoint", "region", "path-style", "ca-file", "credentials" };

    if (!is_same_service(config, from))
        return;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        if (json_object_get(from, keys[i]) && !json_object_get(config, keys[i]))
            json_object_set(config, keys[i], json_object_get(from, keys[i]));
}

/* Returns the name of the location that has this address, or NULL. */
static const char *name_of_address(struct meta_reader *r, struct arena *a, const json_t *config)
{
    struct alias_row *rows;
    unsigned count;

    alias_list(r, a, 0, &rows, &count);
    for (unsigned i = 0; i < count; i++)
        if (blob_same_location(json_in(a, json_loads(rows[i].config, 0, NULL)), config))
            return rows[i].name;
    return NULL;
}

static const char *name_unused(struct meta_reader *r, struct arena *a)
{
    const char *name = "backups";
    struct alias_row row;

    for (unsigned n = 2; alias_of_store(r, a, name, &row) == OK; n++)
        name = arena_printf(a, "backups-%u", n);
    return name;
}

/* Repeating a command is no conflict, but only `storage put` tests a change of a location that is in use. */
static enum err settings_compare(const struct worker *w, struct arena *a, const char *name,
                                 const json_t *settings, struct why *why)
{
    const json_t *stored = json_in(a, alias_config_open(w->reader, cluster_seal_key(w->cluster), name));
    json_t *changed = json_in(a, json_deep_copy(stored));

    if (!settings)
        return OK;
    json_object_update_new(changed, json_deep_copy(settings));
    if (json_equal(changed, stored))
        return OK;
    return fail(why, ERR_CONFLICT,
                "the storage location '%.60s' has other settings. Change them with `pantera storage put`",
                name);
}

static const char *without_last_slashes(struct arena *a, const char *text)
{
    size_t length = strlen(text);

    while (length > 1 && text[length - 1] == '/')
        length--;
    return arena_strndup(a, text, length);
}

enum err backup_destination_find(const struct worker *w, struct arena *a, const char *to,
                                 const json_t *settings, struct backup_destination *ret, struct why *why)
{
    json_t *config = json_in(a, json_object());
    struct alias_row row;
    enum err e = OK;

    if (alias_get(w->reader, a, 0, to, &row) != OK) {
        if (name_valid(to))
            return fail(why, ERR_NOT_FOUND, "storage '%.100s' not found", to);
        e = url_read(without_last_slashes(a, to), config, why);
        if (e != OK)
            return e;
        json_object_update_new(config, json_deep_copy(settings));
        access_inherit(
            config, json_in(a, alias_config_open(w->reader, cluster_seal_key(w->cluster), DEFAULT_STORAGE)));
        row.name = name_of_address(w->reader, a, config);
    }
    if (!row.name) {
        *ret = (struct backup_destination){ name_unused(w->reader, a), config };
        return blob_store_check(config, !cluster_alone(w->cluster), why);
    }
    *ret = (struct backup_destination){ row.name, NULL };
    return settings_compare(w, a, row.name, settings, why);
}
