"""Queues, and the results of their jobs."""

from __future__ import annotations

import time
from collections.abc import Callable, Coroutine, Iterable, Mapping
from typing import TYPE_CHECKING, Any

from ._errors import JobFailed, Rejected, ResultTimeout, TandemError
from ._handlers import Job
from ._runners import WorkOptions
from ._signals import Stop, stop_on_signals
from ._tasks import TaskHandler, TaskQueue
from ._transport import Transport, log, target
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
    result_recipient,
    seconds,
    settings_json,
    without_none,
)

if TYPE_CHECKING:
    from typing_extensions import Unpack

_RESULT_WAIT = 10.0
_BLIND_SEARCH_SECONDS = 1.0


class AsyncQueue(TaskQueue[Coroutine[Any, Any, "AsyncJobHandle"]]):
    """A consumer, and the recipient of the same name."""

    def __init__(self, transport: Transport, name: str) -> None:
        if not isinstance(name, str) or not name:
            raise ValueError(f"A queue's name must be text that is not empty, not {name!r}.")
        super().__init__(transport, name)
        self._path = consumer_path(name)

    async def create(self, **settings: Unpack[QueueSettings]) -> bool:
        """Creates the queue with these consumer settings. If it exists, this changes nothing and returns False."""
        given = settings_json(settings)
        recipient = None if given.keys() & {"recipients", "recipientPrefix"} else self.name
        body = without_none({"recipient": recipient, "removeHandled": "1d", **given})
        try:
            await self._transport.call("PUT", self._path, body, headers={"If-None-Match": "*"})
        except TandemError as error:
            if error.type == "not-on-this-engine" and "removeHandled" not in given:
                return await self._create_without_cleanup(settings)
            if error.status == 412:
                return False
            raise
        return True

    async def _create_without_cleanup(self, settings: QueueSettings) -> bool:
        """removeHandled implies keep, which stays unless the gateway's stream has limits."""
        settings["remove_handled"] = None
        kept = settings.copy()
        if kept.get("keep") is None:
            kept["keep"] = True
        try:
            return await self.create(**kept)
        except TandemError as error:
            if error.type != "not-on-this-engine" or settings.get("keep"):
                raise
            is_new = await self.create(**settings)
            log.warning("The queue %s can lose unhandled jobs: %s", self.name, error)
            return is_new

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
        headers = {"Prefer": "return=minimal"}
        if len(batch) == 1:
            # A gateway accepts no array.
            stored = [await self._transport.call("POST", "/messages", batch[0], key=key, headers=headers)]
        else:
            stored = await self._transport.call("POST", "/messages", batch, key=key, headers=headers) if batch else []
        return [AsyncJobHandle(self, job.get("scheduled") or job["id"], job.get("due"), bool(result)) for job in stored]

    def job(self, id: int, due: str | None = None) -> AsyncJobHandle:
        """The handle of a job that was enqueued elsewhere. Only a cluster of 0.4.0 needs a delayed job's `due`."""
        return AsyncJobHandle(self, int(id), due, has_result=True)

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


class AsyncJobHandle:
    """A job, as its sender sees it."""

    def __init__(self, queue: AsyncQueue, id: int, due: str | None, has_result: bool) -> None:
        self.id = id
        self.due = due
        self._queue = queue
        self._has_result = has_result
        # A delayed job becomes a message with another ID. Only for a cluster of 0.4.0 does the client search for that.
        self._message_id = id
        start: JSON = {"since": due} if due else {"after": id, "skip_gaps": "true"}
        self._search = target("/messages", {"recipient": queue.name, **start, "preview": 1, "limit": 1000})
        self._is_searching = False

    def __repr__(self) -> str:
        return f"<job {self.id} of {self._queue.name}>"

    async def result(self, timeout: Duration = 30) -> Any:
        """Waits for the handler's value. Raises `JobFailed` for a dead letter, and `ResultTimeout`."""
        if not self._has_result:
            raise ValueError(f"Job {self.id} has no result. Enqueue it with result=True.")
        name = self._queue.name
        deadline = time.monotonic() + seconds(timeout)
        # This is None if the server can't tell a job's state, so that only the result can be awaited.
        state: JSON | None = {}
        is_last_round = False
        while True:
            if stored := await self._stored_result(deadline, waits=state is None):
                return stored["value"]
            self._check(state or {})
            if is_last_round:
                due = (state or {}).get("due") or (self._is_searching and self.due)
                cause = f"It is due at {due}." if due else "Check that a worker runs."
                raise ResultTimeout(f"Job {self.id} of {name} has not finished in time. {cause}")
            if state is not None:
                state = await self._read_state(deadline, waits=True)
            is_last_round = time.monotonic() >= deadline

    async def _stored_result(self, deadline: float, waits: bool) -> JSON | None:
        name = self._queue.name
        filters = {"recipient": result_recipient(name, self.id), "sender": name, "content": "json"}
        page: JSON = {"next": target("/messages", filters), "more": True}
        while page["more"]:
            page = await self._get(page["next"], deadline, waits)
            if page["messages"]:
                return dict(page["messages"][0]["content"])
        return None

    def _check(self, state: JSON) -> None:
        if state.get("state") in ("dead", "moved"):
            reason = state.get("reason") or "the reason is no longer kept"
        elif state.get("outcome") == "acked":
            reason = "no result: the job succeeded, but its result was not asked for or has expired"
        elif state.get("state") == "done":
            reason = state.get("reason") or "no result: not asked for, expired, or the job was discarded or collapsed"
        else:
            return
        raise JobFailed(f"Job {self.id} of {self._queue.name} failed: {reason}", reason, state.get("attempt"))

    async def _read_state(self, deadline: float, waits: bool) -> JSON | None:
        """The state is empty for a job that a cluster of 0.4.0 has yet to deliver."""
        if self._is_searching and not await self._find_message(deadline, waits):
            return {}
        may_have_other_id = self._message_id == self.id
        try:
            state = await self._get(f"{self._queue._path}/messages/{self._message_id}?preview=1", deadline, waits)
        except TandemError as error:
            if error.type == "not-on-this-engine" and self.due and waits:
                cause = "A gateway runs a delayed job under a new ID, so it can't find the result."
                raise Rejected(f"{cause} Let the handler send its value instead.", error.problem) from error
            if error.type in ("no-such-path", "not-on-this-engine"):
                return None
            if error.type != "no-such-message" or not may_have_other_id:
                raise
            self._is_searching = bool(self.due) or "is a scheduled message" in str(error)
            if not self._is_searching and not await self._was_delayed():
                raise
        else:
            # After compaction, version 0.4.0 reports any ID as done.
            is_doubtful = state["state"] == "done" and "outcome" not in state
            if not (is_doubtful and may_have_other_id and self.due):
                return state
            self._is_searching = True
        return await self._read_state(deadline, waits)

    async def _was_delayed(self) -> bool:
        """The ID may just be wrong, so this search is brief."""
        try:
            return await self._find_message(time.monotonic() + _BLIND_SEARCH_SECONDS, waits=False)
        except TandemError as error:
            is_beyond_the_log = error.status == 410
            if is_beyond_the_log:
                return False
            raise

    async def _find_message(self, deadline: float, waits: bool) -> bool:
        while True:
            page = await self._get(self._search, deadline, waits)
            self._search = page["next"]
            for each in page["messages"]:
                if each.get("scheduled") == self.id:
                    self._message_id, self._is_searching = each["id"], False
                    return True
            if not page["more"] or time.monotonic() >= deadline:
                return False

    async def _get(self, path: str, deadline: float, waits: bool) -> JSON:
        left = max(deadline - time.monotonic(), 0)
        wait = min(left, _RESULT_WAIT) if waits else 0
        path = "&".join(part for part in path.split("&") if not part.startswith("wait="))
        path += f"&wait={duration(wait)}" if wait else ""
        # An outage may last until the deadline. After that, a request still gets a moment.
        return dict(await self._queue._transport.call("GET", path, timeout=left - wait + 2))
