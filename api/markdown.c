/* SPDX-License-Identifier: Apache-2.0 */
/* POST /markdown: parses a readme for the console, which has no Markdown parser of its own (ADR 0011). */
#include "pantera/parse/markdown.h"

#include <stdatomic.h>
#include <string.h>

#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/base/work.h"
#include "pantera/registry/task.h"

/* Each parser occupies a pool thread, which uploads and sign-ins need too. */
enum { PARSERS_MAX = 2 };
static atomic_uint parser_count;

struct parsing {
    struct request_task task;
    struct work work;
    enum err err;
    struct why why;
    json_t *tree;
    enum readme_syntax syntax;
    size_t size;
    char text[];
};

static void parsing_run(struct work *work)
{
    struct parsing *p = container_of(work, struct parsing, work);
    p->err = markdown_read(p->syntax, p->text, p->size, &p->tree, &p->why);
}

static void parsing_done(struct work *work)
{
    struct parsing *p = container_of(work, struct parsing, work);
    atomic_fetch_sub(&parser_count, 1);
    if (p->task.req && p->err)
        reply_fail(p->task.req, p->err, &p->why);
    else if (p->task.req)
        reply_done(p->task.req, 200, json_pack("{s:O}", "nodes", p->tree));
    json_decref(p->tree);
    task_free(&p->task);
}

void markdown_post(struct http_request *req)
{
    const json_t *text = json_object_get(req->call->body, "text");
    if (atomic_fetch_add(&parser_count, 1) >= PARSERS_MAX) {
        atomic_fetch_sub(&parser_count, 1);
        http_set_header(req, "Retry-After", "1");
        reply_fail_text(req, ERR_TOO_MANY, "this node is busy parsing %d other documents; try again later",
                        PARSERS_MAX);
        return;
    }
    struct parsing *p = task_new(sizeof *p + json_string_length(text), req, NULL);
    p->syntax = strcmp(json_get_text(req->call->body, "type"), "rst") == 0 ? README_RST : README_MARKDOWN;
    p->size = json_string_length(text);
    memcpy(p->text, json_string_value(text), p->size);
    work_submit_parser(WORK_INDEXES, (struct work_input){ .parsed = p->size }, &p->work,
                       &worker_of(req)->loop, parsing_run, parsing_done);
}
