"""Runs each job in a child process, which can crash or be killed without harm to the other jobs.

The pools of the standard library can't kill one job, and their children share locks that a crash leaves locked.
"""

from __future__ import annotations

import asyncio
import collections
import contextlib
import logging
import multiprocessing
import multiprocessing.util
import os
import pickle
import signal
import socket
import time
from collections.abc import Callable
from dataclasses import dataclass
from multiprocessing.connection import Connection
from multiprocessing.process import BaseProcess
from typing import Any

from ._child import LENGTH_BYTES, frame, interrupt_signal, serve_spawned
from ._handlers import RELEASE, Handler, Job, Outcome, failure
from ._template import ForkedProcess, Template
from ._transport import LAST_PAUSE, log

_START_SECONDS = 300
_START_ATTEMPTS = 3
# How long a child has for its exit handlers.
_EXIT_SECONDS = 3
_REMEDY = (
    "Define the handler at the top level of a module, and call work() under `if __name__ == '__main__':`, "
    "or use threads. If only the worker command's own process can set up the application, add --preload."
)


@dataclass
class _Call:
    job: Job
    on_start: Callable[[], None]
    outcome: asyncio.Future[Outcome]
    # The outcome of a cancelled job, which is held back until its child has ended.
    held_outcome: Outcome | None = None


class ProcessPool:
    """A `Runner`. A job waits for a child only if it was leased before a child ended."""

    # A cancelled job's executors end with its child.
    delays_exit = False

    def __init__(self, handler: Handler, size: int, max_jobs: int | None, template: Template | None) -> None:
        try:
            self._pickled_handler = b"" if template else frame(handler)
        except Exception as error:
            raise TypeError(f"The handler can't be sent to a child process: {error}. {_REMEDY}") from error
        self.error: Exception | None = None
        self._handler = handler
        self._template = template
        self._size = size
        self._max_jobs = max_jobs
        self._supervisors: list[asyncio.Task[None]] = []
        self._has_started = asyncio.Event()
        self._replaces_children = True
        self._waiting: collections.deque[_Call] = collections.deque()
        self._idle: list[_Child] = []
        self._busy: dict[_Child, _Call] = {}

    @property
    def ready_slots(self) -> int:
        return len(self._idle) + sum(not child.is_killed for child in self._busy)

    async def start(self, on_ready: Callable[[], None]) -> None:
        self._supervisors = [asyncio.ensure_future(self._supervise(on_ready)) for _ in range(self._size)]
        await self._has_started.wait()

    def run(self, job: Job, on_start: Callable[[], None]) -> asyncio.Future[Outcome]:
        call = _Call(job, on_start, asyncio.get_running_loop().create_future())
        self._waiting.append(call)
        self._dispatch()
        return call.outcome

    def interrupt(self, job: Job) -> bool:
        child = self._child_of(job)
        if child and not self._busy[child].held_outcome:
            child.interrupt()
        return child is not None

    def abandon(self, job: Job, outcome: asyncio.Future[Outcome]) -> str:
        if child := self._child_of(job):
            child.kill()
            if held := self._busy[child].held_outcome:
                self._finish(child, held)
        return child.stack if child else ""

    def end_grace(self) -> None:
        self._replaces_children = False

    async def close(self) -> None:
        for supervisor in self._supervisors:
            supervisor.cancel()
        if self._supervisors:
            await asyncio.wait(self._supervisors)

    def _child_of(self, job: Job) -> _Child | None:
        return next((child for child, call in self._busy.items() if call.job is job), None)

    def _dispatch(self) -> None:
        while self._waiting and (self._idle or self.error):
            call = self._waiting.popleft()
            if self.error or call.job.cancelled.is_set():
                call.outcome.set_result(RELEASE)
                continue
            child = self._idle.pop()
            self._busy[child] = call
            child.run(call.job)
            call.on_start()

    def _finish(self, child: _Child, outcome: Outcome) -> None:
        call = self._busy.pop(child)
        call.job._interrupt = None
        call.outcome.set_result(outcome)

    async def _supervise(self, on_ready: Callable[[], None]) -> None:
        """Keeps one child running."""
        failed_starts = 0
        while self._replaces_children and not self.error:
            try:
                await self._run_child(on_ready)
                failed_starts = 0
            except Exception as error:
                failed_starts += 1
                # Once the handler is known to load, the cause may pass, as a shortage of memory does.
                if self._has_started.is_set() and failed_starts < _START_ATTEMPTS and not self.error:
                    log.warning("Can't replace a child process; retrying: %s", error)
                    await asyncio.sleep(LAST_PAUSE)
                else:
                    self.error = error
        self._has_started.set()
        self._dispatch()

    async def _run_child(self, on_ready: Callable[[], None]) -> None:
        child = _Child(*await _open_channel(), self._start_process)
        try:
            await child.load(self._pickled_handler, "" if self._has_started.is_set() else _REMEDY)
            asyncio.get_running_loop().call_soon(on_ready)
            await self._use(child)
        finally:
            if child in self._idle:
                self._idle.remove(child)
            await child.end()
        if call := self._busy.get(child):
            crash = failure(f"its process {child.fate}", detail=child.stack)
            self._finish(child, call.held_outcome or (RELEASE if call.job.cancelled.is_set() else crash))

    def _start_process(self, channel: Connection, stacks: Connection) -> BaseProcess | ForkedProcess:
        if self._template:
            return self._template.fork(self._handler, channel.fileno(), stacks.fileno())
        log_level = logging.root.level if logging.root.handlers else None
        arguments = [channel, stacks, log_level, multiprocessing.get_start_method()]
        # A fork would inherit the application's database connections, and locks that other threads hold.
        process = multiprocessing.get_context("spawn").Process(target=serve_spawned, args=arguments, name="tandem-job")
        process.start()
        return process

    async def _use(self, child: _Child) -> None:
        jobs = 0
        # An outcome can arrive just after the kill.
        while jobs != self._max_jobs and not child.is_killed:
            self._idle.append(child)
            if len(self._idle) == self._size:
                self._has_started.set()
            self._dispatch()
            outcome = await child.receive()
            if outcome is None:
                return
            call = self._busy[child]
            if call.job.cancelled.is_set():
                # The handler's threads and programs outlive it, and must not run beside the job's next attempt.
                call.held_outcome = outcome
                return
            self._finish(child, outcome)
            jobs += 1


async def _open_channel() -> tuple[asyncio.StreamReader, asyncio.StreamWriter, Connection]:
    own_end, other_end = socket.socketpair()
    # multiprocessing can't pass a socket of gevent to the child.
    return *await asyncio.open_connection(sock=own_end), Connection(other_end.detach())


class _Child:
    def __init__(
        self,
        reader: asyncio.StreamReader,
        writer: asyncio.StreamWriter,
        channel: Connection,
        start: Callable[[Connection, Connection], BaseProcess | ForkedProcess],
    ) -> None:
        self.is_killed = False
        # Where the child crashed or was interrupted. It is known after the kill.
        self.stack = ""
        self._reader = reader
        self._writer = writer
        self._stacks, stacks = multiprocessing.Pipe(duplex=False)
        with channel, stacks:
            self._process = start(channel, stacks)
        # This also runs if the interpreter exits first, where multiprocessing would wait for the child.
        self._kill_once = multiprocessing.util.Finalize(None, self._kill_group, exitpriority=0)

    @property
    def fate(self) -> str:
        code = self._process.exitcode
        if code is None:
            return "stopped responding"
        if code >= 0:
            return f"exited with status {code}"
        names = {each.value: each.name for each in signal.Signals}
        return f"was killed by {names.get(-code, f'signal {-code}')}"

    async def load(self, handler: bytes, remedy: str) -> None:
        self._writer.write(handler)
        timer = asyncio.get_running_loop().call_later(_START_SECONDS, self.kill)
        try:
            problem = await self.receive()
        finally:
            timer.cancel()
        if problem is None:
            await self._wait_for_exit()
            problem = f"It took more than {_START_SECONDS} s." if self.is_killed else f"It {self.fate}."
        if problem:
            raise RuntimeError(f"A child process can't load the handler. {remedy}\n{problem}")

    def run(self, job: Job) -> None:
        delivery = {"message": job.message, "attempt": job.attempt, **job._lease}
        self._writer.write(frame((delivery, job._is_last_attempt, job._is_last_in_queue)))
        job._interrupt = lambda: self._writer.write(frame(job._timeout_reason))

    def interrupt(self) -> None:
        assert self._process.pid
        if self._process.exitcode is None:
            with contextlib.suppress(ProcessLookupError):
                os.kill(self._process.pid, interrupt_signal())

    async def receive(self) -> Any:
        """None once the child has ended."""
        try:
            length = int.from_bytes(await self._reader.readexactly(LENGTH_BYTES), "big")
            return pickle.loads(await self._reader.readexactly(length))
        except (asyncio.IncompleteReadError, ConnectionError):
            return None

    def kill(self) -> None:
        self.is_killed = True
        self._kill_once()
        self._writer.close()
        if not self._stacks.closed and self._stacks.poll():
            self.stack = os.read(self._stacks.fileno(), 1 << 16).decode(errors="replace")
        self._stacks.close()

    async def end(self) -> None:
        self._writer.close()
        try:
            await self._wait_for_exit()
        finally:
            self.kill()
            await self._wait_for_exit()

    def _kill_group(self) -> None:
        assert self._process.pid
        # A child that is still starting has no group yet.
        self._process.kill()
        with contextlib.suppress(ProcessLookupError, PermissionError):
            os.killpg(self._process.pid, signal.SIGKILL)

    async def _wait_for_exit(self) -> None:
        deadline = time.monotonic() + _EXIT_SECONDS
        while self._process.exitcode is None and time.monotonic() < deadline:
            await asyncio.sleep(0.01)
