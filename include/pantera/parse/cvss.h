/* SPDX-License-Identifier: Apache-2.0 */
/* Scores of the Common Vulnerability Scoring System, which FIRST owns. Any thread. */
#ifndef PANTERA_PARSE_CVSS_H
#define PANTERA_PARSE_CVSS_H

/* The score in tenths, from 0 to 100: the base score of the versions 3.0 and 3.1, or the score of version
 * 4.0, in which threat and environment count too. -1: the vector is malformed, or has another version. */
int cvss_score(const char *vector);

#endif
