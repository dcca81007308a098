"""Counts only the attempts that started a task against that task's limit.

During a deploy, an older worker fails a job whose task or argument it lacks. The cluster counts that attempt, so the
queue's limit still ends a job that no worker can run. The reason of each failure tells the next worker how many
attempts did not start. A lease that runs out erases that number, and all attempts then count.
"""

from __future__ import annotations

import math
import re
import time
from dataclasses import replace
from datetime import datetime

from ._calls import task_name
from ._errors import TandemError
from ._handlers import RELEASE, Handler, Job, Outcome, failure
from ._leases import Consumer
from ._options import TaskOptions
from ._transport import LAST_PAUSE, is_temporary, log
from ._values import JSON, duration, seconds

_COUNT = re.compile(r" \((?P<unstarted>\d{1,9}) of (?P<attempts>\d{1,9}) attempts did not start the task\)\Z")
# Workers in Swift add no count.
_UNCOUNTED_REFUSALS = ("unknown task ", "invalid arguments for ")
_POSTPONEMENT_SECONDS_MAX = 60


class Attempts:
    def __init__(self, consumer: Consumer, handler: Handler) -> None:
        self._consumer = consumer
        self._handler = handler

    def options(self, message: JSON) -> TaskOptions:
        return self._handler.task_options.get(task_name(message["content"]) or "", {})

    def limit(self, message: JSON, unstarted: int = 0) -> int | None:
        """The number of the job's last attempt."""
        own = self.options(message).get("attempts")
        return min(filter(None, [self._consumer.status.get("attempts"), own and own + unstarted]), default=None)

    async def admit(self, job: Job) -> Outcome | None:
        """Returns an outcome if the job must not start."""
        own = self.options(job.message).get("attempts")
        if own and job.attempt > 1:
            try:
                job._unstarted = await self._read_unstarted(job) or 0
            except TandemError as error:
                return self._postpone(job, f"can't read its attempts: {error}", LAST_PAUSE)
        job._is_last_attempt = 0 < (self.limit(job.message, job._unstarted) or 0) <= job.attempt
        job._is_last_in_queue = 0 < (self._consumer.status.get("attempts") or 0) <= job.attempt
        if own and job.attempt - job._unstarted > own:
            # The cluster knows only the queue's limit, so it retries a job whose lease has run out.
            return failure(f"the task has no attempt left (attempts={own})", is_final=True)
        return None

    async def count_refusal(self, job: Job, outcome: Outcome) -> Outcome:
        """For a failure that did not start the task."""
        try:
            earlier = await self._read_unstarted(job)
        except TandemError as error:
            return self._postpone(job, f"can't read its attempts: {error}", LAST_PAUSE)
        if earlier is None:
            # A gateway keeps no reason. A release counts no attempt, so the job's age must end the retries.
            age = time.time() - datetime.fromisoformat(job.message["timestamp"].replace("Z", "+00:00")).timestamp()
            if age < _retry_seconds(self._consumer.status):
                return self._postpone(job, outcome.fields["reason"], min(max(age / 2, 1), _POSTPONEMENT_SECONDS_MAX))
        job._unstarted = (earlier or 0) + 1
        job._is_last_attempt = job._is_last_in_queue
        return outcome

    def settle(self, job: Job, outcome: Outcome) -> Outcome:
        """Makes a failure final if the task has no attempt left. Otherwise, it passes the count on."""
        fields = dict(outcome.fields)
        if outcome.has_started and job.attempt - job._unstarted == self.options(job.message).get("attempts"):
            fields.pop("delay", None)
            fields["dead"] = True
        elif job._unstarted and not job._is_last_attempt and "dead" not in fields:
            fields["reason"] += f" ({job._unstarted} of {job.attempt} attempts did not start the task)"
        return replace(outcome, fields=fields)

    def settle_stop(self, job: Job, outcome: Outcome) -> Outcome:
        """A handler that a stop or a lost output has ended costs no attempt, unless it is the job's only one."""
        if self.limit(job.message) == 1:
            return outcome if outcome.action == "nack" else failure("the grace period ended before the job finished")
        # A handler that asks for no retry has judged its job.
        return outcome if "dead" in outcome.fields else RELEASE

    async def _read_unstarted(self, job: Job) -> int | None:
        """How many earlier attempts did not start the task. None if the server can't tell. Raises for an outage."""
        path = f"{self._consumer.path}/messages/{job.message['id']}?preview=1"
        try:
            state = await self._consumer.transport.call("GET", path)
        except TandemError as error:
            if is_temporary(error):
                raise
            return None
        earlier = job.attempt - 1
        reason = "" if state.get("leaseExpired") else state.get("reason") or ""
        if count := _COUNT.search(reason):
            # After a redrive, the reason belongs to other attempts.
            return int(count["unstarted"]) if int(count["attempts"]) == earlier else 0
        return earlier if reason.startswith(_UNCOUNTED_REFUSALS) else 0

    def _postpone(self, job: Job, cause: str, delay: float) -> Outcome:
        log.warning("Job %d of %s: postponed for %.0f s: %s", job.id, self._consumer.name, delay, cause)
        return Outcome("release", {"delay": duration(delay)})


def _retry_seconds(settings: JSON) -> float:
    """How long the queue retries a job that fails at once. The last step of the backoff repeats."""
    if not settings.get("attempts"):
        return math.inf
    retries: int = settings["attempts"] - 1
    steps = [seconds(step) for step in settings.get("backoff") or [0]]
    return sum(steps[:retries]) + steps[-1] * max(retries - len(steps), 0)
