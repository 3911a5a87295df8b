#!/bin/sh
# embed-migrations.sh OUT FILE...: writes the SQL files, given in order, as a C table. A number that
# nobody has taken yet is an empty migration: numbers are given out before the files are written.
set -eu
out=$1; shift
quote() { sed 's/\\/\\\\/g; s/"/\\"/g; s/^/      "/; s/$/\\n"/' "$1"; }
{
  echo '/* Generated from migrations/ by cmake/embed-migrations.sh. */'
  echo '#include "pantera/meta/migrations.h"'
  echo 'const struct migration migrations[] = {'
  last=0
  for file; do
    base=$(basename "$file" .sql)
    number=$(echo "$base" | sed 's/_.*//; s/^0*//')
    while last=$((last + 1)); [ "$last" -lt "$number" ]; do
      printf '    { %s, "reserved", "" },\n' "$last"
    done
    printf '    { %s, "%s",\n' "$number" "$base"
    quote "$file"
    stand_ins=$(dirname "$file")/stand_ins/$base.sql
    if [ -e "$stand_ins" ]; then
      echo '      ,'
      quote "$stand_ins"
    fi
    echo '    },'
  done
  echo '};'
  echo 'const size_t migrations_count = sizeof migrations / sizeof migrations[0];'
} > "$out"
