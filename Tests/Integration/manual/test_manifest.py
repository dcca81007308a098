"""Package.swift avoids the faults of Swift Build, which the scripts don't use, but a plain `swift build` may."""

import json
import subprocess

import pytest
from harness import ROOT, TIMEOUT


@pytest.fixture(scope="module")
def graph(tmp_path_factory):
    """Maps each target to the targets that it depends on, and those to their platforms. None stands for all."""
    command = ["swift", "package", "--scratch-path", tmp_path_factory.mktemp("manifest"), "dump-package"]
    manifest = json.loads(subprocess.check_output(command, cwd=ROOT, timeout=4 * TIMEOUT))
    result = {}
    for target in manifest["targets"]:
        edges = [edge[kind] for edge in target["dependencies"] for kind in ("byName", "target") if kind in edge]
        result[target["name"]] = {name: condition and condition["platformNames"] for name, condition in edges}
    return result


def test_no_condition_hides_a_target_on_linux(graph):
    for target, dependencies in graph.items():
        for name, platforms in dependencies.items():
            assert platforms is None or "linux" in platforms, f"{target} hides {name} from all that depend on both"


def test_apple_platforms_compile_no_dependency_of_the_linux_transport_that_requires_linux(graph):
    pending = ["TandemClient", "TandemTesting", "TandemURLSession"]
    while pending:
        for name, platforms in graph[pending.pop()].items():
            requires_linux = name.startswith("CTandem") or name in ("TandemHTTPClient", "TandemThreads")
            assert platforms == (["linux"] if requires_linux else None), name
            pending.append(name)
