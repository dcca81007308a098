"""Functions as tasks. A job can only name a task that its queue has registered."""

from __future__ import annotations

import abc
import copy
import functools
import importlib
import inspect
import sys
import weakref
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, Generic, TypeVar, cast, overload

from ._calls import call_content, continue_trace, is_mismatch, key_and_trace, parse_call, unknown_task
from ._discovery import import_tree
from ._errors import Fail
from ._handlers import Handler, Hook, Job, check_function
from ._options import TaskOptions, check_options, job_options, timetable
from ._runners import WorkOptions
from ._signals import Stop
from ._transport import Transport
from ._values import Duration, EnqueueOptions, message
from ._worker import Worker

if sys.version_info >= (3, 10):
    from typing import ParamSpec
else:
    from typing_extensions import ParamSpec
if TYPE_CHECKING:
    from typing_extensions import Unpack

P = ParamSpec("P")
R = TypeVar("R")
Handle = TypeVar("Handle")
AnyHook = TypeVar("AnyHook", bound=Hook)

# The queues that have tasks or hooks, in the order in which they got the first.
_registered: weakref.WeakKeyDictionary[TaskQueue[Any], None] = weakref.WeakKeyDictionary()
# A task keeps its queue alive, but a hook does not, and the application may have no variable for the queue.
_queues_with_hooks: set[TaskQueue[Any]] = set()


class Task(Generic[P, R, Handle]):
    """A function that workers run. Calling it directly runs it here."""

    def __init__(self, queue: TaskQueue[Handle], function: Callable[P, R], name: str, declared: TaskOptions) -> None:
        functools.update_wrapper(self, function, updated=())
        self.name = name
        self._queue = queue
        self._function = function
        self._declared = declared
        self._options: EnqueueOptions = {}

    def __call__(self, /, *args: P.args, **kwargs: P.kwargs) -> R:
        return self._function(*args, **kwargs)

    def using(self, **options: Unpack[EnqueueOptions]) -> Task[P, R, Handle]:
        """A copy of the task that passes these options to its queue's `enqueue`."""
        task = copy.copy(self)
        task._options = {**self._options, **options}
        return task

    def enqueue(self, /, *args: P.args, **kwargs: P.kwargs) -> Handle:
        """Stores a job that calls the function. The arguments must be JSON."""
        options: EnqueueOptions = {**job_options(self._declared), **self._options}
        options["key"], trace = key_and_trace(options.get("key"))
        options["attributes"] = {**trace, **(options.get("attributes") or {})}
        return self._queue.enqueue(call_content(self.name, self._function, args, kwargs), **options)


class TaskQueue(abc.ABC, Generic[Handle]):
    """The tasks and hooks of a blocking or an asyncio queue."""

    def __init__(self, transport: Transport, name: str) -> None:
        self.name = name
        self._transport = transport
        self._tasks: dict[str, Task[..., Any, Any]] = {}
        self._hooks: list[Hook] = []

    @abc.abstractmethod
    def enqueue(self, content: object, **options: Unpack[EnqueueOptions]) -> Handle: ...

    @overload
    def task(
        self, function: Callable[P, R], /, *, name: str | None = None, **options: Unpack[TaskOptions]
    ) -> Task[P, R, Handle]: ...

    @overload
    def task(
        self, /, *, name: str | None = None, **options: Unpack[TaskOptions]
    ) -> Callable[[Callable[P, R]], Task[P, R, Handle]]: ...

    def task(
        self, function: Any = None, /, *, name: str | None = None, timeout: Duration | None = None, **others: Any
    ) -> Any:
        """A decorator that registers a function, under its own name by default.

        `timeout` replaces the worker's, and `attempts` lowers the queue's. `cron` or `every` makes the task periodic.
        Each of its jobs gets `expires` and `group`.
        """
        options = cast(TaskOptions, {"timeout": timeout, **others})
        check_options(options)
        if function is None:
            return functools.partial(self.task, name=name, **options)
        check_function(function)
        if not name and not hasattr(function, "__name__"):
            raise TypeError(f"{function!r} has no name. Give it one with task(name=...).")
        task = Task(self, function, name or function.__name__, options)
        _add(task, self._tasks)
        _registered[self] = None
        return task

    def around(self, hook: AnyHook) -> AnyHook:
        """A decorator for a function that wraps each job: it takes the job, and yields once to let it run.

        It can also return a context manager. It runs in the handler's process and thread.
        """
        if not callable(hook) or inspect.iscoroutinefunction(hook) or inspect.isasyncgenfunction(hook):
            raise TypeError(f"around needs a plain def that takes a job, even for an async handler, not {hook!r}.")
        self._hooks.append(hook)
        _queues_with_hooks.add(self)
        _registered[self] = None
        return hook

    @property
    def tasks(self) -> TaskHandler:
        """The handler with which `work` runs the registered tasks."""
        return TaskHandler([self])

    async def _work(self, function: Callable[[Job], object] | TaskHandler, options: WorkOptions, stop: Stop) -> None:
        if isinstance(function, TaskHandler) and not function.tasks:
            raise ValueError(f"This object of the queue {self.name} has no tasks. Use the one that decorates them.")
        handler = function if isinstance(function, TaskHandler) else Handler(function, self._hooks)
        worker = Worker(self._transport.settings, self.name, handler, options, stop)
        try:
            await worker.run()
        finally:
            await worker.close()


def _add(task: Task[..., Any, Any], tasks: dict[str, Task[..., Any, Any]]) -> None:
    other = tasks.get(task.name, task)
    if other._function != task._function and not _is_reloaded(other, task):
        raise ValueError(
            f"{_origin(other)} and {_origin(task)} are both the task {task.name!r} of the queue {task._queue.name}. "
            "Rename one with task(name=...)."
        )
    tasks[task.name] = task


def _origin(task: Task[..., Any, Any]) -> str:
    return f"{task.__module__}.{getattr(task, '__qualname__', task.name)}"


def _is_reloaded(old: Task[..., Any, Any], new: Task[..., Any, Any]) -> bool:
    """A reloaded function has new code. Those from one factory or decorator share both their name and their code."""
    old_code, new_code = (getattr(inspect.unwrap(task), "__code__", None) for task in (old, new))
    return _origin(old) == _origin(new) and old_code is not new_code and not _origin(new).endswith("<lambda>")


class TaskHandler(Handler):
    """Runs the tasks of one queue, for which several modules may each have their own object."""

    def __init__(self, queues: Sequence[TaskQueue[Any]], modules: Sequence[str] = ()) -> None:
        hooks = list(dict.fromkeys(hook for queue in queues for hook in queue._hooks))
        super().__init__(self._call_task, [continue_trace, *hooks])
        self.queue = queues[0]
        self.tasks: dict[str, Task[..., Any, Any]] = {}
        for queue in queues:
            if set(queue._transport.settings.nodes) != set(self.queue._transport.settings.nodes):
                raise ValueError(f"Two clusters have tasks for a queue {queue.name}. Give each its own module.")
            for task in queue._tasks.values():
                _add(task, self.tasks)
        self._modules = modules or [each.__module__ for each in [*self.tasks.values(), *hooks]]
        self._searches = bool(modules)
        self.uses_loop = any(inspect.iscoroutinefunction(inspect.unwrap(task)) for task in self.tasks.values())
        self.periodic_tasks = {}
        for name, task in self.tasks.items():
            self.task_options[name] = task._declared
            if times := timetable(task._declared):
                content = call_content(name, task._function, [], {})
                job = message(self.queue.name, self.queue.name, content, **job_options(task._declared))
                self.periodic_tasks[name] = {**times, "message": job}

    def __reduce__(self) -> tuple[Any, ...]:
        return _load_in_child, (self._modules, self._searches, self.queue.name, set(self.tasks), len(self._hooks))

    def has_started(self, job: Job, error: BaseException) -> bool:
        try:
            name, args, kwargs = parse_call(job.content)
        except Fail:
            return False
        return name in self.tasks and not is_mismatch(error, self.tasks[name]._function, args, kwargs)

    def _call_task(self, job: Job) -> object:
        name, args, kwargs = parse_call(job.content)
        if name not in self.tasks:
            raise unknown_task(name, self.tasks)
        return self.tasks[name](*args, **kwargs)


def import_tasks(modules: Sequence[str], searches: bool = True) -> dict[str, BaseException]:
    """Raises if one of the modules fails. Returns the errors of those that only the search of a package has found."""
    for module in modules:
        importlib.import_module(module)
    has_tasks = any(queue._tasks for queue in _registered)
    failures = {}
    for module in modules:
        # A package that imports its tasks itself may be a whole application, with scripts that must not run.
        if searches and (not has_tasks or module.rpartition(".")[2] == "tasks"):
            failures.update(import_tree(module))
    return failures


def registered_handlers(modules: Sequence[str]) -> dict[str, TaskHandler]:
    """A handler for each queue that has tasks. Its child processes import the modules."""
    queues = list(_registered)
    names = sorted({queue.name for queue in queues if queue._tasks})
    return {name: TaskHandler([queue for queue in queues if queue.name == name], modules) for name in names}


def _load_in_child(modules: Sequence[str], searches: bool, queue: str, tasks: set[str], hook_count: int) -> TaskHandler:
    import_tasks(modules, searches)
    handler = registered_handlers(modules).get(queue)
    if not handler or tasks - handler.tasks.keys() or len(handler._hooks) < hook_count:
        raise LookupError(
            f"Importing {', '.join(sorted(set(modules)))} does not register all tasks and hooks of {queue}."
        )
    return handler
