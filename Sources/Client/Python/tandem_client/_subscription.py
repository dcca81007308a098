"""One subscription. It reads the stored messages in pages, and then waits on a stream, which needs no requests.

It uses long polls while it gets no stream with keep-alives: through a proxy that buffers
responses, or with a parameter such as `consistency`.
"""

from __future__ import annotations

import collections
import functools
import math
import time
from collections.abc import Callable
from dataclasses import dataclass
from urllib.parse import parse_qs, urlsplit

from ._errors import Rejected, TandemError, Unavailable
from ._events import EventStream, applied_keep_alive
from ._token_backoff import TokenBackoff
from ._transport import (
    EVENT_STREAM,
    FIRST_PAUSE,
    LAST_PAUSE,
    NoResponse,
    Response,
    Transport,
    is_temporary,
    log,
    target,
)
from ._values import JSON, Duration, decode, duration, seconds

KEEP_ALIVE_SECONDS = 2
_POLL_SECONDS = 20
# The timeout of a request whose failure should be noticed soon.
_SHORT_TIMEOUT = 3
# How long polls replace a stream that did not work. The time doubles with each failure.
_FIRST_FALLBACK_SECONDS = 5
_LAST_FALLBACK_SECONDS = 600


@dataclass
class Callbacks:
    on_gap: Callable[[int], object] | None
    on_open: Callable[[], object] | None
    on_error: Callable[[TandemError], object] | None


class _SubscriptionTransport(Transport):
    """Stays with one cluster, because a position means nothing in another."""

    _outlasts_revocation = True

    def __init__(self, client: Transport) -> None:
        super().__init__(client._settings, client.network)
        self._cluster = "?"
        self._backoff = TokenBackoff()
        self.outlasts_outages = False

    def _identity(self, path: str) -> dict[str, str]:
        final = Rejected if self.outlasts_outages else Exception
        with self._backoff.attempt(final=(final,)):
            return {**super()._identity(path), "Tandem-Cluster": self._cluster}

    def _record(self, node: str, response: Response) -> None:
        super()._record(node, response)
        if self._cluster == "?":
            self._cluster = response.headers.get("tandem-cluster", "?")

    def check_login(self) -> None:
        """Raises `Rejected` if the token function does."""
        try:
            self._checked_identity("/messages")
        except Unavailable as error:
            log.debug("The stream continues with its token: %s", error)


class Subscription:
    def __init__(self, transport: Transport, parameters: JSON, callbacks: Callbacks, keep_alive: Duration) -> None:
        self._keep_alive = math.ceil(seconds(keep_alive))
        if self._keep_alive == 0:
            raise ValueError("keep_alive must be longer than 0 seconds.")
        self._transport = _SubscriptionTransport(transport)
        # A cluster that never responded may be a wrong URL, which only an application with `on_open` would notice.
        self._transport.outlasts_outages = callbacks.on_open is not None
        self._callbacks = callbacks
        self._poll_seconds = min(self._keep_alive, _POLL_SECONDS) if callbacks.on_open else _POLL_SECONDS
        # The filter, and the position as `after`.
        self._parameters = parameters
        # The position, if it is from a stream. Unlike `after`, it remains valid after a forced promotion.
        self._event_id: str | None = None
        # Messages, and the calls of callbacks between them.
        self._pending: collections.deque[JSON | Callable[[], object]] = collections.deque()
        self._stream: EventStream | None = None
        self._state = "new"
        self._is_caught_up = False
        self._delay = 0.0
        self._reconnect_pause = FIRST_PAUSE
        self._fallback_seconds = _FIRST_FALLBACK_SECONDS
        self._fallback_end = -math.inf
        self._login_checked_at = time.monotonic()

    async def next(self) -> JSON:
        while True:
            while not self._pending:
                await self._fetch()
            item = self._pending.popleft()
            if isinstance(item, dict):
                return item
            item()

    async def close(self) -> None:
        stream, self._stream = self._stream, None
        if stream:
            await stream.close()

    async def _fetch(self) -> None:
        if self._delay:
            await self._transport.network.sleep(self._delay)
            self._delay = 0
        wants_stream = self._is_caught_up or self._event_id is not None
        try:
            if self._stream:
                await self._read_stream(self._stream)
            elif wants_stream and time.monotonic() >= self._fallback_end:
                await self._open_stream()
            else:
                await self._read_page()
        except TandemError as error:
            self._is_caught_up = False
            if error.type == "no-longer-kept" and "firstId" in error.problem:
                self._event_id = None
                self._parameters["after"] = error.problem["firstId"] - 1
                self._report_gap(self._parameters["after"])
            elif self._transport.outlasts_outages and is_temporary(error):
                self._report_outage(error)
                self._delay = LAST_PAUSE
            else:
                raise

    # Pages

    async def _read_page(self) -> None:
        # The first request does not wait, so that it fixes a position such as "latest" before a node can fail.
        wait = duration(self._poll_seconds) if self._state == "online" and self._is_caught_up else None
        page = await self._list({**self._parameters, "wait": wait})
        self._parameters = dict(parse_qs(urlsplit(page["next"]).query))
        self._event_id = None
        self._is_caught_up = not page["more"]
        self._pending.extend(page["messages"])

    async def _list(self, parameters: JSON) -> JSON:
        # After an error, a slow link gets the whole timeout.
        is_watched = self._callbacks.on_open is not None and self._state != "offline"
        timeout = min(_SHORT_TIMEOUT, self._transport.timeout) if is_watched else None
        page: JSON = await self._transport.call("GET", target("/messages", parameters), timeout=timeout)
        self._transport.outlasts_outages = True
        if self._state != "online" and self._callbacks.on_open:
            self._pending.append(self._callbacks.on_open)
        self._state = "online"
        return page

    # Streams

    async def _open_stream(self) -> None:
        parameters = {**self._parameters, "limit": None, "min_id": None, "wait": None}
        if self._event_id is not None:
            # A node without a primary can't serve this empty list. If it can, a failure below is the stream's own.
            await self._list({**parameters, "after": None, "before": 1})
        headers = {"Accept": EVENT_STREAM, "Prefer": f"keep-alive={self._keep_alive}"}
        timeout = min(_SHORT_TIMEOUT, self._transport.timeout)
        path = target("/messages", {**parameters, "lastEventId": self._event_id})
        try:
            response = await self._transport.call("GET", path, headers=headers, timeout=timeout, retries=False)
        except TandemError as error:
            if error._is_token_refusal:
                raise
            return self._fall_back(error)
        if not isinstance(response, Response) or not response.stream:
            return self._fall_back("the response is not a stream")
        if keep_alive := applied_keep_alive(response):
            self._stream = EventStream(response.stream, keep_alive)
        else:
            await response.stream.close()
            self._fall_back("the node ignores the interval of keep-alives")

    def _fall_back(self, cause: object) -> None:
        log.debug("The subscription uses long polls for %d s: %s", self._fallback_seconds, cause)
        self._fallback_end = time.monotonic() + self._fallback_seconds
        self._fallback_seconds = min(2 * self._fallback_seconds, _LAST_FALLBACK_SECONDS)

    async def _read_stream(self, stream: EventStream) -> None:
        # A token function ends a subscription by raising, so it is called as often as with long polls.
        if time.monotonic() >= self._login_checked_at + self._poll_seconds:
            self._login_checked_at = time.monotonic()
            self._transport.check_login()
        try:
            events = await stream.read()
        except NoResponse:
            events = None
            if stream.has_position and self._callbacks.on_open:
                self._report_outage(Unavailable(f"The stream from {stream.node} has been silent for too long."))
        if events is None:
            self._transport.avoid(stream.node)
            return await self._leave(stream)
        for event in events:
            if event.get(b"event") == b"unauthorized":
                # Reconnecting renews the token or raises. The node itself is fine.
                return await self._leave(stream)
            self._handle(event)

    def _handle(self, event: dict[bytes, bytes]) -> None:
        if b"id" in event:
            self._event_id = event[b"id"].decode()
            self._parameters["after"] = self._event_id.partition(".")[0]
        if event.get(b"event") == b"gap":
            self._report_gap(decode(event[b"data"])["through"])
        if event.get(b"event") == b"message":
            self._pending.append(decode(event[b"data"]))
            self._reconnect_pause = FIRST_PAUSE

    async def _leave(self, stream: EventStream) -> None:
        await self.close()
        if not stream.has_position:
            return self._fall_back("the stream has delivered nothing")
        self._fallback_seconds = _FIRST_FALLBACK_SECONDS
        self._delay = self._reconnect_pause
        self._reconnect_pause = min(2 * self._reconnect_pause, LAST_PAUSE)

    # Reports

    def _report_gap(self, through: int) -> None:
        self._pending.append(functools.partial(self._callbacks.on_gap or _warn_of_gap, through))

    def _report_outage(self, error: TandemError) -> None:
        self._state = "offline"
        self._pending.append(functools.partial(self._callbacks.on_error or _warn_of_outage, error))


def _warn_of_outage(error: TandemError) -> None:
    log.warning("The subscription is interrupted; retrying: %s", error)


def _warn_of_gap(through: int) -> None:
    log.warning("The subscription may have missed messages up to %d, which are no longer kept.", through)
