/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the files of a configuration, and the objects in them.
 *
 *   config_read → path_read → file_read → document_read → section_read → object_read
 *
 * object_read finds the same object on the server, and has values.c turn the file's nodes into the wanted
 * value. Errors are collected in run->mistakes, and reading goes on. The *source* is the name of this set of
 * files (ownership.c): --source, the key `source`, or else the name of the first path. */
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "pantera/base/limits.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "src/cli/config/config.h"

struct config_reader {
    struct config_run *run;
    json_t *visited; /* files and folders by device and inode, because links can lead to them again */
    bool has_section;
};

static void node_mistake(struct config_run *run, const struct config_file *file, const json_t *node,
                         const char *message)
{
    config_mistake_at(run, file->path, yaml_place_of(&file->yaml, node).line, message);
}

/* --- objects --- */

/* Names become parts of addresses, so a slash must not lead to another route. */
static const char *name_mistake(struct config_run *run, const struct config_item *o)
{
    const char *slash = strchr(o->name, '/');

    if (config_has_reference(o->name))
        return "a name cannot contain a ${...} reference";
    if (o->kind == CONFIG_OWN_STORAGE)
        return slash && name_valid(config_owner_name(run, o)) && name_valid(slash + 1)
                   ? NULL
                   : "the name must be REPOSITORY/STORAGE";
    bool of_provider =
        slash && o->kind == CONFIG_ROLE && strncmp(o->name, "default/", strlen("default/")) == 0;
    if (!name_valid(of_provider ? slash + 1 : o->name))
        return "a name must be 1 to 255 bytes long and cannot contain / \\ % ? # :";
    return NULL;
}

/* Gives an item of a list its name. False: it has a mistake. */
static bool item_identify(struct config_run *run, struct config_item *item)
{
    struct why why = { "" };

    config_understand(run, item);
    if (item->faulty || item->has_unknown_value || !item->wanted)
        return false;
    const char *name = config_kinds[item->kind].identify(run->arena, item->wanted, &why);
    if (name)
        item->name = name;
    else
        config_mistake(run, item, NULL, "%s", config_without_secrets(run, item, why.text));
    return name != NULL;
}

static void object_read(struct config_run *run, struct config_item found)
{
    const struct config_kind *kind = &config_kinds[found.kind];
    const char *mistake = kind->identify ? NULL : name_mistake(run, &found);

    if (mistake)
        config_mistake(run, &found, NULL, "%s", mistake);
    if (mistake || (kind->identify && !item_identify(run, &found)) || !config_list(run, found.kind, true))
        return;
    struct config_item *o = config_find_or_add(run, found.kind, found.name);
    if (o->file) {
        config_mistake(run, &found, NULL, "already defined at %s:%d", o->file->path,
                       yaml_place_of(&o->file->yaml, o->written).line);
        return;
    }
    o->file = found.file;
    o->written = found.written;
    if (o->listed && kind->is_configuration && !kind->is_configuration(o->listed)) {
        config_mistake(run, o, NULL,
                       "it exists on the server with type '%s', which this section of the file cannot manage",
                       json_get_text(o->listed, "type"));
        return;
    }
    config_fetch(run, o);
    config_understand(run, o);
    if (o->wanted && kind->prepare)
        kind->prepare(run, o);
}

/* --- documents --- */

static void section_read(struct config_reader *r, const struct config_file *file, enum config_kind_id id,
                         json_t *section)
{
    bool is_list = config_kinds[id].identify != NULL;
    const char *name;
    json_t *node;
    size_t i;

    if (config_node_is_null(file, section))
        return;
    r->has_section = true;
    if (is_list ? !json_is_array(section) : !json_is_object(section)) {
        const char *form = is_list ? "a list" : "a mapping keyed by name";
        node_mistake(r->run, file, section,
                     arena_printf(r->run->arena, "'%s' must be %s", config_kinds[id].section, form));
        return;
    }
    json_object_foreach (section, name, node)
        object_read(r->run, (struct config_item){ .kind = id, .name = name, .file = file, .written = node });
    json_array_foreach (section, i, node)
        object_read(r->run, (struct config_item){ .kind = id, .name = "", .file = file, .written = node });
}

static void source_read(struct config_run *run, const struct config_file *file, const json_t *node)
{
    const char *source = json_string_value(node);

    if (cli_option(run->cli, "source"))
        return;
    if (!source || !*source || config_has_reference(source)) {
        node_mistake(run, file, node, "'source' must be a name without ${...} references");
    } else if (run->source_is_named && strcmp(run->source, source) != 0) {
        node_mistake(run, file, node,
                     arena_printf(run->arena,
                                  "another document uses the source '%s'; apply one source at a time",
                                  run->source));
    } else {
        run->source = source;
        run->source_is_named = true;
    }
}

static void document_read(struct config_reader *r, const struct config_file *file, json_t *document)
{
    json_t *known = json_in(r->run->arena, json_pack("{s:n}", "source")), *node;
    const char *key;

    if (!json_is_object(document) && !config_node_is_null(file, document))
        node_mistake(r->run, file, document,
                     "expected a mapping with keys such as 'repositories' and 'roles'");
    if (strstr(json_get_text(document, "$schema"), "json-schema.org/") &&
        json_object_get(document, "properties"))
        return; /* the output of `pantera config schema`, which people keep beside their files */
    for (int id = 0; id < CONFIG_KINDS; id++)
        json_object_set_new(known, config_kinds[id].section, json_integer(id));
    json_object_foreach (document, key, node) {
        const json_t *id = json_object_get(known, key);
        if (strcmp(key, "source") == 0)
            source_read(r->run, file, node);
        else if (id)
            section_read(r, file, (enum config_kind_id)json_integer_value(id), node);
        else if (strcmp(key, "cooldown") == 0)
            node_mistake(r->run, file, node, "'cooldown' belongs under 'settings'");
        else if (strcmp(key, "$schema") != 0 && strncmp(key, "x-", 2) != 0)
            node_mistake(r->run, file, node, config_unknown_key(r->run->arena, key, known));
    }
}

/* --- files and folders --- */

/* JSON is YAML, except for tabs around it and its two escapes for a character such as an emoji. */
static const char *json_as_yaml(struct arena *a, const char *text)
{
    enum { PAIR = sizeof "\\ud83d\\ude00" - 1 };
    struct strbuf yaml = strbuf_in(a);

    if (!json_in(a, json_loads(text, 0, NULL)))
        return text;
    for (size_t length; *text; text += length) {
        length = *text == '\\' ? 2 : 1;
        if (strncasecmp(text, "\\ud", 3) == 0 && strchr("89abAB", text[3])) {
            length = PAIR;
            json_t *character = json_loads(arena_printf(a, "\"%.*s\"", PAIR, text), JSON_DECODE_ANY, NULL);
            strbuf_puts(&yaml, json_string_value(json_in(a, character)));
        } else {
            strbuf_add(&yaml, *text == '\t' ? " " : text, length);
        }
    }
    return yaml.text;
}

/* YAML reads these as parts of texts, so its own messages would not name the cause. */
static void pasted_lines_explain(const char *path, const char *text)
{
    static const char no_break_space[] = "\xc2\xa0";

    for (int line = 1; *text; line++) {
        const char *start = text + strspn(text, " \t"), *colon = start + strcspn(start, ":\n");
        if (strncmp(start, no_break_space, 2) == 0 ||
            (*colon == ':' && strncmp(colon + 1, no_break_space, 2) == 0))
            cli_say("%s:%d: note: this line contains a non-breaking space; replace it with a regular space",
                    path, line);
        else if (strncmp(start, "//", 2) == 0 || strncmp(start, "```", 3) == 0)
            cli_say("%s:%d: note: this line is neither YAML nor JSON; comments begin with #", path, line);
        text += strcspn(text, "\n");
        text += *text == '\n';
    }
}

static void file_read(struct config_reader *r, const char *path)
{
    struct config_run *run = r->run;
    struct config_file *file = arena_alloc(run->arena, sizeof *file);
    size_t earlier_mistakes = json_array_size(run->mistakes);
    bool is_empty = true;
    const char *text;
    struct why why;
    json_t *item;
    size_t i;

    file->path = strcmp(path, "-") == 0 ? "standard input" : path;
    if (cli_file_text(run->cli, path, &text, &why) != OK) {
        config_mistake_at(run, file->path, 0, why.text);
        return;
    }
    text = json_as_yaml(run->arena, text);
    file->yaml = yaml_file_read(run->arena, text, strlen(text));
    json_array_foreach (file->yaml.mistakes, i, item)
        config_mistake_at(run, file->path, (int)json_integer_value(json_object_get(item, "line")),
                          json_get_text(item, "message"));
    json_array_foreach (file->yaml.documents, i, item) {
        is_empty = is_empty && config_node_is_null(file, item);
        document_read(r, file, item);
    }
    if (json_array_size(run->mistakes) > earlier_mistakes)
        pasted_lines_explain(file->path, text);
    /* A generator that fails leaves an empty file. */
    if (is_empty && !json_array_size(file->yaml.mistakes) && cli_option(run->cli, "prune"))
        config_mistake_at(
            run, file->path, 0,
            "the file is empty, which is not allowed with --prune; remove it, or write 'repositories: {}'");
}

static bool has_document_suffix(struct arena *a, const char *path)
{
    const char *lower = text_lower(a, path);

    return text_has_suffix(lower, ".yaml") || text_has_suffix(lower, ".yml") ||
           text_has_suffix(lower, ".json");
}

static void path_read(struct config_reader *r, const char *path, bool is_argument);

/* Leaves out names with a leading dot: .git, the files of editors, and ..data of a Kubernetes volume. */
static void folder_read(struct config_reader *r, const char *path)
{
    const char *separator = text_has_suffix(path, "/") ? "" : "/";
    struct dirent **entries = NULL;
    int count = scandir(path, &entries, NULL, alphasort);

    if (count < 0)
        config_mistake_at(r->run, path, 0, strerror(errno));
    for (int i = 0; i < count; i++) {
        if (*entries[i]->d_name != '.')
            path_read(r, arena_printf(r->run->arena, "%s%s%s", path, separator, entries[i]->d_name), false);
        free(entries[i]);
    }
    free(entries);
}

static void path_read(struct config_reader *r, const char *path, bool is_argument)
{
    struct stat status;

    if (stat(path, &status) != 0) {
        config_mistake_at(r->run, path, 0, strerror(errno));
        return;
    }
    if (!is_argument && !S_ISDIR(status.st_mode) && !has_document_suffix(r->run->arena, path))
        return;
    const char *identity =
        arena_printf(r->run->arena, "%ju:%ju", (uintmax_t)status.st_dev, (uintmax_t)status.st_ino);
    if (json_object_get(r->visited, identity))
        return;
    json_object_set_new(r->visited, identity, json_true());
    if (S_ISDIR(status.st_mode))
        folder_read(r, path);
    else
        file_read(r, path);
}

static const char *source_after_path(struct arena *a, const char *path)
{
    char *whole = realpath(path, NULL);
    const char *name = whole ? arena_strdup(a, path_file_name(whole)) : "standard input";

    free(whole);
    return name;
}

void config_read(struct config_run *run, const json_t *paths)
{
    struct config_reader reader = { .run = run, .visited = json_in(run->arena, json_object()) };
    const char *first = json_string_value(json_array_get(paths, 0)), *source = cli_option(run->cli, "source");
    const json_t *path;
    size_t i;

    run->source_is_named = source != NULL;
    run->source = source ? source : source_after_path(run->arena, first);
    run->file_name = has_document_suffix(run->arena, first) ? source_after_path(run->arena, first) : "";
    json_array_foreach (paths, i, path)
        if (strcmp(json_string_value(path), "-") == 0)
            file_read(&reader, "-");
        else
            path_read(&reader, json_string_value(path), true);
    if (!*run->source || strlen(run->source) > LIMIT_PATH)
        config_mistake_at(run, first, 0, "'source' is empty or too long; use a short name");
    if (!reader.has_section && !json_array_size(run->mistakes))
        config_mistake_at(run, first, 0,
                          "no configuration found; expected YAML or JSON with keys such as 'repositories'");
}
