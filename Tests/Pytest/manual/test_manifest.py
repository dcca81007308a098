"""Package.swift avoids the faults of Swift Build, which the scripts don't use, but a plain `swift build` may.

It gives exact versions of its dependencies only to the scripts that ask for them.
"""

import json
import os
import subprocess

import pytest
from harness import ROOT, TIMEOUT


def read_manifest(scratch, **variables):
    command = ["swift", "package", "--scratch-path", scratch, "dump-package"]
    return json.loads(subprocess.check_output(command, cwd=ROOT, env={**os.environ, **variables}, timeout=4 * TIMEOUT))


def requirements(manifest):
    packages = [dependency["sourceControl"][0] for dependency in manifest["dependencies"]]
    return {package["identity"]: package["requirement"] for package in packages}


@pytest.fixture(scope="module")
def manifest(tmp_path_factory):
    return read_manifest(tmp_path_factory.mktemp("manifest"))


@pytest.fixture(scope="module")
def graph(manifest):
    """Maps each target to the targets that it depends on, and those to their platforms. None stands for all."""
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


def test_users_of_the_libraries_get_ranges_of_versions(manifest):
    assert {kind for requirement in requirements(manifest).values() for kind in requirement} == {"range"}


def test_packages_get_the_listed_versions(tmp_path):
    lines = (ROOT / "deploy/dependencies.txt").read_text()
    found = requirements(read_manifest(tmp_path, TANDEM_EXACT_VERSIONS=lines))
    exact = [f"{name} {requirement['exact'][0]}" for name, requirement in found.items() if "exact" in requirement]
    assert exact and sorted(exact) == lines.splitlines()


def test_a_listed_version_outside_its_range_is_not_used(tmp_path, manifest):
    assert requirements(read_manifest(tmp_path, TANDEM_EXACT_VERSIONS="swift-log 1.0.0")) == requirements(manifest)
