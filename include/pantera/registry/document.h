/* SPDX-License-Identifier: Apache-2.0 */
/* Serves downloads from local, proxy and group repositories for all formats.
 * What:      a format answers each GET with one of two functions: registry_file for files, whose
 *            bytes never change, or registry_document for indexes, which do. Both do the fetching,
 *            caching, revalidation, negative caching, joining of equal fetches, order of group
 *            members, ownership of names and cooldown. The format tells where files are, how to
 *            merge several indexes, and what an index says about a file.
 * Not here:  uploads (stage.h, registry_put); the URL layout of a format.
 * Threads:   registry_* run on the worker's loop; `compose`, `parts`, `undated` and `locate` in the
 *            sandbox, where they have only their arguments.
 *
 *   local   document → `source` gives the index ────────────────────────┐
 *   proxy   document → upstream's index, cached, revalidated after TTL ─┼→ compose → answer
 *   group   document → the indexes of all members, in their order ──────┘
 *
 *   local   file → the artifact
 *   proxy   file → from the cache, or fetched: the client gets the bytes while they are stored
 *   group   file → the member that owns its version (version_owner.h). If a private member has
 *                  the package, no other upstream is asked. */
#ifndef PANTERA_DOCUMENT_H
#define PANTERA_DOCUMENT_H

#include "pantera/base/spool.h"
#include "pantera/meta/repositories/group.h"
#include "pantera/registry.h"
#include "pantera/sandbox/parcel.h"

struct scrape;

/* Tells whether a hosted repository has a package. If so, groups do not ask upstream for the
 * package, where anyone could publish the same name. Runs on the loop and only reads rows, with
 * registry_list and registry_has_releases, because its answer is kept until those folders change. Where this
 * function is optional, NULL means: the repository has a folder or an artifact at the path `package`. */
typedef bool package_owns(struct registry *r, struct arena *a, const struct repo *repo, const char *package);

/* False if `repo` is a group for which the name is ours, or a proxy that denies it. On the loop. */
bool registry_asks_upstream(struct registry *r, struct arena *a, const struct repo *repo, const char *package,
                            package_owns *owns);

/* For lists of packages that a client sends to upstream through `repo` (npm audit): sets ret[i]
 * if names[i] is private and must not leave this server. Private are names that the group `repo`
 * does not ask upstream about. Also private are names that another hosted repository of the
 * format has, or that another group with the same proxy denies, unless a proxy of `repo` has
 * cached upstream's package of that name. Returns how many names it has decided, at least one.
 * Call it again for the rest in the next turn of the loop. */
unsigned registry_private_names(struct registry *r, const struct repo *repo, const char *const *names,
                                unsigned count, bool *ret);

/* For formats that ignore the case of names but keep it in paths: how `repo` spells the package. NULL: it has
 * no such package. On the loop; the text is the arena's. */
const char *registry_spelling(struct registry *r, struct arena *a, const struct repo *repo,
                              const char *package);

/* The rules by which a group decides which packages it asks upstream about, as one line of text.
 * Needed for a document that lists many packages (a catalog): put the rules into its `variant`,
 * and let `compose` pass them to index_admit (admit.h). On the loop; the text is the arena's. */
const char *registry_name_rules(struct registry *r, struct arena *a, const struct repo *repo);

/* --- cooldown policy: checked for indexes and for files --- */

/* All blocks and decisions about one package of one repository. Immutable; any thread. */
struct policy_view;
struct policy_verdict_of {
    bool allowed;
    const char *reason;  /* TOO_YOUNG, FROZEN, ...; valid as long as the view */
    int64_t until_ms;    /* when a block ends by itself; 0: unknown */
    bool is_in_cooldown; /* it is refused for its age, not by a block */
};
/* `released_ms` 0: upstream gives no date, so the setting "unknown" decides. `listed`: the digests of the
 * entry's file, perhaps without any kind; NULL: the question is about the whole version. If `compose` gets a
 * refusal, its result expires when the refusal ends. */
struct policy_verdict_of policy_judge(const struct policy_view *v, const char *version, int64_t released_ms,
                                      const struct digest_values *listed);
/* The same for the file at `path`. Only a copy of that very file lends it a date. */
struct policy_verdict_of policy_judge_file(const struct policy_view *v, const char *version,
                                           int64_t released_ms, const struct digest_values *listed,
                                           const char *path);
/* A trial question: the verdict if the version had that date. It has no effect on the result's lifetime. */
struct policy_verdict_of policy_suppose(const struct policy_view *v, const char *version,
                                        int64_t released_ms);
/* True if a version with that date is in cooldown, or has left it in the last day, unless it is allowed. */
bool policy_is_recent(const struct policy_view *v, int64_t released_ms);
/* True if a stored file of the version has a date, which counts only for an entry with the same digests. */
bool policy_knows_files(const struct policy_view *v, const char *version);
/* For indexes without dates: refuses only versions that are already known to be blocked. The
 * others are checked when a client downloads them. Pure. */
struct policy_verdict_of policy_known(const struct policy_view *v, const char *version,
                                      const struct digest_values *listed);

/* --- policy for container images, which have a tag and a digest --- */

struct policy_named {
    const char *package;
    const char *alias;   /* the tag, which can move, if the client asked for it; or NULL */
    const char *version; /* the digest, which never changes */
    int64_t released_ms; /* 0: upstream gives no date; -1: not asked yet */
};
/* True if a policy applies to the package (NULL: to any package) in this repository or in one of its
 * members. On the loop. */
bool registry_judges(struct worker *w, const struct repo *repo, const char *package, package_owns *owns);
/* Checks the policy of a repository and records a block by age. FORBIDDEN: blocked, with the reason in
 * `why`. AGAIN: the decision needs released_ms, which is -1. On the loop. */
enum err registry_judge(struct worker *w, const struct repo *member, const struct policy_named *n,
                        struct why *why, int64_t *ret_until_ms);
/* Records that `parts` belong to an allowed version (the images of an image index), so that
 * every node allows them too once `done` has got OK. The same for `version` if somebody has
 * allowed its alias. Calls `done` once, possibly inside the call, but not if the request ends
 * first. */
void registry_parts(struct http_request *req, const struct repo *proxy, const struct policy_named *n,
                    const char *const *parts, unsigned count,
                    void (*done)(struct http_request *req, enum err e, const struct why *why, void *arg),
                    void *arg);

/* --- configuration --- */

enum repo_kind { REPO_LOCAL, REPO_PROXY, REPO_GROUP };
enum repo_kind repository_kind(const struct repo *repo); /* only REPO_LOCAL accepts uploads */

/* The repositories of that kind that answer for `repo`: itself, or the members of a group and of its inner
 * groups, in the order in which they are asked. REPO_GROUP: both kinds. The list ends with NULL and is the
 * arena's; the repositories are valid until control returns to the loop. */
const struct repo **registry_members(struct registry *r, struct arena *a, const struct repo *repo,
                                     enum repo_kind kind);

/* The digest that `accept_files` of a proxy gives for `path`, in the place of upstream's. Kinds 0: none. */
struct digest_values registry_accepted(const struct repo *proxy, const char *path);

/* The key site_urls of a proxy: true if queries and requests for folders reach its upstream. */
bool registry_forwards_urls(const struct repo *proxy);

/* The key incomplete_audits: true if an audit fails instead of warning, because clients hide the warning. */
bool registry_fails_incomplete_audits(const struct repo *repo);
#define AUDIT_INCOMPLETE "some upstreams did not respond"

/* The resolved group (meta/repositories/group.h), valid as long as `repo`. */
const struct group *registry_group(const struct repo *repo);

/* As registry_members with REPO_GROUP, but without the proxies if the name of `package` is ours. */
const struct repo **registry_package_members(struct registry *r, struct arena *a, const struct repo *repo,
                                             const char *package);

/* The repository that takes the uploads and deletions that clients send to `repo`: the hosted member that a
 * group names in `upload_to`, otherwise `repo` itself. Valid until control returns to the loop. */
const struct repo *registry_upload_target(struct registry *r, const struct repo *repo);
/* FORBIDDEN: `group` is read-only, so it must not pass a change on to that member. */
enum err registry_group_writable(struct registry *r, const struct repo *group, struct why *why);

/* The repository's URL as the client wrote it, without a slash at the end: a prefix and the type may come
 * before the name. The request's memory. */
const char *registry_base(struct http_request *req, const struct repo *repo);
/* The URL of `path` for a client that will not send credentials. For `seconds` it allows the
 * `methods` (enum http_method, combined with |) on this path with the caller's permissions. Its
 * signature ends with the caller's token, and at once if he is disabled or revoked. Every node
 * accepts it. Do not put it into an answer that is cached for other users, such as a composed
 * document. */
const char *registry_signed_url(struct http_request *req, const struct repo *repo, unsigned methods,
                                const char *path, int64_t seconds);

/* --- documents --- */

/* The release date of a version, if the index has no dates. */
struct document_date {
    const char *version;
    const char *path;        /* a file of the version; its Last-Modified is the date */
    int64_t released_ms;     /* 0: the remote gives no date; -1: it cannot be asked now */
    const char *remote_path; /* if the remote has the file under another path; or NULL */
};
enum { DOCUMENT_DATES = 64, CATALOG_DATES = 131072 }; /* for each source */

struct entry_owners;
struct name_owners;
struct recall;
struct target;
struct waiting_target;

/* The index of one group member. Sources are in the order of the members. */
struct document_source {
    const char *repo;  /* the member's name */
    unsigned position; /* among the group's members */
    bool proxied;      /* bytes from upstream; false: from document_kind.source */
    bool is_own;       /* hosted, and without `third_party`: its names hide those of other members */
    bool is_private_proxy;
    struct name_owners *name_owners; /* for name_rules_allow; NULL: no other proxy competes for names */
    const char *data;                /* never NULL; "" if the bytes are in a file */
    size_t size;
    bool in_file; /* only for kinds that are `streamed`: document_input reads both */
    int fd;
    const char *content_type, *url;    /* of upstream's answer; `url`: after redirects */
    const char *public_key;            /* the keys of which one must have signed the bytes; or NULL */
    bool is_exposed;                   /* They may have been changed on their way (exposure.h). */
    bool is_absent;                    /* an optional part that the repository lacks */
    int64_t modified_ms;               /* Last-Modified of upstream's answer; 0: it had none */
    const struct policy_view *policy;  /* NULL: nothing can be blocked */
    const struct reach *reach;         /* of a FILTERED document: list only these packages; NULL: all */
    const struct document_date *dates; /* the dates that `undated` asked for, sorted by version */
    unsigned date_count;
    struct recall *recall;               /* the proxy's stored files (recall.h); or NULL */
    const struct document_source *parts; /* the documents that `parts` named, in that order */
    unsigned part_count;
    const char *target_history;       /* for former_targets (targets.h); or NULL */
    const struct document_kind *kind; /* of these bytes, which document_kind.instead may have chosen */
};
const struct document_date *document_date_find(const struct document_source *s,
                                               const char *version); /* or NULL */
static inline void document_input(const struct document_source *s, struct input *ret)
{
    input_init(ret, s->in_file ? NULL : s->data, s->fd, s->size);
}

struct document_request {
    const struct document_kind *kind;
    const char *repo; /* the repository in the request's URL */
    const char *base; /* its URL as the client sees it, without a slash at the end */
    const char *path, *package;
    const char *variant;         /* document.variant */
    const char *withheld;        /* document.withheld */
    const struct signer *signer; /* the keys of `repo` (sign.h), if the kind is signed; or NULL */
    struct arena *arena;         /* for compose's own use */
    /* `compose` may call spool_drain for its result, which then does not stay in memory; or NULL */
    struct spool *spool;
    struct entry_owners *owners; /* for admit.h; NULL: no member competes with another */
    struct name_owners *name_owners;
};
/* A composed document can consist of several files that belong together, such as a signed text and the
 * indexes whose digests it contains. The document is their joined bytes; document.file chooses the one to
 * send. */
struct document_file {
    const char *name, *content_type; /* static or the arena's */
    size_t from, size;               /* `from` as spool_length counts */
};
/* Filled by compose; zeroed before. */
struct document_answer {
    const char *content_type;  /* static or the arena's */
    const char *headers[4][2]; /* further headers: name, value */
    int64_t valid_until_ms;    /* when the result changes for a reason other than the policy; 0: never */
    int64_t batch_ms; /* for costly results: the end of a refusal is rounded up to a multiple of this */
    int64_t refusal_ends_ms;              /* set by the registry: when the first refusal ends; 0: never */
    const char *held;                     /* set by the registry: explanation.held */
    const struct waiting_target *waiting; /* a name that resolves to a former target (explain.h); or NULL */
    const char *pins; /* of each recent release: {VERSION: [[PACKAGE, VERSION, RANGE]]} (pins.h); or NULL */
    const struct document_file *files;
    unsigned file_count;
};

struct document;
struct file_facts;
struct file_want;
struct releases;
struct unknown_fields;
struct document_kind { /* static const; one for each kind of index */
    const char *name;
    size_t limit; /* bytes of one source; TOO_BIG beyond */
    /* The kind's functions read sources of upstreams with document_input, so large ones stay in their files.
     * If the document is `composed`, its reader does the same. */
    bool streamed;
    /* Clients that have its beginning ask for the rest, and check the whole: the ETag is the MD5 of the
     * content, Repr-Digest (RFC 9530) its SHA-256, and ranges are served. */
    bool resumed;
    bool
        like_file; /* it can take the place of a stored file, so it has X-Checksum-Sha256 and serves ranges */
    /* A header of upstream's answer with the digest of its bytes, "sha256:HEX"; or NULL. Static. */
    const char *digest_header;
    /* If upstream answers without a body (204), this header's value is the document; or NULL. Static. */
    const char *body_header;
    /* For clients that ignore ETag: the answer has a Last-Modified that stands for its content. */
    bool dated;
    /* `compose` signs the document, with the key of the repository in the request's URL. */
    bool is_signed;
    /* The document lists many packages, and `compose` judges each of them: policy_judge and policy_known then
     * take "PACKAGE VERSION" as version. */
    bool catalog;
    bool rewrites_dates;   /* of a catalog: tools renew the dates of unchanged files, so stored dates count */
    bool has_large_result; /* if the document is `composed`, the result can stay in a file */
    bool recalls; /* Upstreams routinely replace its versions, so `compose` gets document_source.recall. */
    /* Only the current result supplies a document.file, because an earlier one can list what is blocked now.
     * If it lacks the file, document_answer.batch_ms does not apply: another node may have a later result. */
    bool has_only_current_files;
    /* For a piece of a catalog that does not lie beside the whole: the path of the whole. Or NULL. */
    const char *(*whole)(struct arena *a, const char *path);
    /* What a caller gets who may read only some packages (reach.h). */
    enum {
        DOCUMENT_OF_PACKAGE, /* the document, if its `package` is among them */
        DOCUMENT_FILTERED,   /* a result of its own: `compose` respects document_source.reach */
        DOCUMENT_SHARED,     /* the document, because it tells nothing about packages of the repository */
    } audience;
    /* The path of the artifact that is the index of a local repository. NULL: document.path. */
    const char *(*hosted)(struct arena *a, const char *path, const char *package);
    /* Gives the index of a local repository that has no such artifact: calls `give` once, now or
     * later, with bytes that are borrowed until `give` returns. NOT_FOUND: there is none. */
    void (*source)(struct worker *w, const struct repo *repo, const char *path, const char *package,
                   void (*give)(enum err e, const struct why *why, const char *data, size_t size, void *arg),
                   void *arg);
    /* For a costly `source`: a sum of generations (gen.h) that grows when its result changes. While the sum
     * stays, a cached document needs no call of `source`. On the loop; or NULL. */
    uint64_t (*generation)(struct arena *a, const struct repo *repo, const char *path);
    /* For indexes that are costly to parse: `compose` gets each source as that kind composes it, which is
     * cached until the source changes. That kind must not ask the policy, and repeats `limit`, `catalog` and
     * `rewrites_dates`. Its `streamed` only lets the result stay in a file. Or NULL. */
    const struct document_kind *prepared;
    /* Merges the sources (at least one) without blocked versions into `ret`. NOT_FOUND: nothing is left.
     * ERR_UPSTREAM: a source cannot be parsed. Never leave it out silently: for a group with
     * `partial_indexes` the registry finds that source, warns, and calls again without it. */
    enum err (*compose)(const struct document_request *q, const struct document_source *sources,
                        unsigned count, struct buf *ret, struct document_answer *answer, struct why *why);
    /* The two halves of a `compose` that the packages engine supplies (PACKAGE_INDEX). `parse` reads
     * upstream's index; UPSTREAM: it can't be read. `render` writes the releases that are left: merged,
     * without blocked ones. */
    enum err (*parse)(const struct document_source *s, const struct document_request *q, struct releases *ret,
                      struct why *why);
    enum err (*render)(const struct document_request *q, const struct releases *all, struct buf *ret,
                       struct document_answer *answer, struct why *why);
    /* If `render` writes a JSON object: finds the fields of upstream's index that are passed on in it
     * (packages/unknown.h). Or NULL. */
    void (*read_fields)(struct unknown_fields *u, const struct document_source *s);
    /* For indexes without release dates: writes the versions whose dates compose needs to `ret`,
     * at most `room`, each with one of its files. The registry gets the dates from the remote
     * with HEAD, stores them for the whole cluster, and calls `undated` again until it returns
     * 0. Called on a pool thread, only for proxied sources with a policy. NULL: the index has
     * dates. */
    unsigned (*undated)(const struct document_source *s, const struct document *d, struct arena *a,
                        struct document_date *ret, unsigned room);
    /* For `undated`, if the remote does not have a file under its path: as file_want.locate, beginning with
     * this document. Or NULL. */
    enum err (*locate_undated)(const struct document_source *index, const struct file_want *want,
                               struct arena *a, struct file_facts *ret, struct why *why);
    /* For a list of versions: whether it has any of want->package, so that a private proxy owns the name.
     * NOT_FOUND: it has none. In the sandbox, like file_want.locate. NULL: the document does not tell. */
    enum err (*find_package)(const struct document_source *list, const struct file_want *want,
                             struct arena *a, struct file_facts *ret, struct why *why);
    /* For indexes that are split: writes the documents that `s` refers to (pages) to `ret`, at most `room`,
     * those of an upstream with absolute URLs. Their `path` must change with their content, so that an old
     * page is never combined with a new index. Parts can have parts. On a pool thread. */
    unsigned (*parts)(const struct document_source *s, const struct document *d, struct arena *a,
                      struct document *ret, unsigned room);
    /* For a document that is useless without the content that it names, such as a tag. In an outage, a proxy
     * serves the earlier copy if it has only the content of that one (index/earlier.c). The `parts` of this
     * kind lists the content, of which clients need:
     *     each document without `file` and `optional`, with its own parts;
     *     one of those that are `optional`;
     *     those with a `file`, if the proxy has the document with the same `file` of the earlier copy.
     * All kinds that read one path must agree. Or NULL. */
    const struct document_kind *content;
    /* For a document with moving names (targets.h): writes where they point to `ret`, at most `room`. In the
     * sandbox. All kinds that read one path must agree. Or NULL. */
    unsigned (*targets)(const struct document_source *s, struct arena *a, struct target *ret, unsigned room);
    /* For an index with pins (pins.h): writes the index of `package` that a client reads after `d`. False:
     * the name is invalid. On the loop; or NULL. */
    bool (*pinned)(const struct document *d, const char *package, struct arena *a, struct document *ret);
    /* For a report of advisories: whether this result has none. Clients take that for "safe", so it is an
     * error if a member was left out. On the loop, for results of at most 4 KiB; or NULL. */
    bool (*audit_is_clean)(const char *data, size_t size);
    /* For indexes that upstreams offer in different forms: writes the document to read if upstream lacks or
     * refuses `d`. Its kind can name a further one. False: there is no other form. Not for parts. On the
     * loop. */
    bool (*instead)(const struct document *d, struct arena *a, struct document *ret);
    /* For the document of one version: the path of the list from which clients learn that version. A
     * remembered 404 for the document or its file does not outlast a change of the list.
     * On the loop; or NULL. */
    const char *(*listed_in)(const struct document *d, struct arena *a);
    /* For registry_document_read, if `compose` can also ask for more facts. True: this result goes to the
     * client, and `done` is not called. On the loop; or NULL. */
    bool (*is_for_client)(const char *data, size_t size);
};

/* Every kind that `parts` or `locate` can name needs this line, or the server refuses their result. */
#define DOCUMENT_NAMED(kind) PARCEL_CONSTANT(document_kind, &(kind))

bool err_is_outage(enum err e); /* Upstream has failed, so an earlier answer may stand in. */
extern const struct document_kind content_file_kind; /* for content that names nothing further */

/* For upstreams that say in one document where the others are, such as NuGet's service index. */
struct document_link {           /* static const */
    const struct document *root; /* the JSON object that says it; static const */
    /* The URL of `d`, absolute or relative to the root; NULL: upstream has no such document. On the loop, so
     * the root must be small. */
    const char *(*find)(const struct document_source *root, const struct document *d, struct arena *a);
};

/* For `compose`: the document of the first member, unchanged. */
enum err document_pass(const struct document_request *q, const struct document_source *sources,
                       unsigned count, struct buf *ret, struct document_answer *answer, struct why *why);

/* Ends a `compose` whose result is JSON. Takes the value. */
enum err document_json(json_t *json, struct buf *ret, struct document_answer *answer);

enum { DOCUMENT_PAGES = 100, DOCUMENT_PARTS = 1000 };
struct document {
    const struct document_kind *kind;
    const char *path;    /* where it lives in a repository; also its cache key */
    const char *package; /* the one that it describes; NULL: many (a catalog) */
    /* relative to the remote's URL, encoded, perhaps with a query; NULL: `path`, encoded */
    const char *url_path;
    const struct document_link *link; /* finds the URL at each upstream, instead of url_path; or NULL */
    const char *accept;               /* Accept header for upstream; NULL: anything */
    const char *variant;              /* what else the result depends on ("json", "html"), or NULL */
    /* The file to send, if the document has several. Clients may still ask for a file of an earlier result;
     * they get it while this node remembers it. */
    const char *file;
    package_owns *owns; /* NULL: the default, see package_owns */
    /* If the document describes only one version: the list of all, with `find_package`. Or NULL. */
    const struct document *version_list;
    bool composed; /* of a part, or an index for `locate`: the reader gets the result of compose */
    /* Upstream may lack this API, and say so with 400, 405 or 406. A part that the repository lacks is empty,
     * and does not fail the whole source. */
    bool optional;
    bool
        takes_any_copy; /* all members have the same bytes, so if one has stored them, no upstream is asked */
    bool per_remote;    /* as file_facts.next: it must come from the remote that gave the index before it */
    bool forever;       /* its bytes never change, so a cached copy is never revalidated */
    bool stored_only;   /* a proxy that has no copy fails instead of asking its upstream */
    /* upstream splits it into pages (Link, RFC 8288); a proxy's source is all pages together, at most
     * DOCUMENT_PAGES */
    bool paged;
    const char *digest_folder; /* a proxy also stores the bytes there, under their SHA-256 in hex; or NULL */
    /* Of a detached signature: the path of the signed document. Upstream's signature may be that of a newer
     * one, so a copy is revalidated only if upstream has just confirmed the signed copy. Or NULL. */
    const char *signs;
    /* For a document that is never merged, such as a tag: only its owner and members with the same bytes
     * count. The registry writes the owner here, into the request's memory, for owner_record. Or NULL. */
    struct repo_ref *ret_owner;
    const struct digest_values *expected; /* digest that upstream's bytes must have, or NULL */
    const struct reach *reach;            /* set by the registry, for DOCUMENT_FILTERED */
    /* Set by the registry: the versions that wait for a pin, each between newlines. NULL: not checked. */
    const char *withheld;
    bool is_transient; /* a proxy that has no copy keeps it for a minute at most, and does not store it */
    bool is_for_scan;  /* set by the registry, also for exports: the read does not delay an eviction */
};

/* Answers `req` with the document (ETag, conditions, HEAD, "Cache-Control: no-cache"), or calls
 * `failed`: NOT_FOUND, UPSTREAM, UPSTREAM_TIMEOUT, FORBIDDEN, NOT_CURRENT, ... The caller has
 * checked the permission for `repo`. */
void registry_document(struct http_request *req, const struct repo *repo, const struct document *d,
                       registry_fail_cb *failed);
/* Gives the document to `done` instead of the client, for formats that need a value from an
 * index (dist-tags, latest). The bytes are borrowed until `done` returns. Calls `done` once,
 * possibly inside the call, but not if the request ends first. */
typedef void document_cb(struct http_request *req, enum err e, const struct why *why, const char *data,
                         size_t size, void *arg);
void registry_document_read(struct http_request *req, const struct repo *repo, const struct document *d,
                            document_cb *done, void *arg);

/* --- files --- */

/* Resolves a link in a document at `base` (RFC 3986 section 5.2) and removes its fragment.
 * Returns `url` unchanged if `base` is not absolute. Memory: `a`. Pure; any thread. */
const char *url_resolve(struct arena *a, const char *base, const char *url);

enum package_presence { PACKAGE_UNKNOWN, PACKAGE_PRESENT, PACKAGE_ABSENT, PACKAGE_PRESENCES };

/* What an index says about a file. */
struct file_facts {
    const char *url;              /* absolute, or relative to the index; NULL: file_want.url_path */
    struct digest_values digests; /* checked before the file is cached; kinds 0: none known */
    int64_t size;                 /* checked like the digests; 0: unknown */
    int64_t released_ms;          /* 0: unknown; upstream's Last-Modified counts instead */
    /* The identity of the file, in the format's canonical spelling. Read only with
     * file_want.named_by_index. */
    const char *package, *version;
    const char *source; /* its source package (meta/artifacts/source_package.h), or NULL */
    const char *entry;  /* the file's entry, in a form that `compose` can list again (recall.h); or NULL */
    const char *scope;  /* set by the registry: which index has that entry */
    /* For file_want.owned_by_package. It also counts if `locate` returns NOT_FOUND. */
    enum package_presence presence;
    /* Further documents to read, if this one only points to them; or NULL. `locate` is called with each in
     * turn, until one call adds to the facts and does not return NOT_FOUND. file_want.index tells the calls
     * apart. A chain has at most LOCATE_DEPTH documents. Their url_path is absolute, or relative to the
     * remote. Memory: the arena of `locate`. */
    const struct document *next;
    unsigned next_count; /* 0 means 1 */
    const char *remote;  /* set by the registry: the URL of the remote that gave the index */
};
enum { LOCATE_DEPTH = 4, LOCATE_INDEXES = 256 };

enum file_change {
    FILE_IS_FIXED,   /* unless the format's identity or the proxy's expiring_paths say otherwise */
    FILE_MAY_CHANGE, /* If no digest is known, HTTP's caching rules apply, as the key `revalidation` says. */
    FILE_EXPIRES,    /* It expires as an index does. */
};

struct file_want {
    const char *path;              /* where it lives in a repository */
    const char *package, *version; /* for the policy; NULL: no version's file (keys, ...) */
    bool hidden;                   /* people cannot search or list it */
    enum file_change change;
    bool in_folder;                /* `package` is a folder; search shows the file's own name */
    const char *url_path;          /* at the remote, encoded; NULL: `path`, encoded */
    const char *other_url_path;    /* where upstream may have moved it; asked after a 404. Or NULL */
    const char *accept;            /* Accept header for upstream */
    const char *content_type;      /* of the answer; NULL: as stored */
    unsigned digest_kinds;         /* to compute when the file is stored */
    struct digest_values expected; /* from the file's name (OCI digests) */
    /* Instead of `index`, if the format has read it already. A proxy then takes the bytes from another
     * version of the package that has them, and does not fetch them again. */
    const struct file_facts *facts;
    /* The index with the file's URL or release date. It is read if the file is not cached, or if
     * the policy needs the date and it is not known. NULL: there is none; the date is upstream's
     * Last-Modified. */
    const struct document *index;
    enum err (*locate)(const struct document_source *index, const struct file_want *want, struct arena *a,
                       struct file_facts *ret, struct why *why); /* NOT_FOUND: it has no such file */
    /* If `index` describes only this file: the list of the package's versions. It tells whether a private
     * proxy owns the name. When upstream fails, `locate` reads its stored copy, to tell whether the proxy
     * owns the version. Or NULL. */
    const struct document *version_list;
    /* `locate` only looks up a key in a large table that `compose` has made, and checks its bounds. It runs
     * in the server, because copying the table for each file would cost much more than the search. */
    bool looks_up;
    /* The optional index has nothing but this file's digest, of a kind in `digest_kinds`. Both are fetched
     * at the same time. */
    bool index_is_checksum;
    bool index_optional;      /* a missing index is not an error; the facts are then unknown */
    bool stored_indexes_only; /* however old they are; upstream is not asked */
    /* Instead of `index`, if the path does not tell which index names the file: writes the candidates of one
     * proxy to `ret`, at most `room`, the most likely first. The first that names the file counts. Runs on
     * the loop and only reads rows (registry_stat, registry_list). Needs `named_by_index`. */
    unsigned (*indexes)(struct registry *r, struct arena *a, const struct repo *proxy,
                        const struct file_want *want, struct document *ret, unsigned room);
    /* Only the index knows the package and version of a proxy's file. What `locate` finds is then the file's
     * identity for blocks, the cooldown, a group's ownership of names, and the stored row.
     *  - A cached file is looked up too, and again when a document that led to it has changed or its TTL has
     *    passed. Its row is corrected. If its digest or size differs from the index, it is fetched again. So
     *    let `locate` read a large index through document.composed, as a table that is quick to search.
     *  - A file that no index names is unknown: the cooldown's setting for unknown dates decides. `package`
     *    and `version` above (or NULL) are only a guess, which can refuse such a file but cannot let it pass.
     *    A stored copy keeps its name and its date.
     *  - If an index cannot be read and no other names the file, the download fails, unless the file is
     *    cached. */
    bool named_by_index;
    /* With named_by_index, if upstreams keep files that they no longer list: `package` and `version` are no
     * guess, so such a file is evaluated like any other, by its Last-Modified. */
    bool is_named_by_path;
    /* A group takes a whole package from the first member whose index has it (file_facts.presence), so a
     * stored file alone makes no owner, and none is recorded. */
    bool owned_by_package;
    /* Of a signature or of metadata: the path of the described file, whose owner is asked first. Or NULL. */
    const char *accompanies;
    /* Of a download site: `url_path` and `accept` are the client's, and must be set. A response that varies
     * by Accept is only sent to clients with the same one, and upstream's Link header is passed on. */
    bool is_passed_on;
    package_owns *owns; /* NULL: the default, see package_owns */
    /* If set, it is called instead of answering, when the bytes are stored in `repo` (the
     * requested repository or a member of it) and the policy allows them. `here_most`: largest
     * size for which it is called; 0: any. False, without a reply: the file has just been evicted or
     * deleted, so the search for it goes on. */
    bool (*here)(struct http_request *req, const struct repo *repo);
    int64_t here_most;
    bool here_once; /* `here` only inspects the bytes, and is skipped after registry_note_inspected */
};
/* For file_want.here_once: the file, whose path names its bytes, may be sent. */
void registry_note_inspected(struct registry *r, const struct repo *repo, const char *path);
/* Answers `req` with the file, as registry_get does, or calls `failed`. FORBIDDEN: the version
 * is blocked. `why` then has the reason, the remaining time and whom to ask for a release. The
 * answer gets a Retry-After header if the end of the block is known. */
void registry_file(struct http_request *req, const struct repo *repo, const struct file_want *want,
                   registry_fail_cb *failed);

/* Sends a request with the client's method to a proxy's first remote, and streams the answer to
 * the client without storing it (npm audit, sumdb). `body`: malloc'ed text, which this function
 * frees; NULL: none. Do not pass the client's body on unchanged, because it may contain private
 * names of packages (registry_private_names). */
void registry_forward(struct http_request *req, const struct repo *repo, const char *url_path, char *body,
                      registry_fail_cb *failed);

/* Deletes a proxy's cached copy of `path` (with `tree` also everything below it; "" is
 * everything), and makes every node forget which paths are missing upstream. Continues if the
 * client goes away. */
void registry_purge(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                    registry_done_cb *done);

/* Figures of this process. `r` tells which repositories still exist. Any thread. */
void registry_metrics(struct scrape *s, struct meta_reader *r);

#endif
