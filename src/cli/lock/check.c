/* SPDX-License-Identifier: Apache-2.0 */
/* `pantera lock check` and `pantera lock allow`.
 *
 * Each distinct entry of the files becomes a *question* to the server, unless it does not come from a
 * registry. The verdict is then added to the question. versions_join makes one row of the questions about
 * each version. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/typed.h"
#include "pantera/base/url.h"
#include "src/cli/import/import.h"
#include "src/cli/lock/lock.h"
#include "src/cli/setup/sources.h"

enum { REQUEST_VERSIONS = 1000 };

/* --- reading --- */

/* Clients download from the lock file's URL, and each repository has its own policy. */
static bool is_in_other_repository(struct cli *cli, struct url_parts url)
{
    struct arena *a = &cli->arena;
    const char *path = arena_printf(a, "%s/", url.path);
    const json_t *names = json_in(a, cli_option_list(cli, "repo")), *name;
    size_t i;

    if (!url.is_valid || strcasecmp(url.authority, url_parts(a, import_repo_url(cli)).authority) != 0)
        return false;
    json_array_foreach (names, i, name)
        if (strstr(path, arena_printf(a, "/%s/", json_string_value(name))))
            return false;
    return true;
}

/* Only the host leaves this machine, because a URL can contain a token. */
static json_t *question_new(struct cli *cli, const struct lock_entry *e)
{
    static const char *const causes[] = { [LOCK_LOCAL] = "local",
                                          [LOCK_GIT] = "git",
                                          [LOCK_URL] = "url",
                                          [LOCK_UNPINNED] = "unknown",
                                          [LOCK_UNSUPPORTED] = "format" };
    json_t *question =
        json_pack("{s:s, s:s, s:s}", "format", e->format, "package", e->package, "version", e->version);

    const struct url_parts url = url_parts(&cli->arena, e->registry);

    if (e->source == LOCK_REGISTRY && is_in_other_repository(cli, url))
        json_object_update_new(question,
                               json_pack("{s:s, s:s, s:s}", "verdict", "unchecked", "cause", "registry",
                                         "reason", "it comes from another repository of this server"));
    else if (e->source == LOCK_REGISTRY)
        json_object_update_new(question, json_pack("{s:s*, s:s*, s:s*}", "file", e->file, "sha256", e->sha256,
                                                   "registry", *url.host ? url.host : NULL));
    else
        json_object_update_new(question, json_pack("{s:s, s:s, s:s}", "verdict", "unchecked", "cause",
                                                   causes[e->source], "reason", lock_source_text(e->source)));
    return question;
}

/* Returns NULL after printing the error. */
static json_t *questions_read(struct cli *cli, int count, char **paths)
{
    struct arena *a = &cli->arena;
    json_t *questions = json_in(a, json_array()), *seen = json_in(a, json_object());

    for (char **path = paths; path < paths + count; path++) {
        struct lock_file lock;
        const char *text;
        struct why why;
        if (cli_file_text(cli, *path, &text, &why) != OK) {
            cli_say("%s: %s", *path, why.text);
            return NULL;
        }
        if (!lock_file_parse(cli, *path, text, &lock))
            return NULL;
        for (const struct lock_entry *e = lock.entries; e < lock.entries + lock.count; e++) {
            json_t *question = json_in(a, question_new(cli, e));
            const char *key = json_text(a, json_incref(question));
            if (!json_object_get(seen, key))
                json_array_append(questions, question);
            json_object_set_new(seen, key, json_null());
        }
    }
    return questions;
}

/* --- asking --- */

static bool has_cause(const json_t *item, const char *cause)
{
    return strcmp(json_get_text(item, "cause"), cause) == 0;
}

/* Sends `versions` with the members of `common`, and adds the response's item to each one. */
static int versions_send(struct cli *cli, const char *route, json_t *common, const json_t *versions)
{
    static const char *const keys[] = { "format", "package", "version", "file", "sha256", "registry" };
    size_t count = json_array_size(versions);
    int code = CLI_OK;

    for (size_t first = 0; first < count; first += REQUEST_VERSIONS) {
        json_t *body = json_copy(common), *part = json_array(), *item;
        size_t i;
        for (i = first; i < count && i < first + REQUEST_VERSIONS; i++) {
            json_t *sent = json_object();
            for (size_t k = 0; k < sizeof keys / sizeof *keys; k++)
                json_object_set(sent, keys[k], json_object_get(json_array_get(versions, i), keys[k]));
            json_array_append_new(part, sent);
        }
        json_object_set_new(body, "versions", part);
        json_object_set_new(body, "repositories", cli_option_list(cli, "repo"));
        const json_t *answer = json_in(&cli->arena, cli_must(cli, "POST", route, body, &code));
        if (!answer)
            return code;
        json_array_foreach (json_object_get(answer, "items"), i, item)
            json_object_update(json_array_get(versions, first + i), item);
    }
    return CLI_OK;
}

static void verdict_forget(json_t *question)
{
    static const char *const keys[] = { "verdict", "cause", "reason", "until" };

    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        json_object_del(question, keys[i]);
}

/* The server answers within a time limit, which is too short for thousands of new indexes. So the rest is
 * sent again, as long as the upstreams respond. */
static int questions_ask(struct cli *cli, const json_t *questions)
{
    struct arena *a = &cli->arena;

    for (bool has_progress = true; has_progress;) {
        json_t *open = json_in(a, json_array()), *question;
        size_t i;
        json_array_foreach (questions, i, question) {
            if (has_cause(question, "timeout"))
                verdict_forget(question);
            if (!json_object_get(question, "verdict"))
                json_array_append(open, question);
        }
        int code = versions_send(cli, "/locks/check", json_in(a, json_object()), open);
        if (code != CLI_OK)
            return code;
        has_progress = false;
        json_array_foreach (open, i, question)
            has_progress |= !has_cause(question, "timeout") && !has_cause(question, "unavailable");
    }
    return CLI_OK;
}

/* `known` has the public registries of each format whose clients have been asked. */
static bool names_public_registry(struct arena *a, json_t *known, const json_t *question)
{
    const char *format = json_get_text(question, "format"), *source;
    const json_t *unused;

    if (!json_object_get(known, format))
        json_object_set(known, format, sources_public_of_format(a, format));
    json_object_foreach (json_object_get(known, format), source, unused)
        if (strcmp(arena_strndup(a, source, strcspn(source, "/:")), json_get_text(question, "registry")) == 0)
            return true;
    return false;
}

/* The repository replaces the public registry even if its upstream is a mirror. Asking the clients for that
 * registry is slow, so it is done only for hosts that the server does not know. */
static int public_questions_repeat(struct cli *cli, const json_t *questions)
{
    json_t *known = json_in(&cli->arena, json_object()), *repeated = json_in(&cli->arena, json_array()),
           *question;
    size_t i;

    json_array_foreach (questions, i, question) {
        if (has_cause(question, "registry") && json_string_at(question, "registry") &&
            names_public_registry(&cli->arena, known, question)) {
            verdict_forget(question);
            json_object_del(question, "registry");
            json_array_append(repeated, question);
        }
    }
    return questions_ask(cli, repeated);
}

/* --- joining the files of a version --- */

/* The higher, the more a user needs to know it. A verdict that this release does not know never passes. */
static int severity_of(const json_t *question)
{
    static const char *const causes[] = {
        "digest", "unknown", "timeout", "unavailable", "cooldown", "block"
    };

    if (strcmp(json_get_text(question, "verdict"), "passed") == 0)
        return 0;
    for (int i = 0; i < (int)(sizeof causes / sizeof *causes); i++)
        if (has_cause(question, causes[i]))
            return 1 + i;
    return 1;
}

/* Times in RFC 3339 sort as text. A rejection without one never ends. */
static bool ends_later(const json_t *question, const json_t *other)
{
    const char *until = json_string_at(question, "until"), *other_until = json_string_at(other, "until");

    return other_until && (!until || strcmp(until, other_until) > 0);
}

/* Entries that were not looked up stay apart from a registry's version with the same number. */
static const char *row_key(struct arena *a, const json_t *question)
{
    bool is_apart = has_cause(question, "local") || has_cause(question, "git") ||
                    has_cause(question, "url") || has_cause(question, "registry") ||
                    has_cause(question, "format");

    return arena_printf(a, "%s %s %s %s", json_get_text(question, "format"),
                        json_get_text(question, "package"), json_get_text(question, "version"),
                        is_apart ? json_get_text(question, "cause") : "");
}

/* Each version gets the verdict of its worst file. */
static json_t *versions_join(struct arena *a, const json_t *questions)
{
    json_t *worst = json_in(a, json_object()), *versions = json_in(a, json_array()), *question;
    const char *key;
    size_t i;

    json_array_foreach (questions, i, question) {
        key = row_key(a, question);
        const json_t *other = json_object_get(worst, key);
        int order = other ? severity_of(question) - severity_of(other) : 1;
        if (order > 0 || (order == 0 && ends_later(question, other)))
            json_object_set(worst, key, question);
    }
    json_object_foreach (worst, key, question)
        json_array_append_new(versions, json_copy(question));
    return versions;
}

/* --- the commands --- */

static int files_check(struct cli *cli, int argc, char **argv, json_t **ret_questions)
{
    if (!cli_option(cli, "repo")) {
        cli_say("--repo is required; specify the repository or group that your builds use");
        return CLI_USAGE;
    }
    *ret_questions = lock_accepted_check(cli) ? questions_read(cli, argc, argv) : NULL;
    if (!*ret_questions)
        return CLI_USAGE;
    int code = questions_ask(cli, *ret_questions);
    return code == CLI_OK ? public_questions_repeat(cli, *ret_questions) : code;
}

int cli_lock_check(struct cli *cli, int argc, char **argv)
{
    json_t *questions;
    int code = files_check(cli, argc, argv, &questions);

    return code == CLI_OK ? lock_report(cli, versions_join(&cli->arena, questions), NULL) : code;
}

/* Adds the versions that the server has allowed to `allowed`. */
static int cooldown_override(struct cli *cli, const json_t *questions, json_t *allowed)
{
    struct arena *a = &cli->arena;
    const json_t *versions = versions_join(a, questions);
    json_t *held = json_in(a, json_array()), *version;
    size_t i;

    json_array_foreach (versions, i, version)
        if (has_cause(version, "cooldown"))
            json_array_append_new(held,
                                  json_pack("{s:s, s:s, s:s}", "format", json_get_text(version, "format"),
                                            "package", json_get_text(version, "package"), "version",
                                            json_get_text(version, "version")));
    json_t *common =
        json_pack("{s:s, s:s*}", "reason", cli_option(cli, "reason"), "expires", cli_option(cli, "expires"));
    int code = versions_send(cli, "/locks/allow", json_in(a, common), held);
    json_array_foreach (held, i, version) {
        if (json_flag_at(version, "allowed"))
            json_array_append(allowed, version);
        else if (code == CLI_OK)
            cli_say_tamed("%s %s was not allowed: %s", json_get_text(version, "package"),
                          json_get_text(version, "version"), json_get_text(version, "reason"));
        json_object_del(version, "allowed");
    }
    return code;
}

int cli_lock_allow(struct cli *cli, int argc, char **argv)
{
    struct arena *a = &cli->arena;
    const char *reason = cli_option(cli, "reason");
    json_t *questions, *question, *allowed = json_in(a, json_array());
    size_t i;

    if (!reason || !*typed_trim(a, reason)) {
        cli_say("--reason is required, so that others can see why this is allowed");
        return CLI_USAGE;
    }
    int code = files_check(cli, argc, argv, &questions);
    if (code == CLI_OK)
        code = cooldown_override(cli, questions, allowed);
    if (code != CLI_OK)
        return code;
    json_array_foreach (questions, i, question) /* The cooldown may have hidden another reason. */
        if (has_cause(question, "cooldown"))
            verdict_forget(question);
    code = questions_ask(cli, questions);
    return code == CLI_OK ? lock_report(cli, versions_join(a, questions), allowed) : code;
}
