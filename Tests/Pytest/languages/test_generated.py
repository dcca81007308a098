"""Clients that openapi-generator makes with the manual's commands."""

import importlib.resources
import json
import os
import shutil
from pathlib import Path

import pytest
from harness import ROOT, recipe

HERE = Path(__file__).parent
OTHER_GENERATORS = ["csharp", "dart", "elixir", "java", "kotlin", "rust", "swift6", "typescript-axios"]


def generate(tool, node, index):
    tool(recipe("Generate a client", {"127.0.0.1:12345": node.address}, index, name="languages"))


def check_observations(output, node, largest_integer=2**63 - 1):
    seen = json.loads(output)
    stored = [message["id"] for message in node.messages("bob")]
    assert seen == {
        "ids": [*stored, stored[-1] + 1],
        "after": ["two", "three"],
        "since": 2,
        "members": 3,
        "queue": "jobs",
        "content": {"photo": largest_integer},
        "attempt": 2,
        "state": "done",
        "problem": ["/problems/key-reused", "not-accepted"],
    }
    assert node.contents("results") == ["20240917"]
    assert node.get("/scheduled").json()["scheduled"] == []
    assert node.get("/consumers").json()["consumers"] == []


def test_go(sandbox, tool, secret, backup):
    tool("go mod init shop")
    generate(tool, backup, 0)
    sandbox.write("tandem/raw.go", recipe("Generate a client", {}, 1, name="languages"))
    shutil.copy(HERE / "generated.go", sandbox.directory)
    assert tool("gofmt -l generated.go") == ""
    output = tool(f"go run generated.go {backup.url} {secret.admin}", {"SSL_CERT_FILE": secret.ca})
    check_observations(output, backup)


def test_java(sandbox, tool, secret, backup, java):
    generate(tool, backup, 2)
    shutil.copy(HERE / "Generated.java", sandbox.directory)
    # The generator contains Jackson, so the test needs no Maven repository.
    jackson = importlib.resources.files("openapi_generator_cli") / "openapi-generator.jar"
    path = f"classes:{jackson}:/usr/share/java/geronimo-annotation-1.3-spec.jar"
    tool(
        f"javac -encoding UTF-8 -proc:none -cp {path} -d classes Generated.java $(find tandem/src/main -name '*.java')"
    )
    check_observations(tool(f"{java} -cp {path} Generated {backup.url} {secret.admin}"), backup)


@pytest.mark.skipif("TANDEM_LONG_TESTS" not in os.environ, reason="needs TANDEM_LONG_TESTS")
@pytest.mark.parametrize("generator", OTHER_GENERATORS)
def test_other_generators_accept_the_file(sandbox, tool, generator):
    output = tool(f"openapi-generator-cli generate -i {ROOT}/openapi.yaml -g {generator} -o client")
    assert "ERROR" not in output
    files = (sandbox.directory / "client/.openapi-generator/FILES").read_text().lower()
    assert "receipt" in files or generator == "typescript-axios"
