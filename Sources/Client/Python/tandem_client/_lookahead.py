"""Leases ahead while jobs are short, so that many of them share one request and one sync.

If the worker dies, each job that it holds loses an attempt. It therefore holds only jobs that can spare one, and asks
for more only while no handler runs that could crash before the response is checked.
"""

from __future__ import annotations

import asyncio
import collections
import time
from collections.abc import Callable, Coroutine
from typing import Any

from ._values import JSON

# How long a job may wait for a slot, and a finished one for its ack. This is far below the shortest lease.
HOLD_SECONDS = 0.05
_HELD_MAX = 15
_SHORT_SECONDS = 0.005
# The weight of the latest job in the average duration. After a reset, it takes about 20 jobs to count as short.
_WEIGHT = 1 / 8
_ATTEMPTS_MIN = 3
_DEFAULT_MAX_LEASED = 1000
# With these settings, a held job would use up time or a limit, or keep other jobs back.
_EXCLUDING_SETTINGS = ("ordered", "timeout", "rate", "ratePerGroup", "maxLeasedPerGroup", "collapse")


def can_spare_attempt(attempt: int, limit: int | None) -> bool:
    """A retry may follow a crash, and must not lose further attempts beside the same job."""
    return attempt == 1 and (not limit or limit >= _ATTEMPTS_MIN)


class Lookahead:
    """The deliveries that wait for a slot."""

    def __init__(self, slots: int, release: Callable[[list[JSON]], Coroutine[Any, Any, None]]) -> None:
        self.releases: set[asyncio.Task[None]] = set()
        self._slots = slots
        self._release = release
        self._held: collections.deque[JSON] = collections.deque()
        self._held_until = 0.0
        self._timer: asyncio.TimerHandle | None = None
        self._average = HOLD_SECONDS

    def record(self, seconds: float) -> None:
        self._average += (min(seconds, 1) - self._average) * _WEIGHT

    def reset(self) -> None:
        self._average = max(self._average, HOLD_SECONDS)

    def size(self, settings: JSON) -> int:
        """How many jobs to lease beyond the slots. They should all start within half of the time limit."""
        if self._average > _SHORT_SECONDS or any(map(settings.get, _EXCLUDING_SETTINGS)):
            return 0
        # Only a cluster reports this field. A gateway counts a release as an attempt if NATS can't record it.
        has_free_releases = "attention" in settings
        if not has_free_releases or not can_spare_attempt(1, settings.get("attempts")):
            return 0
        if (settings.get("maxLeased") or _DEFAULT_MAX_LEASED) < _DEFAULT_MAX_LEASED:
            return 0
        return int(min(self._slots * HOLD_SECONDS / 2 / self._average, _HELD_MAX))

    def hold(self, deliveries: list[JSON]) -> None:
        if deliveries and not self._held:
            if self._timer:
                self._timer.cancel()
            self._held_until = time.monotonic() + HOLD_SECONDS
            self._timer = asyncio.get_running_loop().call_later(HOLD_SECONDS, self.release_all)
        self._held.extend(deliveries)

    def pop(self) -> JSON | None:
        # The timer is late if the process was suspended, and the leases may then have run out.
        if time.monotonic() > self._held_until:
            self.release_all()
        return self._held.popleft() if self._held else None

    def release_all(self) -> None:
        if self._held:
            release = asyncio.ensure_future(self._release(list(self._held)))
            self.releases.add(release)
            release.add_done_callback(self.releases.discard)
            self._held.clear()
            self.reset()
