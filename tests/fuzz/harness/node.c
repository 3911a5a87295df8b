/* SPDX-License-Identifier: Apache-2.0 */
/* tests/fuzz/harness/node.c: the files of the node, and stand-ins for the HTTP server, the pool, the
 * repositories, the policy and the keys. */
#include "tests/fuzz/harness/node.h"

#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "pantera/registry/denied.h"
#include "pantera/registry/undated.h"
#include "pantera/registry/usage.h"
#include "pantera/base/work.h"
#include "pantera/sign.h"
#include "pantera/meta/advisories/advisory.h"
#include "pantera/meta/advisories/reported.h"
#include "pantera/meta/advisories/age.h"
#include "pantera/registry/pull_gate.h"
#include "pantera/registry/recorded_owner.h"
#include "pantera/registry/targets.h"

struct node node;

/* --- files --- */

const struct packed *node_body(void)
{
    static const struct packed empty = { .name = "body", .data = "" };

    for (const struct packed *file = node.files; file; file = file->next)
        if (strcmp(file->name, "body") == 0)
            return file;
    return &empty;
}

const struct packed *node_find(const char *path, bool proxied)
{
    for (const struct packed *file = proxied ? node.files : node.stored; file; file = file->next)
        if (proxied ? strstr(path, file->name) != NULL : strcmp(path, file->name) == 0)
            return proxied || file->size > 0 ? file : NULL;
    return NULL;
}

void node_store(const char *path, const void *data, size_t size)
{
    struct packed *file = packed_new(&node.arena, arena_strdup(&node.arena, path), data, size);

    file->next = node.stored;
    node.stored = file;
}

int node_descriptor(const void *data, size_t size)
{
    int fd = memfd_create("file", MFD_CLOEXEC);

    check(fd >= 0 && write(fd, data, size) == (ssize_t)size);
    return fd;
}

STAND_IN(void, registry_load, struct worker *w, const struct repo *repo, const char *path, size_t limit,
         registry_load_cb *done, void *arg)
{
    const struct packed *file = node_find(path, repository_kind(repo) != REPO_LOCAL);

    if (file)
        done(OK, NULL, file->data, file->size, &(struct digest_values){ 0 }, arg);
    else
        done(ERR_NOT_FOUND, &(struct why){ "" }, NULL, 0, NULL, arg);
}

/* The node has no rows. */
STAND_IN(enum err, registry_stat, struct registry *r, struct arena *a, const struct repo *repo,
         const char *path, struct registry_stat *ret)
{
    return ERR_NOT_FOUND;
}

STAND_IN(const char *, registry_spelling, struct registry *r, struct arena *a, const struct repo *repo,
         const char *package)
{
    return NULL;
}

STAND_IN(enum err, registry_list, struct registry *r, struct arena *a, const struct repo *repo,
         const char *folder, const char *after, unsigned limit, struct registry_entry **ret,
         unsigned *ret_count, bool *ret_more)
{
    return ERR_NOT_FOUND;
}

STAND_IN(unsigned, registry_files, struct registry *r, struct arena *a, const struct repo *repo,
         const char *after, unsigned limit, struct registry_file *ret)
{
    return 0;
}

STAND_IN(unsigned, registry_places, struct registry *r, struct arena *a, const struct repo *repo,
         const struct digest_values *d, unsigned limit, struct registry_place *ret)
{
    return 0;
}

STAND_IN(const char *, registry_twin, struct registry *r, struct arena *a, const struct repo *repo,
         const char *package, const unsigned char sha256[32])
{
    return NULL;
}

/* --- the HTTP server and the pool --- */

STAND_IN(void, http_on_end, struct http_request *req, void (*fn)(void *arg), void *arg)
{
    arena_on_release(&req->arena, fn, arg);
}

STAND_IN(void, http_set_header, struct http_request *req, const char *name, const char *value)
{
    check(name && value);
}

STAND_IN(void, http_reply, struct http_request *req, int status, const char *content_type, const void *body,
         size_t size)
{
    node.answers++;
    node.status = status;
    snprintf(node.why.text, sizeof node.why.text, "%s", size ? arena_strndup(&req->arena, body, size) : "");
}

STAND_IN(void, http_reply_prepared_bytes, struct http_request *req, int status, const char *head,
         size_t head_size, const void *data, size_t size)
{
    stand_in_http_reply(req, status, NULL, data, size);
}

STAND_IN(bool, http_reply_started, const struct http_request *req)
{
    return node.answers > 0;
}

STAND_IN(void, work_submit, struct work *work, struct loop *home, void (*run)(struct work *),
         void (*done)(struct work *))
{
    run(work);
    done(work);
}

STAND_IN(void, work_submit_to, enum work_queue queue, struct work *work, struct loop *home, work_fn *run,
         work_fn *done)
{
    run(work);
    done(work);
}

STAND_IN(void, work_submit_parser, enum work_queue queue, struct work_input input, struct work *work,
         struct loop *home, work_fn *run, work_fn *done)
{
    run(work);
    done(work);
}

STAND_IN(bool, cluster_current, const struct cluster *c)
{
    return true;
}

/* A limit of requests would soon refuse every input. */
STAND_IN(enum err, auth_rate, struct http_request *req, const struct rate *rate, const char *who,
         struct why *why)
{
    return OK;
}

/* --- repositories: each name means the repository of the request --- */

STAND_IN(const struct repo *, registry_repo, struct registry *r, const char *name)
{
    return &node.repo;
}

STAND_IN(const struct repo *, repo_ref_get, struct registry *r, const struct repo_ref *ref)
{
    return &node.repo;
}

STAND_IN(enum repo_kind, repository_kind, const struct repo *repo)
{
    enum format_caps cap = FORMAT_LOCAL;

    check(format_of_type(repo->type, &cap) != NULL);
    return cap == FORMAT_LOCAL ? REPO_LOCAL : cap == FORMAT_PROXY ? REPO_PROXY : REPO_GROUP;
}

STAND_IN(const struct repo *, registry_upload_target, struct registry *r, const struct repo *repo)
{
    (void)r;
    return repo;
}

STAND_IN(const struct repo **, registry_members, struct registry *r, struct arena *a, const struct repo *repo,
         enum repo_kind kind)
{
    const struct repo *list[] = { kind != REPO_LOCAL ? repo : NULL, NULL };

    return arena_memdup(a, list, sizeof list);
}

STAND_IN(const struct group *, registry_group, const struct repo *repo)
{
    static const struct group without_members;

    return &without_members;
}

STAND_IN(void, usage_blocked, const struct http_request *req, const struct repo *repo)
{
}

STAND_IN(const char *, registry_name_rules, struct registry *r, struct arena *a, const struct repo *repo)
{
    return "";
}

STAND_IN(unsigned, registry_private_names, struct registry *r, const struct repo *repo,
         const char *const *names, unsigned count, bool *ret)
{
    memset(ret, 0, count * sizeof *ret);
    return count;
}

STAND_IN(json_t *, reported_keys, struct meta_reader *r, struct arena *a, const char *type, int64_t limit)
{
    return NULL;
}

STAND_IN(bool, advisories_are_stale, struct meta_reader *r, const char *type)
{
    return false;
}

STAND_IN(const char *, advisories_age_warning, struct meta_reader *r, const char *type)
{
    return NULL;
}

STAND_IN(bool, advisories_cover, struct meta_reader *r, const char *type)
{
    return false;
}

STAND_IN(bool, registry_asks_upstream, struct registry *r, struct arena *a, const struct repo *repo,
         const char *package, package_owns *owns)
{
    return true;
}

STAND_IN(enum fetcher, registry_fetcher, struct worker *w, const struct repo *proxy, const char *path)
{
    return FETCHER_NONE;
}

STAND_IN(bool, registry_may_reveal_name, struct registry *r, struct arena *a, const struct repo *repo,
         const char *package, package_owns *owns)
{
    return true;
}

STAND_IN(void, registry_count, struct http_request *req, const struct repo *repo)
{
}

/* --- the policy: groups have one, which blocks each version with a 9 --- */

STAND_IN(bool, registry_judges, struct worker *w, const struct repo *repo, const char *package,
         package_owns *owns)
{
    return repository_kind(repo) == REPO_GROUP;
}

STAND_IN(struct policy_verdict_of, policy_known, const struct policy_view *v, const char *version,
         const struct digest_values *listed)
{
    if (v && strchr(version, '9'))
        return (struct policy_verdict_of){ .reason = "TOO_YOUNG", .until_ms = 1 };
    return (struct policy_verdict_of){ .allowed = true };
}

STAND_IN(struct policy_verdict_of, policy_judge, const struct policy_view *v, const char *version,
         int64_t released_ms, const struct digest_values *listed)
{
    return stand_in_policy_known(v, version, listed);
}

STAND_IN(struct policy_verdict_of, policy_judge_file, const struct policy_view *v, const char *version,
         int64_t released_ms, const struct digest_values *listed, const char *path)
{
    return stand_in_policy_known(v, version, listed);
}

STAND_IN(struct policy_verdict_of, policy_judge_entry, const struct document_source *s, const char *version,
         int64_t released_ms, const struct digest_values *listed, const char *path)
{
    return stand_in_policy_known(s->policy, version, listed);
}

STAND_IN(void, policy_sort_files, const struct policy_view *v, struct document_date *files, unsigned count)
{
}

STAND_IN(struct policy_verdict_of, policy_suppose, const struct policy_view *v, const char *version,
         int64_t released_ms)
{
    return stand_in_policy_known(v, version, NULL);
}

STAND_IN(bool, policy_knows_files, const struct policy_view *v, const char *version)
{
    return false;
}

STAND_IN(bool, registry_gates_pulls, const struct repo *repo)
{
    return false;
}

STAND_IN(const char *, registry_target_history, struct worker *w, struct arena *a, const struct repo *member,
         const struct document *d)
{
    return NULL;
}

STAND_IN(void, registry_target_served, struct http_request *req, const struct repo *repo, const char *path)
{
}

STAND_IN(void, owner_record, struct http_request *req, const struct repo_ref *repo, const struct repo *member,
         const struct served_file *file)
{
}

/* Asks for the date of an image, and then allows the image. */
STAND_IN(enum err, registry_judge, struct worker *w, const struct repo *member, const struct policy_named *n,
         struct why *why, int64_t *ret_until_ms)
{
    return n->released_ms < 0 ? ERR_AGAIN : OK;
}

STAND_IN(void, registry_parts, struct http_request *req, const struct repo *proxy,
         const struct policy_named *n, const char *const *parts, unsigned count,
         void (*done)(struct http_request *req, enum err e, const struct why *why, void *arg), void *arg)
{
    done(req, OK, NULL, arg);
}

/* --- keys: an RSA signature would take longer than all the rest of an input --- */

struct signer *node_signer(void)
{
    return (struct signer *)&node;
}

STAND_IN(void, signer_free, struct signer *s)
{
}

STAND_IN(enum err, signer_clear, const struct signer *s, const char *text, size_t size, int64_t now_s,
         struct buf *ret)
{
    return buf_add(ret, text, size);
}

STAND_IN(enum err, signer_detached, const struct signer *s, const void *data, size_t size, int64_t now_s,
         bool armoured, struct buf *ret)
{
    return buf_puts(ret, "signature");
}

STAND_IN(enum err, signer_raw, const struct signer *s, enum digest_kind hash, const void *data, size_t size,
         struct buf *ret)
{
    return buf_puts(ret, "signature");
}

STAND_IN(void, signer_public, const struct signer *s, struct buf *ret)
{
    (void)buf_puts(ret, "key");
}

STAND_IN(const char *, signer_newest, struct worker *w, struct arena *a, int64_t repo_id)
{
    return "0123456789abcdef";
}

STAND_IN(const char *, registry_signed_url, struct http_request *req, const struct repo *repo,
         unsigned methods, const char *path, int64_t seconds)
{
    return arena_printf(&req->arena, "%s/%s?signature=0", registry_base(req, repo), path);
}
