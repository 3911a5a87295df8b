# SPDX-License-Identifier: Apache-2.0
"""What must survive in a hosted repository, according to retention.md, promotion.md and docker.md.

The model says only what retention is allowed to delete. It leaves out the protections, such as that of the
latest version, because they can only keep more. A moment is a day and the number of a step.
A migrated version has its date at the source, even if Pantera is not told. A late file changes no date."""
import collections
import dataclasses
from fnmatch import fnmatchcase
from typing import NamedTuple


class Name(NamedTuple):
    """As the CLI shows it. The version of an image is a tag or a digest."""
    package: str
    version: str


class Moment(NamedTuple):
    day: int
    step: int


@dataclasses.dataclass
class Version:
    content: str  # its digest
    published: Moment  # A promotion and a restore keep this date.
    touched: Moment  # the latest moment that could count as its date when it displaces others
    pulled_day: int | None = None


class Overwrite(NamedTuple):
    name: Name
    earlier: Version


def matches_name(pattern, name):
    package, version = name
    return any(fnmatchcase(text, pattern)
               for text in (package, version, f"{package}:{version}", f"{package}@{version}"))


def matches_tag(pattern, name):
    return fnmatchcase(":".join(name) if ":" in pattern else name.version, pattern)


def covers(rule, name):
    return (any(fnmatchcase(name.package, pattern) for pattern in rule.get("packages", "*"))
            and any(fnmatchcase(name.version, pattern) for pattern in rule.get("versions", "*"))
            and matches_tag(rule.get("match", "*"), name)
            and not any(matches_name(pattern, name) for pattern in rule.get("except", ())))


def is_old_enough(rule, version, today):
    def has_passed(key, day):
        return key not in rule or day is None or today - day >= int(rule[key].removesuffix("d"))
    return has_passed("older_than", version.published.day) and has_passed("unused_for", version.pulled_day)


class Repository:
    def __init__(self, name):
        self.name = name
        self.rules = []
        self.versions = {}  # by Name
        self.images = {}  # by Name, with the digest as its version
        self.builds = collections.defaultdict(list)  # the digests that each tag has had, oldest first
        self.deletions = {}  # by ID: {Name: Version} for what can still be undone
        self.overwrites = {}  # by ID, oldest first
        self.purged = set()  # IDs

    def names(self):
        return {*self.versions, *self.images}

    def get(self, name):
        return self.versions.get(name) or self.images.get(name)

    def put(self, name, version, is_image):
        if is_image:
            self.images.setdefault(Name(name.package, version.content), dataclasses.replace(version))
            if name.version == version.content:
                return
            self.builds[name].append(version.content)
        self.versions[name] = version

    def tags_of(self, image):
        return {name for name, tag in self.versions.items() if (name.package, tag.content) == image}

    def remove(self, name):
        """Returns all that a deletion of this name removes."""
        if name in self.images:
            return {name: self.images.pop(name)} | {tag: self.versions.pop(tag) for tag in self.tags_of(name)}
        return {name: self.versions.pop(name)} if name in self.versions else {}

    def contents(self):
        return self.images | self.versions

    def forget_copies(self, names):
        """A restore by path takes the newest copy of each."""
        for name in names:
            del self.deletions[max(each for each, kept in self.deletions.items() if name in kept)][name]

    def replace(self, name, version, now):
        """The version can keep its earlier date, or get a new one."""
        published = min(version.published, self.versions.get(name, version).published)
        self.versions[name] = Version(version.content, published, now)

    def lasting_overwrites(self, name):
        """The others can be thinned out by the next overwrite of this name."""
        ids = [each for each, overwrite in self.overwrites.items() if overwrite.name == name]
        return set(self.overwrites) - set(ids[1:][-1:])

    def may_stay_deleted(self, deletion, name, is_image):
        """Images share layers, so any purge can have taken one. A tag does not revive its image."""
        content = self.deletions[deletion][name].content
        if name in self.names():
            return self.get(name).content != content
        image = Name(name.package, content)
        return (is_image and image not in self.images
                and (self.purged or image not in self.deletions[deletion]))

    def selects(self, rule, name, today):
        version = self.versions[name]
        newer = [other for other, its in self.versions.items()
                 if other != name and other.package == name.package and covers(rule, other)
                 and its.touched >= version.published]
        return (covers(rule, name) and is_old_enough(rule, version, today)
                and len(newer) >= rule.get("keep_versions", 0))

    def selects_untagged(self, rule, image, today, remaining_tags):
        former = [tag for tag, builds in self.builds.items()
                  if tag.package == image.package and image.version in builds]

        def is_outdated(tag):
            newest_first = self.builds[tag][::-1]
            newer = newest_first.index(image.version)
            return tag not in remaining_tags or newer >= rule.get("keep_versions", 0)
        return (is_old_enough(rule, self.images[image], today)
                and (any(covers(rule, tag) and is_outdated(tag) for tag in former) if former
                     else covers(rule, image)))

    def may_expire(self, name, today, deleted):
        """`deleted`: all that the same run has deleted."""
        if name in self.versions:
            return any(self.selects(rule, name, today) for rule in self.rules)
        if tags := self.tags_of(name):
            return tags <= deleted
        remaining_tags = set(self.versions) - deleted
        return any(self.selects_untagged(rule, name, today, remaining_tags) for rule in self.rules)
