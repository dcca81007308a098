"""Notices that a node hangs. Its connections stay open, so a request would otherwise wait for its whole time limit."""

from __future__ import annotations

import enum
import time
from collections.abc import Awaitable, Callable, Sequence

# This is longer than a worker's long poll, so neither an idle worker nor a busy client sends probes.
SILENCE_SECONDS = 1.25
PROBE_SECONDS = 1.0
# How often a waiting request asks whether its node hangs.
CHECK_SECONDS = 0.25


class Probe(enum.Enum):
    RESPONDED = enum.auto()
    FAILED = enum.auto()
    TIMED_OUT = enum.auto()


class Health:
    """What the requests of one client know about its nodes. They share one probe for each silence."""

    def __init__(self) -> None:
        self._responded_at: dict[str, float] = {}
        self._probed_at: dict[str, float] = {}
        self._hung_at: dict[str, float] = {}

    def __reduce__(self) -> tuple[type[Health], tuple[()]]:
        """Another machine has another clock."""
        return Health, ()

    def record_response(self, node: str) -> None:
        self._responded_at[node] = time.monotonic()

    async def is_hung(
        self, node: str, sent_at: float, nodes: Sequence[str], probe: Callable[[str], Awaitable[Probe]]
    ) -> bool:
        if self._hung_at.get(node, sent_at) > sent_at:
            return True
        now = time.monotonic()
        silent_since = max(sent_at, self._responded_at.get(node, sent_at), self._probed_at.get(node, sent_at))
        if now - silent_since < SILENCE_SECONDS:
            return False
        self._probed_at[node] = now
        if await probe(node) is not Probe.TIMED_OUT:
            return False
        # If no other node responds, the link may be slow or this process may have been suspended.
        for other in nodes:
            if other != node and await probe(other) is Probe.RESPONDED:
                is_still_silent = self._responded_at.get(node, now) <= now
                if is_still_silent:
                    self._hung_at[node] = time.monotonic()
                return is_still_silent
        return False
