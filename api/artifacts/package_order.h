/* SPDX-License-Identifier: Apache-2.0 */
/* The orders in which lists and search results show packages. */
#ifndef API_PACKAGE_ORDER_H
#define API_PACKAGE_ORDER_H

#include "pantera/http.h"
#include "pantera/meta/artifacts/package.h"

enum package_sort { PACKAGES_UNSORTED, PACKAGES_BY_NAME, PACKAGES_BY_UPDATED, PACKAGES_BY_SIZE };
struct package_order {
    enum package_sort by;
    bool descending;
};
/* Reads ?sort= and ?sort_dir=. By default names ascend, and the newest or largest package comes first. */
struct package_order package_order_read(struct http_request *req, enum package_sort otherwise);

/* What a package is sorted by, over all repositories that have it. */
struct package_totals {
    const char *key;
    int64_t value; /* its size or its last update, as the order needs */
};
/* Adds the package's value in one repository. */
void package_totals_add(struct package_totals *totals, const struct package_order *order, int64_t value);
int package_order_compare(const struct package_order *order, const struct package_totals *a,
                          const struct package_totals *b);

#endif
