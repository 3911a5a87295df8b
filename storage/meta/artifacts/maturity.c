/* SPDX-License-Identifier: Apache-2.0 */
/* Tells prereleases from releases for the retention rules (pantera/meta/artifacts/retention.h). Rules delete
 * by this answer, so a version is neither if its order and its words disagree:
 *
 *   1.3-jre-rc1     sorts after 1.3
 *   1.1.1w          sorts before 1.1.1 in conda, although the letter is OpenSSL's patch level
 *   1.4.0-a3f9c21   sorts as alpha 3 in Maven, although it ends in a commit ID */
#include <string.h>
#include <strings.h>

#include "pantera/meta/artifacts/retention.h"
#include "pantera/meta/policy/notation.h"
#include "pantera/meta/repositories/format.h"
#include "storage/meta/policy/natural_order.h"

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

static bool has_prerelease_word(const char *version)
{
    static const char *const words[] = { "alpha", "beta", "dev", "pre", "preview", "rc", "snapshot", NULL };

    for (const char *at = version; (at = strpbrk(at, LETTERS)); at += strspn(at, LETTERS))
        for (const char *const *word = words; *word; word++)
            if (strspn(at, LETTERS) == strlen(*word) && strncasecmp(at, *word, strlen(*word)) == 0)
                return true;
    return false;
}

/* True if the suffix begins with a whole word and at most a short number, as "-M2" does. */
static bool begins_with_word(const char *suffix)
{
    enum { DIGITS_MAX = 3 };
    const char *word = suffix + strspn(suffix, "-_"), *number = word + strspn(word, LETTERS);
    size_t digits = strspn(number, DIGITS);

    return digits <= DIGITS_MAX && strspn(number + digits, LETTERS) == 0;
}

enum maturity version_maturity(const struct meta_format *rules, const char *version)
{
    const char *number = version + (*version == 'v'), *suffix = number + strspn(number, DIGITS ".");
    size_t digits = strspn(number, DIGITS);

    if (digits == 0 || (number[digits] && !strchr(".-+~:!", number[digits])))
        return MATURITY_NONE;
    if (!rules->version_compare) /* the tags of images */
        rules = &natural_rules;
    if (!version_is_prerelease(rules, version))
        return has_prerelease_word(version) ? MATURITY_NONE : MATURITY_RELEASE;
    if (rules->has_free_qualifiers && !has_prerelease_word(version) && !begins_with_word(suffix))
        return MATURITY_NONE;
    return strlen(suffix) == 1 ? MATURITY_NONE : MATURITY_PRERELEASE;
}
