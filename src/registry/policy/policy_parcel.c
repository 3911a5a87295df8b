/* SPDX-License-Identifier: Apache-2.0 */
/* Copies a policy view into the sandbox. */
#include "src/registry/policy/policy_view.h"

static void blocks_parcel(struct parcel *p, struct policy_block **blocks, unsigned *count)
{
    parcel_list(p, blocks, count, sizeof **blocks);
    for (unsigned i = 0; i < *count; i++) {
        struct policy_block *block = &(*blocks)[i];
        parcel_text(p, &block->key);
        parcel_text(p, &block->versions);
        parcel_text(p, &block->reason);
        parcel_text_or_null(p, &block->spared);
        PARCEL_NUMBER(p, block->created_ms);
        PARCEL_NUMBER(p, block->until_ms);
    }
}

static void decisions_parcel(struct parcel *p, struct policy_view *v)
{
    parcel_list(p, &v->rows, &v->count, sizeof *v->rows);
    for (unsigned i = 0; i < v->count; i++) {
        struct policy_row *row = &v->rows[i];
        parcel_text(p, &row->version);
        parcel_text_or_null(p, &row->reason);
        parcel_bool(p, &row->allowed);
        parcel_bool(p, &row->by_age);
        PARCEL_NUMBER(p, row->released_ms);
        PARCEL_NUMBER(p, row->until_ms);
        PARCEL_NUMBER(p, row->seen_ms);
    }
    blocks_parcel(p, &v->blocks, &v->block_count);
    blocks_parcel(p, &v->digests, &v->digest_count);
    parcel_list(p, &v->dates, &v->date_count, sizeof *v->dates);
    for (unsigned i = 0; i < v->date_count; i++) {
        parcel_text(p, &v->dates[i].version);
        parcel_text(p, &v->dates[i].path);
        PARCEL_NUMBER(p, v->dates[i].released_ms);
        parcel_digests(p, &v->dates[i].digests);
    }
    parcel_list(p, &v->exemptions, &v->exemption_count, sizeof *v->exemptions);
    for (unsigned i = 0; i < v->exemption_count; i++) {
        struct policy_exemption *exemption = &v->exemptions[i];
        parcel_text_or_null(p, &exemption->what.key);
        parcel_text_or_null(p, &exemption->what.versions);
        parcel_text_or_null(p, &exemption->what.range);
        PARCEL_NUMBER(p, exemption->until_ms);
    }
}

static void unseen_dispose(void *unseen)
{
    policy_unseen_free(unseen);
}

void policy_view_parcel(struct parcel *p, const struct policy_view **view)
{
    if (!parcel_struct(p, view, sizeof **view))
        return;
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): drops const, because an arriving parcel fills the view */
    struct policy_view *v = (struct policy_view *)(uintptr_t)*view;
    PARCEL_NUMBER(p, v->repo_id);
    parcel_text(p, &v->package);
    parcel_text(p, &v->type);
    parcel_bool(p, &v->rule.enabled);
    PARCEL_NUMBER(p, v->rule.age_ms);
    PARCEL_NUMBER(p, v->rule.unknown);
    PARCEL_NUMBER(p, v->rule.frozen_ms);
    decisions_parcel(p, v);
    if (parcel_arrives(p)) {
        v->unseen = policy_unseen_new();
        arena_on_release(parcel_arena(p), unseen_dispose, v->unseen);
    }
}
