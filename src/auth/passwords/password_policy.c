/* SPDX-License-Identifier: Apache-2.0 */
/* Rules for new passwords, after NIST SP 800-63B: long enough, and none that attackers try first.
 * There are no rules about kinds of characters. scripts/check-password has the same rules, for use
 * before the first build; tests/integration/auth/test_user_rules.py compares the two. */
#include <ctype.h>
#include <string.h>

#include "pantera/base/limits.h"
#include "src/auth/internal.h"

extern const char common_passwords[]; /* lines, lower case, sorted: common_passwords.txt */

/* Binary search in the text itself: goes to the middle, then back to the beginning of that line. */
static bool common(const char *word, size_t length)
{
    const char *low = common_passwords, *high = low + strlen(low);
    while (low < high) {
        const char *line = low + (high - low) / 2;
        while (line > low && line[-1] != '\n')
            line--;
        size_t n = strcspn(line, "\n");
        int order = memcmp(word, line, length < n ? length : n);
        if (!order)
            order = length < n ? -1 : length > n;
        if (!order)
            return true;
        if (order < 0)
            high = line;
        else
            low = line + n + 1;
    }
    return false;
}

/* "p@ssw0rd" → "password" */
static void letters_for_signs(char *word, size_t length)
{
    static const char signs[] = "@4310$57!", letters[] = "aaeiossti";
    for (size_t i = 0; i < length; i++) {
        const char *at = strchr(signs, word[i]);
        if (at)
            word[i] = letters[at - signs];
    }
}

/* The length without the digits and signs at the end, which people often add to a well-known word. */
static size_t stem_length(const char *word, size_t length)
{
    while (length && (unsigned char)word[length - 1] < 0x80 && !isalpha((unsigned char)word[length - 1]))
        length--;
    return length;
}

/* Also refuses a well-known word with digits and signs after it, unless these are longer than the
 * word. */
static bool well_known(const char *lower, size_t length)
{
    char plain[LIMIT_PASSWORD + 1];
    size_t stem = stem_length(lower, length);
    if (common(lower, length))
        return true;
    if (2 * stem < length)
        return false;
    memcpy(plain, lower, stem);
    letters_for_signs(plain, stem);
    return common(lower, stem) || common(plain, stem);
}

/* Passwords that repeat or count: "aaaaaaaa", "abcabcabc", "12345678", "hgfedcba". */
static bool regular(const char *lower, size_t length)
{
    for (size_t period = 1; period <= 4 && 2 * period <= length; period++)
        if (memcmp(lower, lower + period, length - period) == 0)
            return true;
    int step = length > 1 ? lower[1] - lower[0] : 0;
    bool even = step == 1 || step == -1;
    for (size_t i = 2; i < length && even; i++)
        even = lower[i] - lower[i - 1] == step;
    return even;
}

static bool is_user(const char *user, const char *lower, size_t length)
{
    size_t n = strlen(user), stem = stem_length(lower, length);
    return (n == length || n == stem) && strncasecmp(user, lower, n) == 0;
}

enum err password_policy(const char *user, const char *password, unsigned least, struct why *why)
{
    char lower[LIMIT_PASSWORD + 1];
    char fewer[64] = "";
    size_t length = strlen(password);
    unsigned characters = 0;
    if (length > LIMIT_PASSWORD)
        return fail(why, ERR_BAD_REQUEST, "the password is longer than %d bytes", LIMIT_PASSWORD);
    for (size_t i = 0; i <= length; i++)
        lower[i] = (char)tolower((unsigned char)password[i]);
    for (size_t i = 0; i < length; i++)
        characters += ((unsigned char)password[i] & 0xc0) != 0x80; /* of UTF-8 */
    bool named = is_user(user, lower, length), known = well_known(lower, length);
    bool repeats = !known && regular(lower, length);
    explicit_bzero(lower, sizeof lower);
    if (characters < least)
        snprintf(fewer, sizeof fewer, " it has fewer than %u characters;", least);
    if (!*fewer && !named && !known && !repeats)
        return OK;
    enum err e = fail(why, ERR_BAD_REQUEST, "choose another password:%s%s%s%s", fewer,
                      named ? " it matches the user name;" : "", known ? " it is too common;" : "",
                      repeats ? " it is repetitive or a simple sequence;" : "");
    if (why)
        why->text[strlen(why->text) - 1] = '\0'; /* the last semicolon */
    return e;
}
