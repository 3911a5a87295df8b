# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `huggingface`."""

from drivers import Huggingface
from format_examples import Examples, Sample, Spelling
from format_examples.cost import SUM, Inputs, empty_objects, text
from format_examples.unknown import Unknown, beside
from huggingface_kit import commit_body

CARD = b"---\nlicense: MIT\nbase_model: [Acme/Dep]\n---\n# Lib\n"


def huggingface_upload(version, count):
    """Each request makes a model of its own, because a commit also has the files of its parent."""
    body = commit_body(dict.fromkeys(map(str, range(count)), b"x"))
    return "POST", f"/r/api/models/acme/lib-{version}/commit/main", body, {}


def huggingface_tree(n):
    model, commit = "api/models/acme/lib", SUM[:40]
    tree = [{"type": "file", "path": f"data/{i}/file", "size": 1, "oid": commit} for i in range(n)]
    files = {
        f"{model}/revision/{commit}": text({"sha": commit, "downloads": n}),
        f"{model}/tree/{commit}?recursive=true&expand=false": text(tree),
    }
    return files, f"/r/{model}/revision/{commit}"


EXAMPLES = Examples(
    spelling=Spelling(
        "datasets/Acme/Lib", "datasets/ACME/lib", "3", f"datasets/acme/LIB@{Huggingface().spelled('3')}"
    ),
    cost=Inputs(
        upload=lambda v, n: huggingface_upload(v, n // 5),
        index=huggingface_tree,
        too_large=lambda: huggingface_upload("1.0.0", 10001),
        index_limit=64,
        dense=empty_objects,
    ),
    sample=Sample("acme/lib", CARD, {"acme/dep": ""}, ("license",)),
    foreign_names="acme/bert/resolve/main hub.example/acme/bert acme/bert/model.safetensors",
    owned_name="{}/Lib",
    team_pattern="Team/*",
    artifactory_api="huggingfaceml",
    unknown=Unknown(beside("authors")),
    upstream_requests=5,
)
