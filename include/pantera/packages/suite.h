/* SPDX-License-Identifier: Apache-2.0 */
/* Indexes that describe a whole repository, are published as a set, and may be signed
 * (deb, rpm, conda, cran, apk).
 * What:      a suite is such a set: indexes, and root documents that contain the sizes and digests of the
 *            indexes. A format says which entries a release has in which indexes, and renders the root
 *            documents. The engine (package.h) calls it after each change of a package. Publishers get
 *            their answer when the new set is visible on every node.
 * Sets:      one commit replaces a set. Files of earlier sets stay for at least ten minutes under names that
 *            contain their digests, so that clients can finish. One node at a time writes the sets of a
 *            repository, and combines all changes that wait.
 * Costs:     only the part of an index that contains the package is written again
 *            (src/packages/suite/shards.h).
 * Threads:   functions of a format run on a pool thread and only use their arguments, except where a comment
 *            says "on the loop". suite_get is for the loop. */
#ifndef PANTERA_SUITE_H
#define PANTERA_SUITE_H

#include "pantera/packages/package.h"
#include "pantera/registry/denied.h"
#include "pantera/sign.h"

/* Collects the entries of one release. */
struct suite_places;
/* Adds `text` to an index, with everything that separates it from the next entry. `index`: the format's name
 * for it, for example "main/binary-amd64". Copies the strings. */
void suite_place(struct suite_places *p, const char *suite, const char *index, const char *text);
/* Makes sure that an index exists, even if it has no entries. */
void suite_need(struct suite_places *p, const char *suite, const char *index);
/* Adds a file with everything about the package (suite_kind.gather). Copies `data`. */
void suite_file(struct suite_places *p, const char *suite, const char *content_type, const void *data,
                size_t size);

/* An index, as root documents describe it. */
struct suite_index {
    const char *name;
    unsigned entries;
    int64_t size, packed_size; /* as text; as gzip file */
    unsigned char sha256[32], packed_sha256[32];
};

/* A set for which root documents are needed. */
struct suite {
    const char *name, *repo;
    const json_t *config;              /* the repository's: {"type", "storage", ...} */
    const struct suite_index *indexes; /* sorted by name */
    unsigned count;
    int64_t now_ms;
    const struct signer *signer; /* NULL unless suite_kind.is_signed */
    struct arena *arena;
    const struct document_source *roots; /* of the members, if the suite is joined (struct suite_joint) */
    unsigned root_count;
};
/* Adds a root document at `path` in the repository. Copies `data`. */
struct suite_documents;
void suite_document(struct suite_documents *d, const char *path, const char *content_type, const void *data,
                    size_t size);

struct suite_kind { /* static const; the member `suite` of struct format */
    bool is_signed;
    bool has_pem_keys; /* upstreams make plain RSA signatures instead of OpenPGP's */
    /* Says where a release is listed: calls suite_place and suite_need. */
    void (*place)(const struct release *r, const char *package, const json_t *config,
                  struct suite_places *ret);
    /* The path of an index in the repository, as gzip file. `sha256`: the name by which
     * clients of one set find it (hex digits). `sha256` NULL: its current version; the result NULL: it has no
     * such name. */
    const char *(*path)(struct arena *a, const char *suite, const char *index, const char *sha256);
    /* The texts before and behind all entries of an index; they must never change. Optional. */
    void (*frame)(const char *index, const char **ret_before, const char **ret_after);
    /* The entries of that index are also in `index`; or NULL: there is no such index. Optional. */
    const char *(*includes)(struct arena *a, const char *index);
    /* For clients that read one package at a time: calls suite_file for each suite that has releases of the
     * package. The index `file_index` gets a line "DIGEST PACKAGE" for the file, and `file` gives the path
     * that clients make of the digest. Optional. */
    void (*gather)(const struct releases *all, struct suite_places *ret);
    const char *file_index;
    const char *(*file)(struct arena *a, const char *suite, const char *sha256);
    /* Renders the root documents. NULL: there are none. */
    enum err (*render)(const struct suite *s, struct suite_documents *ret, struct why *why);
    /* Instead of all of the above, for one text that only grows, because clients continue where they
     * stopped: appends lines about the package to `ret`. `told`: what clients know already, as *ret_told
     * said after the last change; "" at first. `is_addition`: `all` has only the releases that were published
     * since then. */
    enum err (*tell)(const struct releases *all, bool is_addition, const char *package, const char *told,
                     const char **ret_told, struct buf *ret, struct why *why);
    /* Writes the same text without lines that later ones replace. */
    void (*shorten)(const char *data, size_t size, struct buf *ret);
};

/* Members of a document_kind whose source is that text: in a hosted repository, the joined `parts`. */
#define SUITE_LOG .hosted = suite_log_path, .parts = suite_log_parts
const char *suite_log_path(struct arena *a, const char *path, const char *package);
unsigned suite_log_parts(const struct document_source *s, const struct document *d, struct arena *a,
                         struct document *ret, unsigned room);

/* Answers a GET with a file of a hosted repository, like registry_get, but also serves indexes. */
MUST_USE bool suite_get(struct http_request *req, const struct repo *repo, const char *path,
                        registry_fail_cb *failed);
/* For a document_kind whose source is a whole index: `hosted` gives its path (suite_kind.path), and `parts`
 * is the first function. The second one appends the text of all entries for `compose`. */
unsigned suite_index_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room);
enum err suite_index_read(const struct document_source *s, struct arena *a, struct buf *ret, struct why *why);
/* The suites that have `index`, from the document at suite_log_path. The list ends with NULL and is the
 * arena's. Pure. */
const char **suites_with(const struct document_source *state, const char *index, struct arena *a);
/* Answers a GET with the public keys that sign a repository: all of them for OpenPGP, or the newest in PEM,
 * for clients of plain signatures. Makes the first one if necessary. */
enum suite_key_form { SUITE_KEY_OPENPGP, SUITE_KEY_PEM };
void suite_key_get(struct http_request *req, const struct repo *repo, enum suite_key_form form);

/* --- suites of proxies and groups --- */

/* A suite of a proxy or a group, written again: the entries of all members, hosted ones first, without
 * versions that the cooldown blocks, and signed with the key of the repository in the request's URL. All of
 * its files are one document (document_file), so they always fit together. */

/* The file of an index in a member's repository, as its root document names it. */
struct suite_part {
    const char *index;
    const char *path; /* contains the digest */
    const char *url;  /* absolute, or relative to the root document */
    struct digest_values digest;
    bool packed;
    /* A mirror may lack all indexes of an architecture or of a component. NULL: the index has none. */
    const char *architecture, *component;
    bool is_redundant; /* Other indexes have its entries too, so it may be missing by itself. */
};
enum { SUITE_PARTS = 200 };
#define SUITE_PART_MOST MIB(1024) /* as upstream sends it */
struct suite_parts {
    struct suite_part list[SUITE_PARTS];
    unsigned count;
};
/* A file of a package, as an index describes it. */
struct suite_download {
    const char *path;    /* relative to the address that clients configure (suite_joint.base) */
    const char *url;     /* absolute, if the file is on another server; or NULL */
    const char *version; /* NULL: that of the entry */
    const char *digest;  /* hexadecimal digits (suite_digest_read); or "" */
    int64_t size;        /* 0: unknown */
};
struct suite_entry {
    const char *damage;            /* why clients cannot read the entry; or NULL. If set, nothing else is. */
    const char *package, *version; /* as the entry's fields give them, with the epoch */
    const char *key;               /* unique in the index */
    const char *source;            /* its source package (meta/artifacts/source_package.h), or NULL */
    struct suite_download *downloads;
    unsigned download_count; /* at least one if the index has no dates */
    int64_t released_ms;     /* 0: the index has no dates */
    const char *text;        /* for our index, with everything that separates it from the next entry */
    size_t size;
};
/* Tells which names are protected from a member's packages. */
struct suite_names {
    enum name_protection (*protection)(const struct suite_names *names, const char *name);
    /* False for a denied name, and for a hosted one unless the member has a real package of that name. */
    bool (*may_provide)(const struct suite_names *names, const char *name);
};
struct suite_joint {                /* static const */
    struct document_kind document;  /* { SUITE_JOINT(name) } */
    struct document_kind table;     /* { SUITE_TABLE(name) } */
    struct document_kind blocks;    /* { SUITE_BLOCKS(name) } */
    struct document_kind empty;     /* { SUITE_EMPTY(name), .source = ... }: see suite_empty_get */
    const struct suite_kind *suite; /* `path`, `frame` and `render` */
    const char *signature_suffix;   /* of the file with a root document's detached signature */
    /* The suite whose root document is at `path`. */
    const char *(*name)(struct arena *a, const char *path);
    /* The folder at which the paths of that suite's entries begin: "", or a path with a slash at its end.
     * Only indexes without dates need it. */
    const char *(*base)(struct arena *a, const char *path);
    /* Lists the indexes that a root document names. `wanted`: see suite_joint_get and suite_table. UPSTREAM:
     * the document cannot be read, or it offers a wanted index in no form that we can read. */
    enum err (*parts)(const struct document_source *root, const char *path, const char *wanted,
                      struct arena *a, struct suite_parts *ret, struct why *why);
    /* Reads the entry at *at and moves *at behind it. False: there is no further entry. The text may be
     * only a piece of the index: an entry that is cut off must reach to the end of the text. */
    bool (*next)(struct arena *a, const char *index, const char **at, struct suite_entry *ret);
    /* For an index without entries: adds a member's text to `ret`, which has that of earlier members.
     * Optional. UPSTREAM: the text cannot be read, and `ret` is unchanged. */
    enum err (*merge)(const char *index, const char *text, size_t size, struct buf *ret, struct why *why);
    /* Whether a stored file's entry belongs in this index. `text` begins with a line that has its key.
     * NULL: every entry does. */
    bool (*belongs)(const char *index, const char *text);
    /* For clients that install a package in place of a name that it provides. Returns the entry's text
     * without the names that it must not claim, or NULL if it has none. Optional. */
    const char *(*strip_provides)(struct arena *a, const char *text, size_t size,
                                  const struct suite_names *names);

    /* For clients that read a single index and no root document (SUITE_SINGLE). The index then stands in the
     * place of the root: `name` gives the name of the index, and `parts` lists an upstream's document as its
     * own part. `write` makes the whole answer of the merged entries, and may change `text`. */
    enum err (*write)(const struct document_request *q, struct buf *text, struct buf *ret,
                      struct document_answer *answer, struct why *why);
    /* Replaces archive_unpack_input for an upstream's index that is more than a packed text. Optional. */
    void (*unpack)(struct input *in);
    /* Checks the signature inside an upstream's index with its `public_key`, instead of OpenPGP. UPSTREAM,
     * with a reason that begins with "it". Optional. */
    enum err (*verify)(const struct document_source *index, struct why *why);
    /* Instead of `base`, if suite_download.path is where proxies store a file: its path at the remote. */
    const char *(*remote_path)(struct arena *a, const char *path);
};
#define SUITE_JOINT(its_name)                                                                                \
    .name = (its_name), .limit = 16 << 20, .is_signed = true, .dated = true, .catalog = true,                \
    .recalls = true, .parts = suite_joint_parts, .compose = suite_joint_compose
/* Add .is_signed if `write` signs. */
#define SUITE_SINGLE(its_name)                                                                               \
    .name = (its_name), .limit = SUITE_PART_MOST, .streamed = true, .dated = true, .catalog = true,          \
    .recalls = true, .parts = suite_joint_parts, .compose = suite_joint_compose
unsigned suite_joint_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room);
enum err suite_joint_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer,
                             struct why *why);
/* An upstream's index, prepared for suite_joint_compose. */
#define SUITE_BLOCKS(its_name)                                                                               \
    .name = (its_name), .limit = SUITE_PART_MOST, .streamed = true, .compose = suite_blocks_compose
enum err suite_blocks_compose(const struct document_request *q, const struct document_source *sources,
                              unsigned count, struct buf *ret, struct document_answer *answer,
                              struct why *why);
/* The member `undated` of the kind, for entries that have no date. */
unsigned suite_joint_undated(const struct document_source *s, const struct document *d, struct arena *a,
                             struct document_date *ret, unsigned room);

/* True if the repository's suites are written again; false: upstream's documents and signatures pass. The key
 * "signature" of the configuration says it. Default: true for groups, and for proxies with a cooldown of
 * their own. */
bool suite_signs(const struct repo *repo);
/* Answers a GET of a file of the suite whose root document is at `root`. `wanted`: one line for `parts`. */
void suite_joint_get(struct http_request *req, const struct repo *repo, const struct suite_joint *j,
                     const char *root, const char *wanted, const char *file, registry_fail_cb *failed);

/* Answers a GET of a file of a suite that has no package yet. `indexes`: their names, between blanks. The
 * `source` of suite_joint.empty gives the fields of the root document, or NOT_FOUND if the hosted repository
 * offers no such suite. */
void suite_empty_get(struct http_request *req, const struct repo *repo, const struct suite_joint *j,
                     const char *root, const char *indexes, const char *file);
#define SUITE_EMPTY(its_name)                                                                                \
    .name = (its_name), .limit = 16 << 20, .is_signed = true, .dated = true, .compose = suite_empty_compose
enum err suite_empty_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer,
                             struct why *why);

/* Answers a GET of a single index. If no member has it, a hosted repository or a group with one sends an
 * empty index, but only if `may_be_empty`: elsewhere, that would make a mistyped URL look valid. */
void suite_single_get(struct http_request *req, const struct repo *repo, const struct suite_joint *j,
                      const char *path, const char *wanted, bool may_be_empty);
/* For suite_joint.empty. Add .is_signed if `write` signs. */
#define SUITE_SINGLE_EMPTY(its_name)                                                                         \
    .name = (its_name), .limit = 16 << 20, .dated = true, .audience = DOCUMENT_SHARED,                       \
    .source = suite_single_source, .compose = suite_empty_compose
void suite_single_source(struct worker *w, const struct repo *repo, const char *path, const char *package,
                         void (*give)(enum err e, const struct why *why, const char *data, size_t size,
                                      void *arg),
                         void *arg);

/* --- downloads through proxies --- */

/* A candidate for file_want.indexes: indexes of the suite whose root document is at `path`, as a table in
 * which suite_locate finds a file without parsing them again. `wanted` chooses the indexes
 * (suite_joint.parts); NULL: there is no root document, and `path` is the index. */
struct document suite_table(const struct suite_joint *j, const char *path, const char *wanted);
enum err suite_locate(const struct document_source *index, const struct file_want *want, struct arena *a,
                      struct file_facts *ret, struct why *why); /* for file_want.locate */
#define SUITE_TABLE(its_name)                                                                                \
    .name = (its_name), .limit = 256 << 20, .has_large_result = true, .parts = suite_table_parts,            \
    .compose = suite_table_compose
unsigned suite_table_parts(const struct document_source *s, const struct document *d, struct arena *a,
                           struct document *ret, unsigned room);
enum err suite_table_compose(const struct document_request *q, const struct document_source *sources,
                             unsigned count, struct buf *ret, struct document_answer *answer,
                             struct why *why);

/* Answers a GET of a public key or a client's configuration that a vendor keeps beside its packages. Such
 * files change, so the proxy revalidates them. False: `path` has another name, and nothing was sent. */
MUST_USE bool suite_vendor_file_get(struct http_request *req, const struct repo *repo, const char *path);

/* Reads a digest whose length tells its algorithm. False: the text is not such a digest. Pure. */
bool suite_digest_read(const char *hex, size_t length, struct digest_values *ret);
/* Returns a file's name without the suffix of its compression, or `name` itself if it has none. Pure. */
const char *suite_unpacked_name(struct arena *a, const char *name);

/* --- for the engine and the start of the program --- */

/* Tells which kind the repositories of a format have, or NULL. Call it once, before any worker starts. */
void suite_set_kinds(const struct suite_kind *(*find)(const char *format));
const struct suite_kind *suite_kind_of(const struct repo *repo); /* NULL: no suites, or not hosted */

/* Waits until the sets contain the current state of a package, which was changed by a commit with
 * commit_queue. If no node writes the sets, this one does. Calls `done` once, later. UNAVAILABLE: it takes
 * too long, but will happen. */
typedef void suite_current_cb(enum err e, const struct why *why, void *arg);
void suite_wait(struct worker *w, const struct repo_ref *repo, const char *package, suite_current_cb *done,
                void *arg);
/* A wait outlives a client that has left, so a node that stops must end it. After suite_waits_stop, waits end
 * with UNAVAILABLE and leave the sets to the keeper. Any thread. */
void suite_waits_stop(void);
bool suite_waits_idle(void);

/* Renders the root documents of a repository again, because its keys have changed. Calls `done` once, later;
 * also if the repository has no suites. */
void suite_sign_again(struct worker *w, const struct repo *repo, suite_current_cb *done, void *arg);
/* Deletes the earlier sets at once, because they describe purged packages. Calls `done` in the same way. */
void suite_drop_earlier(struct worker *w, const struct repo *repo, suite_current_cb *done, void *arg);

#endif
