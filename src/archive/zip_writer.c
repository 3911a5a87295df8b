/* SPDX-License-Identifier: Apache-2.0 */
/* Writes zip files with libarchive. */
#include "pantera/archive/zip_writer.h"

#include <archive.h>
#include <archive_entry.h>
#include <stdlib.h>
#include <string.h>

struct zip_writer {
    struct archive *archive;
    enum err err;
    struct why why;
};

static void result_note(struct zip_writer *w, bool succeeded)
{
    if (succeeded || w->err != OK)
        return;
    int number = archive_errno(w->archive);
    w->err = fail(&w->why, ERR_IO, "cannot write the zip file: %s", number > 0 ? strerror(number) : "failed");
}

struct zip_writer *zip_writer_new(int fd)
{
    struct zip_writer *w = calloc(1, sizeof *w);

    check(w != NULL);
    w->archive = archive_write_new();
    check(w->archive && archive_write_set_format_zip(w->archive) == ARCHIVE_OK);
    archive_write_set_bytes_in_last_block(w->archive, 1); /* no padding */
    result_note(w, archive_write_open_fd(w->archive, fd) == ARCHIVE_OK);
    return w;
}

void zip_writer_begin_file(struct zip_writer *w, const char *path, int64_t size)
{
    struct archive_entry *entry = archive_entry_new();

    check(entry != NULL);
    archive_entry_set_pathname(entry, path);
    archive_entry_set_mode(entry, AE_IFREG | 0644);
    archive_entry_set_size(entry, size);
    result_note(w, archive_write_header(w->archive, entry) == ARCHIVE_OK);
    archive_entry_free(entry);
}

void zip_writer_add(struct zip_writer *w, const void *data, size_t size)
{
    if (size > 0)
        result_note(w, archive_write_data(w->archive, data, size) == (la_ssize_t)size);
}

enum err zip_writer_end(struct zip_writer *w, struct why *why)
{
    result_note(w, archive_write_close(w->archive) == ARCHIVE_OK);
    enum err e = w->err;
    if (e != OK)
        fail(why, e, "%s", w->why.text);
    archive_write_free(w->archive);
    free(w);
    return e;
}
