"""Detects that the reader of the process's output has ended. Every handler that prints would then fail."""

from __future__ import annotations

import select

_DESCRIPTORS = (1, 2)


def is_output_closed() -> bool:
    # Windows can't poll a pipe.
    if not hasattr(select, "poll"):
        return False
    poller = select.poll()
    for descriptor in _DESCRIPTORS:
        poller.register(descriptor, 0)
    return any(events & (select.POLLERR | select.POLLHUP) for _, events in poller.poll(0))
