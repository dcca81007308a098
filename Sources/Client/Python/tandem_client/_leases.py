"""A worker's requests: it leases jobs, keeps their leases, and reports their outcomes."""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import os
import re
import socket
import threading
import time
from collections.abc import Callable, Coroutine, Mapping, Sequence
from typing import Any
from urllib.parse import quote

from ._connections import Connections
from ._errors import Intercepted, Rejected, TandemError
from ._lookahead import HOLD_SECONDS
from ._run import Run
from ._settings import Settings
from ._threads import run_inline
from ._token_backoff import TokenBackoff
from ._transport import LAST_PAUSE, Network, Transport, is_temporary, log
from ._values import JSON, RESULT_ATTRIBUTE, consumer_path, duration, result_recipient, seconds

LEASES_MAX = 1000
# A shorter lease could not be extended in time.
LEASE_MIN = 1.0
_EXTENSION_TIMEOUT_MIN = 2.0
_RECHECK_SECONDS = 10.0
_REFRESH_SECONDS = 20.0
# How long after a delivery an ack waits for those jobs. A second request would take longer.
_GATHER_SECONDS = 0.002


def worker_name() -> str:
    return f"{re.sub('[^!-~]', '?', socket.gethostname())[:53]}:{os.getpid()}"


class _WorkerTransport(Transport):
    _outlasts_revocation = True

    def __init__(self, settings: Settings, network: Network) -> None:
        super().__init__(settings, network)
        self._name = worker_name()
        self._backoff = TokenBackoff()

    def _identity(self, path: str) -> dict[str, str]:
        # A job's lease could expire during the backoff.
        is_urgent = path.partition("?")[0].endswith(("/extend", "/ack", "/nack", "/release"))
        with self._backoff.attempt(is_urgent=is_urgent):
            return {**super()._identity(path), "Tandem-Worker": self._name}


class Consumer:
    """An ack also leases the next job for its slot, and jobs that finish during an ack share the next one."""

    def __init__(
        self,
        settings: Settings,
        network: Network,
        name: str,
        accept: Callable[[list[JSON]], bool],
        wanted: Callable[[int], int],
    ) -> None:
        """`accept` returns whether some jobs wait for a slot. `wanted` says how many to lease with so many acks."""
        self.name = name
        self.path = consumer_path(name)
        self.status: JSON = {}
        self.lease_seconds = LEASE_MIN
        self.batch_max = LEASES_MAX
        self.outlasts_outages = True
        # The requests in flight that may return leases.
        self.leasing: set[asyncio.Task[int]] = set()
        # How many jobs those requests ask for.
        self.requested = 0
        self.delivered = 0
        self.transport = _WorkerTransport(settings, network)
        self._accept = accept
        self._wanted = wanted
        self._unsent_acks: list[Run] = []
        self._combined_ack: asyncio.Task[None] | None = None
        self._gather_until = 0.0
        self._awaited_acks = 0
        self._has_gathered = asyncio.Event()
        self._acks_can_send = True
        self._recheck_at = 0.0

    async def refresh(self) -> None:
        status = await self.transport.call("GET", self.path)
        if not isinstance(status, dict) or "lease" not in status:
            raise Intercepted(f"The response to {self.path} is not a queue. Check the URL and the proxy.")
        self.status = status
        # The cluster grants no lease that is longer than the timeout.
        limit = min(seconds(status["lease"]), seconds(status.get("timeout") or status["lease"]))
        self.lease_seconds = max(limit, LEASE_MIN)
        # With maxBatchPerGroup, only requests for one message each keep a group in order.
        self.batch_max = LEASES_MAX if status.get("maxBatchPerGroup") is None else 1

    async def follow_settings(self) -> None:
        while True:
            await asyncio.sleep(_REFRESH_SECONDS)
            # The requests for leases report an outage.
            with contextlib.suppress(TandemError):
                await self.refresh()

    @property
    def has_recent_status(self) -> bool:
        return time.monotonic() < self._recheck_at

    async def recheck_settings(self) -> None:
        """An operator can change whether a failed job is a dead letter, and whether the worker may lease ahead."""
        if not self.has_recent_status:
            self._recheck_at = time.monotonic() + _RECHECK_SECONDS
            self.status = await self._peek(self.path) or self.status

    async def was_revoked(self, run: Run) -> bool:
        """Whether an operator or the queue's timeout has ended the attempt."""
        state = await self._peek(f"{self.path}/messages/{run.job.message['id']}?preview=1", self.transport.timeout)
        return str(state.get("reason")).startswith(("cancelled", "timed out after"))

    async def has_new_lease(self, run: Run, lost: str) -> bool:
        """Whether this worker has leased the message again. That response may arrive after the old lease's 409."""
        if self.leasing and run.needs_lease and run.lease == lost:
            await asyncio.wait(self.leasing)
        return run.lease != lost

    async def is_empty(self) -> bool:
        await self.refresh()
        return not any(self.status.get(name) for name in ("unread", "unreadIsLowerBound", "leased", "waiting"))

    async def lease(self, count: int, wait: float) -> int:
        return await self._track(self._lease(min(count, self.batch_max), wait))

    async def report(self, run: Run) -> None:
        if run.outcome.action == "ack":
            return await self._ack(run)
        self._count_report()
        path = f"{self.path}/{run.outcome.action}"
        body = {"leases": [run.lease], **run.outcome.fields}
        try:
            await self._persist(path, body)
        except TandemError as error:
            # A proxy may refuse a traceback.
            if error.status not in (400, 403, 413, 422) or not body.pop("detail", None):
                raise
            await self._persist(path, body)

    async def release(self, deliveries: list[JSON]) -> None:
        """Returns jobs that have not started."""
        self._count_report(len(deliveries))
        leases = {delivery["lease"] for delivery in deliveries}
        while leases:
            try:
                await self._persist(f"{self.path}/release", {"leases": sorted(leases)})
                return
            except TandemError as error:
                # The request is atomic, so the other leases still need it.
                lost = leases.intersection(error.problem.get("leases", []))
                if not lost:
                    log.warning("Can't release jobs of %s, so their leases will run out: %s", self.name, error)
                    return
                leases -= lost

    def close(self) -> None:
        for request in self.leasing:
            request.cancel()
        if self._combined_ack:
            self._combined_ack.cancel()

    async def _lease(self, count: int, wait: float) -> int:
        body = {"max": count, "for": duration(self.lease_seconds)}
        return await self._deliver(count, self._post(f"{self.path}/lease?wait={duration(wait)}", body))

    async def _deliver(self, count: int, request: Coroutine[Any, Any, Any]) -> int:
        lease_seconds = self.lease_seconds
        self.requested += count
        try:
            response = await request
        finally:
            self.requested -= count
        deliveries = response.get("deliveries", []) if isinstance(response, dict) else []
        if deliveries:
            self.delivered += len(deliveries)
            is_ahead = self._accept([{**delivery, "seconds": lease_seconds} for delivery in deliveries])
            self._awaited_acks = len(deliveries)
            self._gather_until = time.monotonic() + (HOLD_SECONDS if is_ahead else _GATHER_SECONDS)
        return len(deliveries)

    def _count_report(self, jobs: int = 1) -> None:
        self._awaited_acks -= jobs
        if self._awaited_acks <= 0:
            self._has_gathered.set()

    def _track(self, request: Coroutine[Any, Any, int]) -> asyncio.Task[int]:
        task = asyncio.ensure_future(request)
        self.leasing.add(task)
        task.add_done_callback(self.leasing.discard)
        return task

    async def _post(self, path: str, body: JSON, key: str | None = None) -> Any:
        return await self.transport.call("POST", path, body, key=key, is_repeatable=True)

    async def _persist(self, path: str, body: JSON, key: str | None = None) -> Any:
        """Repeats a request through an outage until the grace period ends, so that a job does not run again."""
        passes_other_requests = False
        lease_end = time.monotonic() + self.lease_seconds
        while True:
            try:
                return await self._post(path, body, key=key)
            except TandemError as error:
                # A dead letter can need space that only the acks of other jobs will free, and those need the slot.
                is_stuck = error.status == 507 and path.endswith("/nack") and time.monotonic() > lease_end
                if is_stuck or not self.outlasts_outages or not is_temporary(error):
                    raise
                is_intercepted = isinstance(error, Intercepted)
                if is_intercepted and passes_other_requests:
                    # A firewall objects to this body. Repeating it for ever would hold up every other ack.
                    raise Rejected(str(error), {"status": 403, "type": "refused-by-proxy"}) from error
                log.warning("Can't report jobs of %s yet; retrying: %s", self.name, error)
                await asyncio.sleep(LAST_PAUSE)
                passes_other_requests = is_intercepted and bool(await self._peek(self.path))

    async def _peek(self, path: str, timeout: float = LAST_PAUSE) -> JSON:
        """Empty if the request fails."""
        try:
            return dict(await self.transport.call("GET", path, timeout=timeout))
        except TandemError:
            return {}

    async def _ack(self, run: Run) -> None:
        if self.batch_max > 1 and len(self._unsent_acks) < LEASES_MAX:
            if not self._unsent_acks or not self._combined_ack:
                self._combined_ack = asyncio.ensure_future(self._ack_unsent(self._combined_ack))
            batch = self._unsent_acks
            batch.append(run)
            self._count_report()
            try:
                return await asyncio.shield(self._combined_ack)
            except TandemError as error:
                # An ack is atomic, so another job's lost lease or rejected result makes it fail too.
                if len(batch) == 1 or is_temporary(error):
                    raise
        await self._track(self._ack_and_lease([run]))

    async def _ack_unsent(self, previous: asyncio.Task[None] | None) -> None:
        """One combined ack is in flight at a time. Without a short wait, brief jobs would stay split between two."""
        if previous and not previous.done():
            await asyncio.wait([previous])
        if self._awaited_acks > 0 and (left := self._gather_until - time.monotonic()) > 0:
            self._has_gathered.clear()
            timer = asyncio.get_running_loop().call_later(left, self._has_gathered.set)
            await self._has_gathered.wait()
            timer.cancel()
        runs, self._unsent_acks = self._unsent_acks, []
        await self._track(self._ack_and_lease(runs))

    async def _ack_and_lease(self, runs: list[Run]) -> int:
        body: JSON = {"leases": [run.lease for run in runs]}
        results = [self._result(run) for run in runs if run.outcome.result]
        if results and self._acks_can_send:
            body["send"] = results
        else:
            for result in results:
                await self._send_once(result)
        count = min(self._wanted(len(runs)), self.batch_max)
        if count:
            body["next"] = {"max": count, "for": duration(self.lease_seconds)}
        try:
            # With the key, a repeated ack succeeds instead of reporting a lost lease.
            return await self._deliver(count, self._persist(f"{self.path}/ack", body, key=body["leases"][0]))
        except TandemError as error:
            if "send" not in body or error.type != "not-on-this-engine":
                raise
            self._acks_can_send = False
        return await self._ack_and_lease(runs)

    def _result(self, run: Run) -> JSON:
        return {
            "sender": self.name,
            "recipient": result_recipient(self.name, run.job.id),
            "content": run.outcome.result,
            "expires": run.job.message["attributes"][RESULT_ATTRIBUTE],
        }

    async def _send_once(self, result: JSON) -> None:
        """A gateway can't store a result with the ack. A reused key means that an earlier run has stored one."""
        try:
            await self._persist("/messages", result, key=quote(result["recipient"], safe="")[-255:])
        except TandemError as error:
            if error.type != "key-reused":
                raise


async def are_empty(consumers: Sequence[Consumer]) -> bool:
    """Whether the queues were all empty at one moment, although a job of one can enqueue into another."""
    before = sum(consumer.delivered for consumer in consumers)
    for consumer in [*consumers, *consumers[:-1]]:
        if not await consumer.is_empty():
            return False
    # If no job has passed through the others in between, they were also empty when the last one was read.
    return before == sum(consumer.delivered for consumer in consumers)


class LeaseKeeper:
    """Extends all of a worker's leases with one request.

    It has its own thread and connection, so a handler can block the event loop or exhaust its executor.
    """

    def __init__(
        self,
        settings: Settings,
        consumer: Consumer,
        runs: Mapping[int, Run],
        on_lost: Callable[[Run, str, TandemError], None],
    ) -> None:
        self._connections = Connections()
        self._transport = _WorkerTransport(settings, self._connections)
        self._consumer = consumer
        self._runs = runs
        self._on_lost = on_lost
        self._has_stopped = threading.Event()
        # The function that returns the token may read context variables.
        context = contextvars.copy_context()
        threading.Thread(target=context.run, args=[self._serve], name="tandem-leases", daemon=True).start()

    def close(self) -> None:
        self._has_stopped.set()

    def _serve(self) -> None:
        while not self._has_stopped.wait(self._extend_if_due()):
            pass
        self._connections.close()

    def _extend_if_due(self) -> float:
        """Returns the seconds until the next check."""
        now = time.monotonic()
        lease_seconds = self._consumer.lease_seconds
        # The copy is atomic, whereas iterating would race with the event loop.
        runs = [run for run in dict(self._runs).values() if run.needs_lease and now < run.deadline]
        interval = min([lease_seconds, *(run.lease_seconds for run in runs)]) / 3
        due = min((run.extended_at for run in runs), default=now) + interval
        if due > now:
            # The queue's lease may be shortened in the meantime.
            return min(due - now, LEASE_MIN / 2)
        try:
            for start in range(0, len(runs), LEASES_MAX):
                self._extend({run.lease: run for run in runs[start : start + LEASES_MAX]}, lease_seconds)
        except TandemError as error:
            log.warning("Can't extend the leases of %s yet; retrying: %s", self._consumer.name, error)
            return min(interval / 3, LAST_PAUSE)
        for run in runs:
            run.extended_at, run.lease_seconds = now, lease_seconds
        return 0

    def _extend(self, runs: dict[str, Run], lease_seconds: float) -> None:
        # A silent node must not use up the lease. The next request goes to another one.
        timeout = min(max(lease_seconds / 3, _EXTENSION_TIMEOUT_MIN), self._transport.timeout)
        path = f"{self._consumer.path}/extend"
        while runs:
            body = {"leases": list(runs), "for": duration(lease_seconds)}
            try:
                run_inline(self._transport.call("POST", path, body, is_repeatable=True, timeout=timeout))
                return
            except TandemError as error:
                if is_temporary(error):
                    raise
                # The request is atomic, so the other leases still need it.
                for lease in runs.keys() & error.problem.get("leases", []) or list(runs):
                    self._on_lost(runs.pop(lease), lease, error)
