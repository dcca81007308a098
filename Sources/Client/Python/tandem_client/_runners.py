"""Where handlers run."""

from __future__ import annotations

import asyncio
import os
import sys
import threading
import traceback
from collections.abc import Callable, Coroutine
from dataclasses import dataclass
from types import FrameType
from typing import Any, Protocol, TypeVar

from ._handlers import Handler, Job, Outcome, current_job
from ._options import check_count
from ._processes import ProcessPool
from ._template import Template
from ._threads import DaemonThreads, ExecutorCall, TrackingLoop
from ._values import Duration

T = TypeVar("T")
ABANDONED_MAX = 100
_CLOSE_SECONDS = 3
# A thread that is inside one of these modules waits for an executor. asgiref runs Django's async tasks in one, and
# s3transfer runs boto3's uploads and downloads in one.
_EXECUTOR_MODULES = ("concurrent.futures.", "asgiref.current_thread_executor", "s3transfer.")


@dataclass
class WorkOptions:
    concurrency: int
    processes: int | None
    max_jobs: int | None
    timeout: Duration | None
    grace: Duration
    until_empty: bool
    is_verbose: bool = False
    template: Template | None = None

    def __post_init__(self) -> None:
        for name in ("concurrency", "processes", "max_jobs"):
            check_count(name, getattr(self, name), is_optional=name != "concurrency")
        if self.processes and os.name != "posix":
            raise ValueError("Child processes need Linux or another Unix. Use threads on this system.")
        if self.processes and self.concurrency != 1:
            raise ValueError("Each process runs one job at a time. Set either processes or concurrency.")
        if self.max_jobs and not self.processes:
            raise ValueError("max_jobs replaces child processes, so it needs processes.")

    def runner(self, handler: Handler) -> Runner:
        if self.processes:
            return ProcessPool(handler, self.processes, self.max_jobs, self.template)
        return LocalRunner(handler, self.concurrency)


class Runner(Protocol):
    # Why the runner can take no more jobs. The worker then stops, and raises this.
    error: Exception | None

    @property
    def ready_slots(self) -> int:
        """How many slots run a job, or could start one at once."""

    @property
    def delays_exit(self) -> bool:
        """Whether an executor still runs a call that a cancelled job awaited. Any thread may ask."""

    async def start(self, on_ready: Callable[[], None]) -> None:
        """`on_ready` is called whenever `ready_slots` has grown."""

    def run(self, job: Job, on_start: Callable[[], None]) -> asyncio.Future[Outcome]: ...

    def interrupt(self, job: Job) -> bool:
        """Raises an exception in a handler that has ignored its cancellation. Returns False if it can't."""

    def abandon(self, job: Job, outcome: asyncio.Future[Outcome]) -> str:
        """Gives up on a handler. Returns its stack, if that is known."""

    def end_grace(self) -> None:
        """The worker is about to cancel its remaining jobs, and starts no others."""

    async def close(self) -> None: ...


class LocalRunner:
    """Runs an `async def` handler in tasks, and any other in threads."""

    def __init__(self, handler: Handler, concurrency: int) -> None:
        self.error: Exception | None = None
        self.ready_slots = concurrency
        self._handler = handler
        self._threads = DaemonThreads("tandem-job")
        self._thread_ids: dict[Job, int] = {}
        self._abandoned: set[Job] = set()
        self._abandoned_max = max(ABANDONED_MAX, concurrency)
        self._loop: asyncio.AbstractEventLoop | None = None
        self._calls_after_grace: set[asyncio.Future[Any]] = set()

    @property
    def delays_exit(self) -> bool:
        for call in self._executor_calls():
            was_cancelled_by_stop = call.future in self._calls_after_grace and call.future.cancelled()
            if was_cancelled_by_stop or call.context.copy().run(current_job) in self._abandoned:
                return True
        # A job's own thread is a daemon, and delays nothing.
        return any(_waits_for_executor(self._frame_of(job)) for job in self._abandoned.copy())

    async def start(self, on_ready: Callable[[], None]) -> None:
        """Threads start when jobs need them."""
        self._loop = asyncio.get_running_loop()

    def run(self, job: Job, on_start: Callable[[], None]) -> asyncio.Future[Outcome]:
        on_start()
        loop = asyncio.get_running_loop()
        if self._handler.is_async:
            return loop.create_task(self._handler.run(job))
        return self._threads.run(lambda: self._run_in_thread(job, loop))

    def interrupt(self, job: Job) -> bool:
        return False

    def abandon(self, job: Job, outcome: asyncio.Future[Outcome]) -> str:
        if self._handler.is_async:
            outcome.cancel()
        self._abandoned.add(job)
        outcome.add_done_callback(lambda _: self._abandoned.discard(job))
        if len(self._abandoned) > self._abandoned_max:
            self.error = RuntimeError(
                f"More than {self._abandoned_max} handlers ignored their cancellation and still run. "
                "Restart the worker. With processes=N, it can kill such handlers."
            )
        if isinstance(outcome, asyncio.Task):
            return _coroutine_stack(outcome.get_coro())
        frame = self._frame_of(job)
        return "".join(traceback.format_stack(frame)) if frame else ""

    def end_grace(self) -> None:
        # A coroutine ends at its cancellation, but a call that it awaits in an executor does not.
        self._calls_after_grace = {call.future for call in self._executor_calls() if not call.future.done()}

    async def close(self) -> None:
        if cleanups := self._threads.close(self._handler.close_thread):
            await asyncio.wait(cleanups, timeout=_CLOSE_SECONDS)

    def _executor_calls(self) -> list[ExecutorCall]:
        return list(self._loop.executor_calls.copy().values()) if isinstance(self._loop, TrackingLoop) else []

    def _frame_of(self, job: Job) -> FrameType | None:
        return sys._current_frames().get(self._thread_ids.get(job, 0))

    def _run_in_thread(self, job: Job, loop: asyncio.AbstractEventLoop) -> Outcome:
        self._thread_ids[job] = threading.get_ident()
        try:
            return self._handler.run_blocking(job, lambda call: _run_on_loop(call, loop))
        finally:
            del self._thread_ids[job]


def _run_on_loop(call: Coroutine[Any, Any, T], loop: asyncio.AbstractEventLoop) -> T:
    future = asyncio.run_coroutine_threadsafe(call, loop)
    # A thread that blocks in `result` would seem to wait for an executor.
    has_ended = threading.Event()
    future.add_done_callback(lambda _: has_ended.set())
    has_ended.wait()
    return future.result()


def _waits_for_executor(frame: FrameType | None) -> bool:
    while frame:
        if frame.f_globals.get("__name__", "").startswith(_EXECUTOR_MODULES):
            return True
        frame = frame.f_back
    return False


def _coroutine_stack(coroutine: Any) -> str:
    lines = []
    while frame := getattr(coroutine, "cr_frame", None):
        lines += traceback.format_stack(frame, limit=1)
        coroutine = coroutine.cr_await
    return "".join(lines)
