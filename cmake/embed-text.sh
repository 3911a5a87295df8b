#!/bin/sh
# embed-text.sh OUT NAME FILE...: writes text files, without the lines that begin with '#', as the C string
# NAME.
set -eu
out=$1 name=$2
shift 2
{
  echo "/* Generated from $(basename "$1") by cmake/embed-text.sh. */"
  echo "extern const char ${name}[];"
  echo "const char ${name}[] ="
  sed '/^#/d; s/\\/\\\\/g; s/"/\\"/g; s/?/\\?/g; s/^/    "/; s/$/\\n"/' "$@"
  echo '    ;'
} > "$out"
