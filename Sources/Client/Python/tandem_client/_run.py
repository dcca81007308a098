"""One run of the handler, from the lease until its outcome is reported."""

from __future__ import annotations

import asyncio
import math
import time
from collections.abc import Callable
from dataclasses import replace

from ._handlers import RELEASE, Job, Outcome, failure
from ._runners import Runner
from ._values import JSON

# How long a cancelled handler has before it is interrupted or abandoned, and an interrupted one before the kill.
CLEANUP_SECONDS = 1.0


class Run:
    task: asyncio.Task[None]

    def __init__(self, delivery: JSON, previous: Run | None, runner: Runner) -> None:
        self.job = Job(delivery)
        self.adopt(delivery)
        # An earlier run of the same message. Its handler may be a thread that has yet to notice the lost lease.
        self.previous = previous
        # False once the handler has failed or the ack is stored. Another delivery of the message is then a new run.
        self.needs_lease = True
        self.is_lost = False
        self.has_started = False
        self.accepted_at = time.monotonic()
        self.extended_at = self.accepted_at
        # A handler that blocks the event loop also blocks its timeout. The lease is not extended after this time.
        self.deadline = math.inf
        self.outcome = RELEASE
        self.has_ended = asyncio.Event()
        self._runner = runner
        self._is_ending = False
        self._timers: list[asyncio.TimerHandle] = []

    def adopt(self, delivery: JSON) -> None:
        self.job._adopt_lease(delivery)
        self.lease: str = delivery["lease"]
        # What the latest request for this lease has asked for. The queue's setting may have changed since.
        self.lease_seconds: float = delivery["seconds"]

    async def execute(self, timeout: float | None) -> Outcome:
        try:
            execution = self._runner.run(self.job, lambda: self._note_start(timeout))
        except RuntimeError as error:
            # The process has reached its limit of threads.
            return replace(failure(f"the worker can't start the handler: {error}"), has_started=False)
        execution.add_done_callback(lambda _: self.has_ended.set())
        stack = ""
        try:
            await self.has_ended.wait()
        finally:
            self.deadline = math.inf
            for timer in self._timers:
                timer.cancel()
            if not execution.done():
                self.job._is_abandoned = True
                stack = self._runner.abandon(self.job, execution)
        outcome = execution.result() if execution.done() and not execution.cancelled() else RELEASE
        if outcome.action == "release" and self.job._timeout_reason:
            return failure(self.job._timeout_reason, detail=stack)
        return outcome

    def cancel(self, may_abandon: bool) -> None:
        self.job._cancel()
        if self.previous:
            self.previous.cancel(may_abandon)
        if may_abandon and not self._is_ending:
            self._is_ending = True
            self._after(CLEANUP_SECONDS, self._interrupt)

    def time_out(self, limit: float) -> None:
        self.job._cancel(f"timed out after {limit:g} s")
        self.cancel(may_abandon=True)

    def _note_start(self, timeout: float | None) -> None:
        self.has_started = True
        if timeout is not None:
            self.deadline = time.monotonic() + timeout + 3 * CLEANUP_SECONDS
            self._after(timeout, lambda: self.time_out(timeout))

    def _interrupt(self) -> None:
        if self._runner.interrupt(self.job):
            self._after(CLEANUP_SECONDS, self.has_ended.set)
        else:
            self.has_ended.set()

    def _after(self, seconds: float, action: Callable[[], None]) -> None:
        self._timers.append(asyncio.get_running_loop().call_later(seconds, action))
