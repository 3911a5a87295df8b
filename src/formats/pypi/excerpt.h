/* SPDX-License-Identifier: Apache-2.0 */
/* An *excerpt* has the files of a project's page whose names begin alike, usually the wheels of one version.
 * A page can have megabytes, and a lock file can name a hundred of those wheels. So a proxy reads the page
 * once for the excerpt, and looks each file up there. Pure. */
#ifndef PYPI_EXCERPT_H
#define PYPI_EXCERPT_H

#include "pantera/registry/document.h"

/* The excerpt of `page` that has the file, if the page has it. Borrows `page`. */
struct document excerpt_document(struct arena *a, const struct document *page, const char *file_name);
/* Returns the result of that document as a source that page_open can read. */
struct document_source excerpt_as_page(struct arena *a, const struct document_source *excerpt);

#endif
