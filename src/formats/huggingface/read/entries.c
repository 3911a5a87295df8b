/* SPDX-License-Identifier: Apache-2.0 */
/* Searches and reads the lines of a snapshot. The text comes from the sandbox, so nothing here trusts it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "src/formats/huggingface/read/snapshot.h"

static const char *line_after(const char *at, const char *end)
{
    const char *line_feed = memchr(at, '\n', (size_t)(end - at));

    return line_feed ? line_feed + 1 : end;
}

struct snapshot snapshot_open(const char *data, size_t size)
{
    return (struct snapshot){ line_after(data, data + size), data + size };
}

/* The tab sorts before every byte of a path, so a whole line compares as its path does. */
void snapshot_seek(struct snapshot *s, const char *path)
{
    size_t length = strlen(path);

    for (const char *high = s->end; s->at < high;) {
        const char *line_feed = memrchr(s->at, '\n', (size_t)(high - s->at) / 2);
        const char *line = line_feed ? line_feed + 1 : s->at;
        size_t left = (size_t)(s->end - line);
        if (memcmp(line, path, left < length ? left : length) < 0)
            s->at = line_after(line, s->end);
        else
            high = line;
    }
}

bool snapshot_next(struct snapshot *s, struct arena *a, struct snapshot_entry *ret)
{
    const char *next = line_after(s->at, s->end);
    char *line = arena_strndup(a, s->at, (size_t)(next - s->at));

    s->at = next;
    ret->path = strsep(&line, "\t");
    const char *size = strsep(&line, "\t");
    ret->git_id = strsep(&line, "\t");
    ret->sha256 = strsep(&line, "\n");
    if (!ret->sha256)
        return false;
    ret->size = strtoll(size, NULL, 10);
    return ret->size >= SIZE_OF_FOLDER && hub_is_git_id(ret->git_id) &&
           (!*ret->sha256 || hub_is_sha256(ret->sha256));
}

bool snapshot_find(struct snapshot s, struct arena *a, const char *path, struct snapshot_entry *ret)
{
    snapshot_seek(&s, path);
    return snapshot_next(&s, a, ret) && strcmp(ret->path, path) == 0;
}

int64_t lfs_pointer_size(int64_t file_size)
{
    enum { WITHOUT_SIZE = 125 };

    return WITHOUT_SIZE + snprintf(NULL, 0, "%lld", (long long)file_size);
}
