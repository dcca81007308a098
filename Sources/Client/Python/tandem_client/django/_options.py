"""Tandem's options for a Django task. They are kept on the function, so the task also works with other backends."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, Any, TypeVar

from django.tasks import Task

from .._options import TaskOptions, check_options

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")
_ATTRIBUTE = "_tandem_options"
# By each task's `module_path`. This includes the tasks of other backends, which `using` can send to Tandem.
declared_options: dict[str, TaskOptions] = {}


def task_options(**options: Unpack[TaskOptions]) -> Callable[[T], T]:
    """A decorator, above or below Django's `task`, with the options of `Queue.task`."""
    check_options(options)

    def decorate(task: T) -> T:
        function: Any = getattr(task, "func", task)
        setattr(function, _ATTRIBUTE, options)
        declared_options[f"{function.__module__}.{function.__qualname__}"] = options
        return task

    return decorate


def options_of(task: Task) -> TaskOptions:
    return getattr(task.func, _ATTRIBUTE, TaskOptions())
