/* SPDX-License-Identifier: Apache-2.0 */
/* Sorts packages by name, last update or size: package_order.h. */
#include "api/artifacts/package_order.h"

#include <string.h>
#include <strings.h>

#include "pantera/base/text.h"

struct package_order package_order_read(struct http_request *req, enum package_sort otherwise)
{
    static const char *const names[] = {
        [PACKAGES_BY_NAME] = "name", [PACKAGES_BY_UPDATED] = "updated", [PACKAGES_BY_SIZE] = "size"
    };
    const char *sort = query_get(&req->arena, req->query, "sort");
    const char *direction = query_get(&req->arena, req->query, "sort_dir");
    struct package_order order = { .by = otherwise };

    for (enum package_sort by = PACKAGES_BY_NAME; sort && by <= PACKAGES_BY_SIZE; by++)
        if (strcmp(sort, names[by]) == 0)
            order.by = by;
    if (direction && *direction)
        order.descending = strcasecmp(direction, "desc") == 0;
    else
        order.descending = order.by != PACKAGES_BY_NAME;
    return order;
}

void package_totals_add(struct package_totals *totals, const struct package_order *order, int64_t value)
{
    if (order->by == PACKAGES_BY_SIZE)
        totals->value += value;
    else if (order->by == PACKAGES_BY_UPDATED && value > totals->value)
        totals->value = value;
}

int package_order_compare(const struct package_order *order, const struct package_totals *a,
                          const struct package_totals *b)
{
    int result = (a->value > b->value) - (a->value < b->value);

    if (result == 0)
        result = strcmp(a->key, b->key);
    return order->descending ? -result : result;
}
