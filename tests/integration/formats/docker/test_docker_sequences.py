# SPDX-License-Identifier: Apache-2.0
"""Random pushes, retags, promotions and deletions of images. Pushes pause before their last manifest, so
other steps happen in the middle of them. Every image that nobody has deleted stays pullable with its
attachments, and after the last deletion both quota and storage are back at zero."""
import random

import pytest

import image_group
from image_site import QUICK_GARBAGE, ImageSite, image_of, index_of
from oci import call, expect, push_manifest, referrers, sha

REPOS, NAMES, TAGS = ("dev", "prod"), ("app", "app/tools"), ("1", "2", "latest")
LAYERS = [b"shared layer %d" % n * 50 for n in range(4)]
DISTINCT_BYTES = "SELECT ifnull(sum(size), 0) FROM (SELECT DISTINCT repo_id, blob_id, size FROM artifact)"


class Place:
    """What users expect of one name in one repository."""

    def __init__(self, repo, name):
        self.repo, self.package, self.name = repo, name, f"{repo}/{name}"
        self.images = {}  # by digest: what was pushed or promoted with a tag, and is not deleted
        self.tags = {}
        self.attachments = {}  # by the digest of an image: the references of its attachments

    def add(self, image, tag):
        self.images[image.digest] = self.tags[tag] = image

    def remove(self, image):
        del self.images[image.digest]
        self.attachments.pop(image.digest, None)
        self.tags = {tag: other for tag, other in self.tags.items() if other is not image}


class Sequence:
    def __init__(self, site, seed):
        self.site, self.rng, self.count = site, random.Random(seed), 0
        self.clients = [node.admin() for node in site.nodes]
        self.places = [Place(repo, name) for repo in REPOS for name in NAMES]
        self.platforms, self.unfinished = [], []

    def new_image(self):
        self.count += 1
        own = b"own layer %d" % self.count
        return image_of(f"image {self.count}", *self.rng.sample(LAYERS, self.rng.randint(0, 2)), own)

    def send_blobs(self, place, content):
        """Mounts from a random name, which may not have the blob; then uploads the rest."""
        mounted = []
        for blob in (blob for blob in content.blobs if blob in LAYERS and self.rng.random() < 0.3):
            source = self.rng.choice(self.places).name
            path = f"/v2/{place.name}/blobs/uploads/?mount={sha(blob)}&from={source}"
            answer = call(self.site.client, "POST", path)
            if answer.status == 201:
                mounted.append(blob)
            else:
                expect(self.site.client, "DELETE", answer.headers["Location"], 204)
        rest = [blob for blob in content.blobs if blob not in mounted]
        self.site.send_blobs(place.name, image_group.made(content.data, rest))

    def send_platform(self, place):
        if not self.platforms or self.rng.random() < 0.5:
            self.platforms.append(self.new_image())
        platform = self.rng.choice(self.platforms[-3:])
        if call(self.site.client, "HEAD", f"/v2/{place.name}/manifests/{platform.digest}").status != 200:
            self.send_blobs(place, platform)
            push_manifest(self.site.client, place.name, platform.data)
        return platform

    def begin_push(self, place):
        if self.rng.random() < 0.5:
            image = self.new_image()
            self.send_blobs(place, image)
        else:
            members = {p.digest: p for p in [self.send_platform(place) for _ in range(2)]}
            image = index_of(*members.values(), self.site.push(place.name, self.new_image()))
        self.unfinished.append((place, image))

    def finish_push(self, _=None):
        if self.unfinished:
            place, image = self.unfinished.pop(self.rng.randrange(len(self.unfinished)))
            tag = self.rng.choice(TAGS)
            push_manifest(self.site.client, place.name, image.data, tag, image.kind)
            place.add(image, tag)

    def any_image(self, place):
        return self.rng.choice(list(place.images.values()))

    def attach(self, place):
        image = self.any_image(place)
        if self.rng.random() < 0.5:
            self.site.push(place.name, image_group.signature(image.digest), reference := image.sig)
        else:
            reference = self.site.push(place.name, image_group.referrer(image)).digest
        place.attachments.setdefault(image.digest, set()).add(reference)

    def retag(self, place):
        image, tag = self.any_image(place), self.rng.choice(TAGS)
        push_manifest(self.site.client, place.name, image.data, tag, image.kind)
        place.add(image, tag)

    def untag(self, place):
        tag = self.rng.choice(list(place.tags))
        self.site.delete(place.name, tag)
        del place.tags[tag]

    def promote(self, place):
        target = self.rng.choice([other for other in self.places if other.repo != place.repo])
        tag, is_move = self.rng.choice(list(place.tags)), self.rng.random() < 0.5
        image = place.tags[tag]
        self.site.client.must("POST", f"/repositories/{place.repo}/copy", {
            "package": place.package, "version": tag, "to": target.repo, "to_package": target.package,
            "move": is_move})
        target.add(image, tag)
        target.attachments.setdefault(image.digest, set()).update(place.attachments.get(image.digest, ()))
        if is_move:
            del place.tags[tag]

    def expect_deleted(self, place, image):
        for reference in (image.digest, *place.attachments.get(image.digest, ())):
            assert not self.site.has(place.name, "manifests", reference)
        place.remove(image)

    def delete(self, place):
        image = self.any_image(place)
        if self.rng.random() < 0.5:
            self.site.delete(place.name, image.digest)
        else:
            self.site.client.must(
                "DELETE", f"/repositories/{place.repo}/packages/{place.package}?version={image.digest}")
        self.expect_deleted(place, image)

    def delete_name(self, place):
        self.site.client.must("DELETE", f"/repositories/{place.repo}/packages", {"path": place.package})
        for other in self.places:
            if f"{other.name}/".startswith(f"{place.name}/"):
                other.images, other.tags, other.attachments = {}, {}, {}

    def verify(self, place):
        for tag, image in place.tags.items():
            assert self.site.pull(place.name, tag) == image.digest
        for digest in place.images:
            self.site.pull(place.name, digest)
            attachments = place.attachments.get(digest, set())
            for reference in attachments:
                self.site.pull(place.name, reference)
            listed = referrers(self.site.client, place.name, digest).json()["manifests"]
            assert {entry["digest"] for entry in listed} == {ref for ref in attachments if ":" in ref}

    def step(self):
        self.site.client, place = self.rng.choice(self.clients), self.rng.choice(self.places)
        weights = {self.begin_push: 5, self.finish_push: 4}
        if place.images:
            weights |= {self.attach: 3, self.retag: 2, self.delete: 5, self.delete_name: 0.5}
        if place.tags:
            weights |= {self.untag: 1, self.promote: 3}
        action = self.rng.choices(list(weights), list(weights.values()))[0]
        print(action.__name__, place.name)
        action(place)
        self.verify(place)

    def run(self, steps):
        for _ in range(steps):
            self.step()
        while self.unfinished:
            self.finish_push()
        assert self.site.select(DISTINCT_BYTES) == [(self.site.used(),)]
        for place in self.places:
            while place.images:
                self.verify(place)
                self.delete(place)
        assert (self.site.paths(), self.site.used()) == (set(), 0)
        self.site.end_kept_files()
        self.site.wait_empty()


@pytest.mark.long
@pytest.mark.parametrize(("seed", "steps"), [
    (0, 80), *(pytest.param(seed, 300, marks=pytest.mark.long) for seed in range(1, 21))])
def test_one_node(make_node, seed, steps):
    node = make_node(QUICK_GARBAGE)
    config = [{}, {"keep_deleted": "0"}, {}, {"keep_deleted": "7d"}][seed % 4]
    Sequence(ImageSite([node], node.dir, *REPOS, **config), seed).run(steps)


@pytest.mark.parametrize("seed", range(21, 26))
def test_three_nodes(make_cluster, seed):
    cluster = make_cluster(config=QUICK_GARBAGE)
    config = {"keep_deleted": "0"} if seed % 2 else {}
    Sequence(ImageSite(cluster.nodes, cluster.blobs, *REPOS, **config), seed).run(200)
