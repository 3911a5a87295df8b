# SPDX-License-Identifier: Apache-2.0
"""Each member of a struct that formats use in the sandbox must travel, or be listed here as staying behind.
A forgotten member compiles, passes unit tests, which have no sandbox, and then reads as zero."""

import re
from collections.abc import Iterator
from typing import NamedTuple

from .tree import Finding


class Crossing(NamedTuple):
    source: str  # the file with the functions
    functions: str
    stay: str = ""  # members that only one side uses, or that each side sets itself


INSPECT, READERS = "src/packages/publish/inspect.c", "src/registry/index/readers.c"
CROSSINGS = {
    "upload": Crossing(INSPECT, "request_parcel config_parcel inspection_results",
                       "arena format already again needless part continues"),
    "upload_file": Crossing(INSPECT, "changes_parcel content_parcel"),
    "release": Crossing(INSPECT, "release_parcel", "shared hosted record is_off_latest"),
    "release_file": Crossing(INSPECT, "release_parcel", "url may_miss"),
    "document": Crossing(READERS, "document_parcel given_document_parcel",
                         "link owns reach digest_folder signs takes_any_copy is_for_scan stored_only "
                         "ret_owner is_transient version_list withheld"),
    "document_source": Crossing(READERS, "source_parcel", "name_owners"),
    "document_date": Crossing(READERS, "date_parcel"),
    "document_request": Crossing(READERS, "compose_arguments", "arena spool"),
    "document_answer": Crossing(READERS, "answer_parcel compose_results"),
    "document_file": Crossing(READERS, "answer_parcel"),
    "file_want": Crossing(READERS, "locate_arguments",
                          "hidden in_folder accept content_type digest_kinds looks_up index_optional indexes "
                          "owns here here_most here_once change accompanies version_list owned_by_package "
                          "stored_indexes_only index_is_checksum other_url_path is_named_by_path "
                          "is_passed_on"),
    "file_facts": Crossing(READERS, "facts_parcel locate_arguments locate_results", "scope"),
    "response": Crossing(READERS, "validate_arguments", "text text_size ret_quarantine"),
    "target": Crossing(READERS, "target_parcel", "seen_ms"),
    "waiting_target": Crossing(READERS, "answer_parcel"),
    "reach": Crossing(READERS, "reach_parcel"),
}


def members(body: str) -> list[str]:
    """The names in the declarations between a struct's braces."""
    body = re.sub(r"\(\*(\w+)\)\([^;]*\)", r" \1", body)  # pointers to functions
    return re.findall(r"(\w+)(?:\[\w+\])*\s*[,;]", body)


def check_struct(name: str, crossing: Crossing, code: dict[str, str]) -> Iterator[Finding]:
    functions = "|".join(crossing.functions.split())
    function = re.compile(rf"^\w[^\n;]*\b(?:{functions})\([^{{;]*\{{.*?^\}}", re.M | re.S)
    bodies = function.findall(code[crossing.source])
    known = {*re.findall(r"(?:->|\.)(\w+)", "".join(bodies)), *crossing.stay.split()}
    definition = re.compile(rf"^struct {name} \{{(.*?)^\}};", re.M | re.S)
    for path, text in code.items():
        if path.startswith("include/") and (found := definition.search(text)):
            for member in members(found[1]):
                if member not in known:
                    yield Finding(path, text.count("\n", 0, found.start()) + 1, "parcel",
                                  f"'{member}' of struct {name} does not cross into or out of the sandbox: "
                                  f"add it to {crossing.functions.split()[0]} in {crossing.source}, "
                                  "or to `stay` in scripts/linters/parcels.py")
            return
    yield Finding("scripts/linters/parcels.py", 1, "parcel", f"no public header defines struct {name}")


def check(code: dict[str, str]) -> list[Finding]:
    """`code`: the C files by their paths, without comments."""
    return [found for name, crossing in CROSSINGS.items() for found in check_struct(name, crossing, code)]
