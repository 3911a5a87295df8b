/* SPDX-License-Identifier: Apache-2.0 */
/* The Kubernetes Job that builds a user's Dockerfile with Buildah and pushes the image to Pantera. */
#ifndef API_HOSTING_BUILD_JOB_H
#define API_HOSTING_BUILD_JOB_H

#include <jansson.h>
#include <stdbool.h>

/* Kubernetes ends a build after this time, so the build's tokens need to live no longer. */
#define BUILD_SECONDS 1800

/* All texts are UTF-8. Exactly one of context_url and repo_url is set. */
struct build_order {
    const char *builder_image;   /* made from packaging/builder.Containerfile */
    const char *image;           /* HOST/NAME:TAG, to push */
    bool registry_is_plain_http; /* applies only to the host of `image` */
    const char *context_url;     /* an uploaded tar.zst */
    const char *repo_url;        /* a Git repository, over HTTP(S) or SSH */
    const char *git_ref;         /* a branch, tag or commit; NULL: the default branch */
    const char *context_path;    /* a folder of the upload or repository; NULL: its root */
    const char *dockerfile_path; /* relative to context_path; NULL: "Dockerfile" */
    /* The name of a Secret, which must exist before the Job, with these keys:
     *   pull.json      a Docker config file, for base images
     *   push.json      a Docker config file, for `image`
     *   context-token  the bearer token for context_url
     *   ssh-key        the deploy key, for a repository over SSH
     *   known_hosts    optional; without it, any host key is accepted */
    const char *secret;
    json_t *labels; /* of the pod; borrowed */
};

/* Returns the Job's `spec`, or NULL if a text is not UTF-8. The pod runs the containers "fetch", "build" and
 * "push" one after the other. Each mounts only its own keys, so RUN steps can reach neither the deploy key
 * nor the push token. If a container fails, its termination message has the end of its log. */
json_t *build_job_spec(const struct build_order *order);

#endif
