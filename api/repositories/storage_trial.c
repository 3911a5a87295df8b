/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a storage's new configuration before it is saved, and sets `is_unsafe` if it must be rejected:
 *
 *     storage_trial_start -> on_tested -> on_stored_tested, if the new one has had warnings -> done
 *
 * A failed test alone is no reason to reject a configuration: people create buckets and policies
 * afterwards, and restore from buckets that they may only read. So the stored configuration is tested too,
 * and the new one must do everything that the stored one does. Two changes have stricter rules:
 *
 *   - must_work: a storage with files gets a new key. A request must work, so during an outage of the
 *     bucket the storage keeps its old key.
 *   - must_pass: a storage with objects gets a new address. The test must have no warnings.
 *
 * A test's `passed` has a bit for each kind of request that worked; `count` is the number of warnings. */
#include "api/repositories/storage_trial.h"

#include <stdio.h>
#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/json.h"
#include "pantera/meta/repositories/alias.h"
#include "pantera/meta/repositories/store_objects.h"
#include "pantera/meta/repositories/store_usage.h"

const char *storage_key_id(const json_t *config, char ret[KEY_FINGERPRINT_SIZE])
{
    const json_t *credentials = json_object_get(config, "credentials");
    const char *account_key = json_string_at(credentials, "accountKey");
    unsigned char digest[32];

    if (!account_key)
        return json_string_at(credentials, "accessKeyId");
    sha256(account_key, strlen(account_key), digest);
    snprintf(ret, KEY_FINGERPRINT_SIZE, "sha256:%02x%02x%02x%02x", digest[0], digest[1], digest[2],
             digest[3]);
    return ret;
}

/* The store has no name, so that its failures do not count against the storage that is in use. */
static void test_start(struct storage_trial *trial, const json_t *config, struct blob_test *test,
                       void (*done)(struct blob_test *test))
{
    struct worker *w = trial->worker;
    struct blob_store_options options = { .loop = &w->loop, .client = w->client };
    struct why why = { "" };

    blob_store_close(trial->store);
    trial->store = NULL;
    enum err e = blob_store_open(&options, config, &trial->store, &why);
    if (e == OK) {
        blob_test(trial->store, test, done);
        return;
    }
    snprintf(test->warnings[test->count++], sizeof *test->warnings, "%s", why_text(&why, e));
    done(test);
}

static void trial_end(struct storage_trial *trial)
{
    blob_store_close(trial->store);
    json_decref(trial->stored);
    trial->done(trial);
}

static void on_stored_tested(struct blob_test *test)
{
    struct storage_trial *trial = container_of(test, struct storage_trial, stored_test);

    trial->is_unsafe = (test->passed & ~trial->test.passed) != 0;
    trial_end(trial);
}

static void on_tested(struct blob_test *test)
{
    struct storage_trial *trial = container_of(test, struct storage_trial, test);

    trial->is_unsafe = (trial->must_work && !test->passed) || (trial->must_pass && test->count > 0);
    if (trial->stored && test->count && !trial->is_unsafe)
        test_start(trial, trial->stored, &trial->stored_test, on_stored_tested);
    else
        trial_end(trial);
}

static bool has_same_credentials(const json_t *a, const json_t *b)
{
    const json_t *left = json_object_get(a, "credentials"), *right = json_object_get(b, "credentials");

    return left == right || json_equal(left, right);
}

void storage_trial_start(struct storage_trial *trial, struct worker *w, const char *store,
                         const json_t *config, void (*done)(struct storage_trial *trial))
{
    json_t *stored = alias_config_open(w->reader, cluster_seal_key(w->cluster), store);

    *trial = (struct storage_trial){ .worker = w, .done = done };
    if (stored && blob_same_location(stored, config) && !json_equal(stored, config)) {
        bool is_empty = store_usage_get(w->reader, store).files == 0;
        trial->stored = json_incref(stored);
        trial->must_work = !is_empty && !has_same_credentials(stored, config);
    }
    trial->must_pass = stored && !blob_same_location(stored, config) && store_has_objects(w->reader, store);
    json_decref(stored);
    test_start(trial, config, &trial->test, on_tested);
}
