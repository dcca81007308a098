"""The modules of the Python package depend on each other in one direction."""

import ast
import graphlib
import importlib.util
from collections.abc import Iterator
from pathlib import Path

import pytest
from harness import ROOT

SOURCES = ROOT / "Sources/Client/Python"


def dotted(path: Path) -> str:
    return ".".join(path.relative_to(SOURCES).with_suffix("").parts).removesuffix(".__init__")


def imports(path: Path, modules: set[str]) -> Iterator[str]:
    """Includes the imports inside functions and under TYPE_CHECKING."""
    for statement in ast.walk(ast.parse(path.read_bytes())):
        if isinstance(statement, ast.Import):
            yield from (alias.name for alias in statement.names)
        elif isinstance(statement, ast.ImportFrom):
            source = importlib.util.resolve_name("." * statement.level + (statement.module or ""), dotted(path.parent))
            for alias in statement.names:
                submodule = f"{source}.{alias.name}"
                yield submodule if submodule in modules else source


def test_the_package_has_no_import_cycle() -> None:
    paths = {dotted(path): path for path in SOURCES.glob("tandem_client/**/*.py")}
    graph = {module: set(imports(path, set(paths))) for module, path in paths.items()}
    assert "tandem_client._settings" in graph["tandem_client._transport"]
    try:
        graphlib.TopologicalSorter(graph).prepare()
    except graphlib.CycleError as error:
        pytest.fail(" imports ".join(reversed(error.args[1])))
