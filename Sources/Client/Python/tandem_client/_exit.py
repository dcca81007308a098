"""Ends the process of a worker command although an abandoned job keeps it alive."""

from __future__ import annotations

import atexit
import contextlib
import os
import sys
import threading

# How long the interpreter has to exit by itself.
_EXIT_SECONDS = 1.0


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
        atexit._run_exitfuncs()
        flush_output()
        timer = threading.Timer(_EXIT_SECONDS, os._exit, [_status(error)])
        timer.daemon = True
        timer.start()


def _status(error: BaseException | None) -> int:
    if isinstance(error, SystemExit) and isinstance(error.code, int):
        return error.code
    return 0 if error is None else 1


def flush_output() -> None:
    for stream in (sys.stdout, sys.stderr):
        with contextlib.suppress(AttributeError, OSError, ValueError):
            stream.flush()
