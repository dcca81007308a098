"""Ends the process of a worker command although a cancelled job's call in an executor keeps it alive."""

from __future__ import annotations

import atexit
import contextlib
import os
import sys
import threading
from collections.abc import Callable

from ._transport import log

# How long the interpreter has to exit by itself.
_EXIT_SECONDS = 1.0
# How long the exit handlers have after that.
_CLEANUP_SECONDS = 5.0


class CommandExit:
    """Surrounds a command that owns its process. `force_if` has no effect outside this context."""

    def __init__(self) -> None:
        self._is_delayed: Callable[[], bool] = lambda: False

    def force_if(self, is_delayed: Callable[[], bool]) -> None:
        """Python waits for the threads of executors, so a job that the worker has released would keep running."""
        self._is_delayed = is_delayed

    def __enter__(self) -> CommandExit:
        return self

    def __exit__(self, _: object, error: BaseException | None, __: object) -> None:
        if not self._is_delayed():
            return
        # Exit handlers must wait until the interpreter has stopped the idle executors, or one of them can hang.
        # Both timers start now, because a thread can't start during the shutdown.
        status = _status(error)
        deadline = _start_timer(_EXIT_SECONDS + _CLEANUP_SECONDS, lambda: os._exit(status))
        cleanup = _start_timer(_EXIT_SECONDS, lambda: self._exit_if_delayed(status, deadline))
        # If the interpreter reaches the exit handlers by itself, they must not run twice.
        atexit.register(cleanup.cancel)

    def _exit_if_delayed(self, status: int, deadline: threading.Timer) -> None:
        if not self._is_delayed():
            # The call has ended. What the interpreter still waits for may be the work of acknowledged jobs.
            deadline.cancel()
            return
        log.warning("Forcing the exit, because an executor still runs a cancelled job. Other background work is lost.")
        atexit._run_exitfuncs()
        flush_output()
        os._exit(status)


def _start_timer(seconds: float, function: Callable[[], None]) -> threading.Timer:
    timer = threading.Timer(seconds, function)
    timer.daemon = True
    timer.start()
    return timer


def _status(error: BaseException | None) -> int:
    if isinstance(error, SystemExit) and isinstance(error.code, int):
        return error.code
    return 0 if error is None else 1


def flush_output() -> None:
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(AttributeError, OSError, ValueError):
            stream.flush()
