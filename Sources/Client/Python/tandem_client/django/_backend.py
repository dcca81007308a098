"""Stores Django's tasks as jobs, and reads their results."""

from __future__ import annotations

import bisect
import dataclasses
import functools
import importlib
import inspect
import sys
from collections.abc import Iterator, Mapping, Sequence
from typing import Any

from django.apps import apps
from django.conf import settings
from django.core.exceptions import ImproperlyConfigured
from django.tasks import Task, TaskResult, TaskResultStatus
from django.tasks.backends.base import BaseTaskBackend
from django.tasks.exceptions import TaskResultDoesNotExist
from django.tasks.signals import task_enqueued
from django.utils import timezone
from django.utils.json import normalize_json
from django.utils.module_loading import module_has_submodule

from .._blocking import Queue, Tandem
from .._calls import call_content, parse_call, trace_attributes, unknown_task
from .._command import create_if_allowed
from .._discovery import import_tree
from .._errors import Fail, Retry, TandemError
from .._options import TaskOptions, job_options, timetable
from .._settings import Settings
from .._threads import run_inline
from .._transport import target
from .._values import JSON, message
from ._commits import after_commit
from ._ids import KEY_ATTRIBUTE, LABEL_LENGTH_MAX, key_fingerprint, parse_id, result_id, signed_queue
from ._options import options_of
from ._results import ENQUEUED_ATTRIBUTE, assign_id, has_readable_results, read_job, task_result

_OPTIONS: JSON = {
    "URL": None,
    "TOKEN": None,
    "CA": None,
    "TIMEOUT": 15,
    "QUEUE_PREFIX": "",
    "QUEUE_SETTINGS": {},
    "KEEP_RESULTS": "1d",
    "MODULES": [],
    "ENQUEUE_ON_COMMIT": False,
}
# Django's lowest priority for each of Tandem's priorities 1 to 9. Applications mostly use values near 0.
_PRIORITY_STEPS = [-49, -9, -1, 0, 1, 2, 10, 50, 100]

# Django makes a backend for each thread or request, so what they share is kept here.
_tasks: dict[str, Task] = {}
_created_queues: set[tuple[Tandem, str]] = set()
_readable_results: dict[Tandem, bool] = {}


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
        # django-tasks had this key beside BACKEND.
        on_commit = params.get("ENQUEUE_ON_COMMIT", False)
        self.options: JSON = {**_OPTIONS, "ENQUEUE_ON_COMMIT": on_commit, **params.get("OPTIONS", {})}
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
        record: JSON = {"call": _content(task, args, kwargs), "enqueued": timezone.now().isoformat()}
        result = task_result(task, None, TaskResultStatus.READY, record)
        store = functools.partial(self._store, result, record, trace_attributes())
        if self.options["ENQUEUE_ON_COMMIT"]:
            after_commit(task.module_path, store)
        else:
            store()
        return result

    def _store(self, result: TaskResult, record: JSON, trace: dict[str, str]) -> None:
        task = result.task
        queue = self.queue(task.queue_name)
        # The queue protects its jobs from retention, also before the first worker starts.
        if (self._tandem, queue.name) not in _created_queues:
            run_inline(create_if_allowed(queue._queue, self.options["QUEUE_SETTINGS"]))
            _created_queues.add((self._tandem, queue.name))
        if self._tandem not in _readable_results:
            _readable_results[self._tandem] = run_inline(has_readable_results(queue._queue))
        is_deferred = task.run_after and task.run_after.timestamp() > timezone.now().timestamp()
        attributes = trace | {KEY_ATTRIBUTE: key_fingerprint()}
        job = queue.enqueue(
            record["call"],
            priority=_priority(task),
            delay=task.run_after.astimezone() if is_deferred else None,
            attributes=attributes | ({ENQUEUED_ATTRIBUTE: record["enqueued"]} if is_deferred else {}),
            result=self.options["KEEP_RESULTS"] if _readable_results[self._tandem] else False,
            **job_options(options_of(task)),
        )
        assign_id(result, self.result_id(task.queue_name, job.id))
        task_enqueued.send(type(self), task_result=result)

    def get_result(self, result_id: str) -> TaskResult:
        result_id = str(result_id)
        label, job = parse_id(result_id)
        name = signed_queue(result_id, self.options["QUEUE_PREFIX"], self.queues or self._queues_with(label), job)
        try:
            status, record = run_inline(read_job(self.queue(name).job(job)._job))
            self.import_tasks()
            return task_result(self.find_task(record["call"], name), result_id, status, record)
        except (Fail, Retry, TandemError) as error:
            if isinstance(error, TandemError) and error.type not in ("no-such-consumer", "no-such-message"):
                raise
            raise TaskResultDoesNotExist(f"{result_id}: {error}") from error

    def result_id(self, queue_name: str, job: int, secret: str | None = None) -> str:
        return result_id(self.options["QUEUE_PREFIX"], queue_name, job, secret)

    def _queues_with(self, label: str) -> Iterator[str]:
        """Without QUEUES, only the cluster knows the rest of a long name."""
        yield label
        prefix = self.options["QUEUE_PREFIX"]
        first = target("/consumers", {"prefix": prefix + label})
        page: JSON = {"next": first, "more": len(label) == LABEL_LENGTH_MAX}
        while page["more"]:
            page = self._tandem.request("GET", page["next"])
            yield from (queue["name"].removeprefix(prefix) for queue in page["consumers"])

    def queue(self, name: str) -> Queue:
        """The queue in Tandem for one of Django's queue names."""
        return self._tandem.queue(self.options["QUEUE_PREFIX"] + name)

    def import_tasks(self) -> dict[str, BaseException]:
        """Imports each app's `tasks`, the views, and the option MODULES. Returns the errors of the skipped modules."""
        return _import_once(getattr(settings, "ROOT_URLCONF", None), *self.options["MODULES"])

    def task_options(self) -> dict[str, TaskOptions]:
        return {path: options_of(task) for path, task in _tasks.items()}

    def periodic_tasks(self, queue_name: str) -> dict[str, JSON]:
        """The recurring message of each periodic task of the queue."""
        name = self.queue(queue_name).name
        found = {}
        for path, task in _tasks.items():
            options = options_of(task)
            times = timetable(options, settings.TIME_ZONE)
            if times and (task.backend, task.queue_name) == (self.alias, queue_name):
                job = message(name, name, _content(task, [], {}), priority=_priority(task), **job_options(options))
                found[path] = {**times, "message": job}
        return found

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
        _check_settings()
        url, *others = (self.options[name] for name in ("URL", "TOKEN", "CA", "TIMEOUT"))
        return _client(tuple(url) if isinstance(url, list) else url, *others, Settings.of_test)


@functools.cache
def _import_once(urls: str | None, *modules: str) -> dict[str, BaseException]:
    # Another package's app may have tasks for a library that is not installed, so only the named modules must load.
    failures = {}
    for app in apps.get_app_configs():
        if module_has_submodule(app.module, "tasks"):
            failures.update(import_tree(f"{app.name}.tasks"))
    if urls:
        importlib.import_module(urls)
    for module in modules:
        importlib.import_module(module)
        failures.update(import_tree(module))
    return failures


def _content(task: Task, args: Sequence[Any], kwargs: Mapping[str, Any]) -> JSON:
    function = functools.partial(task.func, None) if task.takes_context else task.func
    return call_content(task.module_path, function, args, kwargs, normalize_json)


def _priority(task: Task) -> int | None:
    return bisect.bisect(_PRIORITY_STEPS, task.priority) if task.priority else None


def _check_settings() -> None:
    # A result's ID needs the key. Django raises if it is empty, which must happen before a job is stored or leased.
    _ = settings.SECRET_KEY
    # Django has no public sign of a test run. Its setup_test_environment sets this attribute.
    state = getattr(sys.modules.get("django.test.utils"), "_TestState", None)
    if hasattr(state, "saved_data") and not Settings.of_test:
        raise ImproperlyConfigured(
            "This test would use the real Tandem cluster, whose workers use the real database. Set "
            'TEST_RUNNER = "tandem_client.django.runner.TandemRunner", or use the pytest fixture tandem.'
        )


def discard_test_jobs() -> None:
    """Empties the queues that a test has used, so that the next test's worker does not run its jobs."""
    for client, name in list(_created_queues):
        queue = client.queue(name)._queue
        if Settings.of_test and queue._transport.settings.nodes == Settings.of_test.nodes:
            client.request("POST", f"{queue._path}/seek", {"after": "latest"})
            _created_queues.remove((client, name))
