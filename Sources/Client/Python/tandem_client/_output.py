"""Detects that the process's output has no reader. Every handler that prints would then fail."""

from __future__ import annotations

import errno
import os
import select
import stat

_DESCRIPTORS = (1, 2)
_redirected: set[int] = set()


def is_output_closed() -> bool:
    """Whether the reader of a pipe or a socket has ended."""
    # Windows can't poll a pipe.
    if not hasattr(select, "poll"):
        return False
    poller = select.poll()
    for descriptor in _DESCRIPTORS:
        # On macOS, an empty mask would not even report errors.
        poller.register(descriptor, select.POLLOUT)
    closed = [descriptor for descriptor, events in poller.poll(0) if events & (select.POLLERR | select.POLLHUP)]
    return not all(map(_is_device, closed))


def leave_hung_up_terminal() -> int:
    """After a logout, redirects the output to /dev/null. Returns how many descriptors it has redirected so far."""
    for descriptor in filter(_has_hung_up, _DESCRIPTORS):
        with open(os.devnull, "wb") as nowhere:
            os.dup2(nowhere.fileno(), descriptor)
        _redirected.add(descriptor)
    return len(_redirected)


def _has_hung_up(descriptor: int) -> bool:
    try:
        os.get_terminal_size(descriptor)
    except OSError as error:
        return error.errno == errno.EIO and _is_device(descriptor)
    return False


def _is_device(descriptor: int) -> bool:
    """Unlike `isatty`, this stays true after a terminal has hung up."""
    return stat.S_ISCHR(os.fstat(descriptor).st_mode)
