/* SPDX-License-Identifier: Apache-2.0 */
/* Names and ranges as people write them for each format's client, and the plain ranges that they become. */
#include <string.h>

#include "pantera/format.h"
#include "pantera/meta/policy/notation.h"

#include "tests/support/fx_arena.h"

struct reading {
    const char *type, *text, *name, *range;
};

static const struct reading readings[] = {
    { "npm", "pad", "pad", "*" },
    { "npm", " pad\xc2\xa0\n", "pad", "*" },
    { "npm", "@scope/pad@1.3.0", "@scope/pad", "1.3.0" },
    { "npm", "pad @ v1.3.0", "pad", "1.3.0" },
    { "npm", "pad@^1.2.0", "pad", ">=1.2.0 <2.0.0-0" },
    { "npm", "pad@^0.0.3", "pad", ">=0.0.3 <0.0.4-0" },
    { "npm", "pad@~1.2", "pad", ">=1.2.0 <1.3.0-0" },
    { "npm", "pad@1.x.x", "pad", ">=1.0.0-0 <2.0.0-0" },
    { "npm", "pad@1.2", "pad", ">=1.2.0-0 <1.3.0-0" },
    { "npm", "pad@>1.2", "pad", ">=1.3.0-0" },
    { "npm", "pad@x", "pad", "*" },
    { "npm", "pad@1.2.0, 1.3.0", "pad", "1.2.0 || 1.3.0" },
    { "npm", "pad@1.2.0 - 1.9", "pad", ">=1.2.0 <1.10.0-0" },
    { "npm", "pad>=1.2.0,<2.0.0", "pad", ">=1.2.0 <2.0.0" },
    { "npm", "pad >= 1.2.0||< 1.0.0", "pad", ">=1.2.0 || <1.0.0" },
    { "cargo", "serde@>=1.2, <1.5, !=1.3.0", "serde", ">=1.2.0 <1.3.0 || >1.3.0 <1.5.0-0" },
    { "helm", "nginx:v2023.09.18", "nginx", "2023.09.18" },
    { "pub", "http:^0.0.3", "http", ">=0.0.3 <0.1.0-0" },
    { "pub", "http@^1.2.0+1", "http", ">=1.2.0+1 <2.0.0-0" },
    { "galaxy", "acme.lib:>=1.2.0,<2.0.0", "acme.lib", ">=1.2.0 <2.0.0" },
    { "hexpm", "plug ~> 1.2", "plug", ">=1.2.0 <2.0.0-0" },
    { "hexpm", "plug ~> 1.2.3 and != 1.2.3 or == 3.0.0", "plug", ">1.2.3 <1.3.0-0 || 3.0.0" },
    { "go", "x.example/!big/~me@1.2.3", "x.example/Big/~me", "v1.2.3" },
    { "go", "x.example/m v1.2", "x.example/m", ">=v1.2.0-0 <v1.3.0-0" },
    { "terraform", "hashicorp/aws ~> 5.1.0", "providers/hashicorp/aws", ">=5.1.0 <5.2.0-0" },
    { "terraform", "tf.example:8443/acme/vpc/aws@v1.2", "modules/acme/vpc/aws", "1.2.0" },
    { "pypi", "Zope.Interface==1.0", "Zope.Interface", "1.0" },
    { "pypi", "six~=1.4.2", "six", ">=1.4.2 <1.5.dev0" },
    { "pypi", "six (>=1!1.2, !=1!1.3.*)", "six", ">=1!1.2 <1!1.3.dev0 || >=1!1.4.dev0" },
    { "pypi", "six<2", "six", "<2.dev0" },
    { "conda", "numpy=1.26", "numpy", ">=1.26dev <1.27dev" },
    { "conda", "numpy ==1.26|1.2*", "numpy", "1.26 || >=1.2dev <1.3dev" },
    { "cran", "data.table (>= 1.2-3)", "data.table", ">=1.2-3" },
    { "gem", "rack (~> 2.2, >= 2.2.4)", "rack", ">=2.2.4 <3.A" },
    { "php", "acme/lib:~1.2", "acme/lib", ">=1.2-dev <2-dev" },
    { "php", "acme/lib:1.0 - 2.0", "acme/lib", ">=1.0-dev <2.1-dev" },
    { "php", "acme/lib 1.x-dev | dev-main", "acme/lib", "1.x-dev || dev-main" },
    { "nuget", "Some.Lib@(1.0, 2.0]", "Some.Lib", ">1.0 <=2.0" },
    { "maven", "org.example:lib", "org.example:lib", "*" },
    { "maven", "org.example:lib:Finchley.SR2", "org.example:lib", "Finchley.SR2" },
    { "maven", "org.example:lib:jar:tests:1.0:compile", "org.example:lib", "1.0" },
    { "gradle", "org.example:lib:1.0:sources@jar", "org.example:lib", "1.0" },
    { "maven", "org.example:lib:(,1.0],[1.2,1.3),[2.0]", "org.example:lib", "<=1.0 || >=1.2 <1.3 || 2.0" },
    { "gradle", "org.example:lib:]1.0,2.0[", "org.example:lib", ">1.0 <2.0" },
    { "gradle", "org.example:lib:1.+", "org.example:lib", ">=1-alpha <2-alpha" },
    { "apk", "g++~1.2", "g++", ">=1.2_alpha <1.3_alpha" },
    { "apk", "curl=8.14.1-r2", "curl", "8.14.1-r2" },
    { "deb", "g++=4:12.2.0-3", "g++", "4:12.2.0-3" },
    { "deb", "curl (>> 7.0~rc1, << 8)", "curl", ">7.0~rc1 <8" },
    { "rpm", "curl >= 1:7.76^git1-2.el9", "curl", ">=1:7.76^git1-2.el9" },
    { "docker", "team/app:1.25, 1.x", "team/app", "1.25 || 1.x" },
    { "docker", "app:1.25@sha256:ab12", "app", "sha256:ab12" },
    { "conan", "zlib/1.3", "zlib", "1.3" },
    { "conan", "zlib/[>=1.2 <2]", "zlib", ">=1.2-0 <2-0" },
    { "conan", "zlib/1.3#ab12", "zlib/1.3/_/_", "ab12" },
    { "conan", "zlib/1.3@acme/stable", "zlib/1.3/acme/stable", "*" },
    { "file", "/a b/tool@1.0 (final).zip", "a b/tool@1.0 (final).zip", "*" },
};

static void packages_are_read_as_their_clients_read_them(void **state)
{
    for (size_t i = 0; i < sizeof readings / sizeof *readings; i++) {
        const struct reading *r = &readings[i];
        struct written w;
        struct why why;
        if (package_read(&arena, r->type, r->text, NULL, &w, &why))
            fail_msg("%s '%s': %s", r->type, r->text, why.text);
        assert_string_equal(w.name, r->name);
        assert_string_equal(w.versions, r->range);
    }
}

/* People copy a block from the list into a command, so the answer must be a valid question. */
static void a_plain_range_means_itself(void **state)
{
    for (size_t i = 0; i < sizeof readings / sizeof *readings; i++) {
        const struct reading *r = &readings[i];
        struct written w;
        assert_int_equal(package_read(&arena, r->type, r->name, r->range, &w, NULL), OK);
        assert_string_equal(w.name, r->name);
        assert_string_equal(w.versions, r->range);
        assert_int_equal(range_check(&arena, package_rules(&arena, r->type, r->name), r->range, NULL), OK);
    }
}

static void other_text_is_refused_with_an_example(void **state)
{
    static const char *const cases[][3] = {
        { "npm", "pad@", "^1.2.0" },
        { "npm", "pad@latest", "^1.2.0" },
        { "npm", "pad@1.0.0 ||", "^1.2.0" },
        { "npm", "pad@|| 1.0.0", "^1.2.0" },
        { "npm", "pad@=>1.0.0", "^1.2.0" },
        { "npm", "pad@<<1.0.0", "^1.2.0" },
        { "npm", "pad@>=", "^1.2.0" },
        { "npm", "pad@1.2.3.4", "^1.2.0" },
        { "npm", "pad@1.x.3", "^1.2.0" },
        { "npm", "pad@[1.0,2.0)", "^1.2.0" },
        { "npm", "pad@1.0.0 -", "^1.2.0" },
        { "npm", "pad@<*", "^1.2.0" },
        { "npm", "@scope/*", "left-pad@" },
        { "npm", "a,b", "left-pad@" },
        { "npm", "pad@>2.0.0 <1.0.0", "||" },
        { "npm", "pad@^1.0.0, ^2.0.0", "||" },
        { "pypi", "six[extra]==1", "~=1.2" },
        { "pypi", "six==1.0-final", "~=1.2" },
        { "maven", "a:b:^1.2", "[1.2," },
        { "maven", "a:b:[1.0,2.0", "[1.2," },
        { "maven", "a:b:[]", "[1.2," },
        { "maven", "a:*", "org.example" },
        { "maven", "a:", "org.example" },
        { "nuget", "a@(1.0)", "||" },
        { "gem", "rack ^1.2", "~> 1.2" },
        { "deb", "libc6:amd64", "<<" },
        { "conan", "zlib/1.3@@acme", "zlib/1.3" },
        { "docker", "app:<1.0", "cannot be ordered" },
        { "docker", "app:1.*", "latest" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct why why = { "" };
        struct written w;
        if (package_read(&arena, cases[i][0], cases[i][1], NULL, &w, &why) != ERR_BAD_REQUEST ||
            !strstr(why.text, cases[i][2]))
            fail_msg("%s '%s': '%s'", cases[i][0], cases[i][1], why.text);
    }
}

static void plain_ranges_match_every_spelling(void **state)
{
    static const struct {
        const char *type, *range, *in, *out;
    } cases[] = {
        { "npm-proxy", "1.2.3", "1.2.3+build", "1.2.4" },
        { "npm", ">=1.2 <1.4.7 || 2.0.1", "1.4.6", "1.4.7" },
        { "npm", ">=1.2 <1.4.7 || 2.0.1", "2.0.1", "2.0.0" },
        { "pypi", "=1.0", "1.0.0+cu118", "1.0.post1" },
        { "pypi", "<=1.0", "1.0+cpu", "1.0.1" },
        { "pypi", "1.0+cpu", "1.0+CPU", "1.0+cu118" },
        { "apk", "1.2", "1.2-r3", "1.2.1-r3" },
        { "apk", ">=5.6.0 <5.6.2", "5.6.0-r0", "5.6.2-r0" },
        { "deb", "1.2", "2:1.2-3", "1.2.1-3" },
        { "deb", "0:1.2-3", "1.2-3", "2:1.2-3" },
        { "rpm", "1.2", "1:1.2-3.el9", "1.2.1-3.el9" },
        { "go", "v2.0.0", "v2.0.0+incompatible", "v2.0.1" },
        { "pakx", "final", "final", "draft" },
        { "docker", "latest || 1.0", "latest", "1.0.0" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        if (!range_contains(format_rules(cases[i].type), cases[i].range, cases[i].in) ||
            range_contains(format_rules(cases[i].type), cases[i].range, cases[i].out))
            fail_msg("%s '%s'", cases[i].type, cases[i].range);
}

/* Releases up to 0.2.0 stored these ranges without translating them. */
static void ranges_without_their_effect_are_found(void **state)
{
    static const char *const stored[] = { "^1.2.0", "1.x",         "1.2.0, 1.3.0",  "1.2.0 - 1.9.0",
                                          ">2 <1",  "1.0.0 1.1.0", ">=1.2.0,<2.0.0" };

    for (size_t i = 0; i < sizeof stored / sizeof *stored; i++)
        if (!range_check(&arena, format_rules("npm"), stored[i], NULL))
            fail_msg("'%s' passes", stored[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(packages_are_read_as_their_clients_read_them), TEST(a_plain_range_means_itself),
        TEST(other_text_is_refused_with_an_example),        TEST(plain_ranges_match_every_spelling),
        TEST(ranges_without_their_effect_are_found),
    };

    meta_set_formats(format_rules);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
