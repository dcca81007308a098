"""Ends the process of a worker command although an abandoned job keeps it alive."""

from __future__ import annotations

import atexit
import contextlib
import os
import sys
import threading
from collections.abc import Callable

# How long the interpreter has to exit by itself.
_EXIT_SECONDS = 1.0
# How long the exit handlers have after that.
_CLEANUP_SECONDS = 5.0


class CommandExit:
    """Surrounds a command that owns its process. `force` has no effect outside this context."""

    def __init__(self) -> None:
        self._is_forced = False

    def force(self) -> None:
        """Python waits for the threads of executors, so a job that the worker has released would keep running."""
        self._is_forced = True

    def __enter__(self) -> CommandExit:
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if not self._is_forced:
            return
        # Exit handlers must wait until the interpreter has stopped the idle executors, or one of them can hang.
        # Both timers start now, because a thread can't start during the shutdown.
        cleanup = _start_timer(_EXIT_SECONDS, _clean_up_and_exit, _status(error))
        _start_timer(_EXIT_SECONDS + _CLEANUP_SECONDS, os._exit, _status(error))
        # If the interpreter reaches the exit handlers by itself, they must not run twice.
        atexit.register(cleanup.cancel)


def _start_timer(seconds: float, function: Callable[[int], None], status: int) -> threading.Timer:
    timer = threading.Timer(seconds, function, [status])
    timer.daemon = True
    timer.start()
    return timer


def _clean_up_and_exit(status: int) -> None:
    atexit._run_exitfuncs()
    flush_output()
    os._exit(status)


def _status(error: BaseException | None) -> int:
    if isinstance(error, SystemExit) and isinstance(error.code, int):
        return error.code
    return 0 if error is None else 1


def flush_output() -> None:
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(AttributeError, OSError, ValueError):
            stream.flush()
