# SPDX-License-Identifier: Apache-2.0
"""The SQL statements of a program, and the plans that its SQLite makes for them."""

import ctypes
import pathlib
import re

STATEMENT = re.compile(rb"(?<=\0)((?:SELECT|INSERT|REPLACE|UPDATE|DELETE FROM|WITH) [ -~\n]+)(?=\0)")
SQLITE_ROW, UTF8_AND_DETERMINISTIC = 100, 0x801
FUNCTION = ctypes.CFUNCTYPE(None, ctypes.c_void_p, ctypes.c_int, ctypes.c_void_p)(lambda *_: None)


def statements_of(program):
    """A statement must be a literal (storage/meta/sql.h), so the program's file has its whole text."""
    return sorted({text.decode() for text in STATEMENT.findall(pathlib.Path(program).read_bytes())})


class Planner:
    """Uses the library that the program is linked with, because Python's can choose other plans."""

    def __init__(self, path):
        self.library = ctypes.CDLL("libsqlite3.so.0")
        self.library.sqlite3_errmsg.restype = self.library.sqlite3_column_text.restype = ctypes.c_char_p
        self.db = ctypes.c_void_p()
        assert self.library.sqlite3_open(str(path).encode(), ctypes.byref(self.db)) == 0

    def close(self):
        self.library.sqlite3_close(self.db)

    def prepare(self, text):
        """Registers the program's own functions as they are needed. Raises ValueError for other errors."""
        query = ctypes.c_void_p()
        while self.library.sqlite3_prepare_v2(self.db, text.encode(), -1, ctypes.byref(query), None):
            error = self.library.sqlite3_errmsg(self.db)
            name = error.removeprefix(b"no such function: ")
            if name == error:
                raise ValueError(error.decode())
            self.library.sqlite3_create_function(
                self.db, name, -1, UTF8_AND_DETERMINISTIC, None, FUNCTION, None, None
            )
        return query

    def column(self, text, position):
        query, values = self.prepare(text), []
        while self.library.sqlite3_step(query) == SQLITE_ROW:
            values.append(self.library.sqlite3_column_text(query, position).decode())
        self.library.sqlite3_finalize(query)
        return values

    def tables(self):
        return set(self.column("SELECT name FROM sqlite_schema WHERE type = 'table'", 0))

    def scans(self, statement, tables):
        """The steps that may read one of the tables whole, or all that a repository has in it."""
        found = []
        for step in self.column(f"EXPLAIN QUERY PLAN {statement}", 3):
            scan = re.match(r"SCAN (\w+)(?!.*VIRTUAL)|SEARCH (\w+) .*(\(repo_id=\?\)$|AUTOMATIC)", step)
            alias = scan and (scan[1] or scan[2])
            if alias and tables & {alias, *re.findall(rf"(\w+) (?:AS )?{alias}\b", statement)}:
                found.append(step)
        return found
