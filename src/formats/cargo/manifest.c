/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/cargo/manifest.c: what Cargo.toml says, as a line of the index. Builds use that file, so the
 * index must say the same. The dependencies that a request names besides could hide what a crate needs. */
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/clock.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "src/formats/cargo/cargo.h"

/* Old manifests have '_' in their keys. */
static json_t *member(const json_t *table, const char *key)
{
    json_t *value = json_object_get(table, key);
    char old[32];

    if (value || strlen(key) >= sizeof old)
        return value;
    for (size_t i = 0; i <= strlen(key); i++)
        old[i] = (char)(key[i] == '-' ? '_' : key[i]);
    return json_object_get(table, old);
}

static const char *text_of(const json_t *table, const char *key)
{
    return json_string_value(member(table, key));
}

/* The dependencies in the request, by their names in the manifest. Of equal names the first one stays. */
static json_t *sent_by_name(struct arena *a, const json_t *sent)
{
    json_t *all = json_in(a, json_object()), *one;
    size_t i;

    json_array_foreach (json_object_get(sent, "deps"), i, one) {
        const char *renamed = text_of(one, "explicit_name_in_toml"), *real = text_of(one, "name");
        if (real && !json_object_get(all, renamed ? renamed : real))
            json_object_set(all, renamed ? renamed : real, one);
    }
    return all;
}

/* The registry that has a dependency; NULL: the one that has the crate. A manifest names a registry by the
 * address of its index and leaves out cargo's default one, whose address only the request knows. */
static const char *registry_of(const struct upload *u, const json_t *sent, const char *name,
                               const json_t *dependency)
{
    const char *index = text_of(dependency, "registry-index");

    if (!index)
        return text_of(json_object_get(sent, name), "registry");
    const char *address = url_after_scheme(index);
    const char *own = u->base ? url_after_scheme(u->base) : NULL;
    bool is_own = own && address && strncmp(address, own, strlen(own)) == 0 &&
                  strcmp(address + strlen(own), "/index/") == 0;
    return is_own ? NULL : index;
}

static void dependencies_add(json_t *list, const struct upload *u, const json_t *sent, const json_t *tables,
                             const char *target)
{
    static const struct {
        const char *table, *kind;
    } kinds[] = { { "dependencies", "normal" },
                  { "build-dependencies", "build" },
                  { "dev-dependencies", "dev" } };
    const char *name;
    json_t *one;

    for (size_t k = 0; k < sizeof kinds / sizeof *kinds; k++)
        json_object_foreach (member(tables, kinds[k].table), name, one) {
            const char *version = json_is_string(one) ? json_string_value(one) : text_of(one, "version");
            json_t *features = member(one, "features");
            if (budget_spent()) /* the index repeats `target` for each dependency */
                return;
            json_array_append_new(
                list, json_pack("{s:s, s:s, s:o, s:b, s:b, s:s?, s:s, s:s?, s:s?}", "name", name, "req",
                                version ? version : "*", "features",
                                json_is_array(features) ? json_incref(features) : json_array(), "optional",
                                json_is_true(member(one, "optional")), "default_features",
                                !json_is_false(member(one, "default-features")), "target", target, "kind",
                                kinds[k].kind, "registry", registry_of(u, sent, name, one), "package",
                                text_of(one, "package")));
        }
}

json_t *crate_line(struct upload *u, const json_t *sent, const json_t *manifest)
{
    const json_t *package = json_object_get(manifest, "package");
    json_t *dependencies = json_array(), *features = json_object_get(manifest, "features"), *tables;
    const char *target;
    char sum[65], time[32];

    const json_t *by_name = sent_by_name(&u->arena, sent);
    dependencies_add(dependencies, u, by_name, manifest, NULL);
    json_object_foreach (json_object_get(manifest, "target"), target, tables)
        dependencies_add(dependencies, u, by_name, tables, target);
    hex_encode(u->digests->sha256, 32, sum);
    return json_pack("{s:s, s:s, s:o, s:s, s:o, s:b, s:s?, s:s?, s:s}", "name", text_of(package, "name"),
                     "vers", text_of(package, "version"), "deps", dependencies, "cksum", sum, "features",
                     json_is_object(features) ? json_incref(features) : json_object(), "yanked", 0, "links",
                     text_of(package, "links"), "rust_version", text_of(package, "rust-version"), "pubtime",
                     clock_rfc3339(u->released_ms, time));
}
