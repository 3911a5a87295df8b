/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the server's objects, and makes the requests that change them.
 *
 * Objects are read in two steps: config_list sets `listed` for all objects of a kind, and config_fetch sets
 * `current` for one. Where a function has `tolerated`, that is an HTTP status which is not an error, or 0. */
#include <string.h>

#include "pantera/base/strbuf.h"
#include "src/cli/config/config.h"

void config_request_failed(struct config_run *run, const char *path, struct config_answer answer)
{
    if (run->failure)
        return;
    if (answer.status == 404 && !cli_server_is_supported(run->cli)) {
        run->failure = CLI_FAILED;
        return;
    }
    if (answer.status)
        cli_say("%s: %s (%d)", path, json_get_text(answer.body, "message"), answer.status);
    run->failure = answer.status / 100 == 2 ? CLI_FAILED : cli_exit_code(answer.status);
}

struct config_answer config_send(struct config_run *run, struct cli_request request, json_t *body)
{
    if (run->failure)
        return (struct config_answer){ 0 };
    request.quiet = true;
    request.text = body ? json_text(run->arena, json_incref(body)) : NULL;
    json_t *received = json_in(run->arena, cli_send(run->cli, &request));
    struct config_answer answer = { request.status, received, request.warnings, request.etag };
    if (!answer.status || answer.status == 401 || answer.status == 429 || answer.status >= 500)
        config_request_failed(run, request.path, answer);
    return answer;
}

/* Any answer but JSON with 200, or the status `tolerated`, ends the command. */
static struct config_answer get_tolerating(struct config_run *run, const char *path, int tolerated)
{
    struct config_answer answer =
        config_send(run, (struct cli_request){ .method = "GET", .path = path }, NULL);

    if (answer.status == 200 && answer.body)
        return answer;
    if (answer.status != tolerated)
        config_request_failed(run, path, answer);
    return (struct config_answer){ .status = answer.status };
}

json_t *config_get(struct config_run *run, const char *path)
{
    return get_tolerating(run, path, 0).body;
}

/* --- marks --- */

void config_marks_load(struct config_run *run)
{
    const json_t *page = config_get(run, "/config/objects");
    json_t *mark;
    size_t i;

    json_array_foreach (json_object_get(page, "items"), i, mark)
        json_object_set(
            run->marks,
            arena_printf(run->arena, "%s/%s", json_get_text(mark, "kind"), json_get_text(mark, "name")),
            mark);
}

const json_t *config_mark(struct config_run *run, const struct config_item *o)
{
    return json_object_get(
        run->marks, arena_printf(run->arena, "%s/%s", config_kinds[o->kind].name, o->id ? o->id : o->name));
}

/* --- lists --- */

static void listed_add(struct config_run *run, enum config_kind_id id, json_t *item)
{
    const struct config_kind *kind = &config_kinds[id];
    const char *name = json_get_text(item, kind->name_key ? kind->name_key : "name");
    const char *number = kind->by_id ? json_text(run->arena, json_incref(json_object_get(item, "id"))) : NULL;

    if (kind->identify && kind->is_configuration && !kind->is_configuration(item))
        return; /* a document can have its own block of the same package */
    if (kind->identify)
        name = kind->identify(run->arena, item, NULL);
    struct config_item *o = config_find_or_add(run, id, name ? name : number);
    /* Of two equal exemptions, the one from a file counts, and otherwise an active one. */
    bool is_from_file = config_mark(run, &(struct config_item){ .kind = id, .name = o->name, .id = number });
    if (o->listed && !is_from_file && (config_mark(run, o) || json_flag_at(o->listed, "active")))
        return;
    o->listed = item;
    o->id = number;
}

static int collection_list(struct config_run *run, enum config_kind_id id, int tolerated)
{
    const struct config_kind *kind = &config_kinds[id];
    const char *member = kind->paged ? "items" : kind->list_member;
    /* 0.8.0 cannot filter exceptions, and does not list them for api_config_permissions alone. */
    bool is_unfiltered = id == CONFIG_EXEMPTION && !config_server_manages(run, kind);
    json_t *item;
    size_t i;

    for (int page = 0;; page++) {
        struct strbuf path = strbuf_in(run->arena);
        strbuf_printf(&path, "/%s", kind->collection);
        if (kind->paged)
            strbuf_printf(&path, "?size=100&page=%d", page);
        if (kind->list_query && !is_unfiltered)
            strbuf_printf(&path, "&%s", kind->list_query);
        struct config_answer answer = get_tolerating(run, path.text, is_unfiltered ? 403 : tolerated);
        if (is_unfiltered && answer.status == 403)
            config_release_mismatch(run, "read exemptions with your permissions");
        json_t *items = member ? json_object_get(answer.body, member) : answer.body;
        json_array_foreach (items, i, item)
            if (!kind->from_api || kind->from_api(item))
                listed_add(run, id, item);
        if (!json_is_true(json_object_get(answer.body, "hasMore")))
            return answer.status;
    }
}

static int own_storages_list(struct config_run *run, int tolerated)
{
    int status = collection_list(run, CONFIG_REPOSITORY, tolerated);
    json_t *item;
    size_t k;

    for (size_t i = 0; status == 200 && i < run->objects.count; i++) {
        const struct config_item *o = run->objects.items[i];
        if (o->kind != CONFIG_REPOSITORY || !o->listed)
            continue;
        struct config_answer answer =
            get_tolerating(run, cli_path(run->cli, "repositories", o->name, "/storages"), tolerated);
        json_array_foreach (answer.body, k, item) {
            const char *name = arena_printf(run->arena, "%s/%s", o->name, json_get_text(item, "name"));
            config_find_or_add(run, CONFIG_OWN_STORAGE, name)->listed = item;
        }
        status = answer.status;
    }
    return status;
}

static int settings_list(struct config_run *run)
{
    json_t *schemas = config_settings_schemas(run), *schema;
    const char *name;

    json_object_foreach (schemas, name, schema)
        config_find_or_add(run, CONFIG_SETTING, name)->listed = json_true();
    return 200;
}

bool config_list(struct config_run *run, enum config_kind_id kind, bool needed)
{
    int *status = &run->list_status[kind], tolerated = needed ? 0 : 403;

    if (run->judge == CONFIG_OFFLINE) /* nothing is known about the server */
        return needed;
    if (*status == 200 || (*status && !needed))
        return *status == 200;
    if (kind == CONFIG_SETTING)
        *status = settings_list(run);
    else if (kind == CONFIG_OWN_STORAGE)
        *status = own_storages_list(run, tolerated);
    else
        *status = collection_list(run, kind, tolerated);
    return *status == 200;
}

/* --- single objects --- */

/* Leaves out what a document cannot set, such as dates and counters. */
static json_t *writable_part(struct config_run *run, const struct config_item *o, json_t *shown)
{
    if (config_wrapper(o))
        return json_object_get(shown, config_wrapper(o));
    const json_t *schema = config_schema(run, o, shown);
    bool closed = json_is_false(json_object_get(schema, "additionalProperties"));
    json_t *value = config_defaults(run, o), *member;
    const char *key;

    json_object_foreach (shown, key, member)
        if (!closed || json_object_get(json_object_get(schema, "properties"), key))
            json_object_set(value, key, member);
    if (o->kind == CONFIG_USER) /* the user ends this state, so a document gives it only to new users */
        json_object_del(value, "must_change_password");
    return value;
}

void config_fetch(struct config_run *run, struct config_item *o)
{
    struct config_answer answer = { .body = o->listed };

    if (!o->listed || o->current)
        return;
    if (!config_kinds[o->kind].immutable)
        answer = get_tolerating(run, config_address(run, o), 0);
    o->etag = answer.etag;
    o->current = answer.body ? writable_part(run, o, answer.body) : NULL;
}

struct cli_request config_request(struct config_run *run, const struct config_item *o, const json_t *value,
                                  bool dry_run)
{
    const struct config_kind *kind = &config_kinds[o->kind];
    struct cli_request request = { .method = value ? "PUT" : "DELETE" };
    struct strbuf path = strbuf_in(run->arena);

    if (value && kind->by_id && (!o->id || kind->immutable)) {
        request.method = "POST";
        strbuf_printf(&path, "/%s", kind->collection);
    } else {
        strbuf_puts(&path, config_address(run, o));
    }
    if (!value && o->kind == CONFIG_REPOSITORY && !cli_option(run->cli, "delete-files"))
        strbuf_puts(&path, "?if_empty=true");
    if (value && (o->kind == CONFIG_STORAGE || o->kind == CONFIG_OWN_STORAGE) &&
        cli_option(run->cli, "force"))
        strbuf_puts(&path, "?force=true");
    if (dry_run)
        strbuf_printf(&path, "%cdry_run=true", strchr(path.text, '?') ? '&' : '?');
    else if (o->etag)
        request.headers[0] = arena_printf(run->arena, "If-Match: %s", o->etag);
    else if (!o->listed)
        request.headers[0] = "If-None-Match: *";
    request.path = path.text;
    return request;
}
