"""Creates a queue, enqueues its jobs, and starts its workers."""

from __future__ import annotations

import contextlib
import time
from collections.abc import Callable, Coroutine, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from ._errors import TandemError
from ._handlers import Job
from ._job_handle import AsyncJobHandle
from ._routes import check_sender, find_route, recipient_of, time_left
from ._runners import WorkOptions
from ._signals import Stop, stop_on_signals
from ._tasks import TaskHandler, TaskQueue
from ._transport import Transport, log
from ._values import (
    JSON,
    RESULT_ATTRIBUTE,
    Duration,
    EnqueueOptions,
    QueueSettings,
    consumer_path,
    duration,
    message,
    result_lifetime,
    settings_json,
    without_none,
)

if TYPE_CHECKING:
    from typing_extensions import Unpack


class AsyncQueue(TaskQueue[Coroutine[Any, Any, "AsyncJobHandle"]]):
    """A consumer, and the recipient whose messages it gets."""

    def __init__(self, transport: Transport, name: str) -> None:
        if not isinstance(name, str) or not name:
            raise ValueError(f"A queue's name must be text that is not empty, not {name!r}.")
        super().__init__(transport, name)
        self._path = consumer_path(name)

    async def create(self, **settings: Unpack[QueueSettings]) -> bool:
        """Creates the queue with these consumer settings. If it exists, this changes nothing and returns False.

        A new queue that is not named after its one recipient needs `remove_handled`.
        """
        given = settings_json(settings)
        recipient = None if given.keys() & {"recipients", "recipientPrefix"} else self.name
        body = {"recipient": recipient, **given}
        if "removeHandled" not in given:
            # Only a queue that owns its messages has a default. Any other could shorten a history that others read.
            if set(body.get("recipients") or [body["recipient"]]) != {self.name}:
                await self._require_existing(body)
                return False
            body["removeHandled"] = "1d"
        body = without_none(body)
        if "removeHandled" in body:
            try:
                return await self._create(body)
            except TandemError as error:
                if error.type != "not-on-this-engine" or "removeHandled" in given:
                    raise
                del body["removeHandled"]
        try:
            return await self._create({"keep": True, **body})
        except TandemError as error:
            # A user's token, or a gateway whose stream has limits, does not allow keep.
            if "keep" in body or error.type not in ("not-on-this-engine", "scope-missing"):
                raise
            is_new = await self._create(body)
            if is_new:
                log.warning("The queue %s can lose unhandled jobs: %s", self.name, error)
            return is_new

    async def _require_existing(self, body: JSON) -> None:
        """Raises an error that asks for `remove_handled` if the queue is missing."""
        try:
            # Unlike the queue's status, a sender's token may read this too.
            await self._transport.call("GET", f"{self._path}/recipients")
            return
        except TandemError as error:
            if error.type != "no-such-consumer":
                raise
        history = "None"
        # The policy only improves the message, and reading it needs another scope.
        with contextlib.suppress(TandemError):
            if age := (await self._transport.call("GET", "/retention")).get("maxAge"):
                history = f'"{age}"'
        names = ", ".join(body.get("recipients") or [body["recipient"] or f"{body.get('recipientPrefix') or ''}*"])
        raise ValueError(
            f"The queue {self.name} would delete each message to {names} a day after it was sent, once it is handled. "
            'Choose one:\n  remove_handled="1d" if they are jobs\n'
            f"  remove_handled={history} if others read them too, to keep them as long as the policy does"
        )

    async def _create(self, body: JSON) -> bool:
        try:
            await self._transport.call("PUT", self._path, body, headers={"If-None-Match": "*"})
        except TandemError as error:
            if error.status == 412:
                return False
            raise
        finally:
            self._transport.settings.routes.pop(self.name, None)
        return True

    async def status(self) -> JSON:
        """The settings, and counts such as `unread`, `leased`, `waiting` and `dead`."""
        return dict(await self._transport.call("GET", self._path))

    async def enqueue(self, content: object, **options: Unpack[EnqueueOptions]) -> AsyncJobHandle:
        """Stores a job once. With `result`, the handler's value is kept: for a day, or for the given duration."""
        return (await self.enqueue_many([content], **options))[0]

    async def enqueue_many(self, contents: Iterable[object], **options: Unpack[EnqueueOptions]) -> list[AsyncJobHandle]:
        """Stores all of the jobs or none."""
        if isinstance(contents, (str, bytes, Mapping)):
            raise TypeError("enqueue_many needs a list of contents. For one job, use enqueue.")
        fields: JSON = dict(options)
        key, sender, result = fields.pop("key", None), fields.pop("sender", self.name), fields.pop("result", False)
        if result:
            fields["attributes"] = {**(fields.get("attributes") or {}), RESULT_ATTRIBUTE: result_lifetime(result)}
        batch = [message(sender, self.name, content, **fields) for content in contents]
        if not batch:
            return []
        deadline = time.monotonic() + self._transport.timeout
        settings = (await find_route(self._transport, self.name)).settings
        recipient = recipient_of(self.name, settings)
        if "sender" not in options:
            check_sender(self.name, settings, sender)
        for job in batch:
            job["recipient"] = recipient
        # A gateway accepts no array.
        body = batch[0] if len(batch) == 1 else batch
        timeout = min(time_left(deadline), self._transport.timeout)
        headers = {"Prefer": "return=minimal"}
        stored = await self._transport.call("POST", "/messages", body, key=key, headers=headers, timeout=timeout)
        return [
            AsyncJobHandle(
                self._transport, self.name, job.get("scheduled") or job["id"], job.get("due"), bool(result), recipient
            )
            for job in ([stored] if len(batch) == 1 else stored)
        ]

    def job(self, id: int, due: str | None = None) -> AsyncJobHandle:
        """The handle of a job that was enqueued elsewhere. `due` marks a delayed job, for a gateway."""
        return AsyncJobHandle(self._transport, self.name, int(id), due, has_result=True)

    async def extend(self, job: Job) -> None:
        """Confirms that this worker still has the job's lease, by extending it. Raises `Rejected` if it is lost.

        The worker extends leases by itself, but can notice a loss late.
        """
        if not isinstance(job, Job) or not job._lease:
            raise TypeError("extend needs the job that the handler got.")
        # The queue's own setting can be too short to last until the worker's next extension.
        body = {"leases": [job._lease["lease"]], "for": duration(job._lease["seconds"])}
        await self._transport.call("POST", f"{self._path}/extend", body, is_repeatable=True, stores_nothing=True)

    async def work(
        self,
        handler: Callable[[Job], object] | TaskHandler,
        *,
        concurrency: int = 1,
        processes: int | None = None,
        max_jobs: int | None = None,
        timeout: Duration | None = None,
        grace: Duration = 20,
        until_empty: bool = False,
        stop: Stop | None = None,
    ) -> None:
        """Runs up to `concurrency` jobs at a time: as tasks for an `async def` handler, and otherwise in threads.

        With `processes`, that many child processes run one job each, and are replaced after `max_jobs`. An attempt
        fails after `timeout`. The handler `queue.tasks` runs the functions that `task` has registered.

        The worker stops once the event `stop` is set, or without one on SIGTERM and SIGINT, or when it is cancelled.
        Running jobs then have `grace` to finish. It outlasts outages, and raises only if it is rejected.
        """
        options = WorkOptions(concurrency, processes, max_jobs, timeout, grace, until_empty)
        with stop_on_signals(stop) as event:
            await self._work(handler, options, event)
