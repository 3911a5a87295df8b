/* SPDX-License-Identifier: Apache-2.0 */
/* `panterad --reset-admin`, for an operator who is locked out. It chooses the administrator, generates a
 * password, and writes a request file into the data folder. The node carries the request out and appends its
 * answer (pantera/auth/admin_reset.h). */
#include "src/reset_admin.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "pantera/auth.h"
#include "pantera/auth/admin_reset.h"
#include "pantera/base/clock.h"
#include "pantera/base/ids.h"
#include "pantera/base/json.h"
#include "pantera/base/text.h"
#include "pantera/meta/accounts/role.h"
#include "pantera/meta/accounts/user.h"
#include "src/admin_password.h"
#include "src/process.h"

enum { PASSWORD_BYTES = 18, ANSWER_WAIT_MS = 15000, POLL_INTERVAL_US = 50000 };

struct reset_request {
    struct arena arena;
    struct config *config;
    struct stat replica;
    const char *name;
    bool creates;
    int64_t version; /* of the user's password */
    char password[2 * PASSWORD_BYTES + 1];
    int fd;
    size_t size;
};

/* A new user is the last resort, for a registry whose administrators all sign in with a provider. */
static enum err admin_choose(struct reset_request *o, struct meta_reader *reader, struct why *why)
{
    json_t *admins = json_in(&o->arena, local_admins(reader));
    struct user user;

    if (!o->name && json_array_size(admins) == 1)
        o->name = json_string_value(json_array_get(admins, 0));
    if (!o->name)
        o->name = o->config->user_name ? o->config->user_name : "admin";
    if (json_has_text(admins, o->name) && user_get(reader, &o->arena, o->name, &user, NULL) == OK) {
        o->version = user.version;
        return OK;
    }
    if (json_array_size(admins))
        return fail(why, ERR_NOT_FOUND, "'%.60s' is not a local administrator; choose one of %s", o->name,
                    json_text(&o->arena, json_incref(admins)));
    if (!name_valid(o->name) || user_get(reader, &o->arena, o->name, &user, NULL) == OK)
        return fail(
            why, ERR_CONFLICT,
            "there is no local administrator. To create one, specify a valid, unused name instead of '%.60s'",
            o->name);
    o->creates = true;
    return OK;
}

static enum err replica_consult(struct reset_request *o, struct why *why)
{
    const char *path = arena_printf(&o->arena, "%s/" META_FILE, o->config->home);

    if (stat(path, &o->replica) != 0)
        return fail(why, ERR_IO,
                    "cannot read '%.100s': %s. Pass the node's configuration with -f, and run as the node's "
                    "user or root",
                    path, strerror(errno));
    struct meta_reader *reader = meta_reader_open(o->config->home, why);
    if (!reader)
        return ERR_IO;
    enum err e;
    if (meta_reader_schema(reader) == 0)
        e = fail(why, ERR_NOT_FOUND,
                 "this node has no users yet; run the command on a node that has the cluster's data");
    else if (meta_reader_schema(reader) < SCHEMA_FLOOR)
        e = fail(why, ERR_CONFLICT,
                 "this data is from an earlier release; start the node first, to upgrade it");
    else
        e = admin_choose(o, reader, why);
    meta_reader_close(reader);
    return e;
}

static enum err request_write(struct reset_request *o, struct why *why)
{
    const char *path = arena_printf(&o->arena, "%s/" ADMIN_RESET_FILE, o->config->home);
    char hash[160];

    random_hex(o->password, PASSWORD_BYTES);
    if (password_hash_now(o->password, hash) != OK)
        return fail(why, ERR_UNAVAILABLE, "there is not enough memory to hash a password");
    json_t *order =
        json_pack("{s:s, s:s, s:b, s:I, s:I}", "name", o->name, "password", hash, "creates", o->creates,
                  "version", (json_int_t)o->version, "ordered_ms", (json_int_t)clock_wall_ms());
    const char *line = arena_printf(&o->arena, "%s\n", json_text(&o->arena, order));
    o->size = strlen(line);
    o->fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (o->fd < 0 && errno == EEXIST)
        return fail(why, ERR_CONFLICT,
                    "an earlier reset is still waiting for the node to become ready; to cancel that reset, "
                    "delete '%s'",
                    path);
    if (o->fd < 0)
        return fail(why, ERR_IO, "cannot create '%.150s': %s", path, strerror(errno));
    /* The node accepts only a file of its own user. */
    bool has_owner = geteuid() != 0 || fchown(o->fd, o->replica.st_uid, o->replica.st_gid) == 0;
    if (has_owner && write(o->fd, line, o->size) == (ssize_t)o->size && fsync(o->fd) == 0)
        return OK;
    enum err e = fail(why, ERR_IO, "cannot write '%.150s': %s", path, strerror(errno));
    unlink(path);
    return e;
}

/* AGAIN: the node has not carried the request out yet. */
static enum err answer_await(const struct reset_request *o, struct why *why)
{
    if (!process_runs_in(o->config->home))
        return fail(why, ERR_AGAIN, "this node is started");
    for (uint64_t until_ms = clock_mono_ms() + ANSWER_WAIT_MS; clock_mono_ms() < until_ms;) {
        char answer[sizeof why->text + 1];
        ssize_t size = pread(o->fd, answer, sizeof answer, (off_t)o->size);
        if (size > 0 && answer[size - 1] == '\n') {
            answer[size - 1] = 0;
            if (strcmp(answer, ADMIN_RESET_DONE) == 0)
                return OK;
            return fail(why, ERR_CONFLICT, "the cluster rejected the reset: %s", answer);
        }
        usleep(POLL_INTERVAL_US);
    }
    return fail(why, ERR_AGAIN,
                "this node can reach a majority of the cluster again (docs/operate/recovery.md)");
}

static int result_print(const struct reset_request *o, enum err e, const struct why *why)
{
    if (e != OK && e != ERR_AGAIN) {
        fprintf(stderr, "panterad: %s\n", why_text(why, e));
        return 1;
    }
    if (e == ERR_AGAIN)
        fprintf(stderr, "Nothing has changed yet. '%s' will get this password when %s:\n", o->name,
                why->text);
    else if (o->creates)
        fprintf(stderr, "The new administrator '%s' has this password:\n", o->name);
    else
        fprintf(stderr, "Removed the second factor, sessions and tokens of '%s'. The new password is:\n",
                o->name);
    return puts(o->password) == EOF || fflush(stdout) != 0;
}

int reset_admin(const char *config_file, const char *name)
{
    struct reset_request o = { .name = name, .fd = -1 };
    struct why why = { "" };

    arena_init(&o.arena);
    enum err e = config_load_offline(config_file, &o.config, &why);
    if (e == OK)
        e = replica_consult(&o, &why);
    if (e == OK)
        e = request_write(&o, &why);
    if (e == OK)
        e = answer_await(&o, &why);
    if (e == OK)
        admin_password_discard(o.config);
    int code = result_print(&o, e, &why);
    if (o.fd >= 0)
        close(o.fd);
    config_free(o.config);
    arena_release(&o.arena);
    return code;
}
