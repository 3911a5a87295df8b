/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the credentials that have downloaded a malicious version (spread.h has the terms).
 *
 *   1. spread_download_add makes a suspect of each downloader.
 *   2. runs_follow adds the other tokens of their CI runs, because a job can ask for more than one.
 *   3. addresses_follow adds their owners' other credentials that were used from the same address, because a
 *      machine often installs with one token and publishes with another.
 *   4. suspect_follow reads each suspect's deeds. A deed that makes a credential exposes another suspect,
 *      which is then followed too.
 *   5. If a suspect has uploaded the version's own content again, the downloaders of its copies are suspects
 *      too, and steps 2 to 4 are repeated.
 *
 * Whoever has downloaded any other release of a suspect is not a suspect. Most of those are harmless, and one
 * popular library would otherwise lead to every credential in the company. */
#include "api/affected/spread.h"

#include <string.h>
#include <sys/param.h>

#include "pantera/auth.h"
#include "pantera/base/json.h"
#include "pantera/meta/artifacts/content_history.h"
#include "pantera/meta/artifacts/manifest.h"
#include "pantera/meta/artifacts/same_content.h"
#include "pantera/meta/policy/file_name.h"
#include "pantera/meta/repositories/format.h"
#include "pantera/meta/repositories/image_type.h"
#include "pantera/meta/repositories/repository.h"

enum { SUSPECTS_MAX = 20000, AUDIT_ROWS_MAX = 200000, DEEDS_MAX = 50000 };
enum { JOB_TOKEN_LIFETIME_MAX_MS = 12 * 3600 * 1000 };

#define DIGEST_OF_NOTHING DIGEST_PREFIX "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

struct spread *spread_new(struct affected *f, const struct principal *caller)
{
    if (!may(caller, PERM_ADMIN) || !f->sees_downloads || !f->sees_all_repos)
        return NULL;
    const struct spread s = { .affected = f,
                              .arena = f->arena,
                              .caller = arena_strdup(f->arena, caller->name),
                              .caller_token_id = arena_strdup_or_null(f->arena, caller->token_id),
                              .suspect_index = json_in(f->arena, json_object()),
                              .runs = json_in(f->arena, json_object()),
                              .addresses = json_in(f->arena, json_object()),
                              .new_digests = json_in(f->arena, json_object()),
                              .copied_digests = json_in(f->arena, json_object()),
                              .common_contents = json_in(f->arena, json_object()),
                              .deed_keys = json_in(f->arena, json_object()),
                              .budget = AUDIT_ROWS_MAX,
                              .first_ms = INT64_MAX };
    return arena_memdup(f->arena, &s, sizeof s);
}

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

static json_t *state_read(struct arena *a, const char *text)
{
    return text ? json_in(a, json_read(text, strlen(text), 0, NULL)) : NULL;
}

/* --- suspects --- */

static struct suspect *suspect_at(const struct spread *s, const json_t *position)
{
    return position ? s->suspects[json_integer_value(position)] : NULL;
}

static const char *suspect_key(struct arena *a, struct credential_name id)
{
    return arena_printf(a, "%d %s", id.kind, id.token_id ? id.token_id : id.name);
}

bool spread_has_suspect(const struct spread *s, struct credential_name id)
{
    return json_object_get(s->suspect_index, suspect_key(s->arena, id)) != NULL;
}

/* Adds `exposure` as a new suspect, or widens the period of the known one. It copies the names. */
static struct suspect *suspect_expose(struct spread *s, struct arena *scratch, struct suspect exposure)
{
    const char *key = suspect_key(scratch, exposure.id);
    struct suspect *known = suspect_at(s, json_object_get(s->suspect_index, key));

    if (known) {
        if (exposure.first_ms < known->first_ms || exposure.last_ms > known->last_ms)
            known->is_followed = false;
        known->first_ms = MIN(known->first_ms, exposure.first_ms);
        known->last_ms = MAX(known->last_ms, exposure.last_ms);
        if (!exposure.source) {
            known->certain_ms = MIN(known->certain_ms, exposure.certain_ms);
            known->is_doubtful &= exposure.is_doubtful;
        }
        return known;
    }
    exposure.id.name = arena_strdup(s->arena, exposure.id.name);
    exposure.id.token_id = arena_strdup_or_null(s->arena, exposure.id.token_id);
    exposure.label = arena_strdup_or_null(s->arena, exposure.label);
    exposure.job = json_in(s->arena, json_incref(exposure.job));
    json_object_set_new_nocheck(s->suspect_index, key, json_integer(s->suspect_count));
    s->suspects = arena_grow(s->arena, s->suspects, s->suspect_count, sizeof(struct suspect *));
    s->suspects[s->suspect_count] = arena_memdup(s->arena, &exposure, sizeof exposure);
    return s->suspects[s->suspect_count++];
}

static struct suspect exposure_by(const struct suspect *source, enum exposure_reason reason, int64_t time_ms)
{
    return (struct suspect){ .reason = reason,
                             .source = source,
                             .made_ms = time_ms,
                             .first_ms = time_ms,
                             .last_ms = time_ms,
                             .certain_ms = time_ms };
}

static void address_note(struct spread *s, struct suspect *suspect, const char *address)
{
    if (!address || !*address)
        return;
    if (!suspect->address)
        suspect->address = arena_strdup(s->arena, address);
    suspect->is_shared |= strcmp(suspect->address, address) != 0;
}

/* Returns NULL if the platform does not name its runs. */
static const char *run_key(struct arena *a, const json_t *job)
{
    if (!json_string_at(job, "run"))
        return NULL;
    return arena_printf(a, "%s %s %s", json_get_text(job, "issuer"),
                        json_get_text(job, json_object_get(job, "repository") ? "repository" : "subject"),
                        json_get_text(job, "run"));
}

/* At the limit, there is still room for credentials that work, because those must be revoked. */
static bool has_room_for(const struct spread *s, struct arena *scratch, struct credential_name id)
{
    return s->suspect_count < SUSPECTS_MAX || json_object_get(s->suspect_index, suspect_key(scratch, id)) ||
           strcmp(credential_state(s->affected->reader, scratch, id), STATE_ACTIVE) == 0;
}

static void address_index(struct spread *s, const struct download_record *d, json_t *position)
{
    if (!json_object_get(s->addresses, d->user))
        json_object_set_new_nocheck(s->addresses, d->user, json_object());
    json_t *of_user = json_object_get(s->addresses, d->user);
    if (!json_object_get(of_user, d->address))
        json_object_set_new_nocheck(of_user, d->address, json_array());
    json_array_append(json_object_get(of_user, d->address), position);
}

static void downloader_expose(struct spread *s, struct arena *scratch, const struct download_record *d,
                              const struct download_label *label)
{
    const struct download_match match = download_match(d, label);
    int64_t first_latest_ms = MIN(d->last_ms, d->first_ms + DOWNLOAD_ROUNDING_MS);
    const struct suspect exposure = { .id = { d->token ? SUSPECT_TOKEN : SUSPECT_ACCOUNT, d->user, d->token },
                                      .label = d->token_label,
                                      .job = state_read(scratch, d->job),
                                      .reason = EXPOSED_DOWNLOADED,
                                      .first_ms = match.from_ms,
                                      .last_ms = d->last_ms,
                                      .certain_ms = match.is_certain ? first_latest_ms : d->last_ms,
                                      .is_doubtful = !match.is_certain };

    if (!has_room_for(s, scratch, exposure.id)) {
        s->unfollowed++;
        return;
    }
    struct suspect *suspect = suspect_expose(s, scratch, exposure);
    address_note(s, suspect, d->address);
    suspect->is_shared |= !d->address && !d->job; /* Without addresses, nobody can tell. */
    s->first_ms = MIN(s->first_ms, exposure.first_ms);

    json_t *position = json_object_get(s->suspect_index, suspect_key(scratch, suspect->id));
    const char *run = run_key(scratch, suspect->job);
    if (run && !json_object_get(s->runs, run))
        json_object_set(s->runs, run, position);
    if (d->address)
        address_index(s, d, position);
}

void spread_download_add(struct spread *s, const struct download_record *d,
                         const struct download_label *label)
{
    struct arena scratch;

    if (!d->user) {
        s->erased++;
    } else if (!*d->user) {
        s->anonymous++;
    } else {
        arena_init(&scratch);
        downloader_expose(s, &scratch, d, label);
        arena_release(&scratch);
    }
}

/* A source is always older than what it has exposed, so the chain ends. */
bool suspect_is_certain(const struct suspect *suspect)
{
    for (; suspect->source; suspect = suspect->source) {
        const struct suspect *source = suspect->source;
        if (suspect->reason != EXPOSED_CREATED || source->is_shared || suspect->made_ms < source->certain_ms)
            return false;
    }
    return !suspect->is_doubtful;
}

bool deed_is_certain(const struct suspect *by, int64_t time_ms)
{
    return suspect_is_certain(by) && !by->is_shared && time_ms >= by->certain_ms;
}

/* --- credentials that a deed has made --- */

struct visit {
    struct spread *spread;
    struct suspect *suspect; /* NULL while runs_follow reads the tokens of all jobs */
    struct arena *scratch;   /* for one step */
    const struct trail_step *step;
};

/* The resource is OWNER/ID, and a component's name has a slash of its own. */
static void token_expose(const struct visit *v)
{
    const char *resource = v->step->change.resource, *slash = strrchr(resource, '/');
    struct suspect made = exposure_by(v->suspect, EXPOSED_CREATED, v->step->time_ms);

    if (!slash)
        return;
    made.id = (struct credential_name){ SUSPECT_TOKEN,
                                        arena_strndup(v->scratch, resource, (size_t)(slash - resource)),
                                        slash + 1 };
    made.label = json_string_at(state_read(v->scratch, v->step->after), "label");
    suspect_expose(v->spread, v->scratch, made);
}

/* An account is exposed if an exposed credential created it or set its password. */
static void account_expose(const struct visit *v)
{
    const json_t *before = state_read(v->scratch, v->step->before);
    const json_t *after = state_read(v->scratch, v->step->after);
    bool has_new_password =
        !json_equal(json_object_get(before, "password_version"), json_object_get(after, "password_version"));
    bool is_enabled_again = !json_flag_at(before, "enabled") && json_flag_at(after, "enabled");

    if (!after || (!has_new_password && !is_enabled_again))
        return;
    struct suspect made =
        exposure_by(v->suspect, has_new_password ? EXPOSED_CREATED : EXPOSED_CHANGED, v->step->time_ms);
    made.id = (struct credential_name){ SUSPECT_ACCOUNT, v->step->change.resource, NULL };
    if (v->suspect->id.kind != SUSPECT_ACCOUNT || strcmp(v->suspect->id.name, made.id.name) != 0)
        suspect_expose(v->spread, v->scratch, made);
}

static void trust_rule_expose(const struct visit *v)
{
    struct suspect made =
        exposure_by(v->suspect, v->step->before ? EXPOSED_CHANGED : EXPOSED_CREATED, v->step->time_ms);

    made.id = (struct credential_name){ SUSPECT_TRUST_RULE, v->step->change.resource, NULL };
    suspect_expose(v->spread, v->scratch, made);
}

/* A job's token is suspect if a suspect rule has issued it, or if its run has downloaded the version. */
static void job_token_expose(const struct visit *v)
{
    const json_t *token = state_read(v->scratch, v->step->after);
    json_t *job = json_object_get(token, "origin");
    const struct credential_name id = { SUSPECT_TOKEN, v->step->change.resource, json_get_text(token, "id") };
    const char *run = run_key(v->scratch, job);
    struct spread *s = v->spread;
    struct suspect made;

    if (json_object_get(s->suspect_index, suspect_key(v->scratch, id)) && !v->suspect)
        return;
    if (v->suspect && strcmp(json_get_text(job, "rule"), v->suspect->id.name) == 0) {
        made = exposure_by(v->suspect, EXPOSED_CREATED, v->step->time_ms);
    } else if (!v->suspect && run && json_object_get(s->runs, run)) {
        const struct suspect *downloader = suspect_at(s, json_object_get(s->runs, run));
        made = exposure_by(downloader, EXPOSED_SAME_RUN, downloader->first_ms);
    } else {
        return;
    }
    made.id = id;
    made.job = job;
    made.label = json_string_at(job, "rule");
    suspect_expose(s, v->scratch, made);
}

/* --- deeds --- */

/* These entries record a sign-in, or repeat what another entry says. */
static bool is_routine(const struct trail_step *step)
{
    static const char *const prefixes[] = { "login",         "sso.sign_in",     "token.connect",
                                            "token.refresh", "token.reuse",     "trust.exchange",
                                            "trust.end",     "version.publish", "trust.publish" };

    for (size_t i = 0; i < sizeof prefixes / sizeof *prefixes; i++)
        if (begins_with(step->action, prefixes[i]))
            return true;
    return strcmp(step->change.effect, "artifact.commit") == 0; /* only an index has changed */
}

/* The digest that an entry has given to the file or tag at `path`, or NULL. Each kind of entry has it in
 * another place, and a large commit states only its first files. */
static const char *stated_digest(const struct visit *v, const char *path)
{
    const json_t *state = state_read(v->scratch, v->step->after);

    if (json_object_get(state, path))
        state = json_object_get(state, path);
    else if (strcmp(v->step->action, "artifact.commit") == 0)
        return NULL;
    if (json_string_at(state, "sha256"))
        return arena_printf(v->scratch, DIGEST_PREFIX "%s", json_get_text(state, "sha256"));
    return json_string_at(state, "digest");
}

static const char *path_of(const struct deed *deed)
{
    const char *slash = strchr(deed->resource, '/');

    return slash ? slash + 1 : "";
}

/* `repo_id` is 0 if the repository is deleted. */
static const char *written_digest(const struct visit *v, int64_t repo_id, const char *path)
{
    const char *digest = stated_digest(v, path);

    if (digest)
        return digest;
    const char *hex = trail_file_sha256(v->spread->affected->reader, v->scratch, v->step, repo_id, path);
    return hex ? arena_printf(v->scratch, DIGEST_PREFIX "%s", hex) : NULL;
}

struct type_search {
    struct arena *arena;
    const char *path, *type;
};

static void on_copy(const struct content_copy *copy, void *arg)
{
    struct type_search *search = arg;

    if (!type_is_proxy(copy->type) && strcmp(copy->path, search->path) == 0)
        search->type = arena_strdup(search->arena, copy->type);
}

/* The log does not say which type a deleted repository had, but the remaining copies of its file do. */
static const char *former_type(const struct visit *v, const struct deed *deed)
{
    struct type_search search = { v->scratch, path_of(deed), "" };
    unsigned char sha256[32];

    if (deed->digest && digest_decode(deed->digest, sha256))
        content_copies_each(v->spread->affected->reader, sha256, on_copy, &search);
    return search.type;
}

/* Says which release a stored file belongs to. A tag can move, so an image's release is its digest.
 * False: the file only accompanies a release, as an index or a layer does, or it was there already. */
static bool file_classify(const struct visit *v, const char *type, struct deed *deed)
{
    const char *path = path_of(deed);

    /* An entry names no package if the upload has repeated a stored file. */
    if (!deed->package && (type_names_paths(type) || type_has_images(type)))
        return false;
    deed->kind = DEED_RELEASE;
    if (type_names_paths(type)) {
        deed->package = path;
        deed->version = NULL;
        return true;
    }
    if (type_has_images(type)) {
        struct image_reference image = image_reference_at(v->scratch, path);
        deed->package = image.package;
        deed->version = image.is_tag ? deed->digest : image.version;
        deed->tag = image.is_tag ? image.version : NULL;
        deed->kind = image.is_tag ? DEED_TAG : DEED_RELEASE;
        return image.package != NULL;
    }
    if (deed->package && deed->version)
        return true;
    deed->package = path; /* such as a jar outside a version's folder */
    deed->version = NULL;
    return file_identify(v->scratch, type, path).kind == FILE_CODE;
}

/* Fills in what a change in a repository was about. False: it is not worth listing. */
static bool change_classify(const struct visit *v, struct deed *deed)
{
    const struct audit_change *change = &v->step->change;
    struct meta_reader *r = v->spread->affected->reader;
    bool is_file = strcmp(change->effect, "artifact.publish") == 0 ||
                   strcmp(change->effect, "artifact.put") == 0 || strcmp(change->effect, "import.put") == 0;
    bool is_tag = strcmp(change->effect, "tag.set") == 0;
    struct repository_row repo = { .type = "" };

    if (!is_file && !is_tag)
        return true;
    deed->repository = audit_repository_now(r, v->scratch, change->repository, deed->seq, &deed->repo_id);
    if (is_file || !change->tag)
        deed->digest = written_digest(v, deed->repo_id, path_of(deed));
    if (deed->repository)
        (void)repository_get(r, v->scratch, deed->repository, &repo);
    else
        repo.type = former_type(v, deed);
    if (is_tag && change->tag)
        deed->kind = DEED_TAG;
    else if (!*repo.type)
        deed->kind = is_file && change->package ? DEED_RELEASE : DEED_OTHER;
    else if (type_is_proxy(repo.type) || !file_classify(v, repo.type, deed))
        return false;
    if (deed->kind != DEED_OTHER)
        deed->release_key =
            arena_printf(v->scratch, "%s\n%s\n%s", deed->repository ? deed->repository : change->repository,
                         deed->package, deed->version ? deed->version : "");
    return true;
}

/* "libs/lib 1.0.0" stands for all files of that version. */
static const char *deed_subject(const struct visit *v, const struct deed *deed)
{
    const char *repository = v->step->change.repository;

    if (!repository || !deed->package || !deed->version)
        return deed->resource;
    if (deed->tag)
        return arena_printf(v->scratch, "%s/%s %s (%s)", repository, deed->package, deed->version, deed->tag);
    return arena_printf(v->scratch, "%s/%s %s", repository, deed->package, deed->version);
}

struct stay_survey { /* of the files that have had one content */
    const struct visit *visit;
    bool is_asked_code; /* It is the code of a version that the question names. */
    int64_t first_ms;
    json_t *written_ms; /* place_key → the last time that the content was written there */
};

static const char *place_key(struct arena *a, int64_t repo_id, const char *path)
{
    return arena_printf(a, "%lld %s", (long long)repo_id, path);
}

/* Clean versions can share a descriptor with the bad one, and a reused path has had clean content too. */
static bool is_asked_code(const struct visit *v, const struct content_stay *stay)
{
    const struct affected *f = v->spread->affected;

    return json_is_true(affected_asked_version(f, stay_version_id(f->reader, v->scratch, stay))) &&
           file_identify(v->scratch, stay->type, stay->path).kind == FILE_CODE &&
           !path_was_reused(f->reader, stay->repo_id, stay->path);
}

static void on_stay(const struct content_stay *stay, void *arg)
{
    struct stay_survey *survey = arg;
    const char *key = place_key(survey->visit->scratch, stay->repo_id, stay->path);
    int64_t known_ms = json_integer_value(json_object_get(survey->written_ms, key));

    survey->is_asked_code = survey->is_asked_code || is_asked_code(survey->visit, stay);
    survey->first_ms = MIN(survey->first_ms, stay->written_ms);
    json_object_set_new_nocheck(survey->written_ms, key, json_integer(MAX(known_ms, stay->written_ms)));
}

/* Returns a stay_survey as JSON. Thousands of releases can have the same license or descriptor, so the
 * survey is kept if several files have had the content. */
static const json_t *stays_survey(const struct visit *v, const char *digest, const unsigned char sha256[32])
{
    json_t *known = json_object_get(v->spread->common_contents, digest);

    if (known)
        return known;
    struct stay_survey survey = { .visit = v, .first_ms = INT64_MAX, .written_ms = json_object() };
    content_stays_each(v->spread->affected->reader, sha256, on_stay, &survey);
    known =
        json_in(v->scratch, json_pack("{s:b, s:I, s:o}", "is_asked_code", survey.is_asked_code, "first_ms",
                                      (json_int_t)survey.first_ms, "written_ms", survey.written_ms));
    if (json_object_size(survey.written_ms) > 1)
        json_object_set(v->spread->common_contents, digest, known);
    return known;
}

/* True if a file had the content before the deed. The log's times can be ahead of the files' dates, so the
 * date of the deed's own file counts too. */
static bool is_copy(const struct visit *v, const struct deed *deed, const json_t *survey)
{
    const char *key = place_key(v->scratch, deed->repo_id, path_of(deed));
    int64_t first_ms = json_integer_value(json_object_get(survey, "first_ms"));
    int64_t own_ms = json_integer_value(json_object_get(json_object_get(survey, "written_ms"), key));

    return first_ms < deed->time_ms && (!own_ms || first_ms < own_ms);
}

/* True if the deed has brought its content to the registry. A promoted release or an unchanged license is
 * somebody else's, and must stay. The content of the question itself is bad, whenever it came. */
static bool is_new(const struct visit *v, const struct deed *deed)
{
    const struct spread *s = v->spread;
    struct meta_reader *r = s->affected->reader;
    unsigned char sha256[32];

    if (!digest_decode(deed->digest, sha256) || strcmp(deed->digest, DIGEST_OF_NOTHING) == 0)
        return false;
    if (json_object_get(s->affected->digests, deed->digest))
        return true;
    const json_t *survey = stays_survey(v, deed->digest, sha256);
    if (json_flag_at(survey, "is_asked_code")) {
        json_object_set_new(s->copied_digests, deed->digest, json_null());
        return true;
    }
    int64_t arrival_ms = content_arrival_ms(r, sha256); /* Layers have no stays. */
    return (!arrival_ms || arrival_ms >= deed->by->first_ms) && !is_copy(v, deed, survey);
}

/* Steps arrive newest first, so a deed that was repeated has its latest time. */
static void deed_add(const struct visit *v)
{
    const struct trail_step *step = v->step;
    struct spread *s = v->spread;
    struct deed deed = { .kind = DEED_OTHER,
                         .by = v->suspect,
                         .seq = step->seq,
                         .time_ms = step->time_ms,
                         .resource = step->change.resource,
                         .package = step->change.package,
                         .version = step->change.version,
                         .tag = step->change.tag };

    if (step->change.repository && !change_classify(v, &deed))
        return;
    const char *action = deed.kind == DEED_TAG ? "tag.set" : step->change.effect;
    const char *subject = deed_subject(v, &deed);
    const char *key = arena_printf(v->scratch, "%s %s %s %s", suspect_key(v->scratch, deed.by->id), action,
                                   subject, deed.digest ? deed.digest : "");
    if (deed.kind == DEED_RELEASE && deed.digest && is_new(v, &deed))
        json_object_set_new(s->new_digests, deed.digest, json_null());
    if (json_object_get(s->deed_keys, key))
        return;
    if (s->deed_count == DEEDS_MAX) {
        s->is_cut = true;
        return;
    }
    json_object_set_new_nocheck(s->deed_keys, key, json_null());
    s->unknown_releases += deed.kind == DEED_RELEASE && !deed.digest;
    deed.digest = arena_strdup_or_null(s->arena, deed.digest);
    deed.action = arena_strdup(s->arena, action);
    deed.resource = arena_strdup(s->arena, subject);
    deed.repository = arena_strdup_or_null(s->arena, deed.repository);
    deed.package = arena_strdup_or_null(s->arena, deed.package);
    deed.version = arena_strdup_or_null(s->arena, deed.version);
    deed.tag = arena_strdup_or_null(s->arena, deed.tag);
    deed.release_key = arena_strdup_or_null(s->arena, deed.release_key);
    s->deeds = arena_grow(s->arena, s->deeds, s->deed_count, sizeof deed);
    s->deeds[s->deed_count++] = deed;
    v->suspect->has_deeds = true;
}

/* --- following --- */

static void step_visit(const struct visit *v)
{
    const struct trail_step *step = v->step;

    if (v->suspect && v->suspect->reset_ms && step->time_ms >= v->suspect->reset_ms)
        return;
    if (!v->suspect || v->suspect->id.kind == SUSPECT_TRUST_RULE) {
        job_token_expose(v);
        return;
    }
    if (is_routine(step))
        return;
    address_note(v->spread, v->suspect, step->address);
    deed_add(v);
    if (strcmp(step->action, "token.add") == 0)
        token_expose(v);
    else if (strcmp(step->action, "trust.put") == 0)
        trust_rule_expose(v);
    else if (begins_with(step->action, "user."))
        account_expose(v);
}

static void on_step(const struct trail_step *step, void *arg)
{
    struct visit v = *(struct visit *)arg;
    struct arena scratch;

    arena_init(&scratch);
    v.scratch = &scratch;
    v.step = step;
    step_visit(&v);
    arena_release(&scratch);
}

/* A run's other tokens have their own budget, so that a busy CI system cannot hide the suspects' deeds. */
static void runs_follow(struct spread *s)
{
    struct visit visit = { .spread = s };
    struct trail trail = { .from_ms = INT64_MAX, .budget = AUDIT_ROWS_MAX, .each = on_step, .arg = &visit };
    int64_t to_ms = 0;

    for (unsigned i = 0; i < s->suspect_count; i++) {
        const struct suspect *suspect = s->suspects[i];
        if (suspect->job) {
            trail.from_ms = MIN(trail.from_ms, suspect->first_ms - JOB_TOKEN_LIFETIME_MAX_MS);
            to_ms = MAX(to_ms, suspect->last_ms + JOB_TOKEN_LIFETIME_MAX_MS);
        }
    }
    if (json_object_size(s->runs) > 0)
        trail_of_exchanges(s->affected->reader, &trail, to_ms);
    s->is_cut |= trail.is_cut;
}

struct owner_visit {
    struct spread *spread;
    const char *user;
    json_t *addresses; /* of that user, as in struct spread */
};

/* Only a token that existed at the download counts, so its replacement is clean. A job has no password. */
static void on_use(const struct credential_use *use, void *arg)
{
    const struct owner_visit *v = arg;
    const struct credential_name id = { use->token_id ? SUSPECT_TOKEN : SUSPECT_ACCOUNT, v->user,
                                        use->token_id };
    const json_t *position;
    struct arena scratch;
    size_t i;

    arena_init(&scratch);
    json_array_foreach (json_object_get(v->addresses, use->address), i, position) {
        const struct suspect *source = suspect_at(v->spread, position);
        if (use->created_ms > source->last_ms || use->ended_ms <= source->first_ms ||
            (source->job && !use->token_id))
            continue;
        struct suspect neighbour = exposure_by(source, EXPOSED_SAME_ADDRESS, source->first_ms);
        neighbour.last_ms = source->last_ms;
        neighbour.id = id;
        neighbour.label = use->token_label;
        suspect_expose(v->spread, &scratch, neighbour);
    }
    arena_release(&scratch);
}

static void addresses_follow(struct spread *s)
{
    struct owner_visit visit = { .spread = s };

    json_object_foreach (s->addresses, visit.user, visit.addresses)
        credential_uses_each(s->affected->reader, visit.user, s->first_ms, on_use, &visit);
}

static void suspect_follow(struct spread *s, struct suspect *suspect)
{
    struct meta_reader *r = s->affected->reader;
    const struct credential_name id = suspect->id;
    struct visit visit = { .spread = s, .suspect = suspect };
    struct trail trail = {
        .from_ms = suspect->first_ms, .budget = s->budget, .each = on_step, .arg = &visit
    };

    suspect->is_followed = true;
    switch (id.kind) {
    case SUSPECT_TOKEN: trail_of_token(r, &trail, id.token_id); break;
    case SUSPECT_ACCOUNT:
        /* A thief can change the password too. But the caller has signed in, and so knows the new one. */
        suspect->reset_ms = account_reset_ms(r, id.name, suspect->last_ms, strcmp(id.name, s->caller) == 0);
        trail_of_account(r, &trail, id.name);
        break;
    case SUSPECT_TRUST_RULE:
        suspect->reset_ms = trust_rule_reset_ms(r, id.name, suspect->last_ms);
        trail_of_exchanges(r, &trail, 0);
        break;
    }
    if (suspect->address)
        suspect->is_shared |= downloader_has_other_address(r, id.name, id.token_id, suspect->address);
    s->budget = trail.budget;
    s->is_cut |= trail.is_cut;
}

/* A later suspect can expose an earlier one again, which is then followed once more. */
static void suspects_follow(struct spread *s)
{
    runs_follow(s);
    addresses_follow(s);
    for (bool has_followed = true; has_followed;) {
        has_followed = false;
        for (unsigned i = 0; i < s->suspect_count; i++) {
            if (!s->suspects[i]->is_followed) {
                suspect_follow(s, s->suspects[i]);
                has_followed = true;
            }
        }
    }
}

static void on_copy_download(const struct download_record *d, void *copy_label, void *arg)
{
    const struct download_label *label = copy_label;
    struct spread *s = arg;

    if (!affected_asked_version(s->affected, label->version_id) && download_match(d, label).is_possible)
        spread_download_add(s, d, label);
}

/* The downloaders of a copy are suspects too, and they can have copied other files of the question. */
void spread_follow(struct spread *s)
{
    json_t *followed = json_in(s->arena, json_object());

    suspects_follow(s);
    while (json_object_size(s->copied_digests) > json_object_size(followed)) {
        json_t *digests = json_in(s->arena, json_copy(s->copied_digests)), *unused;
        const char *digest;

        json_object_foreach (followed, digest, unused)
            json_object_del(digests, digest);
        json_object_update(followed, digests);
        download_search_run(digest_downloads_find(s->affected, digests), on_copy_download, s);
        suspects_follow(s);
    }
}
