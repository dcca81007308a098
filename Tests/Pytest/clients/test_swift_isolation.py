"""The Swift examples compile in a new Xcode project, where everything belongs to the main actor by default."""

import re
import subprocess
from pathlib import Path

import pytest
from harness import EXAMPLES, ROOT, TANDEM, TIMEOUT
from swift_build import module_options

BUILD = Path(TANDEM).parent
XCODE = ["-swift-version", "6", "-default-isolation", "MainActor"]
XCODE += ["-enable-upcoming-feature", "NonisolatedNonsendingByDefault"]
XCODE += ["-enable-upcoming-feature", "InferIsolatedConformances"]


def program(page):
    return "".join(re.findall(r"(?ms)^```swift\n(?!\.package)(.*?)^```", page))


def manual(sandbox):
    page = (ROOT / "docs/use/libraries.md").read_text()
    code = program(page[page.index("## TandemClient") : page.index("### TLS and tokens")])
    assert "TandemJob" in code
    return [sandbox.write("main.swift", code), *EXAMPLES.glob("swift-chat/*.swift")]


def article(sandbox):
    page = (ROOT / "Sources/Client/TandemClient/TandemClient.docc/GettingStarted.md").read_text()
    return [sandbox.write("main.swift", program(page))]


@pytest.mark.parametrize("sources", [manual, article])
def test_the_examples_compile_with_main_actor_isolation(sandbox, sources):
    # Type checking alone would not find data races.
    command = ["swiftc", "-emit-sil", "-wmo", "-o", sandbox.directory / "app.sil", "-warnings-as-errors", *XCODE]
    command += ["-module-cache-path", BUILD / "ModuleCache", *module_options(BUILD)]
    subprocess.run([*command, *sources(sandbox)], check=True, timeout=4 * TIMEOUT)
