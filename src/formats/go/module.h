/* SPDX-License-Identifier: Apache-2.0 */
/* src/formats/go/module.h: parses and validates modules, versions and paths of the GOPROXY protocol
 * ("Go Modules Reference"; golang.org/x/mod has the details). Pure. */
#ifndef FORMATS_GO_MODULE_H
#define FORMATS_GO_MODULE_H

#include "pantera/base/arena.h"

enum go_kind { GO_OTHER, GO_LIST, GO_LATEST, GO_ZIP, GO_MOD, GO_INFO, GO_SUMDB };

struct go_path { /* strings are in the arena */
    enum go_kind kind;
    const char *module, *version; /* unescaped: "example.com/Lib", "v1.2.0" */
    const char *escaped;          /* the escaped module: "example.com/!lib" */
    const char *folder;           /* "example.com/!lib/@v" */
    const char *stem;             /* "example.com/!lib/@v/v1.2.0" */
};
/* `kind` is OTHER for paths outside the protocol. NOT_FOUND: the escapes are wrong. */
enum err go_path_parse(struct arena *a, const char *path, struct go_path *ret, struct why *why);

/* Upper case letters are escaped as "!x", for file systems that ignore case. NULL: not a valid
 * escaped text. */
const char *go_unescape(struct arena *a, const char *escaped);
const char *go_escape(struct arena *a, const char *text);

/* NOT_FOUND: the module or version is invalid and must not be requested from upstream. */
enum err go_path_judge(const struct go_path *p, struct why *why);
/* BAD_REQUEST: the module's path is invalid, the version is not canonical, or its major version
 * does not match the path. */
enum err go_module_check(const char *module, const char *version, struct why *why);
/* BAD_REQUEST: some systems cannot store this path. */
enum err go_file_check(const char *path, struct why *why);

/* --- semantic versions with a leading v --- */
struct go_version {
    unsigned long number[3];
    const char *pre; /* after '-', up to '+' or the end; or NULL */
    size_t pre_length;
    bool incompatible;
};
bool go_version_parse(const char *text, struct go_version *ret); /* false: not canonical */
int go_version_compare(const char *a, const char *b);            /* invalid versions are compared as text */
bool go_version_is_pseudo(const char *text); /* names a commit: v0.0.0-20260102030405-abcdefabcdef */
/* True if @latest prefers `a`: releases before prereleases before pseudo-versions, then the
 * highest. */
bool go_version_better(const char *a, const char *than);

/* The module's path in a go.mod; NULL: missing. */
const char *go_mod_module(struct arena *a, const char *text);
/* 24 for a go.mod with the line "go 1.24.1". 0: there is no such line. */
long go_mod_minor_version(const char *text);
/* True if the go command leaves this file out of a module's zip file, as a part of a vendored package. */
bool go_is_vendored(const char *path, long minor_version);

#endif
