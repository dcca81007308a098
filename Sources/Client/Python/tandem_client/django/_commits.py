"""Stores jobs after the commit."""

from __future__ import annotations

import itertools
import weakref
from collections.abc import Callable
from typing import Any

from django.db import connections

from .._errors import OutcomeUnknown, Unavailable
from .._transport import log

_numbers = itertools.count()
# Each connection's waiting callbacks, by number. Django has the only references, so a rollback removes them.
_waiting: weakref.WeakKeyDictionary[Any, weakref.WeakValueDictionary[int, _Callback]] = weakref.WeakKeyDictionary()


def after_commit(action: Callable[[], None]) -> None:
    """Runs the action once every open transaction has committed, and never if one rolls back."""
    pending = [each for each in connections.all(initialized_only=True) if each.in_atomic_block]
    commits = itertools.count(1)

    def committed() -> None:
        if next(commits) == len(pending):
            action()

    if not pending:
        action()
    for connection in pending:
        connection.on_commit(_Callback(committed, _waiting.setdefault(connection, weakref.WeakValueDictionary())))


class _Callback:
    """Django skips the remaining callbacks after an error, so only the last job of a commit raises one."""

    def __init__(self, action: Callable[[], None], waiting: weakref.WeakValueDictionary[int, _Callback]) -> None:
        self._action = action
        self._waiting = waiting
        self._number = next(_numbers)
        self._earlier_error: Exception | None = None
        waiting[self._number] = self

    def __call__(self) -> None:
        self._waiting.pop(self._number, None)
        try:
            self._action()
        except Exception as error:
            last = max(self._waiting, default=-1)
            if last < self._number or _is_outage(error):
                raise
            # Only one error can be raised, and another callback may fail first.
            log.error("Can't enqueue a task after the commit: %s", error)
            self._waiting[last]._earlier_error = self._waiting[last]._earlier_error or error
        if self._earlier_error:
            raise self._earlier_error


def _is_outage(error: Exception) -> bool:
    """Each further job would wait for the whole timeout. A full queue, in contrast, responds at once."""
    return isinstance(error, (Unavailable, OutcomeUnknown)) and error.status != 507
