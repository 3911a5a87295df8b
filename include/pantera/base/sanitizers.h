/* SPDX-License-Identifier: Apache-2.0 */
/* SANITIZED is 1 in a build with AddressSanitizer or ThreadSanitizer, which needs more time and memory. */
#ifndef PANTERA_SANITIZERS_H
#define PANTERA_SANITIZERS_H

#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define SANITIZED 1
#elif defined(__has_feature)
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define SANITIZED 1
#endif
#endif
#ifndef SANITIZED
#define SANITIZED 0
#endif

#endif
