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


def after_commit(task: str, action: Callable[[], None]) -> None:
    """Runs the action once every open transaction has committed, and never if one rolls back."""
    pending = [each for each in connections.all(initialized_only=True) if each.in_atomic_block]
    commits = itertools.count(1)

    def committed() -> None:
        if next(commits) == len(pending):
            action()

    if not pending:
        action()
    for connection in pending:
        waiting = _waiting.setdefault(connection, weakref.WeakValueDictionary())
        connection.on_commit(_Callback(task, committed, waiting))


class _Callback:
    """Django skips the remaining callbacks after an error, so only the last job of a commit raises one."""

    def __init__(
        self, task: str, action: Callable[[], None], waiting: weakref.WeakValueDictionary[int, _Callback]
    ) -> None:
        self._task = task
        self._action = action
        self._waiting = waiting
        self._number = next(_numbers)
        # In the commit's last callback: the errors so far, and a line for each job that they concern.
        self._errors: list[Exception] = []
        self._notes: list[str] = []
        waiting[self._number] = self

    def __call__(self) -> None:
        self._waiting.pop(self._number, None)
        try:
            self._action()
        except Exception as error:
            later = [each for number, each in self._waiting.items() if number > self._number]
            last = later[-1] if later else self
            last._errors.append(error)
            last._report(f"Can't enqueue {self._task} after the commit: {error}")
            if _is_outage(error):
                for skipped in later:
                    last._report(f"Did not enqueue {skipped._task} after the commit, because of that outage.")
                last._add_notes(error)
                raise
        if self._errors:
            self._add_notes(self._errors[0])
            raise self._errors[0]

    def _report(self, note: str) -> None:
        # Another callback may fail before the error is raised.
        log.error("%s", note)
        self._notes.append(note)

    def _add_notes(self, error: Exception) -> None:
        for note in self._notes:
            error.add_note(note)


def _is_outage(error: Exception) -> bool:
    """Each further job would wait for the whole timeout. A full queue, in contrast, responds at once."""
    return isinstance(error, (Unavailable, OutcomeUnknown)) and error.status != 507
