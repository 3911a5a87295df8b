/* SPDX-License-Identifier: Apache-2.0 */
/* The readme and the dependencies in a package's file, for each syntax of manifests. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include <archive.h>
#include <archive_entry.h>
#include <cmocka.h>
#undef fail

#include "pantera/format.h"

/* `members`: path, text, path, text, ..., NULL. The caller frees the result. */
static char *packed(const char *const *members, size_t first_size, size_t *ret_size)
{
    enum { ROOM = 1 << 16 };
    char *bytes = malloc(ROOM);
    struct archive *a = archive_write_new();

    archive_write_set_format_ustar(a);
    archive_write_open_memory(a, bytes, ROOM, ret_size);
    for (; *members; members += 2, first_size = 0) {
        struct archive_entry *entry = archive_entry_new();
        size_t size = first_size ? first_size : strlen(members[1]);
        archive_entry_set_pathname(entry, members[0]);
        archive_entry_set_filetype(entry, AE_IFREG);
        archive_entry_set_size(entry, (la_int64_t)size);
        archive_write_header(a, entry);
        archive_write_data(a, members[1], size);
        archive_entry_free(entry);
    }
    archive_write_free(a);
    return bytes;
}

static void expect(const char *format, const char *path, const char *bytes, size_t size, const char *expected)
{
    FILE *file = tmpfile();
    char found[500] = "";
    json_t *item;
    size_t i;

    assert_true(fwrite(bytes, 1, size, file) == size && fflush(file) == 0 &&
                format_has_contents(format, path));
    json_t *contents = format_contents(format, "hosted", path, fileno(file));
    json_array_foreach (json_object_get(contents, "dependencies"), i, item)
        sprintf(found + strlen(found), "%s %s|", json_string_value(json_object_get(item, "name")),
                json_string_value(json_object_get(item, "versions")));
    if (json_object_get(contents, "readme"))
        strcat(found, json_string_value(json_object_get(contents, "readme")));
    assert_string_equal(found, expected);
    json_decref(contents);
    fclose(file);
}

static void archives_have_manifests_and_readmes(void **state)
{
    static const struct {
        const char *format, *path, *inner, *members[9], *expected;
    } cases[] = {
        { "npm",
          "a.tgz",
          NULL,
          { "p/x/README.md", "bundled", "p/Readme.md", "ours", "p/y/README.md", "bundled", "p/package.json",
            "{\"dependencies\": {\"@a/b\": \"^1\"}}" },
          "@a/b ^1|ours" },
        { "npm", "a.tgz", NULL, { "p/package.json", "{" }, "" },
        { "cargo",
          "a.crate",
          NULL,
          { "a/Cargo.toml", "[dependencies.x]\nversion = '1'\npackage = 'y'\n" },
          "y 1|" },
        { "helm",
          "a.tgz",
          NULL,
          { "a/Chart.yaml", "dependencies:\n- name: db\n  version: ~1.2\n" },
          "db ~1.2|" },
        { "pypi",
          "a.whl",
          NULL,
          { "a.dist-info/METADATA", "Requires-Dist: b>=1,<2\r\n\r\nRequires-Dist: c" },
          "b >=1,<2|Requires-Dist: c" },
        { "go",
          "v1.zip",
          NULL,
          { "m@v1/go.mod", "require a v1\nrequire (\n\t// why\n\tb v2\n)\nexclude c v3\n" },
          "a v1|b v2|" },
        { "nuget",
          "a.nupkg",
          NULL,
          { "a.nuspec", "<package><metadata><dependencies><group><dependency id='b' "
                        "version='1'/></group></dependencies></metadata></package>" },
          "b 1|" },
        { "deb",
          "a.deb",
          "control.tar.xz",
          { "./control", "Package: a\nDepends: b (>= 1), c\n" },
          "b (>= 1)|c |" },
        { "conda",
          "a.conda",
          "info-a.tar.zst",
          { "info/index.json", "{\"depends\": [\"b >=1\"]}" },
          "b >=1|" },
        { "gem", "a.gem", "data.tar.gz", { "README.md", "ours" }, "ours" },
    };

    for (size_t i = 0, size; i < sizeof cases / sizeof *cases; i++) {
        char *bytes = packed(cases[i].members, 0, &size);
        char *outer =
            cases[i].inner ? packed((const char *[]){ cases[i].inner, bytes, NULL }, size, &size) : NULL;
        expect(cases[i].format, cases[i].path, outer ? outer : bytes, size, cases[i].expected);
        free(bytes);
        free(outer);
    }
}

static void a_pom_is_its_own_manifest(void **state)
{
    static const char pom[] =
        "<project><dependencies><dependency><groupId>g</groupId><artifactId>a</artifactId><version>1</"
        "version>"
        "<exclusions><exclusion><groupId>x</groupId></exclusion></exclusions></dependency>"
        "<dependency><groupId>g</groupId><artifactId>b</artifactId></dependency></dependencies></project>";

    expect("maven", "a.pom", pom, strlen(pom), "g:a 1|g:b |");
    expect("npm", "a.tgz", pom, strlen(pom), "");
}

int main(void)
{
    const struct CMUnitTest tests[] = { cmocka_unit_test(archives_have_manifests_and_readmes),
                                        cmocka_unit_test(a_pom_is_its_own_manifest) };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
