/* SPDX-License-Identifier: Apache-2.0 */
/* Turns the suspects and their deeds (spread.h) into the lists `credentials`, `published` and `changes`, and
 * says what these lists can lack. */
#include <stdlib.h>
#include <string.h>

#include "api/affected/spread.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/build_cache.h"

static json_t *text_json(const char *text)
{
    return text ? json_text_foreign(text, strlen(text)) : json_null();
}

static const char *certainty_name(bool is_certain)
{
    return is_certain ? "certainly" : "possibly";
}

static json_t *suspect_name_json(const struct suspect *suspect)
{
    return json_pack("{s:s, s:s, s:s*, s:s*, s:O*}", "kind", suspect_kind_name(suspect->id.kind), "name",
                     suspect->id.name, "token_id", suspect->id.token_id, "token_label", suspect->label, "job",
                     suspect->job);
}

/* --- credentials --- */

static void credential_list(const struct spread *s, const struct suspect *suspect)
{
    static const char *const reasons[] = { [EXPOSED_DOWNLOADED] = "downloaded",
                                           [EXPOSED_CREATED] = "created",
                                           [EXPOSED_CHANGED] = "changed",
                                           [EXPOSED_SAME_RUN] = "same_run",
                                           [EXPOSED_SAME_ADDRESS] = "same_address" };
    struct affected *f = s->affected;
    const char *state = credential_state(f->reader, s->arena, suspect->id);

    if (suspect->reset_ms && strcmp(state, STATE_ACTIVE) == 0)
        state = "reset";
    /* A fleet has thousands of jobs that only installed the version, and `downloads` lists those. */
    if (suspect->job && !suspect->has_deeds && strcmp(state, "expired") == 0)
        return;
    if (!affected_item_count(f, LIST_CREDENTIALS))
        return;
    json_t *item = suspect_name_json(suspect);
    json_t *source = suspect->source ? suspect_name_json(suspect->source) : NULL;
    json_object_update_new(
        item, json_pack("{s:s, s:o*, s:o, s:s, s:b, s:s, s:b}", "reason", reasons[suspect->reason], "source",
                        source, "since", api_time(suspect->first_ms), "certainty",
                        certainty_name(suspect_is_certain(suspect)), "shared", suspect->is_shared, "state",
                        state, "own", credential_is_own(suspect->id, s->caller, s->caller_token_id)));
    json_array_append_new(f->items[LIST_CREDENTIALS], item);
}

/* --- releases and other changes --- */

static json_t *deed_json(const struct deed *deed)
{
    return json_pack("{s:o, s:o, s:s}", "time", api_time(deed->time_ms), "by", suspect_name_json(deed->by),
                     "certainty", certainty_name(deed_is_certain(deed->by, deed->time_ms)));
}

/* A release is blocked, or in a campaign, only if all of its digests are. */
static void release_digest_add(const struct spread *s, json_t *item, const char *digest)
{
    json_t *digests = json_object_get(item, "digests"), *campaigns = json_object_get(item, "campaigns");

    if (json_has_text(digests, digest))
        return;
    struct digest_block block = digest_block_get(s->affected->reader, s->arena, digest);
    if (json_array_size(digests) == 0)
        json_array_extend(campaigns, (json_t *)block.campaigns);
    for (size_t i = json_array_size(campaigns); i-- > 0;)
        if (!json_has_text(block.campaigns, json_string_value(json_array_get(campaigns, i))))
            json_array_remove(campaigns, i);
    if (!block.is_complete)
        json_object_set_new(item, "blocked", json_false());
    json_array_append_new(digests, json_string(digest));
}

/* `releases` has an item for each release on the page, and null for the others. If several suspects have
 * added files to one release, the item names the first of them that is certain. */
static void release_list(const struct spread *s, const struct deed *deed, json_t *releases)
{
    json_t *item = json_object_get(releases, deed->release_key);

    if (json_is_null(item))
        return;
    if (item) {
        release_digest_add(s, item, deed->digest);
        if (deed_is_certain(deed->by, deed->time_ms) &&
            strcmp(json_get_text(item, "certainty"), certainty_name(false)) == 0)
            json_object_update_new(item, deed_json(deed));
        return;
    }
    if (!affected_item_count(s->affected, LIST_PUBLISHED)) {
        json_object_set_new_nocheck(releases, deed->release_key, json_null());
        return;
    }
    item = json_pack("{s:s?, s:o, s:o, s:[], s:[], s:[], s:b}", "repository", deed->repository, "package",
                     text_json(deed->package), "version", text_json(deed->version), "tags", "digests",
                     "campaigns", "blocked", true);
    release_digest_add(s, item, deed->digest);
    json_object_update_new(item, deed_json(deed));
    json_object_set_nocheck(releases, deed->release_key, item);
    json_array_append_new(s->affected->items[LIST_PUBLISHED], item);
}

/* A tag on a suspect's own release is a part of that release. A tag on any other version is a change. */
static void change_list(const struct spread *s, const struct deed *deed, const json_t *releases)
{
    const json_t *release = deed->kind == DEED_TAG ? json_object_get(releases, deed->release_key) : NULL;

    if (release) {
        json_t *tags = json_object_get(release, "tags");
        if (tags && !json_has_text(tags, deed->tag))
            json_array_append_new(tags, text_json(deed->tag));
    } else if (affected_item_count(s->affected, LIST_CHANGES)) {
        json_t *item = json_pack("{s:I, s:s, s:o}", "seq", (json_int_t)deed->seq, "action", deed->action,
                                 "resource", text_json(deed->resource));
        json_object_update_new(item, deed_json(deed));
        json_array_append_new(s->affected->items[LIST_CHANGES], item);
    }
}

static int deed_compare(const void *left, const void *right)
{
    const struct deed *a = left, *b = right;

    if (a->seq != b->seq)
        return a->seq < b->seq ? -1 : 1;
    return strcmp(a->resource, b->resource);
}

static bool has_new_content(const struct spread *s, const struct deed *deed)
{
    return deed->kind == DEED_RELEASE && deed->digest && json_object_get(s->new_digests, deed->digest);
}

/* A release without new content, such as a promoted one, is one change, however many files it has. */
static bool is_change(const struct deed *deed, const json_t *releases, json_t *old_releases)
{
    if (deed->kind != DEED_RELEASE)
        return true;
    if (json_object_get(releases, deed->release_key) || json_object_get(old_releases, deed->release_key))
        return false;
    json_object_set_new_nocheck(old_releases, deed->release_key, json_null());
    return true;
}

static void deeds_list(const struct spread *s)
{
    json_t *releases = json_in(s->arena, json_object()), *old_releases = json_in(s->arena, json_object());

    if (s->deed_count > 0)
        qsort(s->deeds, s->deed_count, sizeof *s->deeds, deed_compare);
    for (unsigned i = 0; i < s->deed_count; i++)
        if (has_new_content(s, &s->deeds[i]))
            release_list(s, &s->deeds[i], releases);
    for (unsigned i = 0; i < s->deed_count; i++)
        if (is_change(&s->deeds[i], releases, old_releases))
            change_list(s, &s->deeds[i], releases);
}

/* --- what was not checked --- */

/* Takes `message`. */
static void gap_add(struct affected *f, const char *kind, json_t *message)
{
    json_array_append_new(f->unchecked, json_pack("{s:s, s:o}", "kind", kind, "message", message));
}

static const char *time_text(const struct spread *s, int64_t ms)
{
    return json_string_value(json_in(s->arena, api_time(ms)));
}

static bool has_build_cache(const struct affected *f)
{
    for (unsigned i = 0; i < f->job->repo_count; i++)
        if (repository_is_build_cache(f->reader, f->job->repos[i].id))
            return true;
    return false;
}

static void audit_gaps(const struct spread *s)
{
    struct affected *f = s->affected;
    int64_t expired_ms = audit_expired_ms(f->reader), restored_ms = audit_restored_ms(f->reader);

    if (expired_ms >= s->first_ms)
        gap_add(f, "audit",
                json_sprintf("what the downloaders did until %s, because those audit entries have expired",
                             time_text(s, expired_ms)));
    if (restored_ms >= s->first_ms)
        gap_add(f, "audit",
                json_sprintf("what the downloaders did between the backup and its restore at %s",
                             time_text(s, restored_ms)));
    if (audit_lacks_changes(f->reader, s->first_ms))
        gap_add(f, "audit", json_string("what the downloaders published before the upgrade to 0.7.0"));
    if (has_build_cache(f))
        gap_add(f, "caches", json_string("uploads to build caches, which the audit log does not record"));
}

struct victims {
    const struct spread *spread;
    json_t *keys;
};

static void on_release_download(const struct download_record *d, void *label, void *arg)
{
    const struct victims *v = arg;
    const struct credential_name id = { d->token ? SUSPECT_TOKEN : SUSPECT_ACCOUNT, d->user ? d->user : "",
                                        d->token };
    const char *key = d->token ? d->token : id.name;

    if (download_match(d, label).is_possible && !spread_has_suspect(v->spread, id))
        json_object_set_new_nocheck(v->keys, *key || !d->address ? key : d->address, json_null());
}

static void victim_gaps(const struct spread *s)
{
    struct victims victims = { s, json_in(s->arena, json_object()) };

    download_search_run(digest_downloads_find(s->affected, s->new_digests), on_release_download, &victims);
    if (json_object_size(victims.keys) > 0)
        gap_add(
            s->affected, "victims",
            json_sprintf(
                "what those who downloaded the exposed credentials' releases did afterwards "
                "(downloaders: %zu); run `pantera contain` with --campaign, and then ask for that campaign",
                json_object_size(victims.keys)));
}

static void spread_gaps(const struct spread *s)
{
    struct affected *f = s->affected;

    if (s->anonymous > 0)
        gap_add(f, "credentials",
                json_sprintf("the credentials on machines that downloaded anonymously (downloads: %lld)",
                             (long long)s->anonymous));
    if (s->erased > 0)
        gap_add(f, "credentials",
                json_sprintf("what deleted users did after their downloads (downloads: %lld)",
                             (long long)s->erased));
    if (s->is_cut || s->unfollowed > 0)
        gap_add(f, "spread",
                json_string("some of what the downloaders did afterwards, because there is too much for one "
                            "query; ask for fewer packages or versions"));
    if (s->unknown_releases > 0)
        gap_add(f, "uploads",
                json_sprintf(
                    "copies of files that exposed credentials uploaded, and that were replaced or deleted "
                    "before their digests could be read (releases: %lld)",
                    (long long)s->unknown_releases));
    if (json_object_size(s->new_digests) > 0)
        victim_gaps(s);
    if (s->suspect_count > 0)
        audit_gaps(s);
}

void affected_spread_list(struct affected *f)
{
    struct spread *s = f->spread;

    if (!s) {
        if (f->totals[LIST_DOWNLOADS] > 0)
            gap_add(f, "audit",
                    json_string("what the downloaders did afterwards (only administrators can see that)"));
        return;
    }
    spread_follow(s);
    for (unsigned i = 0; i < s->suspect_count; i++)
        credential_list(s, s->suspects[i]);
    deeds_list(s);
    spread_gaps(s);
}
