"""The template process of `--preload`, from which all children are forked.

The worker can't fork them itself: it has threads, whose locks a child would inherit, and it has open connections.
"""

from __future__ import annotations

import atexit
import contextlib
import gc
import os
import signal
import socket
import struct
import threading
import traceback
import weakref
from collections.abc import Callable, Sequence
from typing import NoReturn

from ._child import serve
from ._exit import flush_output
from ._handlers import Handler
from ._inherited import close_idle_connections, disconnect, reopen_files, warn_of_connections
from ._signals import handle_signals
from ._transport import log

# A request with descriptors has a handler's index, and gets a new child's ID or a negated errno. One without has a
# child's ID, and gets its exit code.
_NUMBER = struct.Struct("q")
_STILL_RUNNING = 256
_RESPONSE_SECONDS = 30


class Template:
    """Create this before the worker starts a thread."""

    def __init__(self, handlers: Sequence[Handler]) -> None:
        if others := [each.name for each in threading.enumerate() if each is not threading.current_thread()]:
            log.warning("With --preload, tasks lack the threads that the import has started: %s", ", ".join(others))
        close_idle_connections()
        warn_of_connections()
        self._handlers = handlers
        self._socket, other_end = socket.socketpair()
        self._socket.settimeout(_RESPONSE_SECONDS)
        flush_output()
        # A collection in a child would write to every object, and thus copy the memory that it shares.
        gc.collect()
        gc.freeze()
        self._pid = os.fork()
        if self._pid == 0:
            self._socket.close()
            _exit_after(lambda: _serve_requests(other_end, handlers))
        other_end.close()

    def fork(self, handler: Handler, channel: int, stacks: int) -> ForkedProcess:
        lifeline, own_end = os.pipe()
        try:
            pid = self.request(self._handlers.index(handler), [channel, stacks, lifeline])
            if pid < 0:
                raise RuntimeError(f"Can't fork a child process: {os.strerror(-pid)}")
            return ForkedProcess(self, pid, own_end)
        except BaseException:
            os.close(own_end)
            raise
        finally:
            os.close(lifeline)

    def request(self, number: int, descriptors: Sequence[int] = ()) -> int:
        try:
            socket.send_fds(self._socket, [_NUMBER.pack(number)], descriptors)
            return int(_NUMBER.unpack(self._socket.recv(_NUMBER.size))[0])
        except (OSError, struct.error) as error:
            # A late response must not be mistaken for the next one.
            self._socket.close()
            raise RuntimeError("The template process of --preload does not respond. Restart the worker.") from error

    def close(self) -> None:
        self._socket.close()
        with contextlib.suppress(ProcessLookupError, ChildProcessError):
            os.kill(self._pid, signal.SIGKILL)
            os.waitpid(self._pid, 0)


class ForkedProcess:
    """The part of `multiprocessing.Process` that a pool uses."""

    def __init__(self, template: Template, pid: int, lifeline: int) -> None:
        self.pid = pid
        self._template = template
        self._lifeline = open(lifeline, "wb", buffering=0)
        self._code = _STILL_RUNNING

    @property
    def exitcode(self) -> int | None:
        if self._code == _STILL_RUNNING:
            # Without the template, the code stays unknown. The next fork reports that failure.
            with contextlib.suppress(RuntimeError):
                self._code = self._template.request(self.pid)
        return None if self._code == _STILL_RUNNING else self._code

    def kill(self) -> None:
        if self._code == _STILL_RUNNING:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self.pid, signal.SIGKILL)
        self._lifeline.close()


def _serve_requests(worker: socket.socket, handlers: Sequence[Handler]) -> None:
    handle_signals(lambda *_: None)
    worker.settimeout(None)
    # The worker cleans up after the import. A child that exits must not remove a temporary file that others still use.
    for finalizer in list(weakref.finalize._registry):  # type: ignore[attr-defined]
        finalizer.atexit = False
    while True:
        request, descriptors, _, _ = socket.recv_fds(worker, _NUMBER.size, 3)
        if not request:
            return
        [number] = _NUMBER.unpack(request)
        if descriptors:
            response = _fork(worker, handlers[number], descriptors)
        else:
            pid, status = os.waitpid(number, os.WNOHANG)
            response = os.waitstatus_to_exitcode(status) if pid else _STILL_RUNNING
        worker.sendall(_NUMBER.pack(response))


def _fork(worker: socket.socket, handler: Handler, descriptors: list[int]) -> int:
    try:
        # The application's hooks for a fork also run in the template, so it may have new connections each time.
        disconnect()
        pid = os.fork()
    except OSError as error:
        assert error.errno
        pid = -error.errno
    if pid == 0:
        worker.close()
        _exit_after(lambda: _serve_jobs(handler, *descriptors))
    for descriptor in descriptors:
        os.close(descriptor)
    return pid


def _serve_jobs(handler: Handler, channel: int, stacks: int, lifeline: int) -> None:
    reopen_files()
    serve(channel, stacks, lifeline, handler)
    # The interpreter does this when it exits. Error reporters and tracers then send what they have buffered.
    threading._shutdown()  # type: ignore[attr-defined]
    atexit._run_exitfuncs()


def _exit_after(function: Callable[[], None]) -> NoReturn:
    """A forked process must never return into the worker's code."""
    status = 1
    try:
        function()
        status = 0
    except BaseException:
        traceback.print_exc()
    finally:
        flush_output()
        os._exit(status)
