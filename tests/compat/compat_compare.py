# SPDX-License-Identifier: Apache-2.0
"""Compares what a release gave with what today's program gives. Additions are no differences. Each function
returns one line for each difference."""
import re

# Whether these headers are sent depends on how a body is transferred.
TRANSFER_HEADERS = {"connection", "content-length", "transfer-encoding"}
# A proxy sends these only if the whole file has arrived before it answers.
STORED_HEADERS = {"etag", "last-modified", "accept-ranges", "x-checksum-md5", "x-checksum-sha1",
                  "x-checksum-sha256", "x-checksum-sha512"}
# Members that follow the time, the traffic or the node instead of the stored data. A list may grow, so its
# items are compared instead of its total.
CHANGING = re.compile(r"\.(remaining_hours|last_used_at|downloads|last_download|next_run|complete\.until)$"
                      r"|\.lastDownloaded$"
                      r"|^GET /(roles|audit)\S*\.total$|^GET /settings\.(version|port|metrics\.port)$")
# Members that appear only after a node has saved its counters, which it does on a timer.
LATE_MEMBERS = {"body.items[].upstream.time"}
# Dates that are null until the node has recorded a download, which takes about a second.
LATE_DATES = {"body.items[].lastDownloaded", "body.items[].assets[].lastDownloaded"}


def changed_values(old, new, at=""):
    """Where `new` lacks a value of `old`, or has another one."""
    if CHANGING.search(at):
        return []
    if isinstance(old, dict) and isinstance(new, dict):
        found = []
        for name, value in old.items():
            inner = f"{at}.{name}" if at else name
            found += changed_values(value, new[name], inner) if name in new else [f"{inner} is gone"]
        return found
    if isinstance(old, list) and isinstance(new, list) and len(old) == len(new):
        pairs = zip(old, new, strict=True)
        return [line for was, now in pairs for line in changed_values(was, now, f"{at}[]")]
    if isinstance(old, list) and isinstance(new, list) and len(old) < len(new):
        closest = (min((changed_values(was, now, f"{at}[]") for now in new), key=len) for was in old)
        return [line for lines in closest for line in lines]
    return [] if without_ports(old) == without_ports(new) else [f"{at} was {old!r}, is {new!r}"]


def without_ports(value):
    return re.sub(r"127\.0\.0\.1:\d+", "127.0.0.1", value) if isinstance(value, str) else value


def members(value, at="body"):
    """(path, JSON type) of all that `value` contains. The elements of a list share one path."""
    if value is None:
        yield at, "null"
    elif isinstance(value, dict):
        yield at, "object"
        for name, member in value.items():
            yield from members(member, f"{at}.{name}")
    elif isinstance(value, list):
        yield at, "array"
        for element in value:
            yield from members(element, f"{at}[]")
    else:
        yield at, {bool: "boolean", str: "string"}.get(type(value), "number")


def lost_members(old, new):
    """The members of the JSON value `old` that `new` lacks, or has with another type."""
    now = set(members(new))
    paths = {path for path, _ in now}
    now |= {(path, "string") for path in LATE_DATES if (path, "null") in now}
    return [f"{path} is no {kind} any more" if path in paths else f"{path} is gone"
            for path, kind in sorted(set(members(old)) - now)
            if (kind != "null" if path in paths else path not in LATE_MEMBERS)]


def changed_answer(request, old, new):
    if old.status != new.status:
        return [f"status was {old.status}, is {new.status}"]
    ignored = TRANSFER_HEADERS | STORED_HEADERS if "-proxy/" in request else TRANSFER_HEADERS
    found = [f"header {name} is gone" for name in old.headers
             if name.lower() not in ignored and name not in new.headers]
    was, now = (answer.headers.get_content_type() for answer in (old, new))
    if old.body and was != now:
        found.append(f"content type was {was}, is {now}")
    elif was.endswith("json") and old.body.startswith((b"{", b"[")) and "/openapi.json" not in request:
        found += lost_members(old.json(), new.json())
    return found


def changed_answers(old, new):
    """`old` and `new`: responses by the name of their request. compat_openapi.py compares openapi.json."""
    return [f"{name}: {line}" for name, was in old.items()
            for line in (changed_answer(name, was, new[name]) if name in new else ["was not requested"])]
