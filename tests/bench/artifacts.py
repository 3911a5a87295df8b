# SPDX-License-Identifier: Apache-2.0
"""Millions of artifacts with likely names, written into the replica of a stopped node, and searches for them.
Their files do not exist."""
import itertools
import os
import random
import sqlite3
import statistics
import time
from urllib.parse import urlencode

from load import say

BATCH = 200000
REPOS = [("maven-central", "maven-proxy", 30), ("maven-local", "maven", 10), ("npm-proxy", "npm-proxy", 20),
         ("npm-local", "npm", 5), ("pypi-proxy", "pypi-proxy", 15), ("pypi-local", "pypi", 4),
         ("go-proxy", "go-proxy", 6), ("helm", "helm", 2), ("files", "file", 6), ("debian", "deb", 2)]
SYLLABLES = ("ka lo mi ra ten dor vel sus pan gri ba cho fen hul jar kor lim nux pol qua ros sil tam ur "
             "wex yor zin alt bur cel").split()


def vocabulary(rnd):
    known = ("spring boot guava core api client server common utils json http jackson netty kafka react vue "
             "webpack lodash pydantic requests numpy django flask grpc proto log test data cloud aws auth "
             "web security commons lang io parser plugin starter config cache stream").split()
    while len(known) < 4000:
        known.append("".join(rnd.choice(SYLLABLES) for _ in range(rnd.randint(2, 4))))
    return known


def name_of(rnd, words):
    # Some words are everywhere, most are rare.
    pick = [words[int(len(words) * rnd.random() ** 3)] for _ in range(rnd.choice((1, 2, 2, 3)))]
    return "-".join(dict.fromkeys(pick))


def versions_of(rnd):
    major, minor = rnd.randint(0, 33), rnd.randint(0, 12)
    for _ in range(rnd.choice((1, 2, 4, 8, 16))):
        yield f"{major}.{minor}" + (f".{rnd.randint(0, 9)}" if rnd.random() < 0.6 else "") + \
            (rnd.choice(("-jre", "-rc1", "-SNAPSHOT")) if rnd.random() < 0.1 else "")
        minor += 1


def paths(rnd, words, kind, group):
    name = name_of(rnd, words)
    for v in versions_of(rnd):
        if kind.startswith("maven"):
            base = f"{group}/{name}/{v}/{name}-{v}"
            yield name, v, base + ".jar"
            yield name, v, base + ".pom"
        elif kind.startswith("npm"):
            yield name, v, f"{name}/-/{name}-{v}.tgz"
        elif kind.startswith("pypi"):
            yield name, v, f"{name}/{v}/{name}-{v}-py3-none-any.whl"
        elif kind.startswith("go"):
            yield f"example.org/{group.replace('/', '.')}/{name}", "v" + v, \
                f"example.org/{group.replace('/', '.')}/{name}/@v/v{v}.zip"
        else:
            yield name, v, f"{group.split('/')[-1]}/{name}-{v}.tar.gz"


def fixed(flat):
    """What the guide's queries name."""
    for v in ("32.1.3-jre", "32.1", "33.0"):
        yield "maven-central", "guava", v, f"com/google/guava/guava/{v}/guava-{v}.jar"
    for v in ("2.11", "2.12"):
        yield "pypi-proxy", "pydantic", v, f"pydantic/{v}/pydantic-{v}.tar.gz"
    yield "maven-local", "lib", "1.0", "com/example/lib/1.0/lib-1.0.jar"
    for n in range(flat):  # one folder to page through
        yield "files", f"f{n:05}", "", f"flat/f{n:05}.bin"


def rows(count, flat=20000):
    rnd = random.Random(7)
    words = vocabulary(rnd)
    groups = [f"{rnd.choice(('com', 'org', 'io', 'net'))}/{rnd.choice(words)}/{rnd.choice(words)}"
              for _ in range(8000)]
    weights = [w for _, _, w in REPOS]
    seen, made = set(), 0
    for repo, name, v, path in fixed(flat):
        seen.add(hash((repo, path)))
        made += 1
        yield repo, name, v, path
    while made < count:
        repo, kind, _ = rnd.choices(REPOS, weights)[0]
        for name, v, path in paths(rnd, words, kind, rnd.choice(groups)):
            if made < count and hash((repo, path)) not in seen:
                seen.add(hash((repo, path)))
                made += 1
                yield repo, name, v, path


def make_repositories(admin):
    """And the user "half", who may read every second one."""
    for name, _, _ in REPOS:
        admin.put_repo(name)
    half = {n: ["read"] for n, _, _ in REPOS[::2]}
    admin.put_role("half", {"api_search_permissions": ["read"], "adapter_basic_permissions": half})
    admin.put_user("half", roles=["half"])
    admin.put("/files/first", b"x")  # A folder without any of the files would count as not mounted.


# One statement for many rows, because the full-text index writes a segment for each statement.
INSERT = """
INSERT INTO blob (id, store, sha256, key, size, refs, created_ms)
    SELECT {blob} + rowid, 'default', randomblob(32),
           printf('blobs/%02x/%02x', rowid % 256, rowid % 256) || lower(hex(randomblob(15))), 1000, 1,
           {now} FROM new;
INSERT INTO artifact (doc, repo_id, path, blob_id, size, created_ms, modified_ms, owner, name, version)
    SELECT {doc} + rowid, (SELECT id FROM repository r WHERE r.name = repo), path, {blob} + rowid, 1000,
           {now}, {now}, 'bench', name, version FROM new;
{index}
INSERT OR IGNORE INTO local_search_name (name) SELECT name FROM new;
UPDATE local_search_state SET indexed = (SELECT max(doc) FROM artifact);
UPDATE counter SET value = value + (SELECT count(*) FROM new) WHERE name = 'artifact_doc';
DELETE FROM new;
"""
INDEX = """
INSERT INTO local_search_a (rowid, name, version, path, starts_name, starts_version, repo)
    SELECT * FROM local_search_text WHERE doc > (SELECT a FROM local_search_reach);
"""
COUNT = """
INSERT OR REPLACE INTO package_usage SELECT repo_id, package, count(*), sum(bytes), max(created_ms)
    FROM package_file WHERE package NOT NULL GROUP BY repo_id, package;
"""
# The node would otherwise try to read every file for its description and contents.
SKIP_READING = """
INSERT OR REPLACE INTO counter (name, value) SELECT column1, (SELECT max(doc) FROM artifact)
    FROM (VALUES ('summaries_cursor'), ('contents_cursor'));
"""


def fill(path, new_rows, searchable=True):
    """Adds rows of rows(), each with a blob of its own."""
    db, began = sqlite3.connect(path), time.monotonic()
    db.executescript("PRAGMA journal_mode = OFF; PRAGMA synchronous = OFF; PRAGMA cache_size = -4000000;"
                     "PRAGMA temp_store = MEMORY; CREATE TEMP TABLE new (repo, name, version, path)")
    db.executemany("UPDATE repository SET type = ? WHERE name = ?", [(kind, name) for name, kind, _ in REPOS])
    while batch := list(itertools.islice(new_rows, BATCH)):
        doc, blob = db.execute("SELECT value, (SELECT coalesce(max(id), 0) FROM blob) FROM counter "
                               "WHERE name = 'artifact_doc'").fetchone()
        db.executemany("INSERT INTO new VALUES (?, ?, ?, ?)", batch)
        db.executescript(INSERT.format(doc=doc, blob=blob, now=int(time.time() * 1000),
                                       index=INDEX if searchable else ""))
        say(f"  {doc + len(batch):,} rows, {time.monotonic() - began:.0f} s")
    if db.execute("SELECT 1 FROM sqlite_schema WHERE name = 'package_usage'").fetchall():  # since 0.8.0
        db.executescript(COUNT)
    if not searchable:
        db.executescript(SKIP_READING)
    db.close()
    os.sync()


def queries(rnd, words):
    def w():
        return words[rnd.randrange(60, len(words))]

    def common():
        return words[rnd.randrange(0, 40)]
    q = lambda text, **more: "/search?" + urlencode({"q": text, **more})  # noqa: E731
    return [
        ("one word, rare", lambda: q(w())),
        ("one word, common", lambda: q(common())),
        ("two words", lambda: q(f"{common()} {common()}")),
        ("name:", lambda: q(f"name:{common()}-{common()}")),
        ("version:", lambda: q(f"version:{rnd.randint(0, 33)}.{rnd.randint(0, 12)}")),
        ("version: two characters", lambda: q(f"version:{rnd.randint(10, 33)}")),
        ("repo:", lambda: q("repo:" + rnd.choice(REPOS)[0])),
        ("type:", lambda: q("type:" + rnd.choice(("maven", "npm", "pypi", "go")))),
        ("name AND version", lambda: q(f"name:{common()} AND version:{rnd.randint(0, 33)}.1")),
        ("name AND (version OR version)",
         lambda: q(f"name:{common()} AND (version:2.12 OR version:{rnd.randint(0, 33)}.0)")),
        ("repo AND type", lambda: q("repo:pypi-proxy AND type:pypi")),
        ("guava, as in the guide", lambda: q("name:guava AND (version:32.1 OR version:33.0)")),
        ("word NOT word", lambda: q(f"{common()} NOT {common()}")),
        ("NOT word", lambda: q(f"NOT {common()}")),
        ("in most paths", lambda: q(rnd.choice(("com", "jar", "org", ".jar", "1.0")))),
        ("a letter", lambda: q(rnd.choice("abcdeklmprst"))),
        ("common, page 1", lambda: q(common(), page=1)),
        ("common, page 400", lambda: q(common(), page=400)),
        ("in most paths, page 400", lambda: q("com", page=400)),
        ("nothing", lambda: q("zz" + w() + "zz")),
        ("by name", lambda: q(f"name:{w()}", sort="name")),
        ("common, by name", lambda: q(common(), sort="name", sort_dir=rnd.choice(("asc", "desc")))),
        ("in most paths, by name", lambda: q("com", sort="name")),
        ("by version", lambda: q(f"name:{common()}-{common()}", sort="version")),
        ("locate", lambda: "/search/locate?path=com/google/guava/guava/33.0/guava-33.0.jar"),
        ("stats", lambda: "/search/stats"),
    ]


def package_lists(admin):
    """Pages of 100 packages. It first blocks a version of every tenth package on them, so they have marks."""
    group = {"type": "maven-group", "members": ["maven-local", "maven-central"]}
    admin.must("PUT", "/repositories/maven-all", {"repo": group})
    for repo in ("maven-central", "maven-all", "npm-local", "files"):
        for order in ("name", "size", "updated"):
            path = f"/repositories/{repo}/packages?sort={order}"
            page = admin.must("GET", path)
            for item in page["items"][::10]:
                if "blocked" not in item:
                    admin.must("POST", "/blocks", {"format": page["type"].split("-")[0], "reason": "bench",
                                                   "package": item["title"], "versions": item.get("latest")})
            items = admin.must("GET", path)["items"]
            assert len(items) == 100 and any("blocked" in item for item in items), path
            yield f"{repo} by {order}", path
    yield "storage usage", "/dashboard/space"


def deep_pages(client, sort):
    """Follows the markers to page 10,000, or to the last one. The median ms of the first and last 50."""
    page, times = {"marker": ""}, []
    while "marker" in page and len(times) < 10000:
        began = time.perf_counter()
        page = client.must("GET", f"/search?q=com&sort={sort}&marker={page['marker']}")
        times.append((time.perf_counter() - began) * 1000)
    return {"pages": len(times), "first_ms": round(statistics.median(times[:50]), 2),
            "last_ms": round(statistics.median(times[-50:]), 2)}


def cpu_ms(node):
    folder, total = f"/proc/{node.process.pid}/task", 0
    for task in os.listdir(folder):
        try:
            with open(f"{folder}/{task}/schedstat", encoding="ascii") as f:
                total += int(f.read().split()[0])
        except OSError:
            pass
    return total / 1e6


def p99(times):
    return round(sorted(times)[max(0, -(-99 * len(times) // 100) - 1)], 2)


def measure(client, make, rounds):
    times, cpu, total = [], [], 0
    for _ in range(rounds):
        path, before = make(), cpu_ms(client.node)
        began = time.perf_counter()
        r = client.api("GET", path)
        times.append((time.perf_counter() - began) * 1000)
        cpu.append(cpu_ms(client.node) - before)
        assert r.status == 200, (path, r)
        total = max(total, r.json().get("total", 0))
    return {"p50_ms": round(statistics.median(times), 2), "max_ms": round(max(times), 2), "total": total,
            "p99_ms": p99(times), "cpu_p50_ms": round(statistics.median(cpu), 2), "cpu_p99_ms": p99(cpu)}
