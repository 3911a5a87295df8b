/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a new replica with the current schema. Under AddressSanitizer, the migrations take longer than most
 * tests, so a program runs them only for its first replica. The others begin as copies of that file. */
#ifndef FX_SCHEMA_H
#define FX_SCHEMA_H

#include <stdio.h>
#include <stdlib.h>

#include "pantera/meta.h"
#include "storage/meta/internal.h"

struct fx_schema_file {
    char *data;
    size_t size;
};

static inline struct fx_schema_file fx_schema_migrate(const char *dir, const char *path)
{
    struct meta *meta = meta_open(dir);
    struct fx_schema_file copy;

    for (int number = 1; number <= meta_schema_known(); number++)
        meta_apply_migration(meta, (uint64_t)number, number);
    meta_close(meta);

    FILE *file = fopen(path, "rb");
    check(file && fseek(file, 0, SEEK_END) == 0);
    copy.size = (size_t)ftell(file);
    copy.data = malloc(copy.size);
    check(copy.data && fseek(file, 0, SEEK_SET) == 0 && fread(copy.data, 1, copy.size, file) == copy.size);
    check(fclose(file) == 0);
    return copy;
}

/* `dir` is empty. The migrations have the first log indexes, so the next one is meta_applied() + 1. */
static inline struct meta *fx_schema_open(const char *dir)
{
    static struct fx_schema_file migrated;
    char path[128];

    (void)snprintf(path, sizeof path, "%s/" META_FILE, dir);
    if (migrated.data) {
        FILE *file = fopen(path, "wb");
        check(file && fwrite(migrated.data, 1, migrated.size, file) == migrated.size && fclose(file) == 0);
    } else {
        migrated = fx_schema_migrate(dir, path);
    }
    struct meta *meta = meta_open(dir);
    check(meta_schema(meta) == meta_schema_known());
    return meta;
}

#endif
