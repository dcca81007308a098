"""A child process of a worker. It runs one job at a time, on its main thread.

The parent sends the handler, and the child replies with the reason why it can't load that, or with an empty text. The
parent then sends the arguments of a `Job`, to which the child replies with an `Outcome`, or None to cancel that job.
Only these two processes exchange pickles. A job's content is never read as one.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import dataclasses
import io
import logging
import multiprocessing
import os
import pickle
import queue
import signal
import socket
import sys
import threading
from multiprocessing.connection import Connection
from typing import Any, BinaryIO

from ._handlers import Handler, Job, traceback_text
from ._signals import handle_signals

LENGTH_BYTES = 8
LOG_FORMAT = "%(asctime)s %(levelname)s %(message)s"


def frame(value: object) -> bytes:
    data = pickle.dumps(value)
    return len(data).to_bytes(LENGTH_BYTES, "big") + data


def serve(parent: Connection, log_level: int | None) -> None:
    with parent:
        channel = _adopt(os.dup(parent.fileno()))
    _isolate()
    _leave_terminal()
    if isinstance(sys.stdout, io.TextIOWrapper):
        # A kill would lose the buffered output, even that of earlier jobs.
        sys.stdout.reconfigure(line_buffering=True)
    # Jobs share the loop, so that async handlers can keep connections.
    loop = asyncio.new_event_loop()
    asyncio.set_event_loop(loop)
    try:
        with channel.makefile("rb") as incoming:
            handler: Handler = _receive(incoming)
    except BaseException as error:
        channel.sendall(frame(traceback_text(error)))
        return
    # If the handler's imports have applied gevent's patches, the earlier socket would block every greenlet.
    channel = _adopt(channel.detach())
    incoming = channel.makefile("rb")
    if log_level is not None:
        # This does nothing if importing the application has configured logging.
        logging.basicConfig(level=log_level, format=LOG_FORMAT)
    jobs: queue.SimpleQueue[Job | None] = queue.SimpleQueue()
    is_busy = threading.Event()
    threading.Thread(target=_listen, args=[incoming, jobs, is_busy], name="tandem-parent", daemon=True).start()
    with channel, contextlib.suppress(OSError):
        channel.sendall(frame(""))
        while job := jobs.get():
            # An earlier handler may have closed or unset the loop, which must not fail this job.
            if loop.is_closed():
                loop = asyncio.new_event_loop()
            asyncio.set_event_loop(loop)
            outcome = contextvars.Context().run(handler.run_blocking, job, loop.run_until_complete)
            is_busy.clear()
            channel.sendall(frame(dataclasses.replace(outcome, error=None)))
    loop.close()


def _adopt(descriptor: int) -> socket.socket:
    channel = socket.socket(fileno=descriptor)
    # The application may have set a default timeout for all sockets.
    channel.settimeout(None)
    # The parent detects a crash by the end of the channel, so no other process may keep that open.
    channel.set_inheritable(False)
    os.register_at_fork(after_in_child=lambda: os.close(channel.detach()) if channel.fileno() >= 0 else None)
    return channel


def _isolate() -> None:
    # In a group of its own, the child can be killed together with the programs that its handler started.
    os.setpgid(0, 0)
    # systemd signals every process of a service, but the parent decides when a job ends. Programs inherit SIG_IGN.
    handle_signals(lambda *_: None)
    if sys.platform == "linux" and (parent := multiprocessing.parent_process()):
        import fcntl

        # This pipe closes when the parent ends. The kernel then kills the group, even if a handler holds the GIL.
        fcntl.fcntl(parent.sentinel, fcntl.F_SETOWN, -os.getpid())
        fcntl.fcntl(parent.sentinel, fcntl.F_SETSIG, signal.SIGKILL)
        fcntl.fcntl(parent.sentinel, fcntl.F_SETFL, os.O_ASYNC)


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


def _listen(incoming: BinaryIO, jobs: queue.SimpleQueue[Job | None], is_busy: threading.Event) -> None:
    job = None
    with contextlib.suppress(EOFError, OSError, pickle.UnpicklingError), incoming:
        while True:
            if arguments := _receive(incoming):
                job = Job(*arguments)
                is_busy.set()
                jobs.put(job)
            elif job and is_busy.is_set():
                job._cancel()
    if is_busy.is_set():
        # Without the parent, the job loses its lease and starts elsewhere.
        os.killpg(os.getpid(), signal.SIGKILL)
    jobs.put(None)
