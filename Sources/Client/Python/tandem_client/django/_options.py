"""Tandem's options for a Django task. They are kept on the function, so the task also works with other backends."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING, TypeVar

from django.tasks import Task

from .._options import TaskOptions, check_options

if TYPE_CHECKING:
    from typing_extensions import Unpack

T = TypeVar("T")
_ATTRIBUTE = "_tandem_options"


def task_options(**options: Unpack[TaskOptions]) -> Callable[[T], T]:
    """A decorator, above or below Django's `task`, with the options of `Queue.task`."""
    check_options(options)

    def decorate(task: T) -> T:
        setattr(getattr(task, "func", task), _ATTRIBUTE, options)
        return task

    return decorate


def options_of(task: Task) -> TaskOptions:
    return getattr(task.func, _ATTRIBUTE, TaskOptions())
