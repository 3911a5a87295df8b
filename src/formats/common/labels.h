/* SPDX-License-Identifier: Apache-2.0 */
/* Readers for the usual syntaxes of a package's label (pantera/registry/label.h). */
#ifndef FORMATS_LABELS_H
#define FORMATS_LABELS_H

#include "pantera/registry/label.h"

label_read_fn label_from_json, label_from_yaml;
label_read_fn label_from_lines; /* "KEY: VALUE" or "KEY = VALUE", up to the first empty line */

#endif
