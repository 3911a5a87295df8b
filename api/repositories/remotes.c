/* SPDX-License-Identifier: Apache-2.0 */
/* Tests upstreams. src/upstream sends the requests. There are two occasions:
 *
 *   POST /api/v1/remotes/test and the quick start
 *       test_all starts a thorough trial for each remote. on_result keeps each result, and the last
 *       test_leave passes the report to `done`.
 *   after a proxy is saved
 *       remotes_probe only checks that each remote can be reached. If all can, on_probed has test_all try
 *       their credentials briefly. Problems become warnings of the response. */
#include "api/repositories/remotes.h"

#include <string.h>

#include "api/internal.h"
#include "api/repositories/repositories.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"
#include "pantera/format/clients.h"
#include "pantera/meta/secret.h"
#include "pantera/upstream/trial.h"
#include "pantera/registry/task.h"

/* For a remote of an unknown format, the test is that of plain files. */
static const struct upstream_layout *layout_of(const char *type)
{
    const struct format *format = type ? format_of_type(type, NULL) : NULL;

    return &format_clients(format ? format->name : "file")->upstream;
}

static struct upstream_layout layout_of_remote(const char *type, const char *url)
{
    const struct upstream_preset *preset = type ? type_preset(type, url) : NULL;
    struct upstream_layout layout = *layout_of(type);

    if (preset && preset->test_path && strcasecmp(url, preset->url) == 0) {
        memset(layout.indexes, 0, sizeof layout.indexes);
        layout.indexes[0] = (struct upstream_index){ preset->test_path, { preset->test_mark } };
    }
    return layout;
}

/* --- fetching an index --- */

struct tested_remote {
    struct test *test;
    struct upstream_remote remote;
    struct upstream_layout layout;
    json_t *result;
};

enum test_scope {
    TEST_EVERYTHING,
    TEST_CREDENTIALS, /* briefly asks whether upstream refuses them */
};

struct test {
    struct request_task task;
    struct tested_remote each[UPSTREAM_REMOTES];
    unsigned count, running;
    enum test_scope scope;
    remotes_tested_cb *done;
};

enum err remotes_understand(struct arena *a, json_t *remotes, struct why *why)
{
    json_t *remote;
    size_t i;

    json_array_foreach (remotes, i, remote)
        if (*json_get_text(remote, "url"))
            json_string_set(json_object_get(remote, "url"),
                            upstream_url_tidy(a, json_get_text(remote, "url")));
    return upstream_check(json_in(a, json_pack("{s:O*}", "remotes", remotes)), why);
}

static json_t *report_of(const struct test *t)
{
    json_t *results = json_array(), *warnings = json_array();

    for (unsigned i = 0; i < t->count; i++) {
        json_t *result = t->each[i].result;
        json_array_append(results, result);
        const char *problem = json_get_text(result, "problem");
        if (t->scope == TEST_CREDENTIALS && strcmp(problem, trial_problem_name(TRIAL_REFUSED)) != 0)
            continue;
        if (*problem || json_is_true(json_object_get(result, "corrected")))
            json_array_append(warnings, json_object_get(result, "message"));
    }
    return json_pack("{s:o, s:o}", "remotes", results, "warnings", warnings);
}

static void test_leave(struct test *t)
{
    if (--t->running)
        return;
    if (t->task.req)
        t->done(t->task.req, json_in(&t->task.req->arena, report_of(t)));
    task_free(&t->task);
}

static const char *status_name(const struct trial_result *result)
{
    if (!result->problem)
        return "ok";
    return result->uncertain ? "unverified" : "failed";
}

static void on_result(const struct trial_result *result, void *arg)
{
    struct tested_remote *one = arg;
    struct arena *a = &one->test->task.arena;
    bool corrected = strcmp(result->url, one->remote.url) != 0;
    const char *message = corrected && !result->problem
                              ? arena_printf(a, "the correct URL for %s is %s", one->remote.url, result->url)
                              : result->message;

    one->result =
        json_in(a, json_pack("{s:s, s:b, s:s, s:s*, s:o}", "url", result->url, "corrected", corrected,
                             "status", status_name(result), "problem", trial_problem_name(result->problem),
                             "message", json_text_foreign(message, strlen(message))));
    if (result->needs_key)
        json_object_set_new(one->result, "needs_key", json_true());
    test_leave(one->test);
}

/* People paste URLs with a slash at the end, but stored secrets are found by the exact URL. */
static void url_as_stored(struct arena *a, json_t *remote, const json_t *old)
{
    const json_t *other;
    size_t i;

    json_array_foreach (json_object_get(json_object_get(old, "repo"), "remotes"), i, other)
        if (strcmp(upstream_url_tidy(a, json_get_text(other, "url")), json_get_text(remote, "url")) == 0)
            json_object_set(remote, "url", json_object_get(other, "url"));
}

/* Reads a remote by the steps of saving and loading it, so that secrets_seal decides whether a mask may stand
 * for a stored secret. */
static enum err remote_read(struct test *t, const json_t *given, const struct repository_row *stored,
                            struct upstream_remote *ret, struct why *why)
{
    struct arena *a = &t->task.arena;
    const struct seal_key *key = cluster_seal_key(worker_of(t->task.req)->cluster);
    const char *aad = repository_aad(a, stored ? stored->id : 0);
    const json_t *old = stored ? json_in(a, json_loads(stored->config, 0, NULL)) : NULL;
    json_t *copy = json_deep_copy(given),
           *config = json_in(a, json_pack("{s:{s:[o]}}", "repo", "remotes", copy));
    struct upstream_remote *list;
    unsigned count;
    enum err e;

    url_as_stored(a, copy, old);
    if ((e = secrets_seal(a, key, aad, config, old, why)) ||
        (e = upstream_remotes(a, config, key, aad, &list, &count, why)))
        return e;
    check(count == 1); /* upstream_check has accepted the URL */
    *ret = *list;
    return OK;
}

static bool differs(const char *secret, const json_t *given, const char *key)
{
    return secret && strcmp(secret, json_get_text(given, key)) != 0;
}

static void test_begin(struct test *t, const char *type, const json_t *given,
                       const struct repository_row *stored)
{
    struct tested_remote *one = &t->each[t->count++];
    struct why why = { "" };

    one->test = t;
    t->running++;
    if (remote_read(t, given, stored, &one->remote, &why)) {
        one->remote.url = json_get_text(given, "url");
        on_result(&(struct trial_result){ .problem = TRIAL_NEEDS_CREDENTIALS,
                                          .url = one->remote.url,
                                          .message = why.text },
                  one);
        return;
    }
    if (type)
        upstream_remote_complete(&one->remote, type);
    one->layout = layout_of_remote(type, one->remote.url);
    upstream_trial(worker_of(t->task.req)->upstream,
                   &(struct trial_order){
                       .remote = &one->remote,
                       .layout = &one->layout,
                       .secret_is_stored = differs(one->remote.password, given, "password") ||
                                           differs(one->remote.token, given, "token"),
                       .is_brief = t->scope == TEST_CREDENTIALS,
                       .done = on_result,
                       .arg = one,
                   });
}

static void test_all(struct http_request *req, const char *type, const json_t *remotes,
                     const struct repository_row *stored, enum test_scope scope, remotes_tested_cb *done)
{
    struct test *t = task_new(sizeof *t, req, NULL);
    const json_t *remote;
    size_t i;

    t->done = done;
    t->scope = scope;
    t->running = 1; /* for this function, because a trial can end at once */
    json_array_foreach (remotes, i, remote)
        if (scope == TEST_EVERYTHING || *json_get_text(remote, "username") ||
            *json_get_text(remote, "token") || json_flag_at(remote, "aws"))
            test_begin(t, type, remote, stored);
    test_leave(t);
}

void remotes_test(struct http_request *req, const char *type, const json_t *remotes,
                  const struct repository_row *stored, remotes_tested_cb *done)
{
    test_all(req, type, remotes, stored, TEST_EVERYTHING, done);
}

static void on_tested(struct http_request *req, json_t *report)
{
    reply_done(req, 200, json_incref(report));
}

void remotes_test_post(struct http_request *req)
{
    json_t *body = req->call->body;
    const char *type = json_string_at(body, "type"), *name = json_string_at(body, "repository");
    json_t *remotes = json_object_get(body, "remotes");
    struct repository_row row;
    struct why why = { "" };
    enum err e = remotes_understand(&req->arena, remotes, &why);

    type = type ? text_lower(&req->arena, type) : NULL;
    if (type && !format_of_type(type, NULL))
        e = fail_input(&why, "type", "'type' must be a format name, optionally followed by -proxy");
    else if (name && !may(req->principal, PERM_REPO_UPDATE)) /* the test uses the repository's secrets */
        e = refusal(req->principal, PERM_REPO_UPDATE, &why);
    if (e)
        reply_fail(req, e, &why);
    else if (!name)
        remotes_test(req, type, remotes, NULL, on_tested);
    else if (api_repository(req, name, &row))
        remotes_test(req, type ? type : row.type, remotes, &row, on_tested);
}

/* --- after saving --- */

struct probing {
    struct request_task task;
    const json_t *repo; /* the request's */
};

/* Saving tries no other address, so it notices only the plainest slip. The end may also be "/+simple". */
static void missing_ends_warn(struct arena *a, const json_t *repo, json_t *warnings)
{
    const struct upstream_layout *layout = layout_of(json_get_text(repo, "type"));
    const json_t *remote;
    size_t i;

    json_array_foreach (json_object_get(repo, "remotes"), i, remote) {
        const char *url = upstream_url_tidy(a, json_get_text(remote, "url"));
        if (layout->expects_end && !strstr(url_parts(a, url).rest, layout->usual_end + 1))
            json_array_append_new(warnings,
                                  json_sprintf("%s may be incomplete; URLs for this format usually end in %s",
                                               url, layout->usual_end));
    }
}

static void on_credentials_tested(struct http_request *req, json_t *report)
{
    reply_warn_each(req, json_object_get(report, "warnings"));
    reply_done(req, 200, NULL);
}

static void on_probed(json_t *warnings, void *arg)
{
    struct probing *p = arg;
    struct http_request *req = p->task.req;
    const json_t *repo = p->repo;
    struct repository_row row;

    task_free(&p->task);
    if (!req)
        return;
    bool all_reached = json_array_size(warnings) == 0;
    missing_ends_warn(&req->arena, repo, warnings);
    reply_warn_each(req, warnings);
    if (all_reached && repository_get(worker_of(req)->reader, &req->arena, req->params[0], &row) == OK)
        test_all(req, row.type, json_object_get(repo, "remotes"), &row, TEST_CREDENTIALS,
                 on_credentials_tested);
    else
        reply_done(req, 200, NULL);
}

void remotes_probe(struct http_request *req, const json_t *repo)
{
    if (json_flag_at(repo, "offline")) {
        reply_done(req, 200, NULL);
        return;
    }
    struct probing *p = task_new(sizeof *p, req, NULL);
    p->repo = repo;
    upstream_probe(worker_of(req)->client, repo, on_probed, p);
}
