"""A child process of a worker. It runs one job at a time, on its main thread.

The parent sends the handler, unless it is preloaded. The child replies with the reason why it can't load that, or with
an empty text. The parent then sends the arguments of a `Job`, to which the child replies with an `Outcome`. To cancel
that job, it sends the reason of the timeout, or None.
Only these two processes exchange pickles. A job's content is never read as one.
"""

from __future__ import annotations

import asyncio
import atexit
import contextlib
import contextvars
import dataclasses
import faulthandler
import io
import logging
import multiprocessing
import os
import pickle
import queue
import selectors
import signal
import socket
import sys
import threading
import time
from multiprocessing.connection import Connection
from typing import Any, BinaryIO

from ._handlers import Handler, Job, Outcome, traceback_text
from ._output import leave_hung_up_terminal
from ._signals import handle_signals
from ._threads import notify

LENGTH_BYTES = 8
LOG_FORMAT = "%(asctime)s %(levelname)s %(message)s"


def frame(value: object) -> bytes:
    data = pickle.dumps(value)
    return len(data).to_bytes(LENGTH_BYTES, "big") + data


def interrupt_signal() -> int:
    """A signal that applications are unlikely to use."""
    return getattr(signal, "SIGRTMAX", signal.SIGUSR2)


def serve_spawned(channel: Connection, stacks: Connection, log_level: int | None, start_method: str | None) -> None:
    # A handler's own processes start as the application's do. They would otherwise inherit "spawn" from this one.
    multiprocessing.set_start_method(start_method, force=True)
    parent = multiprocessing.parent_process()
    assert parent
    with channel:
        descriptor = os.dup(channel.fileno())
    serve(descriptor, os.dup(stacks.fileno()), parent.sentinel, None, log_level)


def serve(descriptor: int, stacks: int, lifeline: int, handler: Handler | None, log_level: int | None = None) -> None:
    channel = _adopt(descriptor)
    _isolate(lifeline)
    _leave_terminal()
    if isinstance(sys.stdout, io.TextIOWrapper):
        # A kill would lose the buffered output, even that of earlier jobs.
        sys.stdout.reconfigure(line_buffering=True)
    loop = _SharedLoop()
    try:
        with channel.makefile("rb") as incoming:
            slot = _Slot(handler or _receive(incoming), loop)
    except BaseException as error:
        channel.sendall(frame(traceback_text(error)))
        return
    # If the handler's imports have applied gevent's patches, the earlier socket would block every greenlet.
    channel = _adopt(channel.detach())
    incoming = channel.makefile("rb")
    if log_level is not None:
        # This does nothing if importing the application has configured logging.
        logging.basicConfig(level=log_level, format=LOG_FORMAT)
    signal.signal(interrupt_signal(), slot.interrupt)
    _report_stacks(stacks)
    threading.Thread(target=slot.listen, args=[incoming], name="tandem-parent", daemon=True).start()
    with channel, contextlib.suppress(OSError):
        channel.sendall(frame(""))
        while outcome := slot.run_next():
            channel.sendall(frame(dataclasses.replace(outcome, error=None)))
    loop.activate().close()
    if slot.was_cancelled:
        # The interpreter would first wait for the threads that the job has left behind, and the kill would come first.
        atexit._run_exitfuncs()


class _SharedLoop:
    """Jobs share an event loop, so that async handlers can keep connections."""

    def __init__(self) -> None:
        self._wakeup: asyncio.Future[None] | None = None
        self._create()

    def activate(self) -> asyncio.AbstractEventLoop:
        # A handler may have closed or unset the loop. One from before gevent's patches would block every greenlet.
        if self._loop.is_closed() or self._selector is not selectors.DefaultSelector:
            self._create()
        asyncio.set_event_loop(self._loop)
        return self._loop

    def wait_for(self, jobs: queue.SimpleQueue[Job | None]) -> Job | None:
        """Keeps the loop running, so that its connections send heartbeats and notice when they are closed."""
        loop = self.activate()
        while self._is_used.is_set():
            self._wakeup = loop.create_future()
            if not jobs.empty():
                self.wake()
            try:
                # If a task that an earlier job has left behind raises one of the first two, asyncio stops the loop.
                with contextlib.suppress(SystemExit, KeyboardInterrupt, asyncio.CancelledError):
                    loop.run_until_complete(self._wakeup)
            except RuntimeError:
                # The application has stopped the loop, or runs one itself.
                break
            if not jobs.empty():
                break
        return jobs.get()

    def wake(self) -> None:
        if wakeup := self._wakeup:
            notify(wakeup.get_loop(), wakeup.cancel)

    def _create(self) -> None:
        self._selector = selectors.DefaultSelector
        self._loop = asyncio.new_event_loop()
        self._is_used = threading.Event()
        self._loop.call_soon(self._is_used.set)
        asyncio.set_event_loop(self._loop)


class _Slot:
    """A thread listens to the parent, so that it can cancel the job on the main thread."""

    def __init__(self, handler: Handler, loop: _SharedLoop) -> None:
        # Whether the last job was cancelled. The parent then ends this process.
        self.was_cancelled = False
        self._handler = handler
        self._loop = loop
        self._jobs: queue.SimpleQueue[Job | None] = queue.SimpleQueue()
        self._job: Job | None = None

    def run_next(self) -> Outcome | None:
        """None once the parent has closed the channel."""
        job = self._loop.wait_for(self._jobs)
        leave_hung_up_terminal()
        if not job:
            return None
        bridge = self._loop.activate().run_until_complete
        outcome = contextvars.copy_context().run(self._handler.run_blocking, job, bridge)
        self._job = None
        self.was_cancelled = job.cancelled.is_set()
        return outcome

    def interrupt(self, *_: object) -> None:
        if job := self._job:
            if not job.cancelled.is_set():
                # The handler has held the GIL, so the listener has yet to read the cancellation.
                time.sleep(0.1)
                job._cancel()
            raise job._cancellation()

    def listen(self, incoming: BinaryIO) -> None:
        with contextlib.suppress(EOFError, OSError, pickle.UnpicklingError), incoming:
            while True:
                request = _receive(incoming)
                if isinstance(request, tuple):
                    self._job = Job(*request)
                    self._jobs.put(self._job)
                    self._loop.wake()
                elif job := self._job:
                    job._cancel(request)
        if self._job:
            # Without the parent, the job loses its lease and starts elsewhere.
            os.killpg(os.getpid(), signal.SIGKILL)
        self._jobs.put(None)
        self._loop.wake()


def _report_stacks(pipe: int) -> None:
    """Tells the parent where a handler has crashed or is stuck, even inside a C library."""
    if not faulthandler.is_enabled():
        faulthandler.enable(pipe, all_threads=False)
    faulthandler.register(interrupt_signal(), pipe, all_threads=False, chain=True)
    # faulthandler asks the kernel to resume a blocking call, which would keep Python from raising the exception.
    signal.siginterrupt(interrupt_signal(), True)


def _adopt(descriptor: int) -> socket.socket:
    channel = socket.socket(fileno=descriptor)
    # The application may have set a default timeout for all sockets.
    channel.settimeout(None)
    # The parent detects a crash by the end of the channel, so no other process may keep that open.
    channel.set_inheritable(False)
    os.register_at_fork(after_in_child=lambda: os.close(channel.detach()) if channel.fileno() >= 0 else None)
    return channel


def _isolate(lifeline: int) -> None:
    # In a group of its own, the child can be killed together with the programs that its handler started.
    os.setpgid(0, 0)
    # systemd signals every process of a service, but the parent decides when a job ends. Programs inherit SIG_IGN.
    handle_signals(lambda *_: None)
    if sys.platform == "linux":
        import fcntl

        # This pipe closes when the parent ends. The kernel then kills the group, even if a handler holds the GIL.
        fcntl.fcntl(lifeline, fcntl.F_SETOWN, -os.getpid())
        fcntl.fcntl(lifeline, fcntl.F_SETSIG, signal.SIGKILL)
        fcntl.fcntl(lifeline, fcntl.F_SETFL, os.O_ASYNC)


def _leave_terminal() -> None:
    """A terminal suspends a background group if one of its programs reads input or changes settings, as ffmpeg does."""
    import fcntl
    import termios

    with contextlib.suppress(OSError), open("/dev/tty", "rb", buffering=0) as terminal:
        fcntl.ioctl(terminal, termios.TIOCNOTTY)
    if os.isatty(0):
        with open(os.devnull, "rb") as nothing:
            os.dup2(nothing.fileno(), 0)


def _receive(incoming: BinaryIO) -> Any:
    length = int.from_bytes(incoming.read(LENGTH_BYTES), "big")
    return pickle.loads(incoming.read(length))
