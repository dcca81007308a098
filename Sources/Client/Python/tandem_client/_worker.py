"""Leases as many jobs as it has free slots, and reports what their handlers did.

An attempt counts only if the handler failed, so the worker releases a lease that it ends for another reason.
"""

from __future__ import annotations

import asyncio
import functools
import logging
from dataclasses import dataclass

from ._errors import Retry, TandemError
from ._handlers import RELEASE, Handler, Job, Outcome, failure
from ._leases import Consumer, LeaseKeeper
from ._processes import ProcessPool
from ._run import CLEANUP_SECONDS, Run
from ._runners import LocalRunner, Runner
from ._settings import Settings
from ._signals import Stop
from ._threads import notify
from ._transport import LAST_PAUSE, is_temporary, log
from ._values import JSON, Duration, WithLongInteger, seconds, time_limit

# A stopping worker must wait for its last long poll. Otherwise, the leases in the response would count as attempts.
LEASE_WAIT = 1
LAST_RESPONSE_SECONDS = 3.0
LAST_REPORT_SECONDS = 5.0
STOP_CHECK_SECONDS = 0.1


@dataclass
class WorkOptions:
    concurrency: int
    processes: int | None
    max_jobs: int | None
    timeout: Duration | None
    grace: Duration
    until_empty: bool

    def __post_init__(self) -> None:
        for name in ("concurrency", "processes", "max_jobs"):
            count = getattr(self, name)
            is_omitted = count is None and name != "concurrency"
            if not is_omitted and (not isinstance(count, int) or count < 1):
                raise ValueError(f"{name} must be a whole number from 1, not {count!r}.")
        if self.processes and self.concurrency != 1:
            raise ValueError("Each process runs one job at a time. Set either processes or concurrency.")
        if self.max_jobs and not self.processes:
            raise ValueError("max_jobs replaces child processes, so it needs processes.")

    def runner(self, handler: Handler) -> Runner:
        if self.processes:
            return ProcessPool(handler, self.processes, self.max_jobs)
        return LocalRunner(handler, self.concurrency)


class ChildError(Exception):
    """Carries the traceback of an error in a child process to the log."""


class Worker:
    def __init__(self, settings: Settings, name: str, handler: Handler, options: WorkOptions, stop: Stop) -> None:
        from ._sessions import Sessions

        # A token that is unusable from the start is a mistake, not an outage.
        settings.authorization()
        self._settings = settings
        self._name = name
        self._handler = handler
        self._options = options
        self._grace = seconds(options.grace)
        self._timeout = time_limit(options.timeout)
        self._stop = stop
        self._runner = options.runner(handler)
        # The application may close its client while jobs run, so the worker has its own connections.
        self._sessions = Sessions()
        self._consumer = Consumer(settings, self._sessions, name, self._accept, lambda: not self._is_stopping)
        self._runs: dict[int, Run] = {}
        self._loss_checks: set[asyncio.Task[None]] = set()
        self._slot_freed = asyncio.Event()
        self._has_stopped = False

    @property
    def _is_stopping(self) -> bool:
        return self._has_stopped or self._stop.is_set() or self._runner.error is not None

    async def run(self) -> None:
        on_lost = functools.partial(notify, asyncio.get_running_loop(), self._lease_was_refused)
        keeper = LeaseKeeper(self._settings, self._consumer, self._runs, on_lost)
        leasing = asyncio.ensure_future(self._lease_through_outages())
        try:
            while not leasing.done() and not self._is_stopping:
                await asyncio.wait([leasing], timeout=STOP_CHECK_SECONDS)
        finally:
            try:
                await self._shut_down(leasing)
            finally:
                keeper.close()
                await self._runner.close()
                await self._sessions.close()
        if not leasing.cancelled():
            leasing.result()
        # The signal that stops the worker can also end a child that is still starting.
        if self._runner.error and not self._stop.is_set():
            raise self._runner.error

    def stop(self) -> None:
        self._has_stopped = True
        self._slot_freed.set()

    async def _shut_down(self, leasing: asyncio.Task[None]) -> None:
        self.stop()
        loop = asyncio.get_running_loop()
        timers = [loop.call_later(LAST_RESPONSE_SECONDS, leasing.cancel), loop.call_later(self._grace, self._interrupt)]
        deadline = loop.time() + self._grace + CLEANUP_SECONDS + LAST_REPORT_SECONDS
        try:
            await asyncio.wait([leasing])
            # An ack in flight may still add runs, which release their messages.
            while self._runs and loop.time() < deadline:
                await asyncio.wait([run.task for run in self._runs.values()], timeout=deadline - loop.time())
        finally:
            for run in self._runs.values():
                self._log(run, "the worker stopped without reporting it, so it may run again")
                run.cancel(may_abandon=True)
                run.task.cancel()
            for timer in timers:
                timer.cancel()
            for task in [leasing, *self._loss_checks]:
                task.cancel()
            self._consumer.close()

    def _interrupt(self) -> None:
        self._consumer.outlasts_outages = False
        for run in self._runs.values():
            run.cancel(may_abandon=True)

    # Leasing

    async def _lease_through_outages(self) -> None:
        await self._runner.start()
        while not self._is_stopping:
            try:
                return await self._lease_until_done()
            except TandemError as error:
                if not is_temporary(error):
                    raise
                log.warning("Can't lease from %s; retrying: %s", self._name, error)
                await asyncio.sleep(LAST_PAUSE)

    async def _lease_until_done(self) -> None:
        await self._consumer.refresh()
        options = self._options
        wait = 0
        while not self._is_stopping:
            free = (options.processes or options.concurrency) - len(self._runs)
            if free <= 0:
                self._slot_freed.clear()
                await self._slot_freed.wait()
                continue
            count = await self._consumer.lease(free, wait)
            wait = 0 if options.until_empty and count else LEASE_WAIT
            if options.until_empty and not count and await self._consumer.is_empty():
                return

    def _accept(self, delivery: JSON) -> None:
        id = delivery["message"]["id"]
        previous = self._runs.get(id)
        if previous and delivery.get("restart"):
            self._lose(previous, "the cluster has ended its attempt")
            previous.cancel(may_abandon=True)
        elif previous and previous.needs_lease:
            # After an outage, the cluster may deliver a message that this worker is still handling.
            previous.lease = delivery["lease"]
            return
        is_last_attempt = 0 < (self._consumer.status.get("attempts") or 0) <= delivery["attempt"]
        run = self._runs[id] = Run(Job(delivery, is_last_attempt), delivery["lease"], previous)
        run.task = asyncio.ensure_future(self._supervise(id, run))

    async def _has_new_lease(self, run: Run, lost: str) -> bool:
        """Whether this worker has leased the message again. That response may arrive after the old lease's 409."""
        if self._consumer.leasing and run.needs_lease and run.lease == lost:
            await asyncio.wait(self._consumer.leasing)
        return run.lease != lost

    def _lease_was_refused(self, run: Run, lease: str, error: TandemError) -> None:
        check = asyncio.ensure_future(self._cancel_if_lost(run, lease, error))
        self._loss_checks.add(check)
        check.add_done_callback(self._loss_checks.discard)

    async def _cancel_if_lost(self, run: Run, lease: str, error: TandemError) -> None:
        is_replaced = error.type == "lease-lost" and await self._has_new_lease(run, lease)
        # Once the handler has ended, its report deals with errors.
        if is_replaced or run.has_ended.is_set() or not run.needs_lease:
            return
        self._lose(run, f"its lease is lost: {error}")
        # A thread usually keeps its slot, so that no more than `concurrency` handlers ever run.
        has_limit = self._timeout or self._consumer.status.get("timeout")
        if self._options.processes or has_limit or await self._consumer.was_revoked(run):
            run.cancel(may_abandon=True)

    def _lose(self, run: Run, cause: str) -> None:
        if run.needs_lease:
            self._log(run, f"cancelling it, because {cause}")
        run.needs_lease, run.is_lost = False, True
        run.cancel(may_abandon=False)

    # Running and reporting

    async def _supervise(self, id: int, run: Run) -> None:
        try:
            if run.previous:
                await asyncio.wait([run.previous.task])
                run.previous = None
            run.outcome = await self._handle(run)
            has_succeeded = run.outcome.action == "ack"
            if not has_succeeded:
                run.needs_lease = False
            if has_succeeded or not run.is_lost:
                self._log_failure(run)
                await self._report(run)
            if has_succeeded and run.outcome.action == "nack":
                await self._handler.result_rejected(run.job, run.outcome)
            if run.outcome.action == "nack" and not self._is_stopping:
                await self._consumer.recheck_attempts()
        finally:
            if self._runs.get(id) is run:
                del self._runs[id]
            self._slot_freed.set()

    async def _handle(self, run: Run) -> Outcome:
        if self._is_stopping or run.is_lost:
            return RELEASE
        if isinstance(run.job.message, WithLongInteger):
            return failure("the content has an integer with more digits than Python parses", is_final=True)
        return await run.execute(self._runner, self._handler.timeout(run.job) or self._timeout)

    async def _report(self, run: Run) -> None:
        while True:
            lease = run.lease
            try:
                await self._consumer.report(run)
                run.needs_lease = False
                if run.lease == lease:
                    return
                # A seek delivered the message again before the ack's response arrived.
                run.outcome = RELEASE
            except TandemError as error:
                is_lost = error.type == "lease-lost"
                if is_lost and await self._has_new_lease(run, lease):
                    continue
                run.needs_lease = False
                if is_lost or is_temporary(error) or not self._fall_back(run, error):
                    cause = "its lease is lost" if is_lost else f"the {run.outcome.action} failed"
                    return self._log(run, f"it may run again, because {cause}: {error}")

    def _fall_back(self, run: Run, error: TandemError) -> bool:
        """Replaces an outcome that the cluster rejected with a nack. Returns False if it already is a plain one."""
        if run.outcome.result:
            # Unlike a missing scope, an invalid result would be rejected again.
            run.outcome = failure(f"the cluster rejected the result: {error}", is_final=error.status in (413, 422))
            self._log_failure(run)
        elif run.outcome.fields.keys() & {"dead", "delay"}:
            self._log(run, f"it is retried after the backoff, because the cluster rejected the nack: {error}")
            run.outcome = failure(run.outcome.fields["reason"])
        else:
            return False
        return True

    def _log_failure(self, run: Run) -> None:
        if run.outcome.action != "nack":
            return
        fields, error = run.outcome.fields, run.outcome.error
        if error is None and "detail" in fields:
            error = ChildError(f"{fields['reason']}\n{fields['detail']}")
        text = f"attempt {run.job.attempt} failed: {fields['reason']}"
        if run.job._is_last_attempt or "dead" in fields:
            self._log(run, f"{text} (it is now a dead letter)", logging.ERROR, error)
        else:
            self._log(run, text, error=None if isinstance(error, Retry) or "delay" in fields else error)

    def _log(self, run: Run, text: str, level: int = logging.WARNING, error: BaseException | None = None) -> None:
        try:
            log.log(level, "Job %d of %s: %s", run.job.id, self._name, text, exc_info=error)
        except Exception:
            # An error that logging can't format must still be reported.
            log.log(level, "Job %d of %s: %s", run.job.id, self._name, text)
