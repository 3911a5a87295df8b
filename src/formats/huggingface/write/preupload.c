/* SPDX-License-Identifier: Apache-2.0 */
/* Answers what the client asks before a commit: which files to send, and in which way. */
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

#include "pantera/base/budget.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/work.h"
#include "pantera/http/agent.h"
#include "pantera/registry/task.h"
#include "src/formats/huggingface/write/write.h"

/* The client asks about 256 files at a time. With this many bytes for each question, the small files of the
 * largest commit fit into its body. */
#define INLINE_BYTES MIB(1)
#define XET_ADVICE "This registry uses LFS for large files. If the upload fails, set HF_HUB_DISABLE_XET=1"

/* --- .gitignore, which the client leaves to the server --- */

static bool ignore_rule_fits(char *rule, const char *path, bool is_folder)
{
    if (text_has_suffix(rule, "/")) {
        rule[strlen(rule) - 1] = '\0';
        if (!is_folder)
            return false;
    }
    if (!strchr(rule, '/'))
        return fnmatch(rule, path_file_name(path), 0) == 0;
    rule += *rule == '/';
    if (fnmatch(rule, path, strstr(rule, "**") ? 0 : FNM_PATHNAME) == 0)
        return true;
    char *stars = strstr(rule, "**/"); /* They also stand for no folder at all. */
    if (stars)
        memmove(stars, stars + strlen("**/"), strlen(stars + strlen("**/")) + 1);
    return stars && fnmatch(rule, path, FNM_PATHNAME) == 0;
}

/* The last rule that fits decides. */
static bool rules_ignore(const char *rules, const char *path, bool is_folder)
{
    char rule[LIMIT_PATH];
    bool is_ignored = false;

    while (*rules && !budget_spent()) {
        size_t length = strcspn(rules, "\r\n"), kept = length;
        while (kept && rules[kept - 1] == ' ')
            kept--;
        (void)snprintf(rule, sizeof rule, "%.*s", (int)kept, rules);
        bool is_exception = *rule == '!';
        if (*rule != '#' && ignore_rule_fits(rule + is_exception, path, is_folder))
            is_ignored = !is_exception;
        rules += length + strspn(rules + length, "\r\n");
    }
    return is_ignored;
}

static bool file_is_ignored(struct arena *a, const char *rules, const char *path)
{
    for (const char *slash = strchr(path, '/'); slash && *rules; slash = strchr(slash + 1, '/'))
        if (rules_ignore(rules, arena_strndup(a, path, (size_t)(slash - path)), true))
            return true;
    return rules_ignore(rules, path, false);
}

/* --- the files --- */

/* Many rules for many files take time, so a pool thread does the work. */
struct preupload {
    struct request_task task;
    struct work work;
    json_t *question, *refused, *answers;
    json_int_t inline_room;
    bool shards_need_lfs;
    bool needs_lfs;
    enum err err;
    struct why why;
};

static enum err file_answer(struct preupload *p, const json_t *file)
{
    const char *path = json_get_text(file, "path");
    json_int_t size = json_integer_value(json_object_get(file, "size"));

    if (!hub_path_valid(path))
        return fail(&p->why, ERR_BAD_REQUEST, "the path '%.150s' is not allowed in a commit",
                    percent_encode(&p->task.arena, path, true));
    bool is_ignored = file_is_ignored(&p->task.arena, json_get_text(p->question, "gitIgnore"), path);
    bool is_shard = p->shards_need_lfs && size > 0 &&
                    (text_has_suffix(path, ".parquet") || text_has_suffix(path, ".arrow"));
    bool is_inline = size >= 0 && size <= p->inline_room && !is_shard;
    const char *mode = is_inline ? "regular" : "lfs";
    if (is_inline && !is_ignored)
        p->inline_room -= size;
    p->needs_lfs = p->needs_lfs || (!is_inline && !is_ignored);
    json_array_append_new(p->answers, json_pack("{s:s, s:s, s:b}", "path", path, "uploadMode", mode,
                                                "shouldIgnore", is_ignored));
    return is_ignored ? OK : refused_check(p->refused, path, &p->why);
}

static void preupload_run(struct work *work)
{
    struct preupload *p = container_of(work, struct preupload, work);
    const json_t *files = json_object_get(p->question, "files");

    budget_begin(LIMIT_API_BODY);
    for (size_t i = 0; p->err == OK && i < json_array_size(files) && !budget_spent(); i++)
        p->err = file_answer(p, json_array_get(files, i));
    p->err = budget_end(p->err, "the list of files", &p->why);
}

static void on_preupload_done(struct work *work)
{
    struct preupload *p = container_of(work, struct preupload, work);

    if (p->task.req && p->needs_lfs) /* The client does not show the reason of hub_xet_refuse. */
        hub_warn(p->task.req, "xet", XET_ADVICE);
    if (p->task.req && p->err != OK)
        reply_fail(p->task.req, p->err, &p->why);
    else if (p->task.req)
        reply_json(p->task.req, 200, json_pack("{s:O}", "files", p->answers));
    task_free(&p->task);
}

/* Libraries delete their shards before the commit, because they assume that LFS has taken them. Version 2 of
 * the client needs a variable for LFS, so there this holds only for `datasets`. */
static bool shards_need_lfs(const struct hub_call *call)
{
    return call->at.model.is_dataset &&
           (!agent_has(call->req, AGENT_AVOIDS_LFS) || agent_has(call->req, AGENT_RELIES_ON_LFS));
}

void hub_preupload(struct hub_call *call, const struct repo *repo)
{
    struct preupload *p = task_new(sizeof *p, call->req, repo);

    p->question = json_in(&p->task.arena, json_deep_copy(call->json));
    p->refused = json_in(&p->task.arena, json_deep_copy(refused_patterns(call)));
    p->answers = json_in(&p->task.arena, json_array());
    p->shards_need_lfs = shards_need_lfs(call);
    p->inline_room = INLINE_BYTES;
    work_submit_parser(WORK_UPLOADS, (struct work_input){ .streamed = LIMIT_API_BODY }, &p->work,
                       &p->task.worker->loop, preupload_run, on_preupload_done);
}

/* --- the other questions --- */

/* The hub checks a model card for its own pages. Here every card is fine, but a 404 would end the upload. */
void hub_card_validate(struct hub_call *call, const struct repo *repo)
{
    reply_done(call->req, 200, json_pack("{s:[], s:[]}", "errors", "warnings"));
}

void hub_xet_refuse(struct hub_call *call, const struct repo *repo)
{
    reply_fail_text(call->req, ERR_BAD_REQUEST, XET_ADVICE);
}
