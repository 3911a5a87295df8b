/* SPDX-License-Identifier: Apache-2.0 */
/* The rules of semver.org that several ecosystems share.
 * Not here: what an ecosystem accepts besides. */
#ifndef FORMATS_SEMVER_H
#define FORMATS_SEMVER_H

#include "pantera/base/arena.h"

bool semver_valid(const char *version);
bool semver_is_prerelease(const char *version); /* of a valid version */
/* The precedence of two versions: <0, 0, >0. Build metadata and a leading 'v' do not count. Missing
 * numbers are 0. */
int semver_compare(const char *a, const char *b);
/* The key of a version where either all versions begin with "v", or none. */
const char *semver_without_v(struct arena *a, const char *version);
/* The same, and also equal for versions that differ only in their build metadata (section 10). */
const char *semver_key(struct arena *a, const char *version);

/* Parts of versions, for rules of your own. */
/* The end of "0", or of at most 16 digits without a leading zero, which a double can hold. NULL: not a
 * number. */
const char *semver_number_end(const char *s);
/* The end of identifiers separated by dots; NULL: invalid. `zeros`: numbers can have leading zeros (build
 * metadata). */
const char *semver_identifiers_end(const char *s, bool zeros);

/* Compares two numbers, given as digits without leading zeros: <0, 0, >0. */
int semver_number_compare(const char *a, size_t a_length, const char *b, size_t b_length);
/* Reads a number from each text, which may have leading zeros or be missing, and compares them. */
int semver_digits_compare(const char **a, const char *a_end, const char **b, const char *b_end);
/* Compares the numbers that may stand before `mark` ("1:2.0", "1!2.0"; 0 if there is none), and moves both
 * texts behind it. */
int version_epochs_compare(const char **a, const char **b, char mark);
/* Compares pre-releases (§11.3, §11.4): the text after the '-', up to a '+' or the end. NULL: the
 * version is not a pre-release. */
int semver_prerelease_compare(const char *a, const char *b);

#endif
