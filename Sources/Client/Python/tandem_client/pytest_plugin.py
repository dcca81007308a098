"""The pytest fixture `tandem`. Installing the package registers it."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator

import pytest

from . import Tandem
from ._testing import temporary_node


@pytest.fixture
def tandem(monkeypatch: pytest.MonkeyPatch) -> Iterator[Tandem]:
    """A client of a new, empty node. During the test, every `Tandem()` uses that node, even an existing one."""
    # The test may patch this variable too. Undoing that must not bring back the URL of its node.
    monkeypatch.setenv("TANDEM_URL", "")
    with contextlib.ExitStack() as stack:
        try:
            stack.enter_context(temporary_node())
        except RuntimeError as error:
            pytest.fail(str(error), pytrace=False)
        yield Tandem()
