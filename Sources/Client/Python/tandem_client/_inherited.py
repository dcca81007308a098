"""Keeps forked processes from sharing what the import has opened. One could read the response to another's query."""

from __future__ import annotations

import contextlib
import gc
import os
import socket
import stat
import sys
from collections.abc import Callable

from ._connections import shared_connections
from ._transport import log

_SQLITE_HEADER = b"SQLite format 3\0"


def close_idle_connections() -> None:
    """These pools connect again when a child needs them."""
    shared_connections.close()
    if not (sqlalchemy := sys.modules.get("sqlalchemy")):
        return
    for each in gc.get_objects():
        # isinstance would evaluate lazy proxies.
        if issubclass(type(each), sqlalchemy.engine.Engine):
            # Other pools need an event loop, or have the only connection to a database in memory.
            is_in_memory = each.name == "sqlite" and "memory" in str(each.url)
            if type(each.pool) is sqlalchemy.pool.QueuePool and not is_in_memory:
                each.dispose()


def warn_of_connections() -> None:
    remedy = "Close them at the end of the import, open them on first use, or omit --preload."
    if peers := sorted(set(_connections().values())):
        text = "With --preload, tasks can't use the connections that the import has opened: %s. %s"
        log.warning(text, ", ".join(peers), remedy)
    if databases := sorted({_path(each) for each in _descriptors(stat.S_ISREG) if _is_sqlite(each)}):
        text = "With --preload, tasks can corrupt the SQLite databases that the import has opened: %s. %s"
        log.warning(text, ", ".join(databases), remedy)


def disconnect() -> None:
    """Makes this process's connections look as if their peers had closed them. Other processes keep theirs.

    Closing a descriptor would not do: its owner would then use the next file that gets the number.
    """
    for descriptor in _connections():
        closed, peer = socket.socketpair()
        peer.close()
        with closed:
            os.set_blocking(closed.fileno(), os.get_blocking(descriptor))
            os.dup2(closed.fileno(), descriptor, os.get_inheritable(descriptor))


def reopen_files() -> None:
    """Gives this process its own position in each file that it only reads. Writers, such as logs, must share theirs."""
    import fcntl

    if sys.platform != "linux":
        return
    for descriptor in _descriptors(stat.S_ISREG):
        if fcntl.fcntl(descriptor, fcntl.F_GETFL) & (os.O_ACCMODE | os.O_PATH) == os.O_RDONLY:
            try:
                with open(f"/proc/self/fd/{descriptor}", "rb", buffering=0) as own:
                    own.seek(os.lseek(descriptor, 0, os.SEEK_CUR))
                    os.dup2(own.fileno(), descriptor, os.get_inheritable(descriptor))
            except OSError as error:
                log.warning("With --preload, tasks share their position in %s: %s", _path(descriptor), error)


def _descriptors(has_type: Callable[[int], bool]) -> list[int]:
    """Omits the standard streams and their copies, which are sockets under systemd."""
    files = {}
    for descriptor in map(int, os.listdir("/proc/self/fd" if sys.platform == "linux" else "/dev/fd")):
        # The listing includes its own descriptor, which is closed by now.
        with contextlib.suppress(OSError):
            files[descriptor] = os.fstat(descriptor)
    streams = [files[descriptor] for descriptor in files.keys() & {0, 1, 2}]
    return [
        descriptor
        for descriptor, file in files.items()
        if has_type(file.st_mode) and not any(os.path.samestat(file, stream) for stream in streams)
    ]


def _connections() -> dict[int, str]:
    """The peer of each connection, by its descriptor."""
    peers = {descriptor: _peer(descriptor) for descriptor in _descriptors(stat.S_ISSOCK)}
    return {descriptor: peer for descriptor, peer in peers.items() if peer}


def _peer(descriptor: int) -> str:
    """Empty for what processes can share: a listener, datagrams as for StatsD, and a pair that wakes an event loop."""
    is_blocking = os.get_blocking(descriptor)
    view = socket.socket(fileno=descriptor)
    try:
        address = "" if view.type == socket.SOCK_DGRAM else view.getpeername()
    except OSError:
        return ""
    finally:
        view.detach()
        # A default timeout, or gevent, has changed the mode.
        os.set_blocking(descriptor, is_blocking)
    return f"{address[0]}:{address[1]}" if isinstance(address, tuple) else os.fsdecode(address).replace("\0", "@")


def _is_sqlite(descriptor: int) -> bool:
    try:
        return os.pread(descriptor, len(_SQLITE_HEADER), 0) == _SQLITE_HEADER
    except OSError:
        # The file is open only for writing.
        return False


def _path(descriptor: int) -> str:
    return os.path.realpath(f"/dev/fd/{descriptor}")
