/* SPDX-License-Identifier: Apache-2.0 */
/* store.c looks for a parked object before it asks the bucket. NOT_FOUND: the object is not parked. */
#ifndef BLOB_PARKED_H
#define BLOB_PARKED_H

#include "store.h"

enum err parked_check(struct blob_store *s, const char *key, struct why *why);
/* Sets g->parked, and calls sink->on_file later. */
enum err parked_get_open(struct blob_get *g, const char *key, const struct blob_sink *sink, void *arg,
                         struct why *why);
void parked_get_close(struct parked_get *p);

#endif
