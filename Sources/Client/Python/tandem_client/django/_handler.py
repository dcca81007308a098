"""Runs a job as a Django task."""

from __future__ import annotations

import contextlib
import inspect
import os
import threading
from collections.abc import Iterator
from typing import Any

import django
from asgiref.sync import SyncToAsync, async_to_sync
from django.core.cache import caches, close_caches
from django.db import close_old_connections, connections, reset_queries
from django.tasks import Task, TaskContext, TaskResult, TaskResultStatus, task_backends
from django.tasks.signals import task_finished, task_started
from django.utils import timezone
from django.utils.json import normalize_json

from .._calls import continue_trace, is_mismatch, parse_call
from .._errors import Fail, Retry
from .._handlers import Handler, Job, Outcome, error_text, json_result, settle, traceback_text
from .._leases import worker_name
from .._options import TaskOptions
from .._threads import DaemonThreads, WorkerLoop
from .._values import JSON, encode
from ._forks import isolate_forks
from ._ids import KEY_ATTRIBUTE, key_with
from ._options import declared_options
from ._results import message_record, task_result

# A result repeats the call, because retention can remove the job first. A large call would crowd out the value.
_REPEATED_CALL_BYTES_MAX = 16384
_thread = threading.local()


class DjangoHandler(Handler):
    def __init__(self, alias: str, queue_name: str) -> None:
        super().__init__(self._call_task, [continue_trace, _caches_of_thread, _fresh_connections])
        self._backend = task_backends[alias]
        self._queue_name = queue_name
        self.task_options = declared_options | self._backend.task_options()
        self.periodic_tasks = self._backend.periodic_tasks(queue_name)

    def __reduce__(self) -> tuple[Any, ...]:
        return _load_in_child, (self._backend.alias, self._queue_name, set(self._backend.import_tasks()))

    def reason(self, error: BaseException) -> str:
        """A `TaskError` needs the full name of the class."""
        return f"{type(error).__module__}.{type(error).__qualname__}: {error_text(error)}"

    def has_started(self, job: Job, error: BaseException) -> bool:
        try:
            task = self._backend.find_task(job.content, self._queue_name)
        except (Fail, Retry):
            return False
        _, args, kwargs = parse_call(job.content)
        return not is_mismatch(error, task.func, [None, *args] if task.takes_context else args, kwargs)

    def options_to_check(self) -> dict[str, TaskOptions]:
        """The tasks of other backends may never reach this queue."""
        options: dict[str, TaskOptions] = self._backend.task_options()
        return options

    def close_thread(self) -> None:
        """With CONN_MAX_AGE, the connections would stay open, and a test could not drop its database."""
        connections.close_all()

    async def announce_failure(self, job: Job, outcome: Outcome) -> None:
        # Receivers may use the database, which Django forbids on an event loop.
        with contextlib.closing(DaemonThreads("tandem-signal")) as threads:
            await threads.run(lambda: self._announce_failure(job, outcome.fields))

    def _announce_failure(self, job: Job, fields: JSON) -> None:
        try:
            task = self._backend.find_task(job.content, self._queue_name)
        except (Fail, Retry):
            # A signal needs a task, and this job has none.
            return
        record = _attempt_record(job) | {"reason": fields["reason"]}
        record["detail"] = f"{fields['reason']}\n{fields.get('detail', '')}".rstrip()
        try:
            self._finish_failed(task, job, record, is_final=job._is_last_attempt or "dead" in fields)
        finally:
            connections.close_all()

    def _result(self, task: Task, job: Job, status: TaskResultStatus, record: JSON) -> TaskResult:
        secret = key_with(job.attributes.get(KEY_ATTRIBUTE))
        return task_result(task, self._backend.result_id(self._queue_name, job.id, secret), status, record)

    def _finish(self, task: Task, job: Job, record: JSON, status: TaskResultStatus) -> None:
        # An error in a receiver must not repeat a task that has succeeded. Django logs it.
        task_finished.send_robust(type(self._backend), task_result=self._result(task, job, status, record))

    def _finish_failed(self, task: Task, job: Job, record: JSON, is_final: bool) -> None:
        record["finished"] = timezone.now().isoformat() if is_final else None
        self._finish(task, job, record, TaskResultStatus.FAILED if is_final else TaskResultStatus.READY)

    def _call_task(self, job: Job) -> JSON:
        isolate_forks()
        task = self._backend.find_task(job.content, self._queue_name)
        record = _attempt_record(job) | {"started": timezone.now().isoformat()}
        running = self._result(task, job, TaskResultStatus.RUNNING, record)
        context = [TaskContext(task_result=running)] if task.takes_context else []
        try:
            task_started.send(type(self._backend), task_result=running)
            record["value"] = json_result(_call(job, task, [*context, *running.args], running.kwargs), normalize_json)
            if job.cancelled.is_set():
                raise job._cancellation()
        except BaseException as error:
            record.update(reason=job._timeout_reason or self.reason(error), detail=traceback_text(error))
            if not job.cancelled.is_set():
                is_last = job._is_last_attempt if self.has_started(job, error) else job._is_last_in_queue
                self._finish_failed(task, job, record, is_last or isinstance(error, Fail))
            elif not job._timeout_reason:
                self._finish_failed(task, job, record, is_final=False)
            elif not job._is_abandoned:
                self._finish_failed(task, job, record, job._is_last_attempt)
            raise
        record["finished"] = timezone.now().isoformat()
        self._finish(task, job, record, TaskResultStatus.SUCCESSFUL)
        if not _fits_in_result(record["call"]):
            del record["call"]
        return record


def _attempt_record(job: Job) -> JSON:
    return message_record(job.message) | {"attempt": job.attempt, "worker": worker_name()}


def _call(job: Job, task: Task, args: list[Any], kwargs: JSON) -> object:
    """Unlike `Task.call`, this lets the job's cancellation reach an async task."""
    if not inspect.iscoroutinefunction(task.func):
        return task.call(*args, **kwargs)
    is_in_child_process = threading.current_thread() is threading.main_thread()
    if is_in_child_process:
        # As under an ASGI server, asgiref then uses this loop. It would otherwise close a new one after each task,
        # and thus break the connections that the task keeps.
        SyncToAsync.threadlocal.main_event_loop = WorkerLoop.loop()
        SyncToAsync.threadlocal.main_event_loop_pid = os.getpid()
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


def _caches_of_thread(_: Job) -> Iterator[None]:
    """Django keeps cache clients in the context. Each job has a new one, and would thus open its own connections."""
    for alias, cache in getattr(_thread, "caches", {}).items():
        caches[alias] = cache
    try:
        yield
    finally:
        _thread.caches = {alias: caches[alias] for alias in caches if hasattr(caches._connections, alias)}


def forget_caches() -> None:
    """Jobs copy the worker's context, which has Django's cache clients. Threads and processes can't share those."""
    close_caches()
    for alias in caches:
        with contextlib.suppress(AttributeError):
            del caches[alias]


def close_databases() -> None:
    for database in connections.all(initialized_only=True):
        database.close()
        if hasattr(database, "close_pool"):
            database.close_pool()


def _load_in_child(alias: str, queue_name: str, skipped: set[str]) -> DjangoHandler:
    django.setup()
    for module, error in task_backends[alias].import_tasks().items():
        if module not in skipped:
            raise error
    return DjangoHandler(alias, queue_name)
