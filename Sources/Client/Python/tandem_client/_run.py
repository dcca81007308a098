"""One run of the handler, from the lease until its outcome is reported."""

from __future__ import annotations

import asyncio
import math
import time

from ._handlers import RELEASE, Job, Outcome, failure
from ._runners import Runner

# How long a cancelled handler has before it is killed or abandoned.
CLEANUP_SECONDS = 1.0


class Run:
    task: asyncio.Task[None]

    def __init__(self, job: Job, lease: str, previous: Run | None) -> None:
        self.job = job
        self.lease = lease
        # An earlier run of the same message. Its handler may be a thread that has yet to notice the lost lease.
        self.previous = previous
        # False once the handler has failed or the ack is stored. Another delivery of the message is then a new run.
        self.needs_lease = True
        self.is_lost = False
        self.extended_at = time.monotonic()
        # A handler that blocks the event loop also blocks its timeout. The lease is not extended after this time.
        self.deadline = math.inf
        self.outcome = RELEASE
        self.has_ended = asyncio.Event()
        self._has_timed_out = False
        self._timers: list[asyncio.TimerHandle] = []

    async def execute(self, runner: Runner, timeout: float | None) -> Outcome:
        try:
            execution = runner.run(self.job, lambda: self._start_timer(timeout))
        except RuntimeError as error:
            # The process has reached its limit of threads.
            return failure(f"the worker can't start the handler: {error}")
        execution.add_done_callback(lambda _: self.has_ended.set())
        try:
            await self.has_ended.wait()
        finally:
            self.deadline = math.inf
            for timer in self._timers:
                timer.cancel()
            if not execution.done():
                runner.abandon(execution)
        outcome = execution.result() if execution.done() and not execution.cancelled() else RELEASE
        if outcome.action == "release" and self._has_timed_out:
            return failure(f"timed out after {timeout:g} s")
        return outcome

    def cancel(self, may_abandon: bool) -> None:
        self.job._cancel()
        if self.previous:
            self.previous.cancel(may_abandon)
        if may_abandon:
            self._timers.append(asyncio.get_running_loop().call_later(CLEANUP_SECONDS, self.has_ended.set))

    def _start_timer(self, timeout: float | None) -> None:
        if timeout is not None:
            self.deadline = time.monotonic() + timeout + 2 * CLEANUP_SECONDS
            self._timers.append(asyncio.get_running_loop().call_later(timeout, self._time_out))

    def _time_out(self) -> None:
        self._has_timed_out = not self.job.cancelled.is_set()
        self.cancel(may_abandon=True)
