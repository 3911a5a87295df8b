/* SPDX-License-Identifier: Apache-2.0 */
/* Moves the bytes and descriptors of a parcel through a Unix socket. Small values are collected in a buffer,
 * so a usual job costs one system call in each direction. Large ones bypass it. */
#include <errno.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "pantera/base/clock.h"
#include "src/sandbox/internal.h"

union control {
    struct cmsghdr header;
    char bytes[CMSG_SPACE(sizeof(int))];
};

void parcel_begin(struct parcel *p, struct arena *a, size_t room, unsigned most_ms)
{
    p->arrives = !p->in_server;
    p->arena = a;
    p->room = room;
    p->received = p->helper_bytes = 0;
    p->deadline_ms = most_ms ? clock_mono_ms() + most_ms : 0;
    p->output_fd = -1;
    p->at = p->end = 0;
}

/* The bytes that a system call has moved. The server's sockets time out each second to get here. */
static size_t progress(struct parcel *p, ssize_t count)
{
    if (count == 0 || (count < 0 && errno != EINTR && errno != EAGAIN))
        p->state = PARCEL_CLOSED;
    else if (p->deadline_ms && clock_mono_ms() > p->deadline_ms)
        p->state = PARCEL_LATE;
    return count > 0 ? (size_t)count : 0;
}

static void send_all(struct parcel *p, char *data, size_t size, int fd)
{
    union control control = { .bytes = { 0 } };

    control.header.cmsg_len = CMSG_LEN(sizeof fd);
    control.header.cmsg_level = SOL_SOCKET;
    control.header.cmsg_type = SCM_RIGHTS;
    memcpy(CMSG_DATA(&control.header), &fd, sizeof fd);
    for (size_t done = 0; done < size && !p->state;) {
        struct iovec rest = { data + done, size - done };
        struct msghdr m = { .msg_iov = &rest, .msg_iovlen = 1 };
        if (fd >= 0 && !done) {
            m.msg_control = &control;
            m.msg_controllen = sizeof control;
        }
        done += progress(p, p->in_server ? sendmsg(p->socket, &m, MSG_NOSIGNAL)
                                         : write(p->socket, rest.iov_base, rest.iov_len));
    }
}

static void flush(struct parcel *p, int fd)
{
    send_all(p, p->buffer, p->end, fd);
    p->end = 0;
}

/* The server offers no room for descriptors, so the kernel drops any that a helper sends. */
static size_t receive_some(struct parcel *p, char *data, size_t size)
{
    union control control;
    struct msghdr m = { .msg_iov = &(struct iovec){ data, size }, .msg_iovlen = 1 };

    if (!p->in_server) {
        m.msg_control = &control;
        m.msg_controllen = sizeof control;
    }
    size_t count = progress(p, recvmsg(p->socket, &m, 0));
    if (count && CMSG_FIRSTHDR(&m)) {
        check(p->descriptor_count < PARCEL_DESCRIPTORS);
        memcpy(&p->descriptors[p->descriptor_count++], CMSG_DATA(&control.header), sizeof(int));
    }
    return count;
}

static void receive_all(struct parcel *p, char *data, size_t size)
{
    for (size_t done = 0; done < size && !p->state;) {
        size_t wanted = size - done, buffered = p->end - p->at;
        if (buffered) {
            size_t piece = wanted < buffered ? wanted : buffered;
            memcpy(data + done, p->buffer + p->at, piece);
            p->at += piece;
            done += piece;
        } else if (wanted >= PARCEL_BUFFER) {
            done += receive_some(p, data + done, wanted);
        } else {
            p->at = 0;
            p->end = receive_some(p, p->buffer, PARCEL_BUFFER);
        }
    }
    if (p->state)
        memset(data, 0, size);
}

void parcel_plain(struct parcel *p, void *data, size_t size)
{
    if (!size)
        return;
    if (p->arrives) {
        receive_all(p, data, size);
        return;
    }
    if (size > PARCEL_BUFFER - p->end)
        flush(p, -1);
    if (size > PARCEL_BUFFER) {
        send_all(p, data, size, -1);
        return;
    }
    memcpy(p->buffer + p->end, data, size);
    p->end += size;
}

bool parcel_turn(struct parcel *p)
{
    if (p->arrives)
        parcel_require(p, p->at == p->end);
    else
        flush(p, -1);
    p->at = p->end = 0;
    p->arrives = !p->arrives;
    return !p->state;
}

static void descriptor_close(void *fd)
{
    close(*(int *)fd);
}

/* The descriptor travels with the bytes that announce it, so it has arrived when they are read. */
void parcel_descriptor(struct parcel *p, int *fd)
{
    bool present = *fd >= 0;

    check(p->arrives != p->in_server);
    parcel_bool(p, &present);
    if (!p->arrives) {
        if (present)
            flush(p, *fd);
        return;
    }
    *fd = -1;
    parcel_require(p, !present || p->descriptor_count);
    if (!present || p->state)
        return;
    *fd = p->descriptors[0];
    memmove(p->descriptors, p->descriptors + 1, --p->descriptor_count * sizeof *fd);
    arena_on_release(p->arena, descriptor_close, arena_memdup(p->arena, fd, sizeof *fd));
}
