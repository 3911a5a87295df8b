/* SPDX-License-Identifier: Apache-2.0 */
/* Runs a command with a terminal in a container, like `kubectl exec -it`.
 * Threads:   one loop.
 * Ownership: embed `struct kube_exec`, zero it and fill the input fields. Strings are borrowed until on_done
 *            begins. Then the memory is yours again.
 * Flow:      kube_exec_start calls on_done exactly once, later. The other functions are allowed until then,
 *            and call nothing themselves. */
#ifndef PANTERA_KUBERNETES_EXEC_H
#define PANTERA_KUBERNETES_EXEC_H

#include "pantera/kubernetes.h"

struct kube_exec_private;

struct kube_exec {
    /* in; of the callbacks, only on_done is required */
    const char *path; /* ".../pods/NAME/exec?container=...&command=...", percent-encoded */
    void (*on_output)(struct kube_exec *x, const char *data, size_t size);
    void (*on_sent)(struct kube_exec *x); /* kube_exec_backlog has shrunk */
    void (*on_done)(struct kube_exec *x);
    /* out */
    enum err err; /* OK: the command has exited. Otherwise CANCELED, UNAVAILABLE or UPSTREAM */
    struct why why;
    int exit_code;
    struct kube_exec_private *priv;
};

void kube_exec_start(const struct kube_api *api, struct kube_exec *x);
/* Queues keyboard input, without a limit. Stop while kube_exec_backlog, in bytes, is large. */
void kube_exec_write(struct kube_exec *x, const char *data, size_t size);
size_t kube_exec_backlog(const struct kube_exec *x);
void kube_exec_resize(struct kube_exec *x, unsigned columns, unsigned rows);
void kube_exec_ping(struct kube_exec *x); /* keeps proxies from closing an idle connection */
/* Stops or continues on_output. Messages that have been received already are still delivered. */
void kube_exec_pause(struct kube_exec *x, bool paused);
void kube_exec_cancel(struct kube_exec *x);

#endif
