/* SPDX-License-Identifier: Apache-2.0 */
/* Decides whether a hosted repository takes a file (pantera/registry/write_policy.h). */
#include <fnmatch.h>
#include <string.h>

#include "pantera/base/text.h"
#include "pantera/meta/policy/notation.h"
#include "storage/meta/artifacts/objects.h"

static bool is_excepted(struct txn *t, const char *type, const struct written_file *f)
{
    struct sql *q = sql_txn(t, "SELECT j.value FROM repository r, "
                               "json_each(r.config, '$.repo.write_policy_except') j WHERE r.id = ?");
    bool found = false;

    sql_bind(q, "i", f->repo_id);
    while (!found && sql_row(q)) {
        struct pattern p = pattern_read(txn_arena(t), type, PATTERN_OF_WRITE_POLICY, sql_str(q, 0, NULL));
        const char *name = p.subject == SUBJECT_PATH ? f->path : path_file_name(f->path);
        found = (p.subject != SUBJECT_VERSION && fnmatch(p.key, name, 0) == 0) ||
                (*f->version && fnmatch(p.key, f->version, 0) == 0);
    }
    sql_end(q);
    return found;
}

bool write_policy_may_change(struct txn *t, const char *type, const struct written_file *f)
{
    struct file_identity file = file_identify(txn_arena(t), type, f->path);

    return file.is_replaceable || is_excepted(t, file.package ? type : "", f);
}

enum err write_policy_refuses(struct txn *t, const struct written_file *f, struct why *why)
{
    struct sql *q = sql_txn(t, "SELECT config ->> '$.repo.write_policy', name, type FROM repository "
                               "WHERE id = ?");
    enum err e = OK;

    sql_bind(q, "i", f->repo_id);
    if (sql_row(q) && !sql_null(q, 0)) {
        const char *policy = sql_str(q, 0, NULL), *name = sql_str(q, 1, NULL);
        if (strcmp(policy, "never") == 0)
            e = fail(why, ERR_FORBIDDEN, "repository '%.100s' takes no files: its write_policy is never",
                     name);
        else if (strcmp(policy, "once") == 0 && f->replaces &&
                 !write_policy_may_change(t, sql_str(q, 2, NULL), f))
            e = fail_because(why, ERR_CONFLICT, CAUSE_WRITE_ONCE,
                             "'%.120s' exists with other content, and the write_policy of '%.60s' is once",
                             f->path, name);
    }
    sql_end(q);
    return e;
}
