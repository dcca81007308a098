"""What a worker logs about a job."""

from __future__ import annotations

import logging
from collections.abc import Container

from ._calls import task_name
from ._errors import Retry
from ._handlers import Job, Outcome
from ._transport import log


class ChildError(Exception):
    """Carries the stack of another process or thread to the log."""


class JobLog:
    def __init__(self, queue: str, tasks: Container[str]) -> None:
        self._queue = queue
        self._tasks = tasks

    def failure(self, job: Job, outcome: Outcome) -> None:
        fields, error = outcome.fields, outcome.error
        if error is None and "detail" in fields:
            error = ChildError(f"{fields['reason']}\n{fields['detail']}")
        text = f"attempt {job.attempt} failed: {fields['reason']}"
        if job._is_last_attempt or "dead" in fields:
            self.write(job, f"{text} (it is now a dead letter)", logging.ERROR, error)
        elif not outcome.is_from_handler:
            # No hook has seen this failure, so an error reporter can learn of it only from the log.
            self.write(job, text, logging.ERROR, error)
        else:
            self.write(job, text, error=None if isinstance(error, Retry) or "delay" in fields else error)

    def write(self, job: Job, text: str, level: int = logging.WARNING, error: BaseException | None = None) -> None:
        task = task_name(job.content) or ""
        source = f"{self._queue} ({task})" if task in self._tasks else self._queue
        try:
            log.log(level, "Job %d of %s: %s", job.id, source, text, exc_info=error)
        except Exception:
            # An error that logging can't format must still be reported.
            log.log(level, "Job %d of %s: %s", job.id, source, text)
