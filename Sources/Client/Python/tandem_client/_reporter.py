"""Logs how a run has ended, and reports that to the cluster."""

from __future__ import annotations

import asyncio
import logging

from ._attempts import Attempts
from ._errors import TandemError
from ._handlers import RELEASE, Handler, Outcome, failure
from ._job_log import JobLog
from ._leases import Consumer
from ._run import Run
from ._transport import is_temporary

ANNOUNCEMENT_SECONDS = 30.0


class Reporter:
    def __init__(self, consumer: Consumer, handler: Handler, attempts: Attempts, log: JobLog, is_verbose: bool) -> None:
        self._consumer = consumer
        self._handler = handler
        self._attempts = attempts
        self._log = log
        self._is_verbose = is_verbose

    async def conclude(self, run: Run, duration: float) -> None:
        job, outcome = run.job, run.outcome
        has_succeeded = outcome.action == "ack"
        if not has_succeeded:
            run.needs_lease = False
        if outcome.action == "nack":
            self._fail(run, outcome)
        elif self._is_verbose:
            verb = "succeeded" if has_succeeded else "was cancelled"
            self._log.write(job, f"attempt {job.attempt} {verb} after {duration:.3f} s", logging.INFO)
        if has_succeeded or not run.is_lost:
            await self._report(run)
        if run.outcome.action == "nack" and not outcome.is_from_handler:
            try:
                await asyncio.wait_for(self._handler.announce_failure(job, run.outcome), ANNOUNCEMENT_SECONDS)
            except Exception as error:
                self._log.write(job, "can't announce its failure", error=error)

    def _fail(self, run: Run, outcome: Outcome) -> None:
        run.outcome = self._attempts.settle(run.job, outcome)
        self._log.failure(run.job, run.outcome)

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
                if is_lost and await self._consumer.has_new_lease(run, lease):
                    continue
                run.needs_lease = False
                if is_lost or is_temporary(error) or not self._fall_back(run, error):
                    cause = "its lease is lost" if is_lost else f"the {run.outcome.action} failed"
                    return self._log.write(run.job, f"it may run again, because {cause}: {error}")

    def _fall_back(self, run: Run, error: TandemError) -> bool:
        """Replaces an outcome that the cluster rejected with a nack. Returns False if it already is a plain one."""
        if run.outcome.result:
            # A retry would repeat the handler's effects, only to be rejected again. A proxy's 403 may be temporary.
            is_final = error.status in (413, 422) or error.type == "scope-missing"
            self._fail(run, failure(f"the cluster rejected the result: {error}", is_final=is_final))
        elif run.outcome.fields.keys() & {"dead", "delay"}:
            self._log.write(run.job, f"it is retried after the backoff, because the cluster rejected the nack: {error}")
            run.outcome = failure(run.outcome.fields["reason"])
        else:
            return False
        return True
