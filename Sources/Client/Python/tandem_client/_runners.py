"""Where handlers run."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Protocol

from ._handlers import Handler, Job, Outcome
from ._threads import DaemonThreads

ABANDONED_MAX = 100


class Runner(Protocol):
    # Why the runner can take no more jobs. The worker then stops, and raises this.
    error: Exception | None

    async def start(self) -> None: ...

    def run(self, job: Job, on_start: Callable[[], None]) -> asyncio.Future[Outcome]: ...

    def abandon(self, outcome: asyncio.Future[Outcome]) -> None:
        """Gives up on a handler that has ignored its cancellation."""

    async def close(self) -> None: ...


class LocalRunner:
    """Runs an `async def` handler in tasks, and any other in threads."""

    def __init__(self, handler: Handler, concurrency: int) -> None:
        self.error: Exception | None = None
        self._handler = handler
        self._threads = DaemonThreads("tandem-job")
        self._abandoned: set[asyncio.Future[Outcome]] = set()
        self._abandoned_max = max(ABANDONED_MAX, concurrency)

    async def start(self) -> None:
        """Threads start when jobs need them."""

    def run(self, job: Job, on_start: Callable[[], None]) -> asyncio.Future[Outcome]:
        on_start()
        loop = asyncio.get_running_loop()
        if self._handler.is_async:
            return loop.create_task(self._handler.run(job))
        return self._threads.run(
            lambda: self._handler.run_blocking(job, lambda call: asyncio.run_coroutine_threadsafe(call, loop).result())
        )

    def abandon(self, outcome: asyncio.Future[Outcome]) -> None:
        if self._handler.is_async:
            outcome.cancel()
        self._abandoned.add(outcome)
        outcome.add_done_callback(self._abandoned.discard)
        if len(self._abandoned) > self._abandoned_max:
            self.error = RuntimeError(
                f"More than {self._abandoned_max} handlers ignored their cancellation and still run. "
                "Restart the worker. With processes=N, it can kill such handlers."
            )

    async def close(self) -> None:
        self._threads.close()
