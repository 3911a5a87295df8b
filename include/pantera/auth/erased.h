/* SPDX-License-Identifier: Apache-2.0 */
/* The message of the 401 for a token whose account awaits its erasure. pakx has an error code for it. */
#ifndef PANTERA_AUTH_ERASED_H
#define PANTERA_AUTH_ERASED_H

#define USER_ERASED "The account of this token was deleted at its user's request"

#endif
