/* SPDX-License-Identifier: Apache-2.0 */
/* Requests to credentials: every way in which clients send them, and malformed ones. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include "pantera/base/digest.h"
#include "pantera/base/limits.h"
#include "pantera/base/text.h"
#include "src/auth/internal.h"

#include <cmocka.h>
#undef fail

#define TOKEN "eyJhbGciOiJSUzI1NiJ9.eyJzIjoxfQ.c2ln"

static struct http_request req;

static int setup(void **state)
{
    req = (struct http_request){ .target = "/", .query = "" };
    arena_init(&req.arena);
    return 0;
}

static int teardown(void **state)
{
    arena_release(&req.arena);
    return 0;
}

static enum err header(bool keys, const char *name, const char *value, struct credentials *ret)
{
    struct why why = { "" };
    const struct http_header one = { name, value };
    req.headers = &one;
    req.header_count = 1;
    enum err e = credentials_of(&req, keys, ret, &why);
    assert_true(e == OK || (e == ERR_UNAUTHORIZED && why.text[0]));
    req.header_count = 0;
    return e;
}

static enum err authorization(const char *value, struct credentials *ret)
{
    return header(false, "authorization", value, ret);
}

static const char *basic(const char *pair)
{
    return arena_printf(&req.arena, "Basic %s", base64_encode(&req.arena, pair, strlen(pair)));
}

/* Basic with a password, Basic with a token, and Bearer. */
static void standard_credentials_are_parsed(void **state)
{
    struct credentials c;
    assert_int_equal(authorization("Bearer abc.def", &c), OK);
    assert_string_equal(c.token, "abc.def");
    assert_null(c.user);
    assert_int_equal(authorization("bEARER   x", &c), OK);
    assert_string_equal(c.token, "x");
    assert_int_equal(authorization(basic("joe:a:b"), &c), OK);
    assert_string_equal(c.user, "joe");
    assert_string_equal(c.password, "a:b");
    assert_null(c.token);
    assert_int_equal(authorization(basic("joe:" TOKEN), &c), OK);
    assert_null(c.password);
    assert_string_equal(c.token, TOKEN);
    assert_int_equal(authorization(basic("joe:"), &c), OK);
    assert_string_equal(c.password, "");
}

static void malformed_authorization_is_refused(void **state)
{
    static const char *const bad[] = { "",         "Basic",  "Basic ",     "Basic %%%",      "Digest x",
                                       "Bearerx",  "Token ", "Basic am9l", "Basic OnBhc3M=", "eyJhbGciOi",
                                       "eyJ a.b.c" };
    struct credentials c;
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
        for (int keys = 0; keys < 2; keys++)
            assert_int_equal(header(keys, "authorization", bad[i], &c), ERR_UNAUTHORIZED);
    const char *zero = arena_printf(&req.arena, "Basic %s", base64_encode(&req.arena, "j\0e:x", 5));
    assert_int_equal(authorization(zero, &c), ERR_UNAUTHORIZED);
    char *huge = malloc(2 * LIMIT_HEADERS);
    memset(huge, 'a', 2 * LIMIT_HEADERS - 1);
    memcpy(huge, "Bearer ", 7);
    huge[2 * LIMIT_HEADERS - 1] = '\0';
    assert_int_equal(authorization(huge, &c), ERR_UNAUTHORIZED);
    free(huge);
}

/* Each form is found only if the caller asks for such keys. Without them the request has no
 * credentials, or an Authorization header that is not understood. */
static void keys_are_found_where_clients_send_them(void **state)
{
    static const struct {
        const char *header, *value;
        enum key_form form;
    } forms[] = {
        { "authorization", TOKEN, KEY_ALONE },           { "authorization", "Token " TOKEN, KEY_TOKEN },
        { "authorization", "token  " TOKEN, KEY_TOKEN }, { "x-nuget-apikey", TOKEN, KEY_IN_HEADER },
        { "x-api-key", TOKEN, KEY_IN_HEADER },
    };
    struct credentials c;
    for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
        assert_int_equal(header(true, forms[i].header, forms[i].value, &c), OK);
        assert_string_equal(c.token, TOKEN);
        assert_int_equal(c.form, forms[i].form);
        bool standard = strcmp(forms[i].header, "authorization") == 0;
        assert_int_equal(header(false, forms[i].header, forms[i].value, &c),
                         standard ? ERR_UNAUTHORIZED : OK);
        assert_null(c.token);
    }
    /* Gateways and old configurations send keys that are not ours: as if there were none. */
    assert_int_equal(header(true, "x-api-key", "c0ffee", &c), OK);
    assert_null(c.token);
}

/* Basic and Bearer come first: a client that has both means them for the registry itself. */
static void standard_credentials_precede_keys(void **state)
{
    const struct http_header both[] = { { "x-api-key", TOKEN }, { "authorization", "Bearer b" } };
    struct credentials c;
    req.headers = both;
    req.header_count = 2;
    assert_int_equal(credentials_of(&req, true, &c, NULL), OK);
    assert_string_equal(c.token, "b");
    assert_int_equal(c.form, 0);
    req.header_count = 0;
}

static void key_leaves_the_path(void **state)
{
    char hex[2 * sizeof TOKEN];
    hex_encode(TOKEN, strlen(TOKEN), hex);
    const struct {
        const char *sent, *target, *key;
    } paths[] = {
        { "/t/" TOKEN "/conda/noarch/f", "/conda/noarch/f", TOKEN },
        { "/prefix/t/" TOKEN "/conda/f", "/prefix/conda/f", TOKEN },
        { "/t/" TOKEN, "/", TOKEN },
        { "/t/" TOKEN "/", "/", TOKEN },
        { arena_printf(&req.arena, "/t/%s/conda/f", hex), "/conda/f", TOKEN },
        /* damaged tokens, which must not be logged either */
        { "/t/eyJhbGciOi/f", "/f", "eyJhbGciOi" },
        { "/t/65794a68624763694f/f", "/f", "eyJhbGciO" },
        { "/t/65794A68624763694/f", "/f", "" },
        { "/t/65794a6862476369zz/f", "/f", "" },
        { "/t/" TOKEN "/t/" TOKEN "/f", "/f", TOKEN },
        /* a repository of the name "t", and other files */
        { "/t/x/f", "/t/x/f", NULL },
        { "/t/", "/t/", NULL },
        { "/t", "/t", NULL },
        { "/files/t/eyJ/f", "/files/t/eyJ/f", NULL },
        { "/t/65794a/f", "/t/65794a/f", NULL },
    };
    for (size_t i = 0; i < sizeof paths / sizeof *paths; i++) {
        struct credentials c;
        req.target = paths[i].sent;
        req.path_key = NULL;
        auth_hide_keys(&req);
        assert_string_equal(req.target, paths[i].target);
        assert_int_equal(credentials_of(&req, true, &c, NULL), OK);
        assert_true((c.token != NULL) == (paths[i].key != NULL));
        if (paths[i].key)
            assert_string_equal(c.token, paths[i].key);
        assert_int_equal(c.form, paths[i].key ? KEY_IN_PATH : 0);
    }
    req.path_key = NULL;
}

static void key_is_checked(struct auth *a, const char *token, size_t length)
{
    unsigned char key[32], expected[32];
    credential_key(a, token, length, key);
    sha256(token, length, expected);
    assert_memory_equal(key, expected, sizeof key);
}

/* A token that differs from a remembered one in any byte, or in its length, must not get its credential. */
static void only_the_same_token_has_the_same_key(void **state)
{
    struct auth *a = calloc(1, sizeof *a);
    char token[RECENT_TOKEN_BYTES + 8];
    memset(token, 'a', sizeof token);
    for (size_t length = 0; length <= sizeof token; length++)
        key_is_checked(a, token, sizeof token - length);
    for (size_t i = 0; i < 700; i++) {
        key_is_checked(a, token, 700);
        key_is_checked(a, token, 700);
        token[i] = 'b';
        key_is_checked(a, token, 700);
        token[i] = 'a';
    }
    free(a);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(standard_credentials_are_parsed),
        cmocka_unit_test(malformed_authorization_is_refused),
        cmocka_unit_test(keys_are_found_where_clients_send_them),
        cmocka_unit_test(standard_credentials_precede_keys),
        cmocka_unit_test(only_the_same_token_has_the_same_key),
        cmocka_unit_test(key_leaves_the_path),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
