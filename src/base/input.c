/* SPDX-License-Identifier: Apache-2.0 */
/* A buffered reader over memory or a file, for texts that are too large to load (pantera/base/input.h). */
#include "pantera/base/input.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#include "pantera/base/budget.h"

#define STEP KIB(256)

static void window_show(struct input *in)
{
    in->at = in->window.data;
    in->end = in->at + in->window.length;
}

void input_init(struct input *in, const char *data, int fd, size_t size)
{
    *in = (struct input){ .data = data, .fd = fd, .size = size };
    buf_init(&in->window, INPUT_WINDOW_MAX);
    (void)buf_puts(&in->window, "");
    window_show(in);
}

enum err input_end(struct input *in, enum err e, struct why *why)
{
    if (in->filter)
        in->filter->free(in->filter);
    buf_free(&in->window);
    return in->err ? fail(why, in->err, "%s", in->why.text) : e;
}

static enum err read_stored(struct input *in, size_t wanted)
{
    size_t left = in->size - in->end_offset, size = wanted < left ? wanted : left;
    char *at;

    if (buf_reserve(&in->window, size, &at))
        return ERR_TOO_BIG;
    if (in->data)
        memcpy(at, in->data + in->end_offset, size);
    for (size_t done = 0; !in->data && done < size;) {
        ssize_t n = pread(in->fd, at + done, size - done, (off_t)(in->end_offset + done));
        if (n == 0 || (n < 0 && errno != EINTR))
            return fail(&in->why, ERR_IO, "cannot read the index file: %s",
                        n ? strerror(errno) : "unexpected end of file");
        done += n > 0 ? (size_t)n : 0;
    }
    buf_advance(&in->window, size);
    in->ended = size == left;
    return OK;
}

static enum err read_filtered(struct input *in, size_t wanted)
{
    for (size_t done = 0, size; done < wanted && !in->ended; done += size) {
        const void *piece;
        enum err e = in->filter->next(in->filter, &piece, &size);
        if (e || (e = buf_add(&in->window, piece, size)))
            return e;
        in->ended = !size;
    }
    return OK;
}

bool input_more(struct input *in)
{
    size_t unread = (size_t)(in->end - in->at), wanted = unread > STEP ? unread : STEP;

    if (in->ended || in->err || (in->err = budget_check("the index", &in->why)))
        return false;
    buf_drop_front(&in->window, in->window.length - unread);
    in->err = in->filter ? read_filtered(in, wanted) : read_stored(in, wanted);
    if (buf_err(&in->window))
        in->err = fail(&in->why, ERR_TOO_BIG, "an index entry exceeds %zu MiB", INPUT_WINDOW_MAX >> 21);
    in->end_offset += in->window.length - unread;
    window_show(in);
    return !in->err && in->window.length > unread;
}

bool input_need(struct input *in, size_t size)
{
    while ((size_t)(in->end - in->at) < size)
        if (!input_more(in))
            return false;
    return true;
}

char *input_line(struct input *in)
{
    char *end;

    while (!(end = memchr(in->at, '\n', (size_t)(in->end - in->at))) && input_more(in))
        ;
    if (in->err || in->at == in->end)
        return NULL;
    char *line = in->at;
    in->at = end ? end + 1 : in->end;
    if (end)
        *end = 0;
    return line;
}

void input_digest(struct input *in, size_t size, unsigned kinds, struct digest_values *ret)
{
    struct digester *d = digester_new_sized(kinds, (int64_t)size);

    while (size && input_need(in, 1)) {
        size_t unread = (size_t)(in->end - in->at), piece = unread < size ? unread : size;
        digester_update(d, in->at, piece);
        in->at += piece;
        size -= piece;
    }
    digester_final(d, ret);
    digester_free(d);
}

size_t input_tell(const struct input *in)
{
    return in->end_offset - (size_t)(in->end - in->at);
}

void input_seek(struct input *in, size_t offset)
{
    check(!in->filter && offset <= in->size);
    if (offset <= in->end_offset && in->end_offset - offset <= in->window.length) {
        in->at = in->end - (in->end_offset - offset);
        return;
    }
    buf_clear(&in->window);
    window_show(in);
    in->end_offset = offset;
    in->ended = false;
}
