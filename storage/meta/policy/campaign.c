/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the members of campaigns (campaign.h). A block can belong to several campaigns, but its own row has
 * only the latest label. campaign_labels_keep copies that label to kept_campaign_label before another one
 * replaces it. */
#include "storage/meta/policy/campaign.h"

#include "pantera/base/json.h"
#include "pantera/meta/policy/threat_label.h"
#include "storage/meta/sql.h"

#define OF_SUBJECT " WHERE kind = ? AND key = ? AND versions = ?"

void campaign_labels_keep(struct txn *t, const struct block_subject *subject)
{
    check(sql_run(t,
                  "INSERT INTO kept_campaign_label SELECT * FROM campaign_member" OF_SUBJECT
                  " ON CONFLICT DO UPDATE SET created_ms = max(created_ms, excluded.created_ms)",
                  subject->kind, subject->key, subject->versions) == OK);
}

void campaign_labels_forget(struct txn *t, const struct block_subject *subject, const char *source)
{
    check(sql_run(t, "DELETE FROM kept_campaign_label" OF_SUBJECT " AND source = ?", subject->kind,
                  subject->key, subject->versions, source) == OK);
}

/* --- the campaigns of a block --- */

/* Feeds and indicators can block the same subject, but the labels belong to the users' block. */
#define ALL_LABELS                                                                                           \
    "SELECT campaign FROM block WHERE id = ?1 AND campaign NOT NULL "                                        \
    "UNION SELECT k.campaign FROM block CROSS JOIN kept_campaign_label k "                                   \
    "USING (kind, key, versions) WHERE id = ?1 AND source = 'block' "                                        \
    "AND NOT instr(ifnull(created_by, ''), ':') ORDER BY 1"

static json_t *names_read(struct sql *q, struct arena *a, int64_t block_id)
{
    json_t *names = json_in(a, json_array());

    sql_with(q, block_id);
    while (sql_row(q))
        json_array_append_new(names, json_string(sql_str(q, 0, NULL)));
    sql_end(q);
    return names;
}

json_t *block_campaigns(struct txn *t, struct arena *a, int64_t block_id)
{
    return names_read(sql_txn(t, ALL_LABELS), a, block_id);
}

json_t *block_campaigns_read(struct meta_reader *r, struct arena *a, int64_t block_id)
{
    return names_read(sql_read(r, ALL_LABELS), a, block_id);
}

static void block_label_set(struct txn *t, int64_t block_id, const char *name)
{
    check(sql_run(t, "UPDATE block SET campaign = ? WHERE id = ?", name, block_id) == OK);
}

enum err block_campaigns_add(struct txn *t, int64_t block_id, const struct block_subject *subject,
                             const json_t *names, struct why *why)
{
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        enum err e = campaign_name_read(txn_arena(t), name ? name : "", &name, why);
        if (e != OK)
            return e;
        campaign_labels_keep(t, subject);
        block_label_set(t, block_id, name);
    }
    return OK;
}

void block_campaigns_clear(struct txn *t, int64_t block_id, const struct block_subject *subject)
{
    campaign_labels_forget(t, subject, "block");
    block_label_set(t, block_id, NULL);
}
