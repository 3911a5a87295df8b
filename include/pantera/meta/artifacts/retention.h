/* SPDX-License-Identifier: Apache-2.0 */
/* The retention rules of a repository, and the rows that they judge.
 * What:  `retention` in a repository's configuration is a list of rules (struct retention_rule).
 *        A version goes if one rule fits it in every point, and no rule with `protect` matches it.
 * Not:   what stays although a rule fits it (src/jobs/retention/verdict.c).
 * Words: a version is what the files of a package with the same version have in common. A file without a
 *        version is one by itself. It was published with its earliest file.
 * Cost:  retention_changed finds the packages in which a rule can fit since a time, by indexes. A run costs
 *        what has changed or has come of age, not what the repository holds. Only where versions share parts,
 *        each run reads the rows of all packages.
 * Ops:   download.note {files: [[repo_id, path, count?], ...]}: these files were downloaded so often
 *        retention.done {repo_id, rules, done_ms}: the rules are applied up to then
 * Time:  `now_ms` is the settled time (meta/time.h), because a clock that jumps must not delete anything. */
#ifndef PANTERA_META_RETENTION_H
#define PANTERA_META_RETENTION_H

#include "pantera/base/arena.h"
#include "pantera/base/release.h"
#include "pantera/meta.h"

enum { RETENTION_RULES = 32, DOWNLOAD_NOTES = 500 }; /* DOWNLOAD_NOTES: files of one operation */
#define DAY_MS (24ll * 3600 * 1000)

struct meta_format;

/* A name without a version number, such as the tag `stable` or a commit, has no maturity. */
enum maturity { MATURITY_NONE, MATURITY_RELEASE, MATURITY_PRERELEASE };

enum tagging { TAGGING_ANY, TAGGING_TAGGED, TAGGING_UNTAGGED };

/* What `match` is compared with. It is unclear if a rule for images has no `match_on`, and its pattern can
 * be read both ways. Such a rule deletes what matches in both meanings, and protects what matches in one. */
enum match_subject { MATCH_PATHS, MATCH_TAGS, MATCH_UNCLEAR };

struct retention_rule {
    unsigned number;   /* its position in the configuration, from 1 */
    const char *type;  /* of the repository */
    const char *match; /* pattern for the paths of the version's files; NULL: any */
    enum match_subject match_on;
    const json_t *packages, *versions;   /* lists of patterns for the names that users see; NULL: any */
    const json_t *except;                /* patterns for what the rule leaves alone, or NULL */
    const char *older_than, *unused_for; /* as configured, or NULL */
    int64_t older_ms, unused_ms;
    int64_t keep_versions;      /* 0: no matter how many versions are newer */
    enum maturity maturity;     /* from the key `prerelease`; NONE: any */
    enum tagging tagging;       /* from the key `untagged` */
    const char *folders;        /* pattern for folders that each count as one version, or NULL */
    bool protects;              /* it deletes nothing, and keeps what it matches from all other rules */
    bool includes_imported;     /* false: it keeps the versions that were imported with their dates */
    bool matches_package_paths; /* `packages` also matches the path of a generic file without a version */
};

struct retention {
    int64_t repo_id;
    const char *repo, *type, *text; /* text: differs if the rules do; NULL: there are no rules */
    int64_t noted_ms;               /* downloads are known since then; 0: none was noted */
    const char *folder;             /* only files below such a folder are versions ("/_tags/"); "": all */
    const struct repo_settings *settings; /* of the repository; NULL if there are no rules */
    const json_t *given;                  /* the rules as they were written, also the suspended ones */
    const struct retention *keeping;      /* the rules that keep earlier builds of tags; or NULL */
    const char *key_condition; /* for advice: when new keys can be added; see spelled_out_key_condition */
    struct retention_rule rules[RETENTION_RULES];
    unsigned count;
    const char *warnings[RETENTION_RULES]; /* one for each stored rule that is suspended */
    unsigned warning_count;
};

struct retention_file {
    const char *package;
    const char *path, *version; /* version "": none */
    const char *folder;         /* tells packages of the same name apart; without a version it is `path` */
    int64_t size, created_ms, changed_ms;
    int64_t downloaded_ms; /* the day; 0: not known */
    int64_t serial;        /* rises with each commit of a file (retention_serial) */
    bool is_serial_exact;  /* false: an older release may have replaced the file after this serial */
    int64_t order_ms;      /* changed_ms, lowered if a later commit has an earlier date; only for ranks */
    int64_t original_ms;   /* its date at the source of an import, or 0 */
    bool is_undated;       /* it was imported without a date, so it can be much older than created_ms */
    unsigned char sha256[32];
};

/* What the rules ask about a version, a build, a folder or a part. */
struct retention_facts {
    const char *path; /* the first of its files */
    /* For each rule: how many of the versions or builds that the rule matches are newer. NULL for a part. */
    int64_t *newer;
    int64_t *surely_newer; /* the same without those whose order is unknown; NULL: all orders are known */
    int64_t changed_ms, downloaded_ms;
    int64_t original_ms; /* changed_ms, with imported files at their original dates; 0: the same */
    enum maturity maturity;
    const char *package;
    const char *const *versions; /* its version, or the former tags of a manifest; other parts have none */
    unsigned version_count;
    const unsigned char *sha256;               /* of its first file, which is the digest of an image */
    const struct retention_file *const *files; /* A part has none. */
    unsigned file_count, own_count;            /* The files after own_count are derived from the version. */
    bool is_untagged;    /* It is a part, which the plan deletes only if no tag needs it. */
    int64_t untagged_ms; /* when it last lost a tag, or 0 */
    /* For each rule with `folders`: the folder that contains it, or NULL. The array can be NULL too. */
    const struct retention_folder **folders;
};

struct retention_folder {
    struct retention_facts facts; /* only path, ranks and dates */
    bool is_excepted; /* the rule's `except`, or a rule with `protect`, matches one of its files */
};

enum maturity version_maturity(const struct meta_format *rules, const char *version);

/* The day of the last noted download; 0: none. */
int64_t download_day(struct meta_reader *r, int64_t repo_id, const char *path);
/* Its time, or the start of its day if an earlier release has noted it; 0: none. */
int64_t download_last_ms(struct meta_reader *r, int64_t repo_id, const char *path);

/* Checks `retention` in a repository's configuration. BAD_REQUEST. */
enum err retention_check(const json_t *rules, struct why *why);
/* Compares valid rules with the stored files, and appends a text to the array `warnings` for each pattern
 * that matches nothing, and for other likely mistakes. The repository need not exist. Too slow for a loop. */
void retention_advise(struct meta_reader *r, struct arena *a, const char *repo, const char *type,
                      const json_t *rules, json_t *warnings);
void retention_understand(struct arena *a, json_t *rules); /* see field_understand */
/* Reads the rules of a repository. The result and its strings are the arena's. NULL: it has none. */
const struct retention *retention_of(struct meta_reader *r, struct arena *a, const char *repo);
/* The same with the rules `draft` (borrowed; NULL: the stored ones) in place of the stored rules. */
const struct retention *retention_with(struct meta_reader *r, struct arena *a, const char *repo,
                                       json_t *draft);
/* For collecting the parts that nothing needs. NULL: the repository is gone, or its type has no parts. */
const struct retention *retention_without_rules(struct meta_reader *r, struct arena *a, const char *repo);
/* The setting retention.delete_orphaned_layers: parts that nothing names go even if no rule matches them. */
bool retention_deletes_orphans(struct meta_reader *r);
/* What the job applies: the repository's rules, or else retention_without_rules; or NULL. */
const struct retention *retention_in_effect(struct meta_reader *r, struct arena *a, const char *repo);
/* The run at `now_ms` needs only the packages that have changed since this time; 0: all. */
int64_t retention_done(struct meta_reader *r, const struct retention *t, int64_t now_ms);
/* The first `limit` packages after the name `after` (""): all of them, page by page. */
unsigned retention_packages(struct meta_reader *r, struct arena *a, const struct retention *t,
                            const char *after, unsigned limit, const char **ret);
/* The packages in which a rule can fit now that did not fit at `since_ms`. */
const char **retention_changed(struct meta_reader *r, struct arena *a, const struct retention *t,
                               int64_t since_ms, int64_t now_ms, unsigned *ret_count);
/* The files of a package's versions, by folder and version, and then in the order of publication. */
struct retention_file *retention_files(struct meta_reader *r, struct arena *a, const struct retention *t,
                                       const char *package, unsigned *ret_count);
/* The files below a folder, in the order of publication. */
struct retention_file *retention_below(struct meta_reader *r, struct arena *a, const struct retention *t,
                                       const char *folder, unsigned *ret_count);
/* The first folder in `parent` ("" or "a/b/") that follows the folder `after` (or NULL), or NULL. */
const char *retention_next_folder(struct meta_reader *r, struct arena *a, const struct retention *t,
                                  const char *parent, const char *after);
/* The names and the maturity of a single file, without dates or ranks. Borrows from `file`. */
struct retention_facts retention_file_facts(struct arena *a, const char *type,
                                            const struct retention_file *file);
/* True if the file was written again since it was read. A deleted file has not changed. */
bool retention_file_has_changed(struct meta_reader *r, int64_t repo_id, const struct retention_file *file);
/* The serial of the last file that was committed to any repository. */
int64_t retention_serial(struct meta_reader *r);
/* Calls `each` for the files that are new since that serial. They have only version, folder and serial. */
typedef void retention_arrival_fn(const char *package, const struct retention_file *file, void *arg);
void retention_arrivals(struct meta_reader *r, const struct retention *t, int64_t after_serial,
                        retention_arrival_fn *each, void *arg);
/* A place in the list of a repository's files by their last change. Zeroed: before the first file. */
struct retention_cursor {
    int64_t changed_ms;
    const char *path;
};
/* Moves the cursor to the next file whose path ends in `suffix`. False: there is no such file. */
bool retention_next(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *suffix,
                    struct retention_cursor *at);
bool retention_rule_matches(const struct retention_rule *rule, const struct retention_facts *f);
bool retention_is_excepted(const struct retention_rule *rule, const struct retention_facts *f);
bool retention_excepts_digest(const struct retention *t, const unsigned char sha256[32]); /* in any rule */
/* The first rule with `protect` that matches, or NULL. */
const struct retention_rule *retention_protector(const struct retention *t, const struct retention_facts *f);
/* The folder that contains `path` and matches the rule's `folders`, or NULL. */
const char *retention_folder_of(struct arena *a, const struct retention_rule *rule, const char *path);
/* The first rule that fits in every point, or NULL. */
const struct retention_rule *retention_rule_for(const struct retention *t, const struct retention_facts *f,
                                                int64_t now_ms);
/* If no rule fits only because of a protection or a doubt, returns that reason. Otherwise NULL. */
const char *retention_reprieve(struct arena *a, const struct retention *t, const struct retention_facts *f,
                               int64_t now_ms);
/* Why no rule fits: "among the newest 5". */
const char *retention_objection(struct arena *a, const struct retention *t, const struct retention_facts *f,
                                int64_t now_ms);

bool type_has_parts(const char *type); /* true for hosted images, whose versions share manifests and layers */
/* A mark is a hidden copy of a manifest that is being deleted, at RETENTION_MARKS and the manifest's path. It
 * tells which parts the manifest had, so that an interrupted deletion can be finished. It is never a reason
 * to delete the manifest itself. */
#define RETENTION_MARKS ".retention/"
/* A file that can belong to several versions, such as a layer of an image, or a version's name. */
struct retention_part {
    const char *path, *store, *key;
    unsigned char sha256[32];
    int64_t size, changed_ms;
    int64_t downloaded_ms, used_ms; /* the day and the moment of the last use; 0: not known */
    int64_t original_ms;            /* its date at the source of an import, or 0 */
    bool hidden, version;
    bool is_in_use; /* downloaded, or relied on by a push, within the last day; or `except` has its digest */
    bool rested;    /* neither changed nor downloaded for a day, so no push or pull is under way */
    const struct retention_rule *rule; /* NULL unless it has rested and a rule fits it */
    const char *objection;             /* why no rule fits a visible part that has rested, or NULL */
    bool is_uncounted; /* `rule` has keep_versions, but no former tag tells how many builds are newer */
    bool is_expiring;  /* a preview sets this for a tag that the run would have deleted by now */
    /* From retention_builds_evaluate: */
    const char *build_of;   /* the tag whose earlier build this manifest is, or NULL */
    bool is_matched_by_tag; /* `rule` names a former tag, so its own parts go with it */
    bool is_kept_build;     /* a rule keeps it for a former tag, even if it loses another tag */
};
/* The parts and versions of a package, by path. */
unsigned retention_parts(struct meta_reader *r, struct arena *a, const struct retention *t,
                         const char *package, int64_t now_ms, struct retention_part **ret);
/* Evaluates the rules again for those of the parts that a tag has left. */
void retention_builds_evaluate(struct meta_reader *r, struct arena *a, const struct retention *t,
                               const char *package, int64_t now_ms, struct retention_part *parts,
                               unsigned count);
/* As retention_packages, for the packages that have any part below `prefix`: "" or RETENTION_MARKS. */
unsigned retention_part_owners(struct meta_reader *r, struct arena *a, const struct retention *t,
                               const char *prefix, const char *after, unsigned limit, const char **ret);
/* The path of the visible part that a version with these bytes names, or NULL. */
const char *retention_named_part(struct meta_reader *r, struct arena *a, int64_t repo_id, const char *folder,
                                 const char *package, const unsigned char sha256[32]);
/* Makes `commit`, the arguments of an artifact.commit, write the part's mark. False: the part is missing. */
bool retention_mark_add(struct meta_reader *r, json_t *commit, int64_t repo_id, const char *part);
/* True if a collection has deleted this part within the last day. */
bool part_was_collected(struct meta_reader *r, int64_t repo_id, const char *path);
/* True if the package has more than `limit` visible files. */
bool retention_files_exceed(struct meta_reader *r, int64_t repo_id, const char *package, unsigned limit);
/* True if a repository whose type has parts was created before that time. */
bool retention_parts_exist(struct meta_reader *r, int64_t before_ms);
/* True if the file exists, and nobody has changed or used it within the last hour. A commit that expects such
 * a part notes a use, which keeps retention from it for a day. */
bool file_is_idle(struct meta_reader *r, int64_t repo_id, const char *path, int64_t now_ms);
/* "older than 90d, not among the newest 5" */
const char *retention_reason(struct arena *a, const struct retention_rule *rule);
const char *retention_part_reason(struct arena *a, const struct retention_part *part); /* it has a rule */
bool retention_wanted(struct meta_reader *r); /* a repository has rules */
/* Daily runs leave changed rules alone for a day, or until somebody has run them. Returns the end of this
 * time, by the wall clock, or 0. */
int64_t retention_waits_until(struct meta_reader *r, int64_t repo_id);
/* When a daily run will next apply the stored rules, by the wall clock; 0: never, as things are. */
int64_t retention_next_run(struct meta_reader *r, struct arena *a, const char *repo, int64_t wall_ms);

#endif
