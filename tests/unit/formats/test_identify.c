/* SPDX-License-Identifier: Apache-2.0 */
/* What the path of a file says, in every format. */
#include "pantera/format.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h> /* after our headers: its fail() is a macro */
#undef fail

static const struct {
    const char *type, *path, *package, *version;
    enum file_kind kind;
} rows[] = {
    { "apk", "lib-2d/1.0-r1/v3.22/main/x86_64/lib-2d-1.0-r1.apk", "lib-2d", "1.0-r1", FILE_CODE },
    { "cargo", "lib/1.0.0/Lib-1.0.0.crate", "lib", "1.0.0", FILE_CODE },
    { "conan", "z/1.3/_/_/ab/package/cd/ef/conan_package.tgz", "z/1.3/_/_", "ab", FILE_CODE },
    { "cran", "lib/1.0-2/src/contrib/lib_1.0-2.tar.gz", "lib", "1.0-2", FILE_CODE },
    { "conda-proxy", "noarch/lib-2d-1.0-py_0.conda", "lib-2d", "1.0", FILE_CODE },
    { "deb", "lib/2:1.0-1/lib_1.0-1_all.deb", "lib", "2:1.0-1", FILE_CODE },
    { "deb-proxy", "pool/main/l/lib/lib_1.0-1_all.deb", "lib", "1.0-1", FILE_CODE },
    { "docker", "team/app/_tags/1.2", "team/app", "1.2", FILE_CHANGING },
    { "docker", "app/_manifests/sha256/ab", "app", "sha256:ab", FILE_CODE },
    { "file", "a/1.0/b.pom", "", "", FILE_CODE },
    { "gem", "lib/1.0/lib-1.0-java.gem", "lib", "1.0", FILE_CODE },
    { "gem-proxy", "lib/1.0/lib-1.0.gemspec.rz", "lib", "1.0", FILE_DESCRIPTOR },
    { "go", "a.example/!lib/@v/v1.0.0.zip", "a.example/Lib", "v1.0.0", FILE_CODE },
    { "go-proxy", "a.example/lib/@v/v1.0.0.mod", "a.example/lib", "v1.0.0", FILE_DESCRIPTOR },
    { "gradle", "o/x/lib/1/lib-1.module", "o.x:lib", "1", FILE_DESCRIPTOR },
    { "helm", "charts/a-2-1.0.0.tgz.prov", "a-2", "1.0.0", FILE_CODE },
    { "huggingface", "datasets/acme/lib/abababababababababababababababababababab/data/a.csv",
      "datasets/acme/lib", "abababababababababababababababababababab", FILE_CODE },
    { "pub", "lib/1.0.0+1/lib-1.0.0+1.tar.gz", "lib", "1.0.0+1", FILE_CODE },
    { "galaxy", "acme.lib/1.0.0/acme-lib-1.0.0.tar.gz", "acme.lib", "1.0.0", FILE_CODE },
    { "hexpm", "lib/1.0.0/lib-1.0.0.tar", "lib", "1.0.0", FILE_CODE },
    { "maven", "o/x/plug_2.12_1.0/1.1/plug-1.1.jar", "o.x:plug_2.12_1.0", "1.1", FILE_CODE },
    { "maven", "o.x/lib/1.1/ivys/ivy.xml", "o.x:lib", "1.1", FILE_DESCRIPTOR },
    { "maven", "o/lib/1/lib-1.pom.asc.sha1", "o:lib", "1", FILE_DESCRIPTOR },
    { "maven", "o/lib/1-SNAPSHOT/lib-1-20260102.030405-6.jar", "o:lib", "1-SNAPSHOT", FILE_CODE },
    { "maven-proxy", "o/lib/1-SNAPSHOT/lib-1-SNAPSHOT.pom", "o:lib", "1-SNAPSHOT", FILE_CHANGING },
    { "maven-proxy", "archetype-catalog.xml.sha1", "", "", FILE_CHANGING },
    { "npm", "@s/x/-/x-2.0.0-rc.1.tgz", "@s/x", "2.0.0-rc.1", FILE_CODE },
    { "nuget", "lib/1.0.0/lib.nuspec", "lib", "1.0.0", FILE_DESCRIPTOR },
    { "pakx", "me/lib/1.0.0/lib-1.0.0.tgz", "me/lib", "1.0.0", FILE_CODE },
    { "php", "me/lib/1.0.0/lib-1.0.0.zip", "me/lib", "1.0.0", FILE_CODE },
    { "pypi-proxy", "lib/1.0/lib-1.0-py3-none-any.whl.metadata", "lib", "1.0", FILE_DESCRIPTOR },
    { "rpm-proxy", "Packages/j/java-11-jdk-11.0-1.el9.x86_64.rpm", "java-11-jdk", "11.0-1.el9", FILE_CODE },
    { "terraform", "providers/me/lib/1.0.0/x.zip", "providers/me/lib", "1.0.0", FILE_CODE },
};
enum { ROWS = sizeof rows / sizeof *rows };

static void every_format_reads_its_paths(void **state)
{
    struct arena a;

    arena_init(&a);
    meta_set_formats(format_rules);
    for (size_t f = 0; format_at(f); f++) {
        unsigned examples = 0;
        for (size_t i = 0; i < ROWS; i++) {
            if (format_of_type(rows[i].type, NULL) != format_at(f))
                continue;
            struct file_identity found = file_identify(&a, rows[i].type, rows[i].path);
            assert_string_equal(found.package ? found.package : "", rows[i].package);
            assert_string_equal(found.version ? found.version : "", rows[i].version);
            assert_int_equal(found.kind, rows[i].kind);
            examples++;
        }
        assert_true(examples > 0);
        assert_non_null(format_at(f)->rules.model);
        assert_non_null(format_at(f)->clients);
    }
    arena_release(&a);
}

int main(void)
{
    static const struct CMUnitTest tests[] = { cmocka_unit_test(every_format_reads_its_paths) };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
