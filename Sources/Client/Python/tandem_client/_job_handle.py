"""Follows a job to its result, or cancels it."""

from __future__ import annotations

import copy
import json
import time
from typing import Any

from ._errors import JobFailed, Rejected, ResultTimeout, TandemError, Unavailable
from ._routes import find_route, queues_of, recipient_of, time_left
from ._transport import Transport, target
from ._values import JSON, Duration, consumer_path, duration, result_recipient, seconds

_RESULT_WAIT = 10.0
# Each request needs a connection. Without these limits, many waiting calls would leave sends and acks no descriptor.
_LONG_POLLS_MAX = 128
_READS_MAX = 16
# A call that gets no long poll in this time reads without waiting, so slow jobs can't hide the end of another.
_POLL_SECONDS = 1.0
_OPEN_STATES = ("unread", "leased", "waiting")
_ABSENT = ("no-such-consumer", "no-such-message")


class AsyncJobHandle:
    """A job, as its sender sees it."""

    def __init__(
        self, transport: Transport, queue: str, id: int, due: str | None, has_result: bool, recipient: str | None = None
    ) -> None:
        self.id = id
        self.due = due
        self._transport = transport
        self._name = queue
        self._is_from_enqueue = recipient is not None
        # After a rename or a split, this becomes the queue that has the job.
        self._queue = queue
        self._recipient = recipient
        self._has_result = has_result

    def __repr__(self) -> str:
        return f"<job {self.id} of {self._queue}>"

    @property
    def _path(self) -> str:
        return consumer_path(self._queue)

    async def result(self, timeout: Duration = 30) -> Any:
        """Waits for the handler's value. Raises `JobFailed` for a dead letter, and `ResultTimeout`."""
        if not self._has_result:
            raise ValueError(f"Job {self.id} has no result. Enqueue it with result=True.")
        deadline = time.monotonic() + seconds(timeout)
        # This is None on a gateway, which can't tell a job's state, so that only the result can be awaited.
        state: JSON | None = {}
        is_last_round = False
        while True:
            is_open = (state or {}).get("state") in _OPEN_STATES
            if not is_open and (stored := await self._stored_result(deadline, waits=state is None)):
                return stored["value"]
            self._check(state or {})
            if is_last_round:
                due = (state or {}).get("due")
                cause = f"It is due at {due}." if due else "Check that a worker runs."
                raise ResultTimeout(f"Job {self.id} of {self._queue} has not finished in time. {cause}")
            if state is not None:
                state = await self._read_state(deadline, waits=True)
            is_last_round = time.monotonic() >= deadline

    async def cancel(self) -> bool:
        """Deletes the job for every queue of its recipient, even if it runs or is a dead letter.

        Returns False if the job had already left the queue. Raises `Rejected` if another queue has yet to handle it,
        unless the handle is from `enqueue`, or from `job` under the name of the job's recipient.
        """
        deadline = time.monotonic() + self._transport.timeout
        try:
            states = await self._locate(deadline, waits=False)
        except TandemError as error:
            if error.type == "not-on-this-engine":
                raise Rejected("Cancelling a job needs a cluster, not a gateway.") from None
            # The token can't list the recipient's queues.
            if error.problem.get("shared"):
                return await self._delete_for_other_queues(deadline)
            if error.problem.get("shared") is False:
                return False
            raise
        if len(states) > 1 and not self._is_from_enqueue and self._recipient != self._name:
            raise self._ambiguity(states)
        for queue, state in states.items():
            # This handle must not choose among several queues, or `result` would await a guessed one.
            job = copy.copy(self)
            job._queue = queue
            if await job._cancel_from(state, deadline):
                return True
        return False

    def _may_delete_shared(self, state: JSON) -> bool:
        return self._is_from_enqueue or state["recipient"] == self._name

    def _refusal_of_shared(self, state: JSON) -> Rejected:
        return Rejected(
            f"Can't cancel job {self.id} of {self._queue}, because another queue would lose it too. To delete it for "
            f"all queues, call queue({json.dumps(state['recipient'], ensure_ascii=False)}).job({self.id}).cancel(). "
            "To stop it in one queue once it has started, use tandem queue cancel."
        )

    async def _delete_for_other_queues(self, deadline: float) -> bool:
        if refusal := await self._delete(f"/messages/{self.id}", deadline):
            raise self._lack_of_scope(refusal)
        return True

    async def _delete(self, path: str, deadline: float) -> TandemError | None:
        """Returns the refusal if the message is missing, or if the token may not delete it."""
        try:
            await self._transport.call("DELETE", path, None, is_repeatable=True, timeout=time_left(deadline))
        except Rejected as error:
            if error.type != "no-such-message" and error.status != 410:
                raise
            return error
        return None

    def _lack_of_scope(self, refusal: TandemError) -> Rejected:
        return Rejected(f"Can't cancel job {self.id}. The token must be able to send as its sender. {refusal}")

    async def _cancel_from(self, state: JSON, deadline: float) -> bool:
        """Deletes the message, unless this queue has finished the job."""
        # The search ends at the queue that last had a job, but other queues may have this one too.
        if state.get("state") == "done" and state.get("shared") and self._queue != self._name:
            return self._may_delete_shared(state) and await self._delete_for_other_queues(deadline)
        attempted: str | None = None
        refusal: TandemError | None = None
        while True:
            if state.get("state") == "done":
                return attempted is not None and state.get("outcome") == "deleted"
            if state.get("shared") and not self._may_delete_shared(state):
                raise self._refusal_of_shared(state)
            is_scheduled = state.get("waitsFor") == "due"
            is_moved = state.get("state") == "moved"
            path = f"/scheduled/{self.id}" if is_scheduled else f"/messages/{state['id']}"
            if refusal and path == attempted:
                # A moved job has no attempt once its copy is gone.
                if is_moved and "attempt" not in state:
                    return False
                raise self._lack_of_scope(refusal)
            if time.monotonic() >= deadline and attempted:
                raise Unavailable(f"Can't cancel job {self.id} of {self._queue} in time. Try again.")
            # The job can start or end in the meantime, so the next round checks the effect.
            attempted, refusal = path, await self._delete(path, deadline)
            if not refusal and (is_scheduled or is_moved):
                return True
            state = await self._only_state(deadline, waits=False)

    async def _stored_result(self, deadline: float, waits: bool) -> JSON | None:
        filters = {"recipient": result_recipient(self._queue, self.id), "sender": self._queue, "content": "json"}
        page: JSON = {"next": target("/messages", filters), "more": True}
        while page["more"]:
            page = await self._get(page["next"], deadline, waits)
            if page["messages"]:
                return dict(page["messages"][0]["content"])
        return None

    def _check(self, state: JSON) -> None:
        if state.get("state") in ("dead", "moved"):
            reason = state.get("reason") or "the reason is no longer kept, or the token may not read it"
        elif state.get("outcome") == "acked":
            reason = "no result: the job succeeded, but its result was not asked for or has expired"
        elif state.get("state") == "done":
            reason = state.get("reason") or "no result: not asked for, expired, or the job was discarded or collapsed"
        else:
            return
        raise JobFailed(f"Job {self.id} of {self._queue} failed: {reason}", reason, state.get("attempt"))

    async def _read_state(self, deadline: float, waits: bool) -> JSON | None:
        try:
            return await self._only_state(deadline, waits)
        except TandemError as error:
            if error.type != "not-on-this-engine":
                raise
            if self.due and waits:
                cause = "A gateway runs a delayed job under a new ID, so it can't find the result."
                raise Rejected(f"{cause} Let the handler send its value instead.", error.problem) from error
            return None

    def _state_path(self, queue: str) -> str:
        return f"{consumer_path(queue)}/messages/{self.id}?preview=1"

    async def _only_state(self, deadline: float, waits: bool) -> JSON:
        states = await self._locate(deadline, waits)
        if len(states) > 1:
            raise self._ambiguity(states)
        [state] = states.values()
        return state

    def _ambiguity(self, states: dict[str, JSON]) -> Rejected:
        return Rejected(
            f"Job {self.id} is not in {self._queue}, but in each of {', '.join(states)}. "
            "Pass the name of the one that you mean to queue()."
        )

    async def _locate(self, deadline: float, waits: bool) -> dict[str, JSON]:
        """The job's state by the name of its queue. If this queue lacks the job, several others may have it."""
        queue = self._queue
        try:
            return {queue: await self._get(self._state_path(queue), deadline, waits)}
        except TandemError as error:
            if error.type not in _ABSENT:
                raise
            states = await self._search_other_queues(deadline)
            if not states:
                raise _with_remedy(error) from None
        if len(states) == 1:
            [self._queue] = states
        return states

    async def _search_other_queues(self, deadline: float) -> dict[str, JSON]:
        route = await find_route(self._transport, self._queue)
        if route.successor and (states := await self._states_in([route.successor], deadline)):
            return states
        try:
            recipient = self._recipient = self._recipient or recipient_of(self._queue, route.settings)
        except Rejected:
            return {}
        others = [name for name in await queues_of(self._transport, recipient, deadline) if name != self._queue]
        states = await self._states_in(others, deadline)
        if len(states) == 1:
            [route.successor] = states
        return states

    async def _states_in(self, queues: list[str], deadline: float) -> dict[str, JSON]:
        """Omits the queues that lack the job."""
        states: dict[str, JSON] = {}
        for queue in queues:
            try:
                states[queue] = await self._get(self._state_path(queue), deadline, waits=False)
            except TandemError as error:
                if error.type not in _ABSENT:
                    raise
        return states

    async def _get(self, path: str, deadline: float, waits: bool) -> JSON:
        network = self._transport.network
        patience = min(deadline - time.monotonic(), _POLL_SECONDS)
        release = await network.acquire("long polls", _LONG_POLLS_MAX, patience) if waits and patience > 0 else None
        has_long_poll = release is not None
        release = release or await network.acquire(id(self._transport.settings), _READS_MAX, time_left(deadline) + 2)
        if not release:
            raise ResultTimeout(f"Can't check job {self.id} of {self._queue} in time, because many other calls wait.")
        try:
            left = max(deadline - time.monotonic(), 0)
            wait = min(left, _RESULT_WAIT) if has_long_poll else 0
            path = "&".join(part for part in path.split("&") if not part.startswith("wait="))
            path += f"&wait={duration(wait)}" if wait else ""
            # An outage may last until the deadline. After that, a request still gets a moment.
            return dict(await self._transport.call("GET", path, timeout=left - wait + 2))
        finally:
            release()


def _with_remedy(error: TandemError) -> Rejected:
    return Rejected(f"{error} After a rename or a split, use the name of the queue that has the job.", error.problem)
