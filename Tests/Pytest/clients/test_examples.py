"""Runs the examples of sending, reading and streaming, which the site shows as tabs."""

import os
import re
import shlex
import subprocess
from pathlib import Path

import pytest
from harness import ROOT, TIMEOUT, wait_until
from workers import NODE, PYTHON

# The phase `elsewhere` has a Swift package that depends on Tandem, and passes it with its build options.
SWIFT_PACKAGE = os.environ.get("TESTED_SWIFT_PACKAGE")
SWIFT_OPTIONS = shlex.split(os.environ.get("TESTED_SWIFT_OPTIONS", ""))
SWIFT_TIMEOUT = 4 * TIMEOUT
LANGUAGES = ["swift"] if SWIFT_PACKAGE else ["sh", "python", "js"]
TAB = re.compile(r"(?ms)^(?:With|In) \w+:\n\n```(\w+)\n(.*?)^```")
STORED = ["first", "second"]
# For each example of a page: what it prints in every language, and the messages that its recipients have afterwards.
EXPECTED: dict[str, list[tuple[str, dict[str, list[str]]]]] = {
    "sending": [
        (r"\A\d+\n", {"bob": [*STORED, "hello"]}),
        (r"\A(\d+) \1\n", {"stock": ["2 chairs"]}),
        (r"\[.*\d+.*,.*\d+.*\]", {"bob": [*STORED, "one"], "carol": ["two"]}),
    ],
    "reading": [(r"first\n\d+ second", {})],
    "streaming": [(r"first.*\n.*second", {}), (r"\A[^\n]*second", {})],
}


def examples(language):
    """DocumentedCommandTests runs the tabs that are `console` blocks."""
    for page, expectations in EXPECTED.items():
        tabs = TAB.findall((ROOT / f"docs/use/{page}.md").read_text())
        selected = [tab for tab in tabs if tab[0].replace("console", "sh") == language]
        for index, ((kind, code), expected) in enumerate(zip(selected, expectations, strict=True)):
            if kind == language:
                yield pytest.param(language, code, *expected, id=f"{language}-{page}-{index}")


def command(sandbox, language, code):
    if language == "sh":
        return ["bash", "-ec", code]
    if language == "python":
        return [PYTHON, "-u", "-c", code]
    if language == "js":
        sandbox.example("worker.mjs")
        return [NODE, sandbox.write("example.mjs", code)]
    assert SWIFT_PACKAGE
    Path(SWIFT_PACKAGE, "Sources/shop/main.swift").write_text(code)
    build = ["swift", "build", "--package-path", SWIFT_PACKAGE, *SWIFT_OPTIONS]
    subprocess.run([*build, "--product", "shop"], check=True, timeout=SWIFT_TIMEOUT)
    folder = subprocess.check_output([*build, "--show-bin-path"], text=True, timeout=SWIFT_TIMEOUT).strip()
    return ["stdbuf", "--output=L", f"{folder}/shop"]


@pytest.mark.parametrize(
    ("language", "code", "printed", "stored"), [example for language in LANGUAGES for example in examples(language)]
)
def test_example_prints_and_stores_what_its_page_says(sandbox, node, language, code, printed, stored):
    node.send(*STORED)
    first_id = next(node.messages("bob"))["id"]
    assert "localhost:12345" in code
    code = re.sub(r"(after(?:=|: ))3\b", rf"\g<1>{first_id}", code).replace("localhost:12345", node.address)
    path = sandbox.directory / "printed"
    with path.open("w") as output:
        process = sandbox.start(*command(sandbox, language, code), stdout=output)

    def has_printed():
        assert not process.poll(), "the example failed"
        return re.search(printed, path.read_text())

    wait_until(f"the output {printed}", has_printed)
    assert {recipient: node.contents(recipient) for recipient in stored} == stored
