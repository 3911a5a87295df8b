/* SPDX-License-Identifier: Apache-2.0 */
/* pantera/config.h: the configuration: pantera.yml, overridden by PANTERA_* variables.
 * What:   config.def lists every key with its type, default and meaning. An unknown key or a wrong
 *         value stops the start, with file, line and what was expected.
 * Keys:   a variable's name is the key's path in capitals with '_', without "meta.":
 *         "meta.http_server.request_timeout" → PANTERA_HTTP_SERVER_REQUEST_TIMEOUT. "${NAME}" in a
 *         value is replaced by the environment variable NAME.
 * Thread: immutable after config_load. */
#ifndef PANTERA_CONFIG_H
#define PANTERA_CONFIG_H

#include <jansson.h>
#include <stdint.h>

#include "pantera/base/err.h"
#include "pantera/base/log.h"

enum { CONFIG_ROOT_PORTS = 64 };

struct config_peer {
    int id;
    const char *address;
};

/* The management API of another system: api/dialects/. */
struct config_dialect {
    const char *path;   /* its prefix on the API port, or NULL */
    const char *listen; /* host:port of its own port, or NULL */
    const char *user;   /* requests without credentials to that port have this user's rights; or NULL */
};

/* meta.hosting: Denia's services and jobs on Kubernetes (api/hosting/). Unset texts are NULL. */
struct config_hosting {
    const char **project_entries; /* PROJECT=NAMESPACE, from which `projects` is made */
    struct config_project {
        const char *name, *namespace;
    } * projects;
    unsigned project_count; /* 0: hosting is off */
    const char **domains;   /* PROJECT=DOMAIN, or NULL */
    const char *build_namespace, *builder_image;
    const char *registry_url, *api_url;
    const char *kubernetes_url, *account_folder;
    const char *ingress_class, *certificate_issuer;
    const char *access_log_namespace, *access_log_selector;
    bool console;
};

struct config {
    const char *file;                 /* NULL: the embedded default */
    const char *home;                 /* PANTERA_HOME; default "./data" */
    const char *host;                 /* "::": all addresses, IPv4 too */
    bool host_is_set;                 /* otherwise main.c can narrow it: src/listen_host.h */
    bool is_in_container;             /* PANTERA_NODE_IN_CONTAINER */
    int port, api_port, metrics_port; /* 8080, 8086, 8087; 0: any free one */
    int workers;                      /* 0: one for each core */
    uint64_t memory_bytes;            /* 0: the limit of the container */
    enum log_level log_level;
    bool access_log;
    bool core_dumps;
    bool is_rehearsal;
    bool single_port;             /* `port` also serves the management API and the console */
    bool single_port_is_set;      /* otherwise the data folder decides: process_single_port */
    bool single_port_if_new;      /* PANTERA_NODE_SINGLE_PORT_IF_NEW */
    const char *base_path;        /* "/sub/path", or NULL */
    const char *base_url;         /* the URL that clients use; NULL: taken from the Host header */
    const char *console_url;      /* of the web console, for browsers; NULL: see config.def */
    const char *metrics_endpoint; /* "/metrics/vertx" besides /metrics */
    /* meta.storage: the storage alias `default`, which the first start makes. JSON as in blob.h;
     * NULL: a folder in `home`. */
    json_t *storage;
    const char *storage_where; /* for messages: "pantera.yml:4: meta.storage.type" */
    uint64_t cache_bytes;      /* s3 read-through cache on this node; default 10 GiB */
    const char *cache_dir;     /* default home/cache */
    uint64_t cache_memory, cache_index_bytes;
    int cache_memory_percent; /* see cache.h */
    /* meta.jwt */
    int access_token_expiry_s, refresh_token_expiry_s;      /* 3600, 604800 */
    const char *jwt_private_key_path, *jwt_public_key_path; /* PEM files; NULL: a new key pair */
    /* meta.http_server */
    uint64_t request_timeout_ms, idle_timeout_ms, drain_ms;
    unsigned max_connections;
    const char **trusted_proxies;            /* NULL-terminated, or NULL */
    bool proxy_protocol, api_proxy_protocol; /* of the repository port, of the API port */
    /* meta.http_client */
    uint64_t max_download;        /* largest file from an upstream, in bytes; 0: any */
    const char **allow_upstreams; /* NULL-terminated; default: loopback if `host` is, else none */
    bool has_empty_allow_list;    /* the operator has given `allow_upstreams`, without any entry */
    const char **aws_upstreams;   /* NULL-terminated, or NULL */
    const char *http_ca_file;     /* PEM, or NULL */
    const char *http_ca_where;    /* "pantera.yml:4: meta.http_client.ca_file" */
    /* meta.ssl: for 8080 and 8086 */
    bool ssl;
    const char *ssl_cert, *ssl_key;
    /* meta.global_prefixes of the first start */
    const char **global_prefixes;
    /* meta.cluster */
    int node_id;                /* default 1 */
    const char *cluster_listen; /* NULL: a cluster of one */
    const char *cluster_advertise;
    const char *cluster_cert, *cluster_key, *cluster_ca;
    struct config_peer *peers;
    unsigned peer_count;
    unsigned election_ms, heartbeat_ms, lease_ms, lease_renew_ms, wait_ms;
    uint64_t proxies_quota; /* bytes of all proxies together; 0: no limit */
    /* meta.backup */
    bool backup_automatic;
    uint64_t backup_period_ms;
    const char *backup_storage, *backup_to;
    /* meta.scrub and meta.gc */
    uint64_t scrub_interval_ms, scrub_bucket_bytes;
    uint64_t gc_grace_ms;           /* default 10 min: how long the object of a deleted blob stays */
    uint64_t gc_interval_ms;        /* default 30 s */
    uint64_t dashboard_interval_ms; /* default 10 s */
    uint64_t agent_stale_ms, agent_offline_ms, agent_rollback_window_ms; /* meta.agents */
    /* meta.docker: "PLACE=REPOSITORY"; NULL-terminated, or NULL */
    const char **root_ports, **root_hosts, **root_mirrors;
    int image_token_s;
    /* meta.dialects */
    struct config_dialect packyard, denia, panguard;
    bool nexus, artifactory;       /* their addresses answer on the repository port */
    const char *registration_role; /* of users who register themselves; NULL: nobody can */
    struct config_hosting hosting;
    /* meta.mail; NULL: not set */
    const char *mail_url, *mail_from, *mail_user, *mail_password;
    bool mail_tls;
    const char *seal_key_file; /* meta.secrets.key_file, or NULL */
    /* first start only */
    const char *maintenance_token; /* or NULL */
    bool upgrade_hold, cluster_remote;
    const char *scale_url, *scale_account, *scale_peer; /* PANTERA_NODE_SCALE_*, or NULL */
    const char *key_secret_url;                         /* or NULL */
    const char *user_name, *user_pass;                  /* PANTERA_USER_NAME, PANTERA_USER_PASS, or NULL */
    const char *bootstrap_token;                        /* PANTERA_BOOTSTRAP_TOKEN, or NULL */
};

/* `file` NULL: pantera.yml in the current folder, or the embedded default if there is none. The
 * result lives as long as the process. ERR_BAD_REQUEST: `why` is like "pantera.yml:12:
 * meta.prot: unknown key; ...". */
enum err config_load(const char *file, struct config **ret, struct why *why);
/* The same for commands that only work on a node's data folder. They run in an operator's shell, which lacks
 * the service's secrets, so settings that they do not need keep their defaults. */
enum err config_load_offline(const char *file, struct config **ret, struct why *why);
/* Parses a text instead of a file, for tests and the fuzzer. */
enum err config_parse(const char *name, const char *text, size_t size, struct config **ret, struct why *why);
/* Finds the variable that an unknown option stands for: PANTERA_PORT for --port. */
enum { CONFIG_VARIABLE_BYTES = 128 };
bool config_variable_for_option(const char *option, char ret[CONFIG_VARIABLE_BYTES]);
void config_free(struct config *c);

#endif
