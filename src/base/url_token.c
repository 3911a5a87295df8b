/* SPDX-License-Identifier: Apache-2.0 */
/* Replaces the tokens in URLs by aliases, and back (pantera/base/url_token.h). */
#include "pantera/base/url_token.h"

#include <ctype.h>
#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/text.h"
#include "pantera/base/url.h"

#define ALIAS_PREFIX "xxx-"

/* --- tokens --- */

struct segment {
    const char *text;
    size_t length;
};

/* True for two neighbours that are rare in a name, such as "a7", "7a", "aB" and "AB". */
static bool is_irregular(unsigned char left, unsigned char right, bool has_lower_case)
{
    if (!isalnum(left) || !isalnum(right))
        return false;
    if (isdigit(left) || isdigit(right))
        return isalpha(left) || isalpha(right);
    return isupper(right) && has_lower_case;
}

/* Chance can keep a token's digits together, or leave them out. Long names have separators or capitals. */
static bool is_one_long_word(struct segment s)
{
    enum { WITH_DIGITS_MIN = 16, LETTERS_MIN = 24 };
    size_t digits = 0, lower = 0, upper = 0;

    for (size_t i = 0; i < s.length; i++) {
        digits += isdigit((unsigned char)s.text[i]) != 0;
        lower += islower((unsigned char)s.text[i]) != 0;
        upper += isupper((unsigned char)s.text[i]) != 0;
    }
    bool is_time = digits + strlen("TZ") == s.length && s.text[s.length - 1] == 'Z'; /* 20240101T000000Z */
    if (digits + lower + upper < s.length || (lower && upper) || is_time)
        return false;
    return s.length >= (digits ? WITH_DIGITS_MIN : LETTERS_MIN);
}

/* Names such as "rhel-9-for-x86_64" and "openSUSE_Tumbleweed" stay below these limits. */
static bool is_token(struct segment s)
{
    enum { LENGTH_MIN = 12, SHORT_LENGTH_MAX = 16, SHORT_IRREGULAR_MIN = 4, IRREGULAR_MIN = 5 };
    bool has_lower_case = false;
    unsigned irregular = 0;

    if (s.length < LENGTH_MIN || strncmp(s.text, ALIAS_PREFIX, strlen(ALIAS_PREFIX)) == 0)
        return false;
    if (is_one_long_word(s))
        return true;
    for (size_t i = 0; i < s.length; i++)
        has_lower_case = has_lower_case || islower((unsigned char)s.text[i]);
    for (size_t i = 1; i < s.length; i++)
        irregular += is_irregular((unsigned char)s.text[i - 1], (unsigned char)s.text[i], has_lower_case);
    return irregular >= (s.length <= SHORT_LENGTH_MAX ? SHORT_IRREGULAR_MIN : IRREGULAR_MIN);
}

/* Moves on to the next token of `url`. Begin with an empty segment. */
static bool token_next(const char *url, struct segment *s)
{
    const char *at = s->text ? s->text + s->length : url_after_scheme(url);

    while (at && (at = strchr(at, '/'))) {
        at++;
        *s = (struct segment){ at, strcspn(at, "/?#") };
        if (is_token(*s))
            return true;
    }
    return false;
}

bool url_has_token(const char *url)
{
    return url && token_next(url, &(struct segment){ 0 });
}

static const char *alias_of(struct arena *a, struct segment token, const char *host)
{
    unsigned char mac[32];
    char hex[(2 * sizeof mac) + 1];
    char *alias = arena_strndup(a, token.text, token.length);

    hmac_sha256(token.text, token.length, host, strlen(host), mac);
    hex_encode(mac, sizeof mac, hex);
    for (size_t i = 0; i < token.length; i++)
        alias[i] = i < strlen(ALIAS_PREFIX) ? ALIAS_PREFIX[i] : hex[i % (2 * sizeof mac)];
    return alias;
}

/* --- links in a text --- */

static bool ends_word(char c)
{
    return (unsigned char)c <= ' ' || strchr("\"'<>", c);
}

size_t links_last_word(const char *text, size_t size)
{
    size_t start = size;

    while (start > 0 && size - start < LINK_BYTES_MAX && !ends_word(text[start - 1]))
        start--;
    return start;
}

/* Returns the host of the link that has a token at `offset`. JSON may have a backslash before each slash. */
static const char *link_host(struct arena *a, const char *text, size_t size, size_t offset,
                             const char *base_url)
{
    size_t start = links_last_word(text, offset), end = offset;

    while (end < size && end - offset < LINK_BYTES_MAX && !ends_word(text[end]))
        end++;
    const char *link = text_replace(a, arena_strndup(a, text + start, end - start), "\\/", "/");
    const char *slashes = strchr(link, '/');
    if (!slashes || slashes[1] != '/')
        return url_parts(a, base_url).host;
    const char *authority = slashes + strlen("//");
    return url_parts(a, arena_printf(a, "https://%.*s", (int)strcspn(authority, "/?#"), authority)).host;
}

/* Only a whole segment or the value of a parameter counts, in case the token is really a name or a commit. */
static bool is_part_of_link(const char *text, size_t size, size_t offset, size_t length)
{
    bool is_continued = offset + length < size && isalnum((unsigned char)text[offset + length]);

    return offset > 0 && (text[offset - 1] == '/' || text[offset - 1] == '=') && !is_continued;
}

void links_tokens_hide(char *text, size_t size, const char *remote_url, const char *base_url)
{
    for (struct segment token = { 0 }; token_next(remote_url, &token);) {
        for (char *at = text; (at = memmem(at, size - (size_t)(at - text), token.text, token.length));
             at += token.length) {
            size_t offset = (size_t)(at - text);
            struct arena a;
            if (!is_part_of_link(text, size, offset, token.length))
                continue;
            arena_init(&a);
            memcpy(at, alias_of(&a, token, link_host(&a, text, size, offset, base_url)), token.length);
            arena_release(&a);
        }
    }
}

/* --- one URL --- */

const char *url_tokens_hide(struct arena *a, const char *url, const char *remote_url)
{
    if (!url || !url_has_token(remote_url))
        return url;
    char *copy = arena_strdup(a, url);
    links_tokens_hide(copy, strlen(copy), remote_url, url);
    return copy;
}

/* A stored index can have the alias of a token that has since been replaced. Where the link repeats the
 * remote's URL up to that alias, the present token takes its place. */
static const char *earlier_alias_replace(struct arena *a, const char *url, const char *remote_url,
                                         struct segment token)
{
    size_t offset = (size_t)(token.text - remote_url);

    if (strncmp(url, remote_url, offset) != 0 ||
        strncmp(url + offset, ALIAS_PREFIX, strlen(ALIAS_PREFIX)) != 0)
        return url;
    return arena_printf(a, "%.*s%s", (int)(offset + token.length), remote_url,
                        url + offset + strcspn(url + offset, "/?#"));
}

const char *url_tokens_restore(struct arena *a, const char *url, const char *remote_url)
{
    if (!url_is_web(url))
        return url;
    for (struct segment token = { 0 }; token_next(remote_url, &token);) {
        url = text_replace(a, url, alias_of(a, token, url_parts(a, url).host),
                           arena_strndup(a, token.text, token.length));
        url = earlier_alias_replace(a, url, remote_url, token);
    }
    return url;
}
