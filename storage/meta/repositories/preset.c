/* SPDX-License-Identifier: Apache-2.0 */
/* Presets of upstreams. The API has checked format and URL. */
#include "pantera/meta/repositories/preset.h"

#include "pantera/base/json.h"
#include "pantera/meta/setting.h"
#include "storage/meta/artifacts/objects.h"
#include "storage/meta/audit/audit.h"
#include "storage/meta/ops.h"
#include "storage/meta/sealed_url.h"

#define SETTING "presets"
enum { PRESETS_MAX = 200 };

json_t *preset_list(struct meta_reader *r)
{
    json_t *all = setting_get(r, SETTING), *list = json_array(), *preset;
    const char *name;

    json_object_foreach (all, name, preset) {
        json_object_set_new(preset, "name", json_string(name));
        json_array_append(list, preset);
    }
    json_decref(all);
    config_urls_unseal(list);
    return list;
}

json_t *preset_get(struct meta_reader *r, const char *name)
{
    json_t *preset = json_deep_copy(json_object_get(setting_now(r, SETTING), name));

    config_urls_unseal(preset);
    return preset;
}

/* --- operations --- */

static json_t *presets_of(struct txn *t)
{
    return json_in(txn_arena(t), setting_of(t, SETTING));
}

/* JSON null as `preset` removes it. */
static enum err preset_write(struct txn *t, const json_t *args, json_t *preset, struct why *why)
{
    json_t *result = NULL, *merge = json_pack("{s:s, s:{s:O}, s:s?}", "name", SETTING, "patch",
                                              arg_text(args, "name"), preset, "by", arg_text(args, "by"));

    return op_setting_merge(t, json_in(txn_arena(t), merge), &result, why);
}

enum err op_preset_put(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name");
    json_t *preset = json_object_get(args, "preset"), *all = presets_of(t);

    if (!name || !json_is_object(preset))
        return fail(why, ERR_BAD_REQUEST, "preset.put: bad arguments");
    if (!json_object_get(all, name) && json_object_size(all) >= PRESETS_MAX)
        return fail(why, ERR_BAD_REQUEST, "the limit of %d presets has been reached; delete one first",
                    PRESETS_MAX);
    json_t *sealed = json_in(txn_arena(t), json_deep_copy(preset));
    config_urls_seal(t, sealed, json_object_get(all, name));
    return preset_write(t, args, sealed, why);
}

enum err op_preset_delete(struct txn *t, const json_t *args, json_t **ret_result, struct why *why)
{
    const char *name = arg_text(args, "name");

    if (!name || !json_object_get(presets_of(t), name))
        return fail(why, ERR_NOT_FOUND, "Preset '%.100s' not found", name ? name : "");
    return preset_write(t, args, json_null(), why);
}

/* --- for the audit log --- */

static const char *audited_name(struct txn *t, const json_t *args)
{
    return arena_strdup(txn_arena(t), json_get_text(args, "name"));
}

static json_t *audited_state(struct txn *t, const json_t *args, bool after)
{
    json_t *preset = json_deep_copy(json_object_get(presets_of(t), json_get_text(args, "name")));

    config_urls_redact(t, preset);
    return preset;
}

const struct audit_family audit_family_preset = { audited_name, audited_state };
