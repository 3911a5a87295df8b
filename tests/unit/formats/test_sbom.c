/* SPDX-License-Identifier: Apache-2.0 */
/* SBOMs in the shapes that real tools write, and the questions that find their components. */
#include <string.h>

#include "pantera/base/json.h"
#include "pantera/base/strbuf.h"
#include "pantera/base/text.h"
#include "pantera/format.h"
#include "pantera/format/component.h"
#include "pantera/meta/policy/notation.h"
#include "src/formats/common/inventory/readers.h"

#include "tests/support/fx_arena.h"

#define BOM "{'bomFormat':'CycloneDX',"

static struct file_inventory inventory;

static enum err bytes_read(const char *text, size_t size, bool is_scan)
{
    inventory = (struct file_inventory){ .arena = &arena, .size = size, .is_scan = is_scan, .tool = "" };
    inventory.items = json_in(&arena, json_array());
    return sbom_read(&inventory, text, &(struct why){ "" });
}

/* The tests write ' for ". */
static enum err text_read(const char *text, bool is_scan)
{
    return bytes_read(text_replace(&arena, text, "'", "\""), strlen(text), is_scan);
}

static const char *items_of(const char *document)
{
    struct strbuf list = strbuf_in(&arena);
    const char *family, *key, *versions;

    assert_int_equal(text_read(document, false), OK);
    for (size_t i = 0; i < json_array_size(inventory.items); i++) {
        assert_int_equal(json_unpack(json_array_get(inventory.items, i), "[sss]", &family, &key, &versions),
                         0);
        strbuf_printf(&list, "%s%s:%s@%s", i ? " " : "", family, key, versions);
    }
    return text_replace(&arena, list.text, "\"", "'");
}

static void package_urls_give_all_their_names(void **state)
{
    static const char *const cases[][2] = {
        { "deb/debian/libc6@2.36-9?upstream=glibc", "deb:libc6@2.36-9 deb:glibc@2.36-9" },
        { "deb/debian/a@1%3A2-1+b1?upstream=c++%402-1", "deb:a@1:2-1+b1 deb:c++@2-1" },
        { "rpm/redhat/a@3-4.el9?epoch=1&upstream=b-c-3.1-4.el9.src.rpm",
          "rpm:a@1:3-4.el9 rpm:b-c@1:3.1-4.el9" },
        { "alpine/xz@5.6.1-r0?upstream=xz", "apk:xz@5.6.1-r0" },
        { "golang/x.example/a/b@v4.5.0#v4", "go:x.example/a/b/v4@v4.5.0" },
        { "golang/x.example/a@v1.5.0#api/v1", "go:x.example/a@v1.5.0 go:x.example/a/api/v1@v1.5.0" },
        { "golang/std@go1.21", "go:stdlib@v1.21.0" },
        { "golang/stdlib@1.21rc2%20X:boringcrypto", "go:stdlib@v1.21.0-rc.2" },
        { "golang/x.example/a@(devel)", "go:x.example/a@*" },
        { "npm/@a%2Fb@3.2.7", "npm:@a/b@3.2.7" },
        { "npm/@a/b", "npm:@a/b@*" },
        { "npm/a@file:../b", "npm:a@*" },
        { "maven/g%2Fa@UNKNOWN", "maven:g.a@*" },
        { "GitHub/actions/cache@v4", "github:actions/cache@4" },
        { "generic/node@20.1", "generic:node@20.1" },
        { "vulnerability/CVE-1@1", "" },
        { "vulnerability-proxy/CVE-1@1", "" },
        { "npm/%ff@1", "" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const char *items = items_of(arena_printf(&arena, "{'components':[{'purl':'pkg:%s'}]}", cases[i][0]));
        assert_string_equal(items, cases[i][1]);
        assert_int_equal(inventory.dropped, !*items);
    }
}

static void every_dialect_gives_sources_dropped_packages_and_the_tool(void **state)
{
    static const char *const documents[] = {
        BOM
        "'metadata':{'tools':[{'name':'t','version':'1'}],'component':{'name':'image'}},'components':["
        "{'purl':'pkg:deb/d/a','version':'1','properties':[{'name':'aquasecurity:trivy:SrcName','value':'s'},"
        "{'name':'aquasecurity:trivy:SrcEpoch','value':'2'},{'name':'aquasecurity:trivy:SrcVersion','value':'"
        "3'},"
        "{'name':'aquasecurity:trivy:SrcRelease','value':'4'}]},{'name':'b','version':'5'},"
        "{'type':'file','name':'f'},{'type':'application','name':'app/yarn.lock'}]}",

        "<?xml version='1.0' encoding='UTF-8'?><bom><metadata><tools><components><component><name>t</name>"
        "<version>1</version></component></components></tools></metadata><components><component>"
        "<purl>pkg:deb/d/a@1</purl><properties><property name='aquasecurity:trivy:SrcName'>s</property>"
        "<property name='aquasecurity:trivy:SrcVersion'>2:3-4</property></properties></component>"
        "<component><name>b</name><supplier><name>x</name></supplier><version>5</version></component>"
        "<component type='operating-system'><name>debian</name></component></components></bom>",

        "{'creationInfo':{'creators':['Tool: t-1']},'packages':[{'sourceInfo':'built package from: s 2:3-4',"
        "'externalRefs':[{'referenceLocator':'cpe:2.3'},{'referenceLocator':'pkg:deb/d/a@1'}]},"
        "{'name':'b','versionInfo':'5'},{'name':'i','externalRefs':[{'referenceLocator':'pkg:oci/i'}]}]}",

        "SPDXVersion: SPDX-2.3\rCreator: Tool: t-1\rPackageName: a\rExternalRef: X purl pkg:deb/d/a@1\r"
        "PackageSourceInfo: <text>built package from: s 2:3-4</text>\rPackageName: b\rPackageVersion: 5\r"
        "PackageName: debian\rPrimaryPackagePurpose: OPERATING-SYSTEM",

        ("{'descriptor':{'name':'t','version':'1'},'artifacts':[{'purl':'pkg:deb/d/a@1?upstream=s%402:3-4'},"
         "{'name':'b','version':'5','type':'binary','purl':''}]}"),
    };

    for (size_t i = 0; i < sizeof documents / sizeof *documents; i++) {
        assert_string_equal(items_of(documents[i]), "deb:a@1 deb:s@2:3-4 generic:b@5");
        assert_int_equal(inventory.dropped, 1);
        assert_string_equal(inventory.tool, "t 1");

        const char *text = text_replace(&arena, documents[i], "'", "\"");
        text = text_replace(&arena, text, "UTF-8", "UTF-16");
        char *wide = arena_alloc(&arena, 2 * strlen(text) + 2);
        wide[0] = (char)0xff; /* the byte order mark */
        wide[1] = (char)0xfe;
        for (size_t k = 0; text[k]; k++)
            wide[2 + 2 * k] = text[k];
        assert_int_equal(bytes_read(wide, 2 + 2 * strlen(text), false), OK);
        assert_int_equal(json_array_size(inventory.items), 3);
    }
    static const char with_nul[] = "SPDXVersion: SPDX-2.3\nA: \0\nExternalRef: X purl pkg:deb/d/a@1";
    assert_int_equal(bytes_read(with_nul, sizeof with_nul - 1, false), OK);
    assert_int_equal(json_array_size(inventory.items), 1);
}

#define FINDING                                                                                              \
    "{'ids':['G-1','C-1'],'format':'deb','package':'a','version':'2',"                                       \
    "'severity':'medium','fixed':'3','summary':'x y'}"

static void vulnerabilities_are_indexed_by_each_id(void **state)
{
    static const char *const documents[] = {
        BOM
        "'vulnerabilities':[{'id':'G-1','references':[{'id':'G-1'},{'id':'C-1'}],'description':'x\\ny',"
        "'source':{'name':'d'},'ratings':[{'severity':'high'},{'source':{'name':'d'},'severity':'medium'}],"
        "'recommendation':'Upgrade liba to version 2.5; Upgrade a to version 4, 1, 3','affects':["
        "{'ref':'r 1'},{'ref':'urn:cdx:1/1#r%201'},{'ref':'pkg:deb/d/a@2?package-id=1'}]},"
        "{'id':'C-2','analysis':{'state':'not_affected'}}],"
        "'components':[{'bom-ref':'r 1','purl':'pkg:deb/d/a@2'}]}",

        "<bom><components><component bom-ref='r'><purl>pkg:deb/d/a@2</purl></component></components>"
        "<vulnerabilities><vulnerability><id>G-1</id><references><reference><id>C-1</id></reference>"
        "</references><ratings><rating><score>4.0</score><method>CVSSv31</method></rating><rating>"
        "<score>9</score><method>other</method></rating></ratings><detail>x y</detail><affects><target>"
        "<ref>r</ref><versions><version><version>3</version><status>unaffected</status></version></versions>"
        "</target></affects></vulnerability></vulnerabilities></bom>",
    };

    for (size_t i = 0; i < sizeof documents / sizeof *documents; i++)
        assert_string_equal(items_of(documents[i]),
                            "deb:a@2 vulnerability:G-1@" FINDING " vulnerability:C-1@" FINDING);
    assert_non_null(strstr(items_of(BOM "'vulnerabilities':[{'id':'C-3'}]}"), "vulnerability:C-3@"));
}

static void a_scan_is_cyclonedx_and_can_be_empty(void **state)
{
    static const char *const refused[] = { "",
                                           "{}",
                                           "[]",
                                           "<html/>",
                                           BOM,
                                           BOM "'components':{}}",
                                           BOM "'vulnerabilities':[1]}",
                                           "SPDXVersion: SPDX-2.3" };

    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_int_equal(text_read(refused[i], true), ERR_BAD_REQUEST);
    assert_int_equal(text_read(BOM "'version':1}", true), OK);
    assert_int_equal(inventory.kind, INVENTORY_SBOM);
}

static void questions_have_the_spelling_of_the_index(void **state)
{
    static const char *const cases[][2] = {
        { "pkg:apk/alpine/xz-libs@5.6.1-r0?arch=x86", "apk:xz-libs@5.6.1-r0" },
        { "Alpine:alpine/xz >=5.6.0, <5.6.2", "apk:xz@>=5.6.0 <5.6.2" },
        { "go:std@>=go1.21.0 <go1.21.5", "go:stdlib@>=v1.21.0 <v1.21.5" },
        { "pkg:golang/x.example/a#b", "go:x.example/a@* go:x.example/a/b@*" },
        { "generic:Simple Launcher@1.1", "file:Simple Launcher@1.1 generic:Simple Launcher@1.1" },
        { "pkg:generic/a/b.zip", "file:a/b.zip@* generic:a/b.zip@*" },
        { "gradle:g:a:1", "maven:g:a@1" },
        { "nmp:a", "" },
        { "apk:", "" },
        { "apk:a@>2 <1", "" },
        { "pkg:npm/a@", "" },
        { "pkg:vulnerability/C-1", "" },
    };

    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct strbuf list = strbuf_in(&arena);
        struct component_question q;
        enum err e = component_question_read(&arena, cases[i][0], NULL, &q, NULL);
        for (unsigned k = 0; k < q.count; k++)
            strbuf_printf(&list, "%s%s:%s@%s", k ? " " : "", q.subjects[k].family, q.subjects[k].package,
                          q.subjects[k].versions);
        assert_string_equal(list.text, cases[i][1]);
        assert_int_equal(e, list.length ? OK : ERR_BAD_REQUEST);
    }
}

static void foreign_versions_have_a_natural_order(void **state)
{
    static const char *const rising[] = { "0.9",     "1",          "1.0.1",       "1.2~",   "1.2_alpha",
                                          "1.2_rc1", "1.2_rc1-r3", "1.2_rc10",    "1.2",    "1.2-r0",
                                          "1.2-r9",  "1.2-r10",    "1.2_git2024", "1.2_p1", "1.2a",
                                          "1.2p",    "1.2r-r0",    "1.2.1",       "1.10",   "1:0.1" };
    const struct meta_format *rules = package_rules(&arena, "alpm", "a");

    for (size_t i = 0; i < sizeof rising / sizeof *rising; i++)
        for (size_t k = 0; k < i; k++)
            if (rules->version_compare(rising[k], rising[i]) >= 0 ||
                rules->version_compare(rising[i], rising[k]) <= 0)
                fail_msg("%s is not below %s", rising[k], rising[i]);
    assert_true(version_is(rules, "5.6.0-r2", "5.6"));
    assert_false(version_is(rules, "5.6.0-r2", "5.6.0-r1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(package_urls_give_all_their_names),
        TEST(every_dialect_gives_sources_dropped_packages_and_the_tool),
        TEST(vulnerabilities_are_indexed_by_each_id),
        TEST(a_scan_is_cyclonedx_and_can_be_empty),
        TEST(questions_have_the_spelling_of_the_index),
        TEST(foreign_versions_have_a_natural_order),
    };

    meta_set_formats(format_rules);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
