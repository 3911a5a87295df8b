/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves the packages, advisories and campaigns that a request to /affected names into packages with
 * version ranges.
 *
 * Each name that the caller sends is a *question*. GET has one, and its error fails the request. POST has
 * a list, whose errors are collected in f->problems. A *campaign* is a label that threat reports and
 * blocks share; its *members* are their packages, digests and addresses. */
#include <string.h>
#include <strings.h>

#include "api/affected/affected.h"
#include "api/internal.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/base/typed.h"
#include "pantera/format/component.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/policy/threat_label.h"

#define CAMPAIGN_PREFIX "campaign:"

/* The ranges of one package are joined, so that no download is listed twice. Returns its key in
 * f->packages. */
static const char *package_add(struct affected *f, const char *family, const char *name, const char *versions)
{
    const char *key = arena_printf(f->arena, "%s:%s", family, package_key(f->arena, family, name));
    const char *known = json_string_at(json_object_get(f->packages, key), "versions");

    if (known && (strcmp(known, "*") == 0 || strcmp(known, versions) == 0))
        return key;
    json_t *joined = known && strcmp(versions, "*") != 0 ? json_sprintf("%s || %s", known, versions)
                                                         : json_string(versions);
    json_object_set_new(f->packages, key,
                        json_pack("{s:s, s:s, s:o}", "format", family, "package", name, "versions", joined));
    return key;
}

/* Adds a package that a question or a campaign has named. */
static void subject_add(struct affected *f, const char *family, const char *name, const char *versions)
{
    json_t *resolved = affected_name_resolve(f, family, name, versions), *subject;
    const char *unused;

    json_object_foreach (resolved, unused, subject) {
        const char *key =
            package_add(f, family, json_get_text(subject, "package"), json_get_text(subject, "versions"));
        json_object_set_new(f->named, key, json_null());
    }
}

static enum err advisory_read(struct affected *f, const char *id, struct why *why)
{
    struct findings found = findings_of_advisory(f->reader, f->arena, id);
    bool is_in_scans = contents_search_advisory(f->contents, id);

    json_t *mentions = json_in(f->arena, json_object());
    advisory_related_ids(f->reader, id, mentions);
    advisory_left_out(f->reader, id, mentions);
    if (!found.count && !is_in_scans && !json_object_size(mentions))
        return fail(why, ERR_NOT_FOUND,
                    "advisory '%.60s' not found in the imported data or in any scan; to query a package, use "
                    "FORMAT:PACKAGE@VERSION",
                    id);
    json_array_append_new(f->advisories, json_string(id));
    for (unsigned i = 0; found.count && i < found.items->id_count; i++)
        if (strcasecmp(found.items->ids[i], id) != 0)
            (void)contents_search_advisory(f->contents, found.items->ids[i]);
    for (unsigned i = 0; i < found.count; i++) {
        const struct finding *finding = &found.items[i];
        f->findings.items = arena_grow(f->arena, f->findings.items, f->findings.count, sizeof *finding);
        f->findings.items[f->findings.count++] = *finding;
        package_add(f, finding->family, finding->package, finding->versions);
    }
    return OK;
}

static const char *member_digest(const struct affected *f, const json_t *member)
{
    return arena_printf(f->arena, DIGEST_PREFIX "%s", json_get_text(member, "key"));
}

/* A campaign's packages and digests come from blocks and reports, which not everybody may see. */
static enum err campaign_read(struct affected *f, const char *name, const char *versions, struct why *why)
{
    struct threat_filter filter = { 0 };
    size_t i, unchecked = 0;
    const json_t *member;

    if (versions)
        return fail_input(why, "versions",
                          "'versions' cannot be used with a campaign, which defines its own versions");
    enum err e = campaign_name_read(f->arena, typed_trim(f->arena, name), &filter.campaign, why);
    if (e != OK)
        return e;
    if (!f->sees_sources)
        return fail(why, ERR_NOT_FOUND, "viewing campaigns requires api_cooldown_permissions: read");
    const json_t *members = threat_count(f->reader, f->arena, CAMPAIGN_MEMBERS, &filter);
    if (!json_array_size(members))
        return fail(why, ERR_NOT_FOUND, "no report, indicator or block refers to the campaign '%s'",
                    filter.campaign);
    f->has_campaign = true;
    json_array_foreach (members, i, member) {
        const char *type = json_get_text(member, "type");
        if (strcmp(type, BLOCK_DIGEST) == 0)
            json_object_set_new(f->digests, member_digest(f, member), json_null());
        else if (strcmp(type, "package") == 0)
            subject_add(f, json_get_text(member, "kind"), json_get_text(member, "package"),
                        json_get_text(member, "versions"));
        else
            unchecked++;
    }
    f->has_skipped_members |= unchecked > 0;
    if (unchecked)
        json_array_append_new(
            f->unchecked,
            json_pack("{s:s, s:o}", "kind", "campaign", "message",
                      json_sprintf("the upstream and IP address indicators in campaign %s (%zu in total)",
                                   filter.campaign, unchecked)));
    return OK;
}

static enum err digest_read(struct affected *f, const char *hex, const char *versions, struct why *why)
{
    unsigned char sha256[32];
    char lower_case[2 * sizeof sha256 + 1];

    if (versions)
        return fail_input(why, "versions", "'versions' cannot be used with a digest");
    if (strlen(hex) != 2 * sizeof sha256 || !hex_decode(hex, 2 * sizeof sha256, sha256))
        return fail(why, ERR_BAD_REQUEST, "a digest must have 64 hexadecimal digits after " DIGEST_PREFIX);
    hex_encode(sha256, sizeof sha256, lower_case);
    json_object_set_new(f->digests, arena_printf(f->arena, DIGEST_PREFIX "%s", lower_case), json_null());
    return OK;
}

static enum err question_read(struct affected *f, const char *question, const char *versions, struct why *why)
{
    struct component_question asked;
    /* Some ids have a colon too, but after a digit, as in RHSA-2024:1234. */
    bool names_format = question[strcspn(question, "0123456789:")] == ':';

    if (strncasecmp(question, CAMPAIGN_PREFIX, strlen(CAMPAIGN_PREFIX)) == 0)
        return campaign_read(f, question + strlen(CAMPAIGN_PREFIX), versions, why);
    if (strncasecmp(question, DIGEST_PREFIX, strlen(DIGEST_PREFIX)) == 0)
        return digest_read(f, typed_trim(f->arena, question + strlen(DIGEST_PREFIX)), versions, why);
    if (!names_format && versions)
        return fail_input(why, "versions", "'versions' requires a package; use FORMAT:PACKAGE");
    if (!names_format)
        return advisory_read(f, typed_trim(f->arena, question), why);
    enum err e = component_question_read(f->arena, question, versions, &asked, why);
    if (e != OK)
        return e;
    for (const struct component_subject *s = asked.subjects; s < asked.subjects + asked.count; s++)
        subject_add(f, s->family, s->package, s->versions);
    /* `why` has the reason. For a single question, affected_find reports it only if nothing is found. */
    if (asked.is_doubtful)
        f->name_err = ERR_BAD_REQUEST;
    return OK;
}

enum err affected_questions_read(struct affected *f, struct why *why)
{
    const json_t *question;
    size_t i;

    json_array_foreach (f->questions, i, question) {
        enum err e =
            question_read(f, json_get_text(question, "q"), json_string_at(question, "versions"), why);
        if (!f->problems)
            return e;
        if (e != OK || f->name_err != OK)
            json_array_append_new(f->problems, json_pack("{s:I, s:o}", "index", (json_int_t)i, "message",
                                                         json_text_foreign(why->text, strlen(why->text))));
        f->name_err = OK;
    }
    return OK;
}
