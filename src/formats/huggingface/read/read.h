/* SPDX-License-Identifier: Apache-2.0 */
/* Declares the handlers that read, and the lookup with which each of them begins. */
#ifndef HUGGINGFACE_READ_H
#define HUGGINGFACE_READ_H

#include "pantera/packages/package.h"
#include "src/formats/huggingface/hub.h"

hub_handler hub_download;                       /* download.c */
hub_handler hub_info, hub_tree, hub_paths_info; /* listing.c */
hub_handler hub_refs, hub_commits;              /* log.c */

/* --- lookup.c --- */

struct hub_found {
    struct hub_call *call;
    const struct repo *member;
    const char
        *commit; /* It is NULL if a hosted model lacks the revision, which only hub_find_model allows. */
    int64_t released_ms;
    const char *snapshot; /* These bytes are borrowed until the callback returns (snapshot.h). */
    size_t snapshot_size;
};
typedef void hub_found_cb(const struct hub_found *found);

/* Chooses the member that answers for the call's model, and checks that it shares the model. After an error
 * it replies, and does not call `then`. */
void hub_find_model(struct hub_call *call, const struct repo *repo, hub_found_cb *then);
/* Does the same, and goes on to the snapshot of a commit that the policy allows. */
void hub_find_commit(struct hub_call *call, const struct repo *repo, hub_found_cb *then);

/* --- revision.c --- */

/* This begins a document_kind whose source in a hosted repository is the model's history. */
#define HUB_DOCUMENT(its_name) .name = (its_name), .limit = RELEASES_LIMIT, .hosted = package_hosted

/* Describes upstream's answer to API/VERB/REVISION. */
struct document hub_document(struct arena *a, const struct document_kind *kind, const struct hub_model *model,
                             const char *verb, const char *revision);
const char *hub_document_revision(const struct document_request *q);
/* Reads upstream's description of a revision. Returns UPSTREAM unless it names the right commit. */
enum err hub_info_read(struct arena *a, const struct document_source *s, const char *revision, json_t **ret,
                       struct why *why);
/* Calls `each` for the items of upstream's list, which may have several pages. */
enum err hub_pages_read(const struct document_source *s, void (*each)(const json_t *item, void *arg),
                        void *arg, struct why *why);

/* It composes {member, id?, commit?, released_ms?, gated?, private?} from the first member with the model. */
extern const struct document_kind hub_revision_kind;

/* --- log.c --- */

/* This document is the id of the newest commit before `head` that the policy allows. It can be empty. */
struct document hub_allowed_document(struct arena *a, const struct hub_model *model, const char *head);

/* --- stored.c: format.stored_judge --- */
void hub_stored_evaluate(struct http_request *req, const struct repo *requested, const struct repo *member,
                         const char *path, stored_send_fn *send_file);

#endif
