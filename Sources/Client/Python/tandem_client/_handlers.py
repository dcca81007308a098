"""Calls a user's handler, and turns whatever it does into an outcome."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import decimal
import inspect
import json
import sys
import threading
import traceback
from collections.abc import Awaitable, Callable, Coroutine, Iterator, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field
from typing import Any, Literal, Union

from ._errors import Fail, JobTimeout, Retry
from ._options import TaskOptions
from ._threads import notify, run_inline
from ._values import JSON, RESULT_ATTRIBUTE, duration, encode, without_none

_TEXT_BYTES_MAX = 8000


class Job:
    """What a handler gets. `cancelled` is set if the lease is lost or the time is up: stop working then."""

    def __init__(self, delivery: JSON, is_last_attempt: bool = False, is_last_in_queue: bool = False) -> None:
        self.message: JSON = delivery["message"]
        self.attempt: int = delivery["attempt"]
        # A delayed job keeps the ID that its sender got.
        self.id: int = self.message.get("scheduled") or self.message["id"]
        self.content: Any = self.message["content"]
        self.group: str | None = self.message.get("group")
        self.attributes: dict[str, str] = dict(self.message.get("attributes", {}))
        self.cancelled = threading.Event()
        self._adopt_lease(delivery)
        self._is_last_attempt = is_last_attempt
        # Whether the queue's limit ends the job, even if this attempt does not start the task.
        self._is_last_in_queue = is_last_in_queue
        # How many of its attempts did not start the task.
        self._unstarted = 0
        # Passes a cancellation on to the task or the process that runs the job.
        self._interrupt: Callable[[], object] | None = None
        # The attempt's reason, if the cancellation is a timeout.
        self._timeout_reason: str | None = None
        # Whether the worker has reported the attempt without waiting for the handler.
        self._is_abandoned = False

    def _adopt_lease(self, delivery: JSON) -> None:
        # A job that an application's test creates has no lease.
        self._lease: JSON = {name: delivery[name] for name in ("lease", "seconds") if name in delivery}

    def _cancel(self, timeout_reason: str | None = None) -> None:
        if not self.cancelled.is_set():
            self._timeout_reason = timeout_reason
            self.cancelled.set()
            if interrupt := self._interrupt:
                interrupt()

    def _cancellation(self) -> asyncio.CancelledError:
        return JobTimeout(self._timeout_reason) if self._timeout_reason else asyncio.CancelledError()


_current_job: contextvars.ContextVar[Job | None] = contextvars.ContextVar("tandem_job", default=None)


def current_job() -> Job | None:
    """The job that the calling code runs for. None outside a worker, such as in a direct call of a task."""
    return _current_job.get()


Hook = Callable[[Job], Union[Iterator[Any], AbstractContextManager[Any]]]
_Settled = tuple[object, Union[BaseException, None]]
Bridge = Callable[[Coroutine[Any, Any, _Settled]], _Settled]
"""Blocks until an event loop has run the coroutine."""


@dataclass(frozen=True)
class Outcome:
    """The request that ends a lease."""

    action: Literal["ack", "nack", "release"]
    fields: JSON = field(default_factory=dict)
    # The content of the result, if the sender asked for one.
    result: JSON | None = None
    error: BaseException | None = None
    # False for a failure that the worker has decided, and that the handler's hooks have thus not seen.
    is_from_handler: bool = False
    # False for a failure before the task began, such as in a worker that lacks the task.
    has_started: bool = True


RELEASE = Outcome("release")


def failure(reason: str, is_final: bool = False, detail: str = "") -> Outcome:
    fields = {"reason": _shortened(reason), "dead": is_final or None, "detail": _shortened(detail) or None}
    return Outcome("nack", without_none(fields))


class Handler:
    def __init__(self, function: Callable[[Job], object], hooks: Sequence[Hook] = ()) -> None:
        check_function(function)
        self.is_async = inspect.iscoroutinefunction(function)
        # Whether a worker without processes runs some jobs on its own event loop.
        self.uses_loop = self.is_async
        # The options of each task by its name, and the recurring messages of the periodic ones.
        self.task_options: dict[str, TaskOptions] = {}
        self.periodic_tasks: dict[str, JSON] | None = None
        self._function = function
        self._hooks = hooks

    def options_to_check(self) -> dict[str, TaskOptions]:
        """The options that the queue's settings must permit."""
        return self.task_options

    def reason(self, error: BaseException) -> str:
        text = error_text(error)
        return text if text and isinstance(error, (Fail, Retry)) else f"{type(error).__name__}: {text}"

    def has_started(self, job: Job, error: BaseException) -> bool:
        """False if the job failed because this worker lacks its task or one of its arguments."""
        return True

    async def announce_failure(self, job: Job, outcome: Outcome) -> None:
        """Runs in the worker's process after a failure that the worker has decided, such as a crash."""

    def close_thread(self) -> None:
        """Runs in each of the worker's threads after its last job."""

    def run_blocking(self, job: Job, bridge: Bridge) -> Outcome:
        return run_inline(self.run(job, bridge))

    async def run(self, job: Job, bridge: Bridge | None = None) -> Outcome:
        """Never raises. A cancelled handler may have stopped early even if it returns, so its job is released."""
        _current_job.set(job)
        try:
            value = None
            with contextlib.ExitStack() as stack:
                _copy_mutable_context(stack)
                for hook in self._hooks:
                    stack.enter_context(_context_manager(hook(job)))
                value = await self._call(job, bridge)
                if job.cancelled.is_set():
                    # The job will run again, so a hook must not commit its transaction.
                    raise job._cancellation()
            if job.cancelled.is_set():
                raise job._cancellation()
            return Outcome("ack", result=_result(job, value))
        except BaseException as error:
            if job._timeout_reason:
                fields = failure(job._timeout_reason, detail=traceback_text(error)).fields
                return Outcome("nack", fields, error=error, is_from_handler=True)
            return RELEASE if job.cancelled.is_set() else self._failure(job, error)

    async def _call(self, job: Job, bridge: Bridge | None) -> object:
        value = self._function(job)
        if inspect.isawaitable(value):
            value, error = bridge(settle(job, value)) if bridge else await settle(job, value)
            if error is not None:
                raise error
        return value

    def _failure(self, job: Job, error: BaseException) -> Outcome:
        fields = failure(self.reason(error), isinstance(error, Fail), traceback_text(error)).fields
        # A subclass may have skipped the initializer.
        if isinstance(error, Retry) and (after := getattr(error, "after", None)) is not None:
            fields["delay"] = duration(after)
        has_started = isinstance(error, Fail) or self.has_started(job, error)
        return Outcome("nack", fields, error=error, is_from_handler=True, has_started=has_started)


def _copy_mutable_context(stack: contextlib.ExitStack) -> None:
    """Copies of a context share its values. These libraries change theirs in place, which would reach other jobs."""
    decimal.setcontext(decimal.getcontext().copy())
    if isolation_scope := getattr(sys.modules.get("sentry_sdk"), "isolation_scope", None):
        stack.enter_context(isolation_scope())


def check_function(function: object) -> None:
    if not callable(function):
        raise TypeError(f"The handler must be a function, not {function!r}.")
    if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
        raise TypeError("The handler has a yield, so calling it would not run the job. Use return instead.")


def error_text(error: BaseException) -> str:
    try:
        return str(error)
    except Exception:
        return "(its __str__ failed)"


def traceback_text(error: BaseException) -> str:
    try:
        return "".join(traceback.format_exception(type(error), error, error.__traceback__))
    except Exception:
        # Formatting reads attributes of the error, whose __getattr__ may raise.
        return "".join(traceback.format_tb(error.__traceback__))


async def settle(job: Job, pending: Awaitable[object]) -> _Settled:
    """Returns the error too, because a task that raises SystemExit stops its event loop."""
    task = asyncio.current_task()
    assert task
    job._interrupt = lambda: notify(task.get_loop(), task.cancel)
    if job.cancelled.is_set():
        task.cancel()
    try:
        return await pending, None
    except asyncio.CancelledError as error:
        return None, job._cancellation().with_traceback(error.__traceback__) if job._timeout_reason else error
    except BaseException as error:
        return None, error
    finally:
        job._interrupt = None


def _context_manager(value: Iterator[Any] | AbstractContextManager[Any]) -> AbstractContextManager[Any]:
    if isinstance(value, AbstractContextManager):
        return value
    if not inspect.isgenerator(value):
        raise TypeError(f"A hook of around must yield once or return a context manager, but it returned {value!r}.")
    return contextlib.contextmanager(lambda: value)()


def _result(job: Job, value: object) -> JSON | None:
    return {"value": json_result(value)} if RESULT_ATTRIBUTE in job.message.get("attributes", {}) else None


def json_result(value: object, normalize: Callable[[Any], Any] = lambda value: value) -> Any:
    try:
        # The copy keeps a repeated ack the same, even if the handler's value changes.
        return json.loads(encode(normalize(value)))
    except (TypeError, ValueError, RecursionError) as error:
        # A retry would repeat the handler's effects, and fail again.
        raise Fail(f"the handler's result is not JSON: {error}") from error


def _shortened(text: str) -> str:
    """The cluster needs valid UTF-8, and keeps only the beginning and the end of a long text."""
    data = text.encode(errors="replace")
    if len(data) > _TEXT_BYTES_MAX:
        data = data[: _TEXT_BYTES_MAX // 2] + b"\n...\n" + data[-_TEXT_BYTES_MAX // 2 :]
    return data.decode(errors="ignore")
