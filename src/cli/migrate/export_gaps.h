/* SPDX-License-Identifier: Apache-2.0 */
/* Warns of the state of a repository that its exported files do not carry. */
#ifndef CLI_MIGRATE_EXPORT_GAPS_H
#define CLI_MIGRATE_EXPORT_GAPS_H

struct cli;

/* `type` is the type of the hosted repository `repo`. */
void export_gaps_say(struct cli *cli, const char *repo, const char *type);

#endif
