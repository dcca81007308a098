"""Imports the modules that may define tasks."""

from __future__ import annotations

import importlib
import pkgutil
from collections.abc import Mapping

from ._transport import log

# Importing these would start a program, or need the tools of a developer.
_SKIPPED = ("__main__", "conftest", "test", "tests")


def import_tree(name: str) -> dict[str, BaseException]:
    """Imports a module, or a package with all of its modules. Returns the error of each one that fails."""
    try:
        module = importlib.import_module(name)
    except (Exception, SystemExit) as error:
        return {name: error}
    failures = {}
    for member in pkgutil.iter_modules(getattr(module, "__path__", [])):
        if member.name not in _SKIPPED and not member.name.startswith("test_"):
            failures.update(import_tree(f"{name}.{member.name}"))
    return failures


def warn_of_failures(failures: Mapping[str, BaseException]) -> None:
    for name, error in failures.items():
        log.warning("Can't import %s, so this worker can't run its tasks: %s", name, error, exc_info=error)
