"""Runs every documented command that saves a file. A failed run keeps the previous file, and secrets are private."""

import os
import re
import stat
from pathlib import Path

import pytest
from harness import ROOT, TANDEM, TIMEOUT, Node, Sandbox, kill

WRITES_FILE = re.compile(r"""(?:\s>>?\s?|\bcurl .*-o |\btee )(?!/dev/)["$\w./]""")
# These write a script, and into a new private directory.
DISPOSABLE = re.compile(r">reply\.sh|\$secrets/admin\.token")
# This one has URLs, and no node is involved. gateway/test_defaults.py makes the same checks.
TESTED_ELSEWHERE = re.compile(r">passwords\.conf")
# Privileges, absolute paths and URLs could reach beyond the test's directory and node.
LEAVES_SANDBOX = re.compile(r"""\bsudo\b|(?:>|-o|mv|rm|tee) *["']?(?:\$\w+)?[/~]|://""")
IS_SECRET = re.compile(r"token|secret$|backup|messages")
# Both run the program that they are given, without the container around it.
WRAPPERS = {
    "kubectl": '[ "$1" = get ] && exec tandem member list\nuntil [ "$1" = -- ]; do shift; done\nshift\nexec "$@"',
    "docker": '[ "$1" = compose ] && exec tandem member list\nuntil [ "$1" = secret ]; do shift; done\ntandem "$@"',
}


def statements(block: str) -> list[str]:
    """Splits a shell script into its top-level commands."""
    found, current = [], ""
    for line in block.splitlines():
        current += line.strip().removeprefix("$ ") + "\n"
        if current.count("(") <= current.count(")") and not line.endswith(("\\", "&&", "|")):
            found.append(current)
            current = ""
    return found


def recipes() -> list[tuple[str, str]]:
    found = []
    for page in [ROOT / "README.md", ROOT / "openapi.yaml", *sorted(ROOT.glob("docs/*/*.md"))]:
        for language, block in re.findall(r"(?ms)^ *```(\w*)\n(.*?)^ *```", page.read_text()):
            if language in ("sh", "console", ""):
                found += [(page.name, text) for text in statements(block)]
    for source in sorted(ROOT.glob("Sources/Command/**/*.swift")):
        found += [(source.name, text) for text in re.findall(r"(?m)^ +(\(?(?:tandem|umask) .+)", source.read_text())]
    [compose] = re.findall(r'"(umask .+)"', (ROOT / "deploy/docker/compose.yaml").read_text())
    found.append(("compose.yaml", compose))
    saving = [(name, text) for name, text in found if WRITES_FILE.search(text)]
    return [(name, text) for name, text in saving if not (DISPOSABLE.search(text) or TESTED_ELSEWHERE.search(text))]


RECIPES = recipes()


class Operator:
    """A shell with the usual umask, in an empty directory."""

    def __init__(self, sandbox: Sandbox, node: Node) -> None:
        self.sandbox = sandbox
        self.address = node.address
        self.directory: Path = sandbox.directory / "work"
        self.directory.mkdir()
        (sandbox.directory / "bin").mkdir()
        (sandbox.directory / "bin/tandem").symlink_to(TANDEM)
        for name, script in WRAPPERS.items():
            sandbox.write(f"bin/{name}", f"#!/bin/sh\n{script}\n").chmod(0o755)

    def run(self, recipe: str, timeout: str = "30s") -> int:
        assert not LEAVES_SANDBOX.search(recipe), f"this recipe needs a test of its own: {recipe}"
        script = re.sub(r"(localhost|[\d.]+):12345", self.address, recipe).replace("/out/", "")
        path = f"{self.sandbox.directory}/bin:{os.environ['PATH']}"
        environment = {"PATH": path, "TANDEM_URL": self.address, "TANDEM_TIMEOUT": timeout}
        return int(self.sandbox.start("sh", "-c", f"cd work; umask 022; {script}", env=environment).wait(TIMEOUT))

    def files(self) -> dict[str, bytes]:
        return {path.name: path.read_bytes() for path in self.directory.iterdir()}


def test_the_recipes_are_found() -> None:
    pages = {"authentication.md", "backup.md", "kubernetes.md", "openapi.yaml", "setup.md", "Export.swift"}
    assert pages <= {name for name, _ in RECIPES}


@pytest.mark.parametrize(("page", "recipe"), RECIPES, ids=[name for name, _ in RECIPES])
def test_failed_recipe_keeps_the_previous_file(sandbox: Sandbox, node: Node, page: str, recipe: str) -> None:
    node.send("hello")
    operator = Operator(sandbox, node)
    secret = operator.directory / "tandem.secret"
    if "--secret" in recipe:
        sandbox.run(TANDEM, "secret", "new", secret)
    assert operator.run(recipe) == 0
    saved = operator.files()
    assert saved and all(saved.values())
    for name in filter(IS_SECRET.search, saved):
        assert stat.S_IMODE((operator.directory / name).stat().st_mode) == 0o600, name

    kill(node.process)
    if "--secret" in recipe:
        secret.unlink()
        del saved[secret.name]
    # Compose runs its command at every start, and skips it if the secret exists.
    assert (operator.run(recipe, timeout="100ms") == 0) == (page == "compose.yaml")
    assert saved.items() <= operator.files().items()


def test_compressed_backup_survives_a_run_without_a_quorum(sandbox: Sandbox) -> None:
    first, second = sandbox.cluster(2)
    operator = Operator(sandbox, first)
    [recipe] = [text for _, text in RECIPES if "gzip" in text]
    assert operator.run(recipe) == 0
    saved = operator.files()
    kill(second.process)
    assert operator.run(recipe, timeout="500ms") != 0
    assert operator.files() == saved
