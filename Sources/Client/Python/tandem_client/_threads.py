"""Connects blocking code and coroutines."""

from __future__ import annotations

import asyncio
import concurrent.futures
import contextlib
import contextvars
import functools
import os
import queue
import selectors
import threading
from collections.abc import Awaitable, Callable, Coroutine
from typing import TYPE_CHECKING, Any, NamedTuple, TypeVar, cast

if TYPE_CHECKING:
    from typing_extensions import TypeVarTuple, Unpack

    Ts = TypeVarTuple("Ts")

T = TypeVar("T")
_SIGNAL_CHECK_SECONDS = 0.1


def run_inline(call: Awaitable[T]) -> T:
    """Runs a coroutine that never suspends, which needs no event loop."""
    try:
        next(call.__await__())
    except StopIteration as end:
        return cast(T, end.value)
    raise RuntimeError("A blocking call tried to wait for an event loop.")


def notify(loop: asyncio.AbstractEventLoop, callback: Callable[..., object], *arguments: object) -> None:
    """Schedules a callback from another thread, unless the loop has ended in the meantime."""
    with contextlib.suppress(RuntimeError):
        loop.call_soon_threadsafe(callback, *arguments)


class _Call(NamedTuple):
    function: Callable[[], Any]
    future: asyncio.Future[Any]
    ends_thread: bool = False


class DaemonThreads:
    """Runs functions for one event loop. Unlike in an executor, a stuck one can't keep the process alive."""

    def __init__(self, name: str) -> None:
        self._name = name
        self._calls: queue.SimpleQueue[_Call] = queue.SimpleQueue()
        self._threads = 0
        self._running = 0

    def run(self, function: Callable[[], T]) -> asyncio.Future[T]:
        """Each call starts at once, in a copy of the caller's context."""
        if self._running == self._threads:
            threading.Thread(target=self._serve, name=self._name, daemon=True).start()
            self._threads += 1
        self._running += 1
        future: asyncio.Future[T] = asyncio.get_running_loop().create_future()
        self._calls.put(_Call(functools.partial(contextvars.copy_context().run, function), future))
        return future

    def close(self, clean_up: Callable[[], None] = lambda: None) -> list[asyncio.Future[None]]:
        """Each thread calls `clean_up` and ends. Returns the futures of the idle threads, which do so at once."""
        futures = [asyncio.get_running_loop().create_future() for _ in range(self._threads)]
        for future in futures:
            self._calls.put(_Call(clean_up, future, ends_thread=True))
        return futures[: self._threads - self._running]

    def _serve(self) -> None:
        ends_thread = False
        while not ends_thread:
            function, future, ends_thread = self._calls.get()
            try:
                notify(future.get_loop(), self._finish, future, future.set_result, function())
            except Exception as error:
                notify(future.get_loop(), self._finish, future, future.set_exception, error)

    def _finish(self, future: asyncio.Future[Any], complete: Callable[[Any], None], value: object) -> None:
        self._running -= 1
        if not future.done():
            complete(value)


class ExecutorCall(NamedTuple):
    # What the caller awaits. Cancelling it does not stop a call that has started.
    future: asyncio.Future[Any]
    context: contextvars.Context


class TrackingLoop(asyncio.SelectorEventLoop):
    """Knows its unfinished executor calls, which keep running if the task that awaits them is cancelled."""

    def __init__(self) -> None:
        # Unlike epoll, poll has no state in the kernel that a forked process would share.
        super().__init__(getattr(selectors, "PollSelector", selectors.SelectSelector)())
        # The executors' threads remove entries, so iterate over a copy.
        self.executor_calls: dict[concurrent.futures.Future[Any], ExecutorCall] = {}
        self.set_default_executor(concurrent.futures.ThreadPoolExecutor(thread_name_prefix="asyncio"))

    def set_default_executor(self, executor: Any) -> None:
        super().set_default_executor(executor)
        self._executor: concurrent.futures.Executor = executor

    def run_in_executor(
        self, executor: concurrent.futures.Executor | None, func: Callable[[Unpack[Ts]], T], *args: Unpack[Ts]
    ) -> asyncio.Future[T]:
        # The inherited method hides the executor's own future, which alone tells when the call ends.
        submitted = (self._executor if executor is None else executor).submit(func, *args)
        future = asyncio.wrap_future(submitted, loop=self)
        self.executor_calls[submitted] = ExecutorCall(future, contextvars.copy_context())
        submitted.add_done_callback(self.executor_calls.pop)
        return future


class WorkerLoop:
    """The event loop of the blocking `work`. A process has one, so that its async handlers can share connections."""

    _of_process: dict[int, WorkerLoop] = {}

    def __init__(self) -> None:
        self._loop = TrackingLoop()
        self._thread = threading.Thread(target=self._serve, name="tandem-worker", daemon=True)

    @classmethod
    def _current(cls) -> WorkerLoop:
        # A lock could be inherited in its locked state, but setdefault is atomic.
        new = cls()
        current = cls._of_process.setdefault(os.getpid(), new)
        if current is new:
            new._thread.start()
        else:
            new._loop.close()
        return current

    @classmethod
    def loop(cls) -> asyncio.AbstractEventLoop:
        return cls._current()._loop

    @classmethod
    def run(cls, worker: Coroutine[Any, Any, None]) -> None:
        current = cls._current()
        if threading.current_thread() is current._thread:
            worker.close()
            raise RuntimeError("A blocking worker can't run in an async handler. Use AsyncTandem there.")
        future = asyncio.run_coroutine_threadsafe(worker, current._loop)
        try:
            # Python handles a signal that arrives just before a wait only after it. A repeat would then seem late.
            while not future.done():
                concurrent.futures.wait([future], _SIGNAL_CHECK_SECONDS)
            future.result()
        finally:
            future.cancel()

    def _serve(self) -> None:
        while True:
            # If a task that a handler started raises one of these, asyncio stops the loop. The handler gets it too.
            with contextlib.suppress(SystemExit, KeyboardInterrupt):
                self._loop.run_forever()
