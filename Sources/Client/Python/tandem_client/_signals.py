"""Stops workers on SIGTERM and SIGINT."""

from __future__ import annotations

import contextlib
import os
import signal
import threading
from collections.abc import Callable, Iterator
from typing import Any, Protocol


class Stop(Protocol):
    """An event of `threading` or `asyncio`."""

    def is_set(self) -> bool: ...


# The workers that a signal stops, and whether each runs on the main thread. Only that thread can handle signals.
_stops: dict[threading.Event, bool] = {}
_replaced_handlers: dict[int, Any] = {}


def handle_signals(handler: Callable[..., None]) -> None:
    for number in (signal.SIGTERM, signal.SIGINT):
        _replaced_handlers[number] = signal.signal(number, handler)


def _restore_signals() -> None:
    while _replaced_handlers:
        number, handler = _replaced_handlers.popitem()
        signal.signal(number, handler or signal.SIG_DFL)


def _stop_all(*_: object) -> None:
    for event in list(_stops):
        event.set()
    _restore_signals()


if hasattr(os, "register_at_fork"):
    # A process that a handler forks would otherwise ignore SIGTERM.
    os.register_at_fork(after_in_child=_restore_signals)
    os.register_at_fork(after_in_child=_stops.clear)


@contextlib.contextmanager
def stop_on_signals(stop: Stop | None) -> Iterator[Stop]:
    """Without an event of the caller's, yields one that the first SIGTERM or SIGINT sets. A second acts as usual."""
    if stop is not None:
        if not hasattr(stop, "is_set"):
            raise TypeError(f"stop must be an Event of threading or asyncio, not {stop!r}.")
        yield stop
        return
    event = threading.Event()
    is_main = _stops[event] = threading.current_thread() is threading.main_thread()
    if is_main and not _replaced_handlers:
        handle_signals(_stop_all)
    try:
        yield event
    finally:
        _stops.pop(event, None)
        if is_main and True not in list(_stops.values()):
            _restore_signals()
