"""Stores Django's tasks as jobs, and reads their results."""

from __future__ import annotations

import bisect
import dataclasses
import functools
import importlib
import inspect
import sys
from collections.abc import Mapping, Sequence
from typing import Any

from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.tasks import Task, TaskResult, TaskResultStatus
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.exceptions import TaskResultDoesNotExist
from django.tasks.signals import task_enqueued
from django.utils import timezone
from django.utils.json import normalize_json
from django.utils.module_loading import autodiscover_modules

from .._blocking import Queue, Tandem
from .._calls import call_content, parse_call, trace_attributes, unknown_task
from .._command import create_if_allowed
from .._errors import Fail, Retry, TandemError
from .._settings import Settings
from .._threads import run_inline
from .._values import JSON
from ._results import ENQUEUED_ATTRIBUTE, read_job, task_result

_OPTIONS: JSON = {
    "URL": None,
    "TOKEN": None,
    "CA": None,
    "TIMEOUT": 15,
    "QUEUE_PREFIX": "",
    "QUEUE_SETTINGS": {},
    "KEEP_RESULTS": "1d",
    "MODULES": [],
}
# Django's lowest priority for each of Tandem's priorities 1 to 9. Applications mostly use values near 0.
_PRIORITY_STEPS = [-49, -9, -1, 0, 1, 2, 10, 50, 100]

# Django makes a backend for each thread or request, so what they share is kept here.
_tasks: dict[str, Task] = {}
_created_queues: set[tuple[Tandem, str]] = set()


@functools.cache
def _client(url: Any, token: Any, ca: Any, timeout: Any, test: Settings | None) -> Tandem:
    return Tandem(timeout=timeout) if test else Tandem(url, token=token, ca=ca, timeout=timeout)


class TandemBackend(BaseTaskBackend):  # type: ignore[misc, unused-ignore]
    supports_defer = True
    supports_async_task = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: Mapping[str, Any]) -> None:
        super().__init__(alias, params)
        self.options: JSON = {**_OPTIONS, **params.get("OPTIONS", {})}
        if unknown := self.options.keys() - _OPTIONS.keys():
            raise ImproperlyConfigured(f"TASKS has the unknown option {min(unknown)!r}. Use {', '.join(_OPTIONS)}.")

    def validate_task(self, task: Task) -> None:
        """Django calls this for each task that it defines, which registers the task."""
        super().validate_task(task)
        known = _tasks.get(task.module_path)
        if not known or known.func is not task.func:
            _tasks[task.module_path] = task

    def enqueue(self, task: Task, args: Sequence[Any], kwargs: Mapping[str, Any]) -> TaskResult:
        self.validate_task(task)
        function = functools.partial(task.func, None) if task.takes_context else task.func
        content = call_content(task.module_path, function, args, kwargs, normalize_json)
        queue = self.queue(task.queue_name)
        # The queue protects its jobs from retention, also before the first worker starts.
        if (self._tandem, queue.name) not in _created_queues:
            run_inline(create_if_allowed(queue._queue, self.options["QUEUE_SETTINGS"]))
            _created_queues.add((self._tandem, queue.name))
        now = timezone.now()
        is_deferred = task.run_after and task.run_after.timestamp() > now.timestamp()
        job = queue.enqueue(
            content,
            priority=bisect.bisect(_PRIORITY_STEPS, task.priority) if task.priority else None,
            delay=task.run_after.astimezone() if is_deferred else None,
            attributes=trace_attributes() | ({ENQUEUED_ATTRIBUTE: now.isoformat()} if is_deferred else {}),
            result=self.options["KEEP_RESULTS"],
        )
        result = task_result(task, job.id, TaskResultStatus.READY, {"call": content, "enqueued": now.isoformat()})
        task_enqueued.send(type(self), task_result=result)
        return result

    def get_result(self, result_id: str) -> TaskResult:
        name, _, number = str(result_id).rpartition(":")
        is_known_queue = name in self.queues if self.queues else bool(name)
        if not (is_known_queue and number.isdecimal() and len(number) < 19 and int(number) > 0):
            raise TaskResultDoesNotExist(f"{result_id!r} is not the ID of a result, such as 'default:17'.")
        try:
            status, record = run_inline(read_job(self.queue(name).job(int(number))._job))
            self.import_tasks()
            return task_result(self.find_task(record["call"], name), int(number), status, record)
        except (Fail, Retry, TandemError) as error:
            if isinstance(error, TandemError) and error.type not in ("no-such-consumer", "no-such-message"):
                raise
            raise TaskResultDoesNotExist(f"{result_id}: {error}") from error

    def queue(self, name: str) -> Queue:
        """The queue in Tandem for one of Django's queue names."""
        return self._tandem.queue(self.options["QUEUE_PREFIX"] + name)

    def import_tasks(self) -> None:
        """Imports each app's `tasks`, the views, and the option MODULES."""
        _import_once(getattr(settings, "ROOT_URLCONF", None), *self.options["MODULES"])

    def find_task(self, content: object, queue_name: str) -> Task:
        """Looks only at modules that are already imported, because anyone who can send a job chooses the name."""
        path = parse_call(content)[0]
        module, _, name = path.rpartition(".")
        # A task of another backend is not registered here, but `using` can send it here.
        task: Any = _tasks.get(path) or inspect.getattr_static(sys.modules.get(module), name, None)
        if not issubclass(type(task), Task):
            raise unknown_task(path, list(_tasks))
        return dataclasses.replace(task, backend=self.alias, queue_name=queue_name, run_after=None)

    @property
    def _tandem(self) -> Tandem:
        url, *others = (self.options[name] for name in ("URL", "TOKEN", "CA", "TIMEOUT"))
        return _client(tuple(url) if isinstance(url, list) else url, *others, Settings.of_test)


@functools.cache
def _import_once(*modules: str | None) -> None:
    autodiscover_modules("tasks")
    for module in filter(None, modules):
        importlib.import_module(module)
