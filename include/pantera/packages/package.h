/* SPDX-License-Identifier: Apache-2.0 */
/* Packages, their releases and files: what all package formats have in common.
 * What:      a format describes its protocol with constant structs and plain functions: how an upload is
 *            divided and inspected (struct publish), and how an index is read and written (struct
 *            document_kind). The engine does the rest: it streams and stores bytes, commits, answers,
 *            merges the members of a group, applies the cooldown, and protects hosted names.
 * Not here:  URLs and permissions (each format), bytes and names of files (stage.h), fetching from
 *            upstream (document.h).
 * Words:     a package has releases. A release has a version, perhaps a variant (platform, architecture,
 *            build), and files. Its `entry` is the format's own text about it: an index consists of entries.
 * Storage:   the files of a release are at PACKAGE/VERSION/FILE. The document .packages/PACKAGE.json lists
 *            the releases of a hosted package; it changes in the same commit as the files.
 * Threads:   functions that the format supplies run on a pool thread and only use their arguments, unless
 *            their comment says "on the loop". All functions that the engine offers run on the loop, except
 *            the pure ones (releases_*, release_*, upload_*).
 *
 *     PUT  → package_publish → receive → seal → inspect → compare → store → commit → answer     publish.c
 *     GET  → registry_document → releases of each member → merge → render → answer              index.c
 *     yank → package_set_state → the entry changes, the files stay                              change.c
 *     find → package_search → names → releases of each package → answer                         search.c
 *     show → package_about → what the publisher says, for people                                about.c */
#ifndef PANTERA_PACKAGE_H
#define PANTERA_PACKAGE_H

#include <jansson.h>

#include "pantera/registry/document.h"
#include "pantera/registry/parts.h"
#include "pantera/registry/stage.h"
#include "pantera/sandbox/parcel.h"

/* --- releases --- */

enum release_state {
    RELEASE_LISTED,
    RELEASE_YANKED,     /* new builds do not choose it, existing ones still find it */
    RELEASE_DEPRECATED, /* clients show a warning */
    RELEASE_STATES
};

struct release_file {
    const char *path; /* in the repository: PACKAGE/VERSION/FILE */
    const char *url;  /* at upstream, absolute or relative to the index; NULL: hosted */
    int64_t size;     /* -1: unknown */
    struct digest_values digests;
    bool
        may_miss; /* the document does not say that it exists: it is deleted with the release, not restored */
};

struct release {
    const char *version; /* as published */
    const char *key;     /* releases with equal keys are the same; NULL: `version` */
    const char *variant; /* platform, architecture or build; NULL: the version has only one */
    int64_t released_ms; /* 0: unknown */
    enum release_state state;
    const char *reason;  /* why it is yanked or deprecated; or NULL */
    const char *summary; /* what it is, for search results; or NULL */
    const char *entry;   /* the format's text for indexes, valid UTF-8 */
    /* For the format's `render`: values that many releases of an upstream share, so that `entry` needs no
     * copy of them; or NULL. The arena owns them. No hosted release has them. */
    json_t *shared;
    json_t *record; /* instead of `entry`: the release in a format's own document, which is then `shared` */
    struct release_file *files;
    unsigned file_count;
    bool hosted;        /* from a hosted member; false: from upstream */
    bool is_off_latest; /* it was published under another tag than `latest`, such as npm's `next` */
};

struct releases_edit;

/* The releases of one package. Everything belongs to the arena, but `record`, `shared` and `document` can
 * refer to the text that was read (pantera/parse/folded.h). */
struct releases {
    struct arena *arena;
    struct release *list; /* in the order of publication */
    unsigned count;
    /* Only from package_read_releases (model.h). Each can be NULL. */
    const char *package;
    const char *summary, *readme; /* the readme is Markdown */
    json_t *tags;                 /* {"latest": "1.2.0"} */
    json_t *document;             /* the format's own, so that `write` keeps what `read` has no place for */
    bool proxied;                 /* the document is upstream's: it is read leniently, and never written */
    const struct releases_edit *edit; /* for which the document is read (model.h) */
    json_t *index;                    /* private: finds a release by key and variant */
};

void releases_init(struct releases *all, struct arena *a);
struct release *releases_add(struct releases *all, const struct release *r); /* copies the struct only */
struct release *releases_find(const struct releases *all, const char *key, const char *variant);
const char *release_key(const struct release *r);
const char *release_state_name(enum release_state state);
/* For indexes in the order of publication whose older entries have no date: they were published before the
 * next entry that has one. */
void releases_date(struct releases *all);
/* `name` is the file's last path segment. */
void release_add_file(struct release *r, struct arena *a, const struct release_file *file);
/* Reads and writes the document of a hosted package. `data` NULL: there is none yet. INTERNAL: it is
 * damaged. */
enum err releases_read(struct releases *all, const char *data, size_t size, struct why *why);
enum err releases_write(const struct releases *all, struct buf *ret);
/* The same for one release of an upstream, as file_facts.entry. False: the text is damaged. */
bool upstream_release_read(struct arena *a, const char *text, struct release *ret);
const char *upstream_release_write(struct arena *a, const struct release *r);
extern const struct tail_format releases_tail;
const char *release_tail_key(struct arena *a, const struct release *r);
#define RELEASES_LIMIT HOSTED_DOCUMENT_MAX
/* Where the document is. `package` is the name that the format uses for folders. */
const char *releases_path(struct arena *a, const char *package);
/* The package whose document is there; NULL: it is another document, or `path` is NULL. */
const char *releases_package(struct arena *a, const char *path);

/* --- publishing --- */

enum publish_body {
    PUBLISH_FILE, /* the body is the file */
    PUBLISH_TEXT, /* the body is a small text without NUL bytes, and there is no file */
    /* multipart/form-data; the part `file_field` is the file. If the request has another type, its body is
     * the file */
    PUBLISH_FORM,
    PUBLISH_FRAMES, /* a text, then the file; each after its length in four bytes, little-endian */
    PUBLISH_JSON,   /* an object with the file in base64; the part "" is the object without the file */
};

struct part {
    const char *name; /* of the form's field; "" in other bodies */
    const char *data; /* NUL-terminated */
    size_t size;
};

/* What happens if the path exists. The same bytes are never an error, because clients repeat requests. */
enum file_rule {
    FILE_FINAL,   /* other bytes are a CONFLICT */
    FILE_REPLACE, /* the new bytes replace the old ones */
    FILE_KEEP,    /* the old bytes stay: for a file that the client may have sent itself */
};
struct upload_file {
    const char *path; /* in the repository */
    const char *content_type;
    const char *data;          /* NULL: the uploaded file */
    size_t size;               /* of `data` */
    bool hidden;               /* people do not see it in lists */
    bool is_attachment;        /* it does not make its name ours */
    const char *manifest_kind; /* pantera/meta/artifacts/manifest.h, or NULL */
    const char *version;       /* for search; NULL: the release's */
    enum file_rule rule;
    const char *reason; /* why a FILE_FINAL can't change; NULL: releases never do */
};

/* One upload, as `inspect` sees it. */
struct upload {
    struct arena arena;      /* for everything that inspect makes */
    const json_t *config;    /* the repository's configuration: {"type", ...} */
    const char *repo, *path; /* the request's path within the repository */
    const char *query;       /* the request's query string, or "" */
    const char *base;        /* the repository's URL as the publisher writes it; NULL: an import */
    const char *user;        /* the publisher, or "" */
    int64_t released_ms;     /* now; for an import the date that the importer gives */
    bool imported;           /* only the file is there, no parts */
    struct part *parts;      /* everything but the file */
    unsigned part_count;
    const char *file_name;    /* as the client calls it; NULL: there is no file */
    const char *content_type; /* of the body, as the client says, or NULL */
    int64_t file_size;
    const struct digest_values *digests; /* SHA-256 and publish.digests of the file */
    /* Results: */
    const char *package; /* its name as folder and for the policy */
    /* With an `entry` it gets into the package's list of releases. released_ms is set. */
    struct release release;
    const char *source;   /* its source package (meta/artifacts/source_package.h), or NULL */
    const char *document; /* the path of the document that publish.document changes; NULL: none */
    const char *omitted;  /* of an import: what was left out and why, or NULL */
    void *format;         /* the format's own data for its other functions */
    bool already;         /* the repository has all of it, so nothing is stored */
    bool needless;        /* package_document.change has found nothing new: success, without any file */
    bool again;           /* one commit is not enough: package_document.change runs again afterwards */
    /* publish.compare sets these if a release comes in several uploads; see commit_part. */
    enum release_part part;
    bool continues;
};
/* u->format, which becomes a zeroed struct of that size if it is NULL. */
void *upload_format(struct upload *u, size_t size);
/* The text of a part, or NULL. */
const char *upload_text(const struct upload *u, const char *name);
/* Reads a part as a JSON object. BAD_REQUEST. The arena releases it. */
enum err upload_json(struct upload *u, const char *name, json_t **ret, struct why *why);
/* Names the uploaded file PACKAGE/VERSION/`name`. `content_type` is a constant or the arena's. */
void upload_name(struct upload *u, const char *name, const char *content_type);
/* Adds a small file that the format derives from the upload, such as a description: the same folder.
 * `hidden`: people do not see it in lists. Copies nothing. */
void upload_add(struct upload *u, const char *name, const char *content_type, const char *data, size_t size,
                bool hidden);
/* Adds a file that the client has sent before, to the path `from`, and moves it into the same folder. If it
 * is not there, any file of the repository with these bytes serves. BAD_REQUEST: there is none. */
void upload_adopt(struct upload *u, const char *name, const char *from, int64_t size,
                  const unsigned char sha256[32]);
/* For formats with a layout of their own: stores a file at any path. Borrows the strings. Equal bytes are
 * stored once, so a file can have several names. */
void upload_put(struct upload *u, const struct upload_file *file);
/* The audit log sees only files, so package_document.change describes its other edits with this function.
 * `effect` is a name such as "tag.set", and `tag` may be NULL. The strings are copied. */
void upload_describe(struct upload *u, const char *effect, const char *version, const char *tag);
/* These two are for package_document.change, if the document decides about files. They borrow the strings.
 * upload_link gives the new `path` the bytes of the stored file `from`; its effect ends if `change` runs
 * again. upload_rename changes the path of a file from upload_put. */
void upload_link(struct upload *u, const char *path, const char *from, const unsigned char sha256[32]);
void upload_rename(struct upload *u, const char *path, const char *new_path);
/* Deletes a file in the same commit. `may_miss` false: NOT_FOUND if it does not exist. */
void upload_delete(struct upload *u, const char *path, bool may_miss);
/* For publish.compare, whose decision can depend on other files: if such a file has changed when the upload
 * is committed, `compare` runs again. `sha256` NULL: any bytes. */
void upload_expect(struct upload *u, const char *path, bool exists, const unsigned char *sha256);
/* For publish.compare: as commit_claim. */
void upload_claim_part(struct upload *u, const char *path, enum claim_change change);
/* For publish.compare, if it must read a file first: it pauses, and returns OK. upload_compare_resume then
 * runs `compare` again, or ends the upload with the error. */
void upload_compare_pause(struct upload *u);
void upload_compare_resume(struct upload *u, enum err e, const struct why *why);
/* For publish.compare: the client says that the incomplete release with this prefix has all its files. */
void upload_finish(struct upload *u, const char *prefix);
/* For publish.compare: the file could also be taken for one of `package`. FORBIDDEN: the caller may not write
 * that. */
enum err upload_claim_name(struct upload *u, const char *package, struct why *why);
/* As upload_expect, for a file that the upload uses up. It is deleted, also if `compare` refuses the
 * upload. */
void upload_take(struct upload *u, const char *path, const unsigned char sha256[32]);

/* A document that a format maintains itself, instead of the list of releases. It changes in the same commit
 * as the files. */
struct package_document { /* static const */
    const char *content_type;
    size_t limit; /* bytes: TOO_BIG beyond */
    /* Writes the document with the change `u`. `data` NULL: there is none yet. An empty result deletes it.
     * AGAIN: it stays as it is, and only the files change. Runs again if another change came first. */
    enum err (*change)(struct upload *u, const char *data, size_t size, struct buf *ret, struct why *why);
    /* For a document that grows with each release (registry/tail.h); otherwise NULL. `tail_key` names the
     * release that `change` adds or extends, or returns NULL if this change needs the whole document. */
    const struct tail_format *tail;
    const char *(*tail_key)(struct upload *u);
};

/* A list of releases in which an upload replaces all others: for files that accompany packages. */
extern const struct package_document releases_replaced;

struct publish { /* static const: one for each kind of upload */
    enum publish_body body;
    const char *file_field; /* of a form; NULL: the part with a file name. Of an object: the keys that lead to
                             * the file, between blanks; '*' stands for the beginning of a key */
    bool file_optional;     /* the body can have texts only */
    bool file_unread;       /* `inspect` needs only the file's digests: `fd` is -1 */
    int64_t file_limit;     /* bytes of the file: TOO_BIG beyond; -1: none */
    size_t text_limit;      /* bytes of all other parts together */
    unsigned digests;       /* to compute besides SHA-256 */
    /* Copies what the other functions need of the request into u->format, on the loop before the body
     * arrives. `req` NULL: an import. NULL: they need nothing else. */
    void (*begin)(struct upload *u, struct http_request *req, const struct repo *repo);
    /* Checks the upload and describes it in `u`. `fd` reads the file, or is -1 without one. The function
     * works on a copy of `u` in another process, unless it has neither a file nor a part to read. */
    enum err (*inspect)(struct upload *u, int fd, struct why *why);
    /* The members of u->format that `inspect` needs from `begin`, and those that later functions need from
     * a successful `inspect` (parcel.h); or NULL. Never let a permission come back from `inspect`. */
    void (*to_inspect)(struct parcel *p, struct upload *u);
    void (*from_inspect)(struct parcel *p, struct upload *u);
    /* For an upload that is useless without a stored file of its release, as symbols are. `accompanies`
     * returns that file's path, on the loop. `verify` reads the file from `fd` in the sandbox, and rejects an
     * upload that does not match it; of the results of `inspect` it sees `package` and `release`. `compare`
     * must check that the file exists. Both NULL: the upload stands alone. */
    const char *(*accompanies)(struct upload *u);
    enum err (*verify)(struct upload *u, int fd, struct why *why);
    /* Compares the upload with the rows of the repository, on the loop. Runs again if another change came
     * first. Can set u->already. NULL: there is nothing to compare besides the files. */
    enum err (*compare)(struct upload *u, struct worker *w, const struct repo *repo, struct why *why);
    const struct package_document *document; /* NULL: the list of releases */
    /* A release can get more files later, for example wheels for other platforms. If this function is NULL,
     * a release never changes. Otherwise it adds the upload to the release `known`, which has a file. */
    enum err (*extend)(struct upload *u, struct release *known, struct why *why);
    /* `extend` can put a new file in front of the release's files, as for a branch. Only the first file then
     * counts as a repeated upload; an earlier one goes to `extend` again. */
    bool moves;
    /* Answers a successful upload, on the loop. NULL: 201 with the address of the release. */
    void (*answer)(struct http_request *req, const struct upload *u);
    const char *warning_header; /* in which the client expects warnings, and prints them; or NULL */
    registry_fail_cb *fail;     /* answers an error */
};
/* Receives the request's body and publishes it. The same bytes again succeed and change nothing, because
 * clients repeat requests; other bytes for an existing release are a CONFLICT. If the client goes away
 * before the body is complete, nothing is published. The caller has checked the permission. */
void package_publish(struct http_request *req, const struct repo *repo, const char *path,
                     const struct publish *p);
/* The same for an import (stage.h). */
void package_import(struct imported *m, const struct publish *p);

/* --- changes --- */

/* Yanks, deprecates or lists a release again. `variant` NULL: all of the version. NOT_FOUND. */
struct package_state {
    const char *package, *version, *variant; /* in any spelling */
    enum release_state state;
    const char *reason;
};
void package_set_state(struct http_request *req, const struct repo *repo, const struct package_state *s,
                       registry_done_cb *done);
/* Deletes a file, or with `tree` everything below a path, with its entries in the package's document. */
void package_remove(struct http_request *req, const struct repo *repo, const char *path, bool tree,
                    registry_done_cb *done);
/* As package_remove, for a purged file of a hosted package whose model has `forget`. */
void package_forget(struct http_request *req, const struct repo *repo, const char *path,
                    registry_done_cb *done);
/* Any other change, as one commit. package_change returns an upload without a body. Describe the change in
 * it as `inspect` does, with strings of its arena, and call package_change_run. `document` NULL: only files
 * change. */
struct upload *package_change(struct http_request *req, const struct repo *repo, registry_done_cb *done);
void package_change_run(struct upload *u, const struct package_document *document);

/* --- search --- */

/* A search of the format's clients among hosted packages: those of `repo`, or of a group's members. */
struct package_search {
    const char *const *words; /* NULL-terminated; all must be in the package's name. None: every package */
    unsigned offset, limit;
    bool newest_first; /* by the last upload, instead of by name */
    /* A package as the answer describes it, on a pool thread. NULL: leave the package out. */
    json_t *(*describe)(const struct releases *all);
    /* Instead of `describe`, if a package's document decides whether it matches `query`. NULL: the package
     * does not match, and does not count for offset and total. Up to SEARCH_SCANNED packages are all offered;
     * in larger repositories only those with `words` in their name. */
    json_t *(*match)(const struct releases *all, const char *query);
    const char *query;
    /* `found`: an array of the descriptions, borrowed; `total`: how many packages match. On the loop. */
    void (*answer)(struct http_request *req, json_t *found, int64_t total);
};
enum { SEARCH_SCANNED = 1000 };
/* The words of a query, between blanks. */
const char *const *package_search_words(struct arena *a, const char *query);
/* The caller has checked the permission. `s` is copied. */
void package_search(struct http_request *req, const struct repo *repo, const struct package_search *s);
/* Passes a search on to a proxy's upstream. `search` finds its URL, with the query in `url_path` of the
 * document. */
void package_search_upstream(struct http_request *req, const struct repo *repo,
                             const struct document_link *search);

/* --- for people --- */

/* Reads the versions of a package with their dates, states and tags, its summary and its readme from `repo`,
 * which is no group. Calls `done` once, but not if the request ends first. If there is no document, or it
 * cannot be read, `about` is empty: a page about a package is useful without. */
typedef void package_about_cb(struct http_request *req, const struct releases *about, void *arg);
void package_about(struct http_request *req, const struct repo *repo, const char *package,
                   package_about_cb *done, void *arg);

/* --- indexes --- */

/* The first members of a document_kind for the index of one package. The kind adds `parse` and `render`, and
 * its documents have the folder's name as `package`. */
#define PACKAGE_INDEX(its_name, its_limit)                                                                   \
    .name = (its_name), .limit = (its_limit), .hosted = package_hosted, .compose = package_compose,          \
    .find_package = package_find_any
/* Functions of PACKAGE_INDEX. */
const char *package_hosted(struct arena *a, const char *path, const char *package);
enum err package_compose(const struct document_request *q, const struct document_source *sources,
                         unsigned count, struct buf *ret, struct document_answer *answer, struct why *why);
enum err package_find_any(const struct document_source *list, const struct file_want *want, struct arena *a,
                          struct file_facts *ret, struct why *why);
/* For `render`: tells the client in the header X-Pantera-Left-Out that the index lacks this version, because
 * clients cannot read its entry. */
void package_left_out(const struct document_request *q, struct document_answer *answer, const char *version);
/* For file_want.locate: finds the file's URL, digests and date in the index. */
enum err package_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                        struct file_facts *ret, struct why *why);

#endif
