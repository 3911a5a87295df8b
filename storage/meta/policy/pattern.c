/* SPDX-License-Identifier: Apache-2.0 */
/* The one reader of patterns (pantera/meta/policy/notation.h). Stored rules depend on its results. */
#include "pantera/meta/policy/notation.h"

#include <string.h>

#include "pantera/base/text.h"

struct pattern pattern_read(struct arena *a, const char *type, enum pattern_use use, const char *text)
{
    const struct meta_format *f = type_rules(type);
    bool has_packages = f && f->notation;

    if (use == PATTERN_OF_WRITE_POLICY) {
        if (!has_packages || strchr(text, '/'))
            return (struct pattern){ text, SUBJECT_PATH };
        /* "dev-*" is about versions, so that it frees no release of the package dev-portal. */
        bool is_suffix = *text == '*' && !text_has_suffix(text, "*");
        return (struct pattern){ text, is_suffix ? SUBJECT_FILE_NAME : SUBJECT_VERSION };
    }
    bool is_role = f && use == PATTERN_OF_ROLE;
    struct pattern p = { is_role && f->pattern_key ? f->pattern_key(a, text) : package_key(a, type, text),
                         SUBJECT_PACKAGE };
    if (!has_packages || (is_role && f->pattern_subject == PATTERNS_NAME_PATHS))
        p.subject = use == PATTERN_OF_GROUP ? SUBJECT_FOLDER : SUBJECT_PATH;
    return p;
}

const char *pattern_visible(struct arena *a, const char *text)
{
    static const char *const unseen[] = { "\ufeff", "\u00ad", "\u200b", "\u200c",
                                          "\u200d", "\u200e", "\u200f", "\u2060" };

    for (size_t i = 0; i < sizeof unseen / sizeof *unseen; i++)
        if (strstr(text, unseen[i]))
            text = text_replace(a, text, unseen[i], "");
    return text_replace(a, text, "\u00a0", " ");
}
