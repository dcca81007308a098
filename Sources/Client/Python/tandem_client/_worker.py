"""Leases jobs for its free slots, and reports what their handlers did.

An attempt counts only if the handler failed, so the worker releases a lease that it ends for another reason. The
exception is a job with one attempt, which must not start twice.
"""

from __future__ import annotations

import asyncio
import functools
import time
from collections.abc import Sequence

from ._attempts import Attempts
from ._drift import warn_if_draining, warn_of_ineffective_options
from ._errors import TandemError
from ._handlers import RELEASE, Handler, Outcome, failure
from ._job_log import JobLog
from ._leases import Consumer, LeaseKeeper, are_empty
from ._lookahead import Lookahead, can_spare_attempt
from ._output import is_output_closed, leave_hung_up_terminal
from ._periodic import store_periodic_tasks
from ._reporter import Reporter
from ._run import CLEANUP_SECONDS, Run
from ._runners import WorkOptions
from ._settings import Settings
from ._signals import Stop
from ._threads import notify
from ._transport import LAST_PAUSE, is_temporary, log
from ._values import JSON, WithLongInteger, seconds, time_limit

# A stopping worker must wait for its last long poll. Otherwise, the leases in the response would count as attempts.
# The tenth makes up for the reads of the settings, so that an idle worker makes at most one request per second.
LEASE_WAIT = 1.1
LAST_RESPONSE_SECONDS = 3.0
LAST_REPORT_SECONDS = 5.0
STOP_CHECK_SECONDS = 0.1
RATE_LIMIT_SECONDS_MAX = 60.0


class Worker:
    def __init__(self, settings: Settings, name: str, handler: Handler, options: WorkOptions, stop: Stop) -> None:
        from ._sessions import Sessions

        # A token that is unusable from the start is a mistake, not an outage.
        settings.authorization()
        # With `until_empty`, these workers stop together.
        self.team: Sequence[Worker] = [self]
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
        self._consumer = Consumer(settings, self._sessions, name, self._accept, self._wanted)
        self._slots = options.processes or options.concurrency
        self._lookahead = Lookahead(self._slots, self._consumer.release)
        self._attempts = Attempts(self._consumer, handler)
        self._log = JobLog(name, handler.task_options)
        self._reporter = Reporter(self._consumer, handler, self._attempts, self._log, options.is_verbose)
        self._runs: dict[int, Run] = {}
        # The IDs of the runs whose handlers have not ended.
        self._unhandled: set[int] = set()
        self._declaring: asyncio.Task[None] | None = None
        self._loss_checks: set[asyncio.Task[None]] = set()
        self._slot_freed = asyncio.Event()
        self._has_stopped = False
        self._has_lost_output = False

    @property
    def delays_exit(self) -> bool:
        return self._runner.delays_exit

    @property
    def _ready_slots(self) -> int:
        """The queue's timeout starts with the lease, so a slot leases nothing while its child process is replaced."""
        if not self._options.processes:
            return self._runner.ready_slots
        # A job's next attempt can't take over the child of the previous one, which is about to end.
        ending = sum(not run.previous.task.done() for run in self._runs.values() if run.previous)
        return self._runner.ready_slots - ending

    @property
    def _is_stopping(self) -> bool:
        return self._has_stopped or self._stop.is_set() or self._runner.error is not None

    async def run(self) -> None:
        on_lost = functools.partial(notify, asyncio.get_running_loop(), self._lease_was_refused)
        keeper = LeaseKeeper(self._settings, self._consumer, self._runs, on_lost)
        leasing = asyncio.ensure_future(self._lease_through_outages())
        following = asyncio.ensure_future(self._consumer.follow_settings())
        try:
            while not leasing.done() and not self._is_stopping:
                await asyncio.wait([leasing], timeout=STOP_CHECK_SECONDS)
                leave_hung_up_terminal()
        finally:
            try:
                await self._shut_down(leasing)
            finally:
                following.cancel()
                keeper.close()
                await self._runner.close()
        if not leasing.cancelled():
            leasing.result()
        if self._declaring and self._declaring.done() and not self._declaring.cancelled():
            self._declaring.result()
        # The signal that stops the worker can also end a child that is still starting.
        if self._runner.error and not self._stop.is_set():
            raise self._runner.error
        if self._has_lost_output:
            raise TandemError("The worker has stopped, because the reader of its output has ended.")

    async def close(self) -> None:
        """Call this after the team has ended, because each worker checks the others' queues on their connections."""
        await self._sessions.close()

    def stop(self) -> None:
        self._has_stopped = True
        self._lookahead.release_all()
        self._slot_freed.set()

    async def _shut_down(self, leasing: asyncio.Task[None]) -> None:
        self.stop()
        loop = asyncio.get_running_loop()
        timers = [loop.call_later(LAST_RESPONSE_SECONDS, leasing.cancel), loop.call_later(self._grace, self._interrupt)]
        deadline = loop.time() + self._grace + 2 * CLEANUP_SECONDS + LAST_REPORT_SECONDS
        try:
            await asyncio.wait([leasing])
            # An ack in flight may still add runs, which release their messages.
            while (self._runs or self._lookahead.releases) and loop.time() < deadline:
                reports = [run.task for run in self._runs.values()]
                await asyncio.wait([*reports, *self._lookahead.releases], timeout=deadline - loop.time())
        finally:
            for run in self._runs.values():
                self._log.write(run.job, "the worker stopped without reporting it, so it may run again")
                run.cancel(may_abandon=True)
                run.task.cancel()
            for timer in timers:
                timer.cancel()
            for task in filter(None, [leasing, self._declaring, *self._loss_checks, *self._lookahead.releases]):
                task.cancel()
            self._consumer.close()

    def _interrupt(self) -> None:
        self._consumer.outlasts_outages = False
        self._runner.end_grace()
        for run in self._runs.values():
            run.cancel(may_abandon=True)

    # Tasks

    async def _declare_tasks(self) -> None:
        """Runs beside the jobs, because a full disk may accept a periodic task only after their acks."""
        status, periodic = self._consumer.status, self._handler.periodic_tasks
        warn_if_draining(self._name, status)
        warn_of_ineffective_options(self._name, self._handler.options_to_check(), status)
        if periodic is not None:
            try:
                await store_periodic_tasks(self._consumer.transport, self._name, status, periodic)
            except Exception:
                self.stop()
                raise

    # Leasing

    async def _lease_through_outages(self) -> None:
        await self._runner.start(on_ready=self._slot_freed.set)
        while not self._is_stopping:
            try:
                return await self._lease_until_done()
            except TandemError as error:
                if not is_temporary(error):
                    raise
                log.warning("Can't lease from %s; retrying: %s", self._name, error)
                await self._pause(min(max(error._rate_limit_seconds, LAST_PAUSE), RATE_LIMIT_SECONDS_MAX))

    async def _pause(self, limit: float) -> None:
        """Ends early if the worker stops."""
        end = time.monotonic() + limit
        while not self._is_stopping and time.monotonic() < end:
            await asyncio.sleep(STOP_CHECK_SECONDS)

    async def _lease_until_done(self) -> None:
        await self._consumer.refresh()
        self._declaring = self._declaring or asyncio.ensure_future(self._declare_tasks())
        options = self._options
        wait = 0.0
        while not self._is_stopping:
            if self._lookahead.releases:
                await asyncio.wait(self._lookahead.releases)
                continue
            free = self._ready_slots - len(self._runs)
            if free <= 0:
                self._slot_freed.clear()
                await self._slot_freed.wait()
                continue
            count = await self._consumer.lease(free, wait)
            wait = 0 if options.until_empty and count else LEASE_WAIT
            if options.until_empty and not count:
                await self._stop_if_empty()

    async def _stop_if_empty(self) -> None:
        declarations = [worker._declaring for worker in self.team if worker._declaring]
        if len(declarations) < len(self.team):
            return
        await asyncio.wait(declarations, timeout=LAST_RESPONSE_SECONDS)
        if await are_empty([worker._consumer for worker in self.team]):
            for worker in self.team:
                worker.stop()

    def _wanted(self, acks: int) -> int:
        free = min(acks, self._ready_slots - len(self._unhandled) - self._consumer.requested)
        if free <= 0 or self._is_stopping or self._lookahead.releases:
            return 0
        may_lease_ahead = not self._unhandled and self._consumer.has_recent_status
        return free + (self._lookahead_size if may_lease_ahead else 0)

    @property
    def _lookahead_size(self) -> int:
        return self._lookahead.size(self._consumer.status) if self._handler_allows_lookahead else 0

    @functools.cached_property
    def _handler_allows_lookahead(self) -> bool:
        # A handler that blocks the worker's event loop would also block the release of the held jobs.
        may_block = self._handler.uses_loop and not self._options.processes
        # A lease can't select tasks, and a lost response costs each of its jobs an attempt.
        limits = [options.get("attempts") for options in self._handler.task_options.values()]
        return not may_block and all(can_spare_attempt(1, limit) for limit in limits)

    def _needs_slot(self, delivery: JSON) -> bool:
        """False if the delivery only renews a run's lease, or takes over the slot of a handler that still runs."""
        id = delivery["message"]["id"]
        renews_lease = id in self._runs and self._runs[id].needs_lease and not delivery.get("restart")
        return not renews_lease and id not in self._unhandled

    def _accept(self, deliveries: list[JSON]) -> bool:
        """Returns whether some of the jobs wait for a slot."""
        new = []
        for delivery in deliveries:
            if self._needs_slot(delivery):
                new.append(delivery)
            else:
                self._start(delivery)
        free = max(self._slots - len(self._unhandled), 0)
        may_hold = all(can_spare_attempt(each["attempt"], self._attempts.limit(each["message"])) for each in new)
        if not may_hold:
            self._lookahead.reset()
        if len(new) > free and (self._is_stopping or not may_hold):
            # None of them starts, because it could crash the process before the others are released.
            self._lookahead.hold(new)
            self._lookahead.release_all()
            return False
        for delivery in new[:free]:
            self._start(delivery)
        self._lookahead.hold(new[free:])
        return len(new) > free

    def _start(self, delivery: JSON) -> None:
        id = delivery["message"]["id"]
        previous = self._runs.get(id)
        if previous and delivery.get("restart"):
            self._lose(previous, "the cluster has ended its attempt")
            previous.cancel(may_abandon=True)
        elif previous and previous.needs_lease:
            # After an outage, the cluster may deliver a message that this worker is still handling.
            previous.adopt(delivery)
            return
        run = self._runs[id] = Run(delivery, previous, self._runner)
        self._unhandled.add(id)
        run.task = asyncio.ensure_future(self._supervise(id, run))

    def _lease_was_refused(self, run: Run, lease: str, error: TandemError) -> None:
        check = asyncio.ensure_future(self._cancel_if_lost(run, lease, error))
        self._loss_checks.add(check)
        check.add_done_callback(self._loss_checks.discard)

    async def _cancel_if_lost(self, run: Run, lease: str, error: TandemError) -> None:
        is_replaced = error.type == "lease-lost" and await self._consumer.has_new_lease(run, lease)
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
            self._log.write(run.job, f"cancelling it, because {cause}")
        run.needs_lease, run.is_lost = False, True
        limit = seconds(self._consumer.status.get("timeout") or 0)
        # The cluster has started its clock a little earlier.
        if limit and time.monotonic() - run.accepted_at > 0.9 * limit:
            run.time_out(limit)
        run.cancel(may_abandon=False)

    # Running and reporting

    async def _supervise(self, id: int, run: Run) -> None:
        try:
            if run.previous:
                await asyncio.wait([run.previous.task])
                run.previous = None
            run.outcome = await self._handle(run)
            duration = time.monotonic() - run.accepted_at
            self._lookahead.record(duration)
            if self._runs.get(id) is run:
                self._pass_slot_on(id)
            await self._reporter.conclude(run, duration)
            if (run.outcome.action == "nack" or self._lookahead_size) and not self._is_stopping:
                await self._consumer.recheck_settings()
        finally:
            if self._runs.get(id) is run:
                del self._runs[id]
                self._unhandled.discard(id)
            self._slot_freed.set()

    async def _handle(self, run: Run) -> Outcome:
        if self._is_stopping or run.is_lost:
            return RELEASE
        if isinstance(run.job.message, WithLongInteger):
            return failure("the content has an integer with more digits than Python parses", is_final=True)
        refusal = await self._attempts.admit(run.job)
        if self._is_stopping or run.is_lost:
            return RELEASE
        timeout = time_limit(self._attempts.options(run.job.message).get("timeout")) or self._timeout
        hung_up_before = leave_hung_up_terminal()
        outcome = refusal or await run.execute(timeout)
        if not outcome.has_started:
            return await self._attempts.count_refusal(run.job, outcome)
        if not run.has_started or run.is_lost or outcome.action == "ack":
            return outcome
        if outcome.action == "nack":
            if is_output_closed():
                self._has_lost_output = True
                self.stop()
            # If the terminal has hung up during the job, the handler may only have failed to print.
            elif leave_hung_up_terminal() == hung_up_before:
                return outcome
        return self._attempts.settle_stop(run.job, outcome)

    def _pass_slot_on(self, id: int) -> None:
        self._unhandled.discard(id)
        has_free_slot = len(self._unhandled) < self._slots and not self._is_stopping
        if has_free_slot and (delivery := self._lookahead.pop()):
            self._start(delivery)
