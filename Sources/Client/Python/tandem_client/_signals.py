"""Stops workers on SIGTERM and SIGINT."""

from __future__ import annotations

import contextlib
import os
import signal
import threading
import time
from collections.abc import Callable, Iterator
from typing import Any, Protocol

# A launcher such as `uv run` forwards a signal that its whole group has got. Only a later signal is deliberate.
_REPEAT_SECONDS = 1.0


class Stop(Protocol):
    """An event of `threading` or `asyncio`."""

    def is_set(self) -> bool: ...


class _SignalStop:
    """Unlike an event, this has no lock, on which a signal handler that interrupts another one would wait forever."""

    def __init__(self) -> None:
        self.signalled_at: float | None = None

    def is_set(self) -> bool:
        return self.signalled_at is not None


# The workers that a signal stops, and whether each runs on the main thread. Only that thread can handle signals.
_stops: dict[_SignalStop, bool] = {}
_replaced_handlers: dict[int, Any] = {}


def handle_signals(handler: Callable[..., None]) -> None:
    for number in (signal.SIGTERM, signal.SIGINT):
        _replaced_handlers[number] = signal.signal(number, handler)


def _restore_signals() -> None:
    # A signal handler can interrupt this function, and call it again.
    for number, handler in list(_replaced_handlers.items()):
        signal.signal(number, handler or signal.SIG_DFL)
    _replaced_handlers.clear()


def _stop_all(number: int, _: object) -> None:
    now = time.monotonic()
    is_deliberate_repeat = True
    for stop in list(_stops):
        if stop.signalled_at is None:
            stop.signalled_at = now
        if now - stop.signalled_at < _REPEAT_SECONDS:
            is_deliberate_repeat = False
    if is_deliberate_repeat:
        _restore_signals()
        signal.raise_signal(number)


if hasattr(os, "register_at_fork"):
    # A process that a handler forks would otherwise ignore SIGTERM.
    os.register_at_fork(after_in_child=_restore_signals)
    os.register_at_fork(after_in_child=_stops.clear)


@contextlib.contextmanager
def stop_on_signals(stop: Stop | None) -> Iterator[Stop]:
    """Without an event of the caller's, yields one that the first SIGTERM or SIGINT sets.

    Signals within a second of the first count as one. A later one goes to the program's own handler.
    """
    if stop is not None:
        if not hasattr(stop, "is_set"):
            raise TypeError(f"stop must be an Event of threading or asyncio, not {stop!r}.")
        yield stop
        return
    event = _SignalStop()
    is_main = _stops[event] = threading.current_thread() is threading.main_thread()
    if is_main and not _replaced_handlers:
        handle_signals(_stop_all)
    try:
        yield event
    finally:
        _stops.pop(event, None)
        if is_main and True not in list(_stops.values()):
            _restore_signals()
