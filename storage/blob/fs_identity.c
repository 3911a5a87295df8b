/* SPDX-License-Identifier: Apache-2.0 */
/* Tests whether a folder is the one that the metadata describes (pantera/blob/identity.h).
 *
 * The test needs no file of its own, so it also works for the folders of earlier releases. A current marker
 * is proof. So is the newest object, because markers can fail to be written. Older ones are not enough: a
 * mount point can hide a copy of the folder, or the markers that an earlier release wrote without the volume.
 * An adopted folder has neither proof, and gets an empty file among the markers instead.
 *
 * No result is remembered, because a volume can be unmounted at any time. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "fs.h"
#include "pantera/base/clock.h"
#include "pantera/base/gen.h"

enum { IDENTITY_VALID_MS = 1000 };

bool blob_identity_is_blank(const struct blob_identity *identity)
{
    return !identity->has_marker && identity->key_count == 0;
}

bool blob_identity_has_marker(const struct blob_identity *identity, const char *name)
{
    for (unsigned i = 0; i < IDENTITY_CLAIMS; i++)
        if (strstr(name, identity->claims[i]))
            return true;
    return false;
}

/* --- the test --- */

static bool folder_has(const char *root, const char *key)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", root, key);
    return access(path, F_OK) == 0;
}

/* A marker's name begins with its time. That of an adoption follows the prefix. */
static int64_t marker_time(const char *name)
{
    const char *prefix = strchr(ADOPTION_KEY_PREFIX, '/') + 1;

    return strtoll(strncmp(name, prefix, strlen(prefix)) == 0 ? name + strlen(prefix) : name, NULL, 16);
}

/* Returns 0 if the folder has a marker of the location, and otherwise an errno. Without an object as a second
 * proof, a marker of any age must do. */
static int marker_find(const char *root, const struct blob_identity *identity)
{
    int64_t oldest_ms = identity->key_count ? identity->marked_ms : 0;
    char path[PATH_MAX];
    bool is_found = false;

    snprintf(path, sizeof path, "%s/" MARKER_FOLDER, root);
    DIR *dir = opendir(path);
    if (!dir)
        return errno;
    for (const struct dirent *entry; !is_found && (entry = readdir(dir));)
        is_found =
            blob_identity_has_marker(identity, entry->d_name) && marker_time(entry->d_name) >= oldest_ms;
    closedir(dir);
    return is_found ? 0 : ENOENT;
}

/* Returns 0 if the folder passes, ENOENT if it is another one, or the errno that prevents the test. */
static int folder_test(const char *root, const struct blob_identity *identity)
{
    if (blob_identity_is_blank(identity) || identity->is_disposable)
        return 0;
    /* Before the first marker, a lost object must not lock the location. */
    if (!identity->has_marker && folder_has(root, "blobs"))
        return 0;
    for (unsigned i = 0; i < identity->key_count; i++) /* These cost less than listing the markers. */
        if (folder_has(root, identity->keys[i]))
            return 0;
    return marker_find(root, identity);
}

enum err folder_verify(const char *name, const char *root, const struct blob_identity *identity,
                       struct why *why)
{
    int errno_value = folder_test(root, identity);
    struct why problem = { "" };
    char text[64];

    if (errno_value == ENOENT)
        fail(&problem, ERR_STORE_DOWN,
             "the folder '%.70s' does not contain this storage location's data. Mount its volume on this "
             "node. If the data is lost for good, run `pantera storage adopt %s`",
             root, name);
    else if (errno_value)
        fail(&problem, ERR_STORE_DOWN, "cannot read the folder '%.150s': %s", root,
             strerror_r(errno_value, text, sizeof text));
    blob_health_identified(blob_health_of(name), errno_value ? problem.text : NULL);
    return errno_value ? fail(why, ERR_STORE_DOWN, "%s", problem.text) : OK;
}

void folder_probe(const char *name, const char *root, const struct blob_identity *identity)
{
    struct why why;
    struct blob_failure failure = { .began_ms = clock_mono_ms(),
                                    .reason = FAILURE_UNAVAILABLE,
                                    .text = why.text };

    if (folder_verify(name, root, identity, &why) == OK)
        blob_probe_worked(blob_health_of(name), failure.began_ms);
    else
        blob_probe_failed(blob_health_of(name), &failure);
}

/* --- adoption --- */

/* Opens the file or folder with `flags`, and makes it durable. Returns an errno or 0. */
static int path_sync(const char *path, int flags)
{
    int fd = open(path, flags | O_CLOEXEC, 0644);
    int errno_value = fd < 0 || fsync(fd) != 0 ? errno : 0;

    if (fd >= 0)
        close(fd);
    return errno_value;
}

enum err folder_adopt(const char *root, const struct blob_identity *identity, struct why *why)
{
    char objects[PATH_MAX], markers[PATH_MAX], file[PATH_MAX], text[64];

    /* Objects can be lost or deleted before the leader writes its next marker. */
    if ((identity->has_marker ? marker_find(root, identity) : folder_test(root, identity)) == 0)
        return OK;
    snprintf(objects, sizeof objects, "%s/blobs/", root); /* Without it, no object would count as missing. */
    snprintf(markers, sizeof markers, "%s/" MARKER_FOLDER "/", root);
    snprintf(file, sizeof file, "%s/" ADOPTION_KEY_PREFIX "%012" PRIx64 "-%s", root,
             (uint64_t)MAX(clock_wall_ms(), identity->marked_ms), identity->claims[0]);
    int errno_value = fs_make_folders(objects);
    if (!errno_value)
        errno_value = fs_make_folders(markers);
    if (!errno_value)
        errno_value = path_sync(file, O_WRONLY | O_CREAT);
    if (!errno_value)
        errno_value = path_sync(markers, O_RDONLY);
    if (!errno_value)
        errno_value = path_sync(root, O_RDONLY);
    if (!errno_value)
        return OK;
    return fail(why, ERR_CONFLICT, "cannot write to the folder '%.150s': %s", root,
                strerror_r(errno_value, text, sizeof text));
}

/* --- open stores --- */

void fs_identity_refresh(struct fs_store *s)
{
    struct fs_identity *identity = &s->identity;
    uint64_t generation = gen_get(GEN_REPO, 0), now_ms = clock_mono_ms();
    struct blob_identity expected;

    if (!s->base.identity_read || (now_ms < identity->valid_until_ms && generation == identity->generation))
        return;
    s->base.identity_read(s->base.name, &expected, s->base.identity_arg);
    identity->generation = generation;
    /* The first object or marker, which another node may write, must count at once. */
    identity->valid_until_ms = expected.has_marker ? now_ms + IDENTITY_VALID_MS : 0;
    pthread_mutex_lock(&identity->lock);
    identity->expected = expected;
    pthread_mutex_unlock(&identity->lock);
}

enum err fs_identity_verify(struct fs_store *s, struct why *why)
{
    if (!s->base.identity_read)
        return OK;
    pthread_mutex_lock(&s->identity.lock);
    struct blob_identity expected = s->identity.expected;
    pthread_mutex_unlock(&s->identity.lock);
    return folder_verify(s->identity.name, s->root, &expected, why);
}
