/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the error messages that users paste into `explain`. It also evaluates requests that would change
 * something, which `explain` must not run as it runs downloads. */
#include "api/repository_port/explain_question.h"

#include <ctype.h>
#include <string.h>

#include "api/internal.h"
#include "pantera/auth/patterns.h"
#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/url.h"
#include "pantera/meta/repositories/settings.h"
#include "pantera/registry/document.h"
#include "pantera/registry/reach.h"
#include "pantera/reply/explain.h"

enum { SENTENCE_WORDS = 3 };

/* The words before the package in the messages of clients. */
static const char *const leads[] = {
    "No matching version found for ",
    "No matching distribution found for ",
    "satisfies the requirement ",
    "there is no version of ",
    "Couldn't find any versions for ",
    "Could not find artifact ",
    "Could not transfer artifact ",
    "Could not find package ",
    "Could not find a matching version of package ",
    "select a version for the requirement ",
    "no matching package named ",
    "Unable to find package ",
    "Unable to locate package ",
    "No match for argument: ",
    "No package with name ",
};

/* The word at `text`, without quotes and the punctuation of its sentence. */
static const char *word_read(struct arena *a, const char *text)
{
    text += strspn(text, "'\"`");
    size_t length = strcspn(text, " \t\r\n'\"`");

    while (length && strchr(".,:;)>]", text[length - 1]))
        length--;
    return arena_strndup(a, text, length);
}

static const char *message_package(struct arena *a, const char *text)
{
    for (size_t i = 0; i < sizeof leads / sizeof *leads; i++) {
        const char *lead = strcasestr(text, leads[i]);
        if (lead)
            return word_read(a, lead + strlen(leads[i]));
    }
    const char *missing = strcasestr(text, "Could not find ");
    const char *quoted = missing ? strstr(missing, " '") : NULL;
    return quoted ? word_read(a, quoted + 1) : NULL;
}

static const char *message_url(const char *text)
{
    for (const char *at = strstr(text, "http"); at; at = strstr(at + 1, "http"))
        if (url_is_web(at))
            return at;
    return NULL;
}

static const char *message_method(const char *text, const char *url)
{
    static const char *const methods[] = { "PUT", "POST", "PATCH", "DELETE" };

    for (size_t i = 0; i < sizeof methods / sizeof *methods; i++) {
        const char *at = strstr(text, methods[i]);
        if (at && at < url && (at == text || !isalpha((unsigned char)at[-1])) &&
            at[strlen(methods[i])] == ' ')
            return methods[i];
    }
    return NULL;
}

/* Paths and ranges can have blanks too, but not a row of plain words outside a folder. */
static bool is_sentence(const char *text)
{
    unsigned words = 0;

    if (text[strcspn(text, " /")] == '/')
        return false;
    for (const char *at = strchr(text, ' '); at && words < SENTENCE_WORDS; at = strchr(at + 1, ' '))
        words = isalpha((unsigned char)at[1]) ? words + 1 : 0;
    return words == SENTENCE_WORDS;
}

enum err explain_question_read(struct arena *a, struct explain_question *q, struct why *why)
{
    const char *text = q->url ? q->url : q->package;
    char *method = q->method ? arena_strdup(a, q->method) : NULL;

    for (char *c = method; c && *c; c++)
        *c = (char)toupper((unsigned char)*c);
    q->method = method;
    if (!text)
        return OK;
    const char *package = message_package(a, text), *url = message_url(text);
    bool is_address = *text == '/' || (url == text && !strstr(text, " - ") && !strstr(text, ": "));
    if (q->url && is_address)
        return OK;
    if (package && q->repository) {
        q->package = package;
        q->url = NULL;
    } else if (package) {
        return fail(
            why, ERR_BAD_REQUEST,
            "the error message mentions the package '%.100s' but no repository; specify the repository",
            package);
    } else if (url) {
        q->url = word_read(a, url);
        if (!q->method)
            q->method = message_method(text, url);
    } else if (is_sentence(text)) {
        return fail(why, ERR_BAD_REQUEST,
                    "no URL or package found in this message; specify the package name");
    }
    return OK;
}

/* --- changes --- */

/* What the patterns of roles are compared with. NULL: only the body of the upload names its package. */
static const char *pattern_subject_of(struct arena *a, const struct repo *repo,
                                      const struct request_place *place)
{
    if (place->image)
        return place->image;
    if (format_rules(repo->type)->pattern_subject != PATTERNS_NAME_PACKAGES)
        return *place->path ? place->path : NULL;
    struct file_identity file = file_identify(a, repo->type, place->path);
    if (file.package && file.version)
        return file.package;
    /* Some clients publish to the package's index, whose path is its name. */
    bool is_index_named = strcmp(format_index(a, repo->format, "r", "name"), "/r/name") == 0;
    return is_index_named && *place->path && *place->path != '-' && !strstr(place->path, "/-") ? place->path
                                                                                               : NULL;
}

static enum err permission_explain(struct http_request *req, const struct repo *repo,
                                   const struct request_place *place, bool deletes, struct why *why)
{
    const char *image = place->image;
    const struct principal *p = principal_of(req);
    enum repo_action action = deletes ? REPO_DELETE : REPO_WRITE;
    struct strbuf names = strbuf_in(&req->arena);

    if (may_repo(p, repo->name, action) ||
        (image && may_image(p, repo->name, image, deletes ? IMAGE_DELETE : IMAGE_PUSH))) {
        explain(req, "permission", repo->name, EXPLAIN_PASSED, "the roles allow it");
        return OK;
    }
    if (!may_see(p, repo->name))
        return fail(
            why, ERR_FORBIDDEN,
            "permission denied: you need 'write' on the repository that receives this group's uploads");
    if (!may_part(p, repo->name, action))
        return refusal_repo(p, repo->name, true, action, why);
    for (const char **name = may_patterns(&req->arena, p, repo->name, action); *name; name++)
        strbuf_printf(&names, " %s", *name);
    const char *subject = pattern_subject_of(&req->arena, repo, place);
    const struct reach *reach = reach_of(&req->arena, p, repo->name, repo->type, action);
    enum explain_verdict verdict = EXPLAIN_SKIPPED;
    if (subject)
        verdict = reach_has(reach, subject, subject) ? EXPLAIN_PASSED : EXPLAIN_REFUSED;
    explain(req, "permission", repo->name, verdict, "the user's roles allow this change only for:%s",
            names.text);
    return verdict == EXPLAIN_REFUSED ? reach_refusal(reach, req, subject, why) : OK;
}

enum err explain_change(struct http_request *req, bool deletes, struct why *why)
{
    struct request_place place;
    enum err e = api_repository_locate(req, &place, why);

    if (e != OK)
        return e;
    const struct repo *repo = place.repo;
    const char *upload_to = repo->settings->upload_to;
    const struct repo *member =
        upload_to && !deletes ? registry_repo(worker_of(req)->registry, upload_to) : NULL;
    if (member)
        repo = member;
    e = permission_explain(req, repo, &place, deletes, why);
    if (e != OK)
        return e;
    if (!deletes && repository_kind(repo) != REPO_LOCAL)
        return fail(why, ERR_METHOD, "only hosted repositories and groups with 'upload_to' accept uploads");
    const char *policy = repo->settings->write_policy;
    if (!deletes && strcmp(policy, "never") == 0)
        return fail(why, ERR_FORBIDDEN, "the repository has the write policy 'never'");
    explain(req, "storage", repo->name, EXPLAIN_SKIPPED,
            "the change was not attempted; a real request can still fail because of its content, an existing "
            "version, a quota or read-only mode");
    return OK;
}

/* --- questions for another user or a token --- */

const char *explain_missing_right(struct http_request *req, struct principal *caller)
{
    struct arena *a = &req->arena;
    struct principal *subject = req->principal;
    struct strbuf names = strbuf_in(a);
    struct request_place place;
    struct why why;

    req->principal = caller;
    enum err e = api_repository_locate(req, &place, &why);
    req->principal = subject;
    if (e != OK)
        return NULL;
    const char *repo = place.repo->name;
    struct principal unlimited = *subject;
    unlimited.scope = NULL;
    if (!may_see(&unlimited, repo))
        return arena_printf(a, "the roles of '%s' grant no permissions on '%s'", subject->name, repo);
    if (!may_see(subject, repo))
        return arena_printf(a, "the token's scope does not include '%s'", repo);
    if (may_repo(subject, repo, REPO_READ) || !may_part(subject, repo, REPO_READ))
        return NULL;
    const char *name = pattern_subject_of(a, place.repo, &place);
    if (name && reach_has(reach_of(a, subject, repo, place.repo->type, REPO_READ), name, name))
        return NULL;
    for (const char **pattern = may_patterns(a, subject, repo, REPO_READ); *pattern; pattern++)
        strbuf_printf(&names, " %s", *pattern);
    return arena_printf(a, "the roles of '%s' grant 'read' on '%s' only for:%s", subject->name, repo,
                        names.text);
}
