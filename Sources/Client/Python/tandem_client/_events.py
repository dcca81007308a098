"""Reads server-sent events, and detects a silent stream by its missing keep-alives."""

from __future__ import annotations

import re

from ._transport import Response, Stream

# How much later than its interval a keep-alive may arrive, at least.
_SLACK_SECONDS = 2


def applied_keep_alive(response: Response) -> int | None:
    """The interval that the node has confirmed. None if a proxy has removed the preference."""
    match = re.search(r"\bkeep-alive=(\d+)", response.headers.get("preference-applied", ""))
    return int(match[1]) if match else None


class EventStream:
    def __init__(self, stream: Stream, keep_alive: int) -> None:
        self._stream = stream
        # The incomplete last line. It is never searched again, because a large message arrives in many chunks.
        self._line: list[bytes] = []
        self._fields: dict[bytes, bytes] = {}
        self.node = stream.node
        self.silence_max = keep_alive + max(_SLACK_SECONDS, keep_alive / 3)
        # Whether it has delivered an ID. Behind a proxy that buffers responses, it never does.
        self.has_position = False

    async def read(self) -> list[dict[bytes, bytes]] | None:
        """The fields of the events that the next bytes complete. None at the end. Raises `NoResponse` if silent."""
        chunk = await self._stream.read(self.silence_max)
        if not chunk:
            return None
        *ends, rest = chunk.split(b"\n")
        events = []
        for end in ends:
            # Tandem writes each field on one line.
            line, self._line = b"".join([*self._line, end]), []
            name, _, value = line.partition(b": ")
            if line:
                self._fields[name] = value
            else:
                events.append(self._fields)
                self._fields = {}
        self._line.append(rest)
        self.has_position = self.has_position or any(b"id" in event for event in events)
        return events

    async def close(self) -> None:
        await self._stream.close()
