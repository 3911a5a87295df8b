/* SPDX-License-Identifier: Apache-2.0 */
/* Goes through the kept files again after something has changed how long they may stay: a repository's
 * `keep_deleted`, or the erasure of the user who uploaded them.
 *
 * Each file has its own deadline, so an upgrade changes none. The operation that makes the change only orders
 * a review. The sweep finishes all reviews before it looks at any deadline. */
#include <string.h>

#include "pantera/base/json.h"
#include "storage/meta/artifacts/deletion.h"
#include "storage/meta/artifacts/objects.h"

struct review {
    int64_t id, repo_id, after_id, last_id;
    const char *owner;
};

static void review_order(struct txn *t, int64_t repo_id, const char *owner)
{
    int64_t last_id = sql_number(t, "SELECT max(id) FROM deleted_artifact");
    if (last_id)
        check(sql_run(t, "INSERT INTO deleted_review VALUES (?, nullif(?, 0), ?, 0, ?)",
                      counter_next(t, "deleted_review"), repo_id, owner, last_id) == OK);
}

static int64_t period_in(const json_t *config)
{
    return keeping_period_ms(json_string_at(json_object_get(config, "repo"), "keep_deleted"));
}

void deleted_review_repository(struct txn *t, int64_t repo_id, const json_t *old, const json_t *config)
{
    if (old && period_in(old) != period_in(config))
        review_order(t, repo_id, NULL);
}

void deleted_review_owner(struct txn *t, const char *owner)
{
    review_order(t, 0, owner);
}

/* An index belongs to its last publisher, but other people's versions need it too. A period of 0 ends
 * at once, although the settled time is some minutes behind. */
static void file_review(struct txn *t, const struct review *review)
{
    if (review->owner) {
        if (!deleted_is_index(t, review->after_id))
            deleted_drop(t, review->after_id, DELETION_FILE_PURGED);
        return;
    }
    const struct keeping *keeping = keeping_of(t, review->repo_id);
    if (keeping->type)
        check(sql_run(t,
                      "UPDATE deleted_artifact SET until_ms = iif(?2 > 0, deleted_ms + ?2, 0) "
                      "WHERE id = ?1 AND " KEPT_FOR_USERS,
                      review->after_id, keeping->period_ms) == OK);
}

/* False: the review is finished. */
static bool review_step(struct txn *t, struct review *review)
{
    enum { LOOKED_AT_MAX = 5000 }; /* Files that are not affected cost the budget no rows. */

    for (unsigned looked_at = 0; looked_at < LOOKED_AT_MAX; looked_at++) {
        struct sql *q = sql_query(t,
                                  "SELECT id, repo_id = ?3 OR owner = ?4 FROM deleted_artifact "
                                  "WHERE id > ?1 AND id <= ?2 ORDER BY id LIMIT 1",
                                  review->after_id, review->last_id, review->repo_id, review->owner);
        bool found = sql_row(q), is_affected = found && sql_int(q, 1) != 0;
        if (found)
            review->after_id = sql_int(q, 0);
        sql_end(q);
        if (!found)
            return false;
        if (is_affected)
            file_review(t, review);
        if (txn_spent(t))
            break;
    }
    return true;
}

bool deleted_reviews_run(struct txn *t)
{
    enum { ID, REPO_ID, OWNER, AFTER_ID, LAST_ID };
    struct sql *q =
        sql_query(t, "SELECT id, repo_id, owner, after_id, last_id FROM deleted_review ORDER BY id");
    struct review review = { 0 };

    if (sql_row(q))
        review = (struct review){ .id = sql_int(q, ID),
                                  .repo_id = sql_int(q, REPO_ID),
                                  .owner = sql_str(q, OWNER, txn_arena(t)),
                                  .after_id = sql_int(q, AFTER_ID),
                                  .last_id = sql_int(q, LAST_ID) };
    sql_end(q);
    if (!review.id)
        return false;
    if (review_step(t, &review))
        check(sql_run(t, "UPDATE deleted_review SET after_id = ? WHERE id = ?", review.after_id, review.id) ==
              OK);
    else
        check(sql_run(t, "DELETE FROM deleted_review WHERE id = ?", review.id) == OK);
    return true;
}
