"""Finds the recipient of a queue, and the queues of a recipient. The names differ after a rename."""

from __future__ import annotations

import contextlib
import time

from ._errors import Intercepted, Rejected, TandemError, Unavailable
from ._settings import Route
from ._transport import Transport
from ._values import JSON, consumer_path

_ROUTES_MAX = 10_000
_LAST_REQUEST_SECONDS = 1.0
# A load balancer may pass some requests to a node that is down, so one failure does not show that a path is blocked.
_BLOCKED_READS = 4


def receives(settings: JSON, recipient: str) -> bool:
    """Ignores `sender` and `match`, by which several queues can split one recipient."""
    if recipients := _recipients(settings):
        return recipient in recipients
    return recipient.startswith(settings.get("recipientPrefix") or "")


def recipient_of(queue: str, settings: JSON) -> str:
    if receives(settings, queue):
        return queue
    recipients = _recipients(settings)
    if len(recipients) == 1:
        return recipients[0]
    covered = ", ".join(recipients) or f"every recipient that starts with {settings['recipientPrefix']}"
    raise Rejected(
        f"The queue {queue} gets the messages to {covered}, so a job has no single recipient. "
        "Pass one of those names to queue(), or use send."
    )


def check_sender(queue: str, settings: JSON, sender: str) -> None:
    """For a job whose caller has named no sender."""
    if settings.get("sender") not in (None, sender):
        raise Rejected(
            f"The queue {queue} gets only the messages from {settings['sender']}, so a job from {sender} would never "
            "run. Enqueue it with that sender, or remove the queue's filter."
        )


def _recipients(settings: JSON) -> list[str]:
    return [settings["recipient"]] if settings.get("recipient") else list(settings.get("recipients") or [])


async def find_route(transport: Transport, queue: str) -> Route:
    """Reads the queue's settings at most once in 10 seconds."""
    routes = transport.settings.routes
    route = routes.get(queue)
    if route is None:
        return await _first_route(transport, queue)
    if not route.is_fresh:
        # Concurrent sends continue with the known settings, and so does this one during an outage.
        route.read_at = time.monotonic()
        with contextlib.suppress(Unavailable):
            route.settings = await _read(transport, queue, transport.timeout, retries=False) or route.settings
    return route


async def _first_route(transport: Transport, queue: str) -> Route:
    routes = transport.settings.routes
    deadline = time.monotonic() + transport.timeout
    release = await transport.network.acquire((id(routes), queue), 1, transport.timeout)
    try:
        if route := routes.get(queue):
            return route
        settings = await _read_first(transport, queue, deadline)
        if len(routes) >= _ROUTES_MAX:
            routes.clear()
        route = routes[queue] = Route(settings, time.monotonic())
        return route
    finally:
        if release:
            release()


async def _read_first(transport: Transport, queue: str, deadline: float) -> JSON:
    """Empty if a proxy passes only sends. An outage must not look like that, or a renamed queue would miss jobs."""
    try:
        return await _read(transport, queue, time_left(deadline), retries=False)
    except Unavailable:
        if time.monotonic() >= deadline:
            raise
    await _wait_until_sends_arrive(transport, deadline)
    for _ in range(_BLOCKED_READS):
        try:
            return await _read(transport, queue, time_left(deadline), retries=False)
        except Unavailable as error:
            if error.type:
                return await _read(transport, queue, time_left(deadline), retries=True)
    return {}


async def _wait_until_sends_arrive(transport: Transport, deadline: float) -> None:
    """Only a node responds to an empty message with a problem."""
    try:
        await transport.call("POST", "/messages", {}, stores_nothing=True, timeout=time_left(deadline))
    except Rejected as error:
        if not error.type:
            raise


def time_left(deadline: float) -> float:
    """After the deadline, a request still gets a moment."""
    return max(deadline - time.monotonic(), _LAST_REQUEST_SECONDS)


async def _read(transport: Transport, queue: str, timeout: float, retries: bool) -> JSON:
    """Empty if the queue is missing, or if the token lacks the scope."""
    # A token that can only send for the queue may read only the second.
    for path in (consumer_path(queue), f"{consumer_path(queue)}/recipients"):
        try:
            status = await transport.call("GET", path, timeout=timeout, retries=retries)
            return {name: status.get(name) for name in ("recipient", "recipients", "recipientPrefix", "sender")}
        except Rejected as error:
            if isinstance(error, Intercepted) or error.status in (None, 401):
                raise
            if error.type != "no-such-consumer":
                break
            # A removed queue keeps its recipients if another queue has replaced it.
            if former := error.problem.get("formerFilter"):
                return dict(former)
    return {}


async def queues_of(transport: Transport, recipient: str, deadline: float) -> list[str]:
    """Empty if the token can't list queues."""
    names: list[str] = []
    page: JSON = {"next": "/consumers?limit=1000", "more": True}
    try:
        while page["more"]:
            page = await transport.call("GET", page["next"], timeout=time_left(deadline))
            names += [each["name"] for each in page["consumers"] if receives(each, recipient)]
    except TandemError as error:
        if error.type != "scope-missing":
            raise
    return names
