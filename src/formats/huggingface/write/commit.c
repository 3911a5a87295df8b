/* SPDX-License-Identifier: Apache-2.0 */
/* Takes the request for a commit through the steps of the packages engine, and answers it.
 *
 *   hub_commit_post   finds the head that the group shows for a model that is new here (first_commit.c)
 *   commit_prepare    writes the model's first commit, if a pull request needs one
 *   commit_begin      copies what the later steps need from the request
 *   commit_inspect    reads the body, in the sandbox (commit_body.c)
 *   commit_compare    applies refuse_files, and finds the uploaded LFS files
 *   commit_document   adds the commit to the history (commit_apply.c)
 *   commit_answer     replies, or commit_fail does */
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "src/formats/huggingface/write/write.h"

static void commit_begin(struct upload *u, struct http_request *req, const struct repo *repo)
{
    struct hub_call *call = req->context;
    struct commit_draft *draft = draft_begin(u, call);

    draft->opens_pull_request = hub_query_flag(call, "create_pr");
    draft->foreign_head = arena_strdup_or_null(&u->arena, call->foreign_head);
    draft->refused = json_in(&u->arena, json_deep_copy(refused_patterns(call)));
}

/* --- in the sandbox --- */

static void draft_to_inspect(struct parcel *p, struct upload *u)
{
    struct commit_draft *draft = upload_format(u, sizeof *draft);

    parcel_text(p, &u->release.version);
    parcel_text(p, &draft->revision);
    parcel_bool(p, &draft->opens_pull_request);
}

static enum err commit_inspect(struct upload *u, int fd, struct why *why)
{
    return draft_read(u, upload_text(u, ""), why);
}

static void draft_from_inspect(struct parcel *p, struct upload *u)
{
    struct commit_draft *draft = u->format;

    parcel_require(p, u->document && u->release.version && hub_is_git_id(u->release.version));
    parcel_bool(p, &draft->has_given_id);
    parcel_text(p, &draft->parent);
    parcel_text(p, &draft->record);
    parcel_path(p, &draft->record_path);
    parcel_list(p, (void *)&draft->edits, &draft->edit_count, sizeof *draft->edits);
    for (unsigned i = 0; i < draft->edit_count; i++) {
        struct file_edit *edit = &draft->edits[i];
        PARCEL_BELOW(p, edit->kind, EDIT_KINDS);
        parcel_text(p, &edit->path);
        parcel_require(p, hub_path_valid(edit->path));
        PARCEL_NUMBER(p, edit->size);
        parcel_digests(p, &edit->digests);
    }
}

/* --- on the loop --- */

/* Only the same model can give the bytes. Otherwise the knowledge of a digest would open any file. */
static enum err lfs_file_find(struct upload *u, struct registry *r, const struct repo *repo,
                              struct file_edit *edit, struct why *why)
{
    struct registry_stat row;

    edit->from = registry_twin(r, &u->arena, repo, u->package, edit->digests.sha256);
    if (!edit->from || registry_stat(r, &u->arena, repo, edit->from, &row) != OK ||
        (edit->size >= 0 && edit->size != row.size))
        return fail(why, ERR_BAD_REQUEST,
                    "no uploaded file matches the size and digest given for '%.150s'; upload it first",
                    edit->path);
    edit->size = row.size;
    return OK;
}

static enum err commit_compare(struct upload *u, struct worker *w, const struct repo *repo, struct why *why)
{
    struct commit_draft *draft = u->format;
    enum err e = OK;

    for (unsigned i = 0; e == OK && i < draft->edit_count; i++) {
        struct file_edit *edit = &draft->edits[i];
        if (edit_adds_file(edit))
            e = refused_check(draft->refused, edit->path, why);
        if (e == OK && edit->kind == EDIT_LFS)
            e = lfs_file_find(u, w->registry, repo, edit, why);
    }
    /* This function can run again, but the deletions must be added only once. */
    if (!draft->has_expired_files)
        lfs_expire(u, w, repo);
    draft->has_expired_files = true;
    return e != OK && !cluster_current(w->cluster) ? ERR_NOT_CURRENT : e;
}

/* The URLs have no host: version 0.36 of the client cannot read one that has the repository's name in it. */
static void commit_answer(struct http_request *req, const struct upload *u)
{
    const struct hub_call *call = req->context;
    const struct commit_draft *draft = u->format;
    const char *web = call->at.model.web;
    json_t *pull_request =
        draft->pull_request ? json_sprintf("%s/discussions/%lu", web, draft->pull_request) : NULL;

    reply_done(req, 200,
               json_pack("{s:b, s:s, s:o, s:o*}", "success", true, "commitOid", draft->result_id, "commitUrl",
                         json_sprintf("%s/commit/%s", web, draft->result_id), "pullRequestUrl",
                         pull_request));
}

static void commit_fail(struct http_request *req, enum err e, const struct why *why)
{
    if (e == ERR_NOT_FOUND)
        hub_fail(req, "RevisionNotFound", e, why);
    else if (e == ERR_GONE)
        hub_fail(req, "EntryNotFound", ERR_NOT_FOUND, why);
    else
        reply_fail(req, e == ERR_EXPECTATION ? ERR_PRECONDITION : e, why);
}

static const struct publish commit_publish = {
    .body = PUBLISH_TEXT,
    .text_limit = MIB(64),
    .begin = commit_begin,
    .to_inspect = draft_to_inspect,
    .inspect = commit_inspect,
    .from_inspect = draft_from_inspect,
    .compare = commit_compare,
    .document = &commit_document,
    .answer = commit_answer,
    .fail = commit_fail,
};

static void commit_receive(struct hub_call *call, const struct repo *repo)
{
    package_publish(call->req, repo, call->at.model.package, &commit_publish);
}

/* Only a pull request needs a commit before its own. */
static void commit_prepare(struct hub_call *call, const struct repo *repo)
{
    if (hub_query_flag(call, "create_pr"))
        first_commit_ensure(call, repo, call->at.revision, commit_receive);
    else
        commit_receive(call, repo);
}

void hub_commit_post(struct hub_call *call, const struct repo *repo)
{
    struct why why;

    if (hub_model_check_hosted(&call->at.model, &why) == OK)
        foreign_head_find(call, repo, commit_prepare);
    else
        reply_fail(call->req, ERR_BAD_REQUEST, &why);
}
