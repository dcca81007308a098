"""Builds Django's `TaskResult` from a record of a job.

A record has the `call` and the time `enqueued`. Once the task has started, it can have `attempt`, `worker`, `started`
and `finished`, and either the `value` or a `reason` and `detail`. A successful task stores its record as its result.
"""

from __future__ import annotations

import re
import time
from datetime import datetime
from typing import Any

from django.conf import settings
from django.tasks import Task, TaskResult, TaskResultStatus
from django.tasks.base import TaskError
from django.tasks.exceptions import TaskResultDoesNotExist
from django.utils import timezone

from .._calls import parse_call
from .._errors import TandemError
from .._job_handle import AsyncJobHandle
from .._queue import AsyncQueue
from .._values import JSON

# The timestamp of a delayed job is the time of its delivery, so the job carries the time when it was enqueued.
ENQUEUED_ATTRIBUTE = "tandem-enqueued"
_OPEN_STATES = {"unread": TaskResultStatus.READY, "waiting": TaskResultStatus.READY, "leased": TaskResultStatus.RUNNING}


class _UnstoredResult(TaskResult):  # type: ignore[misc, unused-ignore]
    """A result whose `id` is unset. An application would save a placeholder, and never find the result with it."""

    __slots__ = ()

    def __getattr__(self, name: str) -> Any:
        if name != "id":
            raise AttributeError(name)
        raise TaskResultDoesNotExist(
            "The task is not stored, so its result has no ID. With ENQUEUE_ON_COMMIT, read the ID only after the "
            "commit, for example in transaction.on_commit."
        )

    def __repr__(self) -> str:
        return f"<TaskResult of {self.task.module_path}, not stored>"


def assign_id(result: TaskResult, id: str) -> None:
    object.__setattr__(result, "id", id)
    object.__setattr__(result, "__class__", TaskResult)


def task_result(task: Task, id: str | None, status: TaskResultStatus, record: JSON) -> TaskResult:
    """Without an ID, the result needs `assign_id` once its job is stored."""
    _, args, kwargs = parse_call(record["call"])
    # Django counts attempts by this list, but Tandem remembers only the latest worker.
    workers = [""] * record.get("attempt", 0)
    if workers:
        workers[-1] = record.get("worker", "")
    result = TaskResult(
        task=task,
        id=id or "",
        status=status,
        enqueued_at=_time(record.get("enqueued")),
        started_at=_time(record.get("started")),
        last_attempted_at=_time(record.get("started")),
        finished_at=_time(record.get("finished")),
        args=args,
        kwargs=kwargs,
        backend=task.backend,
        errors=[_error(record["reason"], record.get("detail"))] if record.get("reason") else [],
        worker_ids=workers,
    )
    # Django's own backends also set the value in this way.
    object.__setattr__(result, "_return_value", record.get("value"))
    if id is None:
        object.__delattr__(result, "id")
        object.__setattr__(result, "__class__", _UnstoredResult)
    return result


def message_record(message: JSON) -> JSON:
    enqueued = message.get("attributes", {}).get(ENQUEUED_ATTRIBUTE) or message.get("timestamp")
    return {"call": message["content"], "enqueued": enqueued}


async def has_readable_results(queue: AsyncQueue) -> bool:
    """A result needs the job's state. A gateway refuses that request for every token, and even without such a job."""
    try:
        await queue._transport.call("GET", f"{queue._path}/messages/1?preview=1")
    except TandemError as error:
        if not error.status or error.status >= 500:
            raise
        return error.type != "not-on-this-engine"
    return True


async def read_job(job: AsyncJobHandle) -> tuple[TaskResultStatus, JSON]:
    deadline = time.monotonic() + job._transport.timeout
    state = await _read_state(job, deadline)
    record = message_record(state["message"]) if "message" in state else {}
    record = {**state, **record, "finished": state.get("deadSince")}
    status = _OPEN_STATES.get(state["state"], TaskResultStatus.FAILED)
    if state["state"] == "done":
        stored = await job._stored_result(deadline, waits=False)
        if stored and isinstance(stored["value"], dict):
            status, record = TaskResultStatus.SUCCESSFUL, {**record, "reason": None, **stored["value"]}
        elif not state.get("reason"):
            raise TaskResultDoesNotExist(f"Job {job.id} has ended, and its result is not kept.")
    if "call" not in record:
        raise TaskResultDoesNotExist(f"Job {job.id} is no longer kept.")
    return status, record


async def _read_state(job: AsyncJobHandle, deadline: float, may_repeat: bool = True) -> JSON:
    transport = job._transport
    state = await job._read_state(deadline, waits=False)
    if state is None:
        raise NotImplementedError("A gateway can't tell the state of a job, so task results need a cluster.")
    if state and state.get("waitsFor") != "due":
        # The first response has only a preview of the content.
        return dict(await transport.call("GET", f"{job._path}/messages/{state['id']}"))
    try:
        message = (await transport.call("GET", f"/scheduled/{job.id}"))["message"]
    except TandemError as error:
        if error.type != "no-such-message" or not may_repeat:
            raise
        # The job has just become due.
        return await _read_state(job, deadline, may_repeat=False)
    return {"state": "unread", "message": message}


def _error(reason: str, detail: str | None) -> TaskError:
    """A crash, a timeout or a cancellation has no exception."""
    path = re.match(r"(\w+(\.[\w<>]+)+): ", reason)
    return TaskError(exception_class_path=path[1] if path else "tandem_client.JobFailed", traceback=detail or reason)


def _time(text: str | None) -> datetime | None:
    if not text:
        return None
    moment = datetime.fromisoformat(text)
    return moment if settings.USE_TZ or timezone.is_naive(moment) else timezone.make_naive(moment)
