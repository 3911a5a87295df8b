/* SPDX-License-Identifier: Apache-2.0 */
/* The dialects of XML at their edges. tests/conformance/xml_dialects.py has the ordinary cases. */
#include <stdlib.h>
#include <string.h>

#include "pantera/parse/charset.h"
#include "pantera/parse/xml.h"

#include "tests/support/fx_arena.h"

/* The copy has no byte behind its end, so a sanitizer sees a read beyond it. */
static enum err read_exactly(const char *text, size_t size, struct why *why)
{
    char *copy = memcpy(malloc(size), text, size);
    enum err e = xml_read(copy, size, &(struct xml_reader){ .dialect = XML_LENIENT }, why);

    free(copy);
    return e;
}

static void no_beginning_of_a_document_passes_for_the_whole(void **state)
{
    static const char narrow[] = "\n<?xml version='1.0' encoding='GBK'?><!DOCTYPE a [<!ENTITY b \"]>\">]>"
                                 "<a><!-- c --><![CDATA[\x81]]]>&oslash;&#65;]]></a>";
    static const char wide[] = "\xff\xfe<\0a\0>\0\x34\xd8\x1e\xdd<\0/\0a\0>\0";

    for (size_t size = 1; size < sizeof narrow; size++)
        assert_int_equal(read_exactly(narrow, size, NULL) == OK, size == sizeof narrow - 1);
    for (size_t size = 1; size < sizeof wide; size++)
        assert_int_equal(read_exactly(wide, size, NULL) == OK, size == sizeof wide - 1);
}

static void an_error_has_the_line_of_the_original(void **state)
{
    static const char text[] = "\n<?xml version='1.0'\n?>\n<a><!--\n-->&unknown;</a>";
    struct why why;

    assert_int_equal(read_exactly(text, strlen(text), &why), ERR_BAD_REQUEST);
    assert_non_null(strstr(why.text, "line 5"));
}

static void broken_characters_are_replaced(void **state)
{
    assert_string_equal(charset_decode_text(&arena, "\xfe\xff\xd8\x34\0x\0", 7).text,
                        CHARSET_REPLACEMENT "x" CHARSET_REPLACEMENT);
    assert_string_equal(charset_decode_text(&arena, "\xff\xfe\0\0x\0\0\0\0\0\x11\0", 12).text,
                        "x" CHARSET_REPLACEMENT);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(no_beginning_of_a_document_passes_for_the_whole),
        TEST(an_error_has_the_line_of_the_original),
        TEST(broken_characters_are_replaced),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
