/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/maven/metadata.h: parses, merges, sorts and writes maven-metadata.xml ("Maven
 * Metadata", 1.1.0). Pure: the same input gives the same bytes at any time. */
#ifndef FORMATS_MAVEN_METADATA_H
#define FORMATS_MAVEN_METADATA_H

#include "pantera/base/arena.h"
#include "pantera/base/buf.h"

struct maven_snapshot { /* the newest file with a classifier and extension */
    const char *classifier, *extension, *value, *updated; /* classifier can be "" */
};
struct maven_plugin {
    const char *name, *prefix, *artifact_id;
};
struct maven_unknown { /* an element with only text that the model 1.1.0 does not have */
    const char *name, *text;
    bool is_in_versioning;
    bool names_version; /* It is left out if that version is. */
};
struct parcel;
void maven_plugin_parcel(struct parcel *p, struct maven_plugin *plugin);

struct maven_metadata { /* strings live as long as the arena */
    struct arena *arena;
    const char *group_id, *artifact_id, *version;
    const char *latest, *release; /* as in the documents; the highest if they differ */
    char last_updated[15];        /* "20260102030405"; "": never */
    const char **versions;
    unsigned version_count;
    const char *timestamp; /* of the newest snapshot: "20260102.030405" */
    unsigned build;
    bool local_copy;
    struct maven_snapshot *snapshots;
    unsigned snapshot_count;
    struct maven_plugin *plugins;
    unsigned plugin_count;
    bool keeps_unknown; /* Set it before reading an upstream's document. */
    struct maven_unknown *unknown;
    unsigned unknown_count;
};

void maven_metadata_init(struct maven_metadata *m, struct arena *a);
/* Parses a document and adds its contents. BAD_REQUEST: `m` can have part of them. */
enum err maven_metadata_read(struct maven_metadata *m, const char *data, size_t size, struct why *why);
/* Add single items. Strings are borrowed for as long as `m` is used. */
void maven_metadata_add_version(struct maven_metadata *m, const char *version);
void maven_metadata_add_snapshot(struct maven_metadata *m, const struct maven_snapshot *s);
void maven_metadata_add_plugin(struct maven_metadata *m, const struct maven_plugin *p);
void maven_metadata_add_build(struct maven_metadata *m, const char *timestamp, unsigned build);
void maven_metadata_updated(struct maven_metadata *m, const char *digits);
void maven_metadata_updated_ms(struct maven_metadata *m, int64_t wall_ms);
/* Adds all of `part` to `m`. Both must use the same arena. */
void maven_metadata_join(struct maven_metadata *m, const struct maven_metadata *part);
/* Converts "20260102030405" to ms. 0: invalid. */
int64_t maven_time_ms(const char *digits);

/* Sorts, removes duplicates, and chooses latest and release among the versions. */
void maven_metadata_finish(struct maven_metadata *m);
bool maven_metadata_empty(const struct maven_metadata *m);
void maven_metadata_render(const struct maven_metadata *m, struct buf *ret);

#endif
