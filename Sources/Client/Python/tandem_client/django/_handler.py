"""Runs a job as a Django task."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Iterator
from typing import Any

import django
from asgiref.sync import async_to_sync
from django.core.cache import close_caches
from django.db import close_old_connections, connections, reset_queries
from django.tasks import Task, TaskContext, TaskResultStatus, task_backends
from django.tasks.signals import task_finished, task_started
from django.utils import timezone
from django.utils.json import normalize_json

from .._calls import continue_trace
from .._errors import Fail
from .._handlers import Handler, Job, Outcome, error_text, json_result, settle, traceback_text
from .._leases import worker_name
from .._values import JSON, encode
from ._results import message_record, task_result

# A result repeats the call, because retention can remove the job first. A large call would crowd out the value.
_REPEATED_CALL_BYTES_MAX = 16384


class DjangoHandler(Handler):
    def __init__(self, alias: str, queue_name: str) -> None:
        super().__init__(self._call_task, [continue_trace, _fresh_connections])
        self._backend = task_backends[alias]
        self._queue_name = queue_name
        self._backend.import_tasks()

    def __reduce__(self) -> tuple[Any, ...]:
        return _load_in_child, (self._backend.alias, self._queue_name)

    def reason(self, error: BaseException) -> str:
        """A `TaskError` needs the full name of the class."""
        return f"{type(error).__module__}.{type(error).__qualname__}: {error_text(error)}"

    async def result_rejected(self, job: Job, outcome: Outcome) -> None:
        """Corrects the signal that has reported success."""

        def announce() -> None:
            task = self._backend.find_task(job.content, self._queue_name)
            record = _attempt_record(job) | {"reason": outcome.fields["reason"]}
            try:
                self._finish_failed(task, job, record, is_final=job._is_last_attempt or "dead" in outcome.fields)
            finally:
                connections.close_all()

        # Receivers may use the database, which Django forbids on an event loop.
        await asyncio.to_thread(announce)

    def _finish(self, task: Task, job: Job, record: JSON, status: TaskResultStatus) -> None:
        # An error in a receiver must not repeat a task that has succeeded. Django logs it.
        task_finished.send_robust(type(self._backend), task_result=task_result(task, job.id, status, record))

    def _finish_failed(self, task: Task, job: Job, record: JSON, is_final: bool) -> None:
        record["finished"] = timezone.now().isoformat() if is_final else None
        self._finish(task, job, record, TaskResultStatus.FAILED if is_final else TaskResultStatus.READY)

    def _call_task(self, job: Job) -> JSON:
        task = self._backend.find_task(job.content, self._queue_name)
        record = _attempt_record(job) | {"started": timezone.now().isoformat()}
        running = task_result(task, job.id, TaskResultStatus.RUNNING, record)
        context = [TaskContext(task_result=running)] if task.takes_context else []
        try:
            task_started.send(type(self._backend), task_result=running)
            record["value"] = json_result(_call(job, task, [*context, *running.args], running.kwargs), normalize_json)
        except BaseException as error:
            record.update(reason=self.reason(error), detail=traceback_text(error))
            is_final = not job.cancelled.is_set() and (job._is_last_attempt or isinstance(error, Fail))
            self._finish_failed(task, job, record, is_final)
            raise
        record["finished"] = timezone.now().isoformat()
        status = TaskResultStatus.READY if job.cancelled.is_set() else TaskResultStatus.SUCCESSFUL
        self._finish(task, job, record, status)
        if not _fits_in_result(record["call"]):
            del record["call"]
        return record


def _attempt_record(job: Job) -> JSON:
    return message_record(job.message) | {"attempt": job.attempt, "worker": worker_name()}


def _call(job: Job, task: Task, args: list[Any], kwargs: JSON) -> object:
    """Unlike `Task.call`, this lets the job's cancellation reach an async task."""
    if not inspect.iscoroutinefunction(task.func):
        return task.call(*args, **kwargs)
    value, error = async_to_sync(settle)(job, task.acall(*args, **kwargs))
    if error is not None:
        raise error
    return value


def _fits_in_result(call: JSON) -> bool:
    try:
        return len(encode(call)) <= _REPEATED_CALL_BYTES_MAX
    except ValueError:
        # Python reads 1e999 as infinity, which JSON can't express.
        return False


def _fresh_connections(_: Job) -> Iterator[None]:
    """Django does this around each request. Without it, every job would fail after a restart of the database."""
    reset_queries()
    close_old_connections()
    # By default, Django notices a dropped connection only after a query has failed, which would cost an attempt.
    for database in connections.all(initialized_only=True):
        if database.connection is not None and not database.is_usable():
            database.close()
    try:
        yield
    finally:
        close_old_connections()
        close_caches()


def _load_in_child(alias: str, queue_name: str) -> DjangoHandler:
    django.setup()
    return DjangoHandler(alias, queue_name)
