/* SPDX-License-Identifier: Apache-2.0 */
/* Replays the seeds and findings of the fuzz targets over formats.def (tests/fuzz/README.md). */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#include <glob.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/fuzz/harness/harness.h"

#define FUZZ_CORPUS "tests/fuzz/corpus" /* the test runs in the root of the source tree */
enum { INPUT_MAX = 1 << 16 };

static const char *const formats[] = {
#define FORMAT(name) #name,
#include "src/formats/formats.def"
#undef FORMAT
};
enum { FORMATS = sizeof formats / sizeof *formats };

static struct harness_outcome input_run(const char *path)
{
    static uint8_t data[INPUT_MAX];
    FILE *file = fopen(path, "rb");

    if (!file) {
        fail_msg("cannot open %s", path);
        abort(); /* fail_msg does not return either, but is not declared so. */
    }
    size_t size = fread(data, 1, sizeof data, file);
    assert_true(feof(file));
    assert_int_equal(fclose(file), 0);
    print_message("%s\n", path + strlen(FUZZ_CORPUS "/")); /* names the input if the harness aborts */
    struct harness_outcome outcome = harness_run(data, size);
    assert_non_null(outcome.format);
    return outcome;
}

static bool is_finding(const char *path)
{
    return strstr(path, "/found-") != NULL;
}

/* Every request of every seed succeeds, and every format has a seed for which `reached` is true. `without`
 * has the formats that have nothing to fuzz, between blanks. */
static void seeds_check(const char *pattern, bool (*reached)(const struct harness_outcome *o),
                        const char *without)
{
    bool covered[FORMATS] = { false };
    unsigned problems = 0;
    glob_t seeds;

    assert_int_equal(glob(pattern, 0, NULL, &seeds), 0);
    for (size_t i = 0; i < seeds.gl_pathc; i++) {
        if (is_finding(seeds.gl_pathv[i]))
            continue;
        struct harness_outcome outcome = input_run(seeds.gl_pathv[i]);
        if (*outcome.refusal) {
            print_error("%s is refused: %s\n", seeds.gl_pathv[i], outcome.refusal);
            problems++;
        }
        for (unsigned f = 0; f < FORMATS; f++)
            covered[f] = covered[f] || (strcmp(formats[f], outcome.format) == 0 && reached(&outcome));
    }
    globfree(&seeds);
    for (unsigned f = 0; f < FORMATS; f++) {
        char word[64];
        (void)snprintf(word, sizeof word, " %s ", formats[f]);
        if (!covered[f] && !strstr(without, word)) {
            print_error("the format %s needs a seed in %s\n", formats[f], pattern);
            problems++;
        }
    }
    assert_int_equal(problems, 0);
}

static bool was_inspected(const struct harness_outcome *o)
{
    return o->inspected > 0;
}

static bool was_removed(const struct harness_outcome *o)
{
    return o->removed > 0;
}

static bool was_composed(const struct harness_outcome *o)
{
    return o->composed > 0;
}

static bool was_shown(const struct harness_outcome *o)
{
    return o->shown > 0;
}

/* The format `file` stores bytes without reading them. */
static void every_format_accepts_an_upload(void **state)
{
    seeds_check(FUZZ_CORPUS "/fuzz_inspect/*", was_inspected, " file ");
}

/* The others list their versions from rows, which the harness lacks. */
static void every_format_with_a_document_deletes_its_upload(void **state)
{
    seeds_check(FUZZ_CORPUS "/fuzz_inspect/*", was_removed, " file docker go gradle maven ");
}

static void every_format_composes_an_index(void **state)
{
    seeds_check(FUZZ_CORPUS "/fuzz_compose/*", was_composed, " file ");
}

/* The page of an image has only what the rows say. */
static void every_format_shows_a_page(void **state)
{
    seeds_check(FUZZ_CORPUS "/fuzz_page/*", was_shown, " file docker ");
}

/* Each of these inputs once ended the process or broke a rule of the harness. */
static void findings_do_no_harm(void **state)
{
    glob_t findings;

    assert_int_equal(glob(FUZZ_CORPUS "/fuzz_{inspect,compose,page}/found-*", GLOB_BRACE, NULL, &findings),
                     0);
    for (size_t i = 0; i < findings.gl_pathc; i++)
        (void)input_run(findings.gl_pathv[i]);
    globfree(&findings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_format_accepts_an_upload),
        cmocka_unit_test(every_format_with_a_document_deletes_its_upload),
        cmocka_unit_test(every_format_composes_an_index),
        cmocka_unit_test(every_format_shows_a_page),
        cmocka_unit_test(findings_do_no_harm),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
