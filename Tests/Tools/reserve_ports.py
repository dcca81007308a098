"""Reserves consecutive loopback ports until standard input closes, and prints the first. Usage: reserve_ports.py COUNT

The sockets stay bound, so the kernel gives their ports to no other program. A server can still listen on them.
"""

import errno
import socket
import sys


def reserve(port: int) -> socket.socket:
    reservation = socket.socket()
    reservation.bind(("127.0.0.1", port))
    # Set after binding, so that the bind fails on another test's reservation.
    reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    return reservation


count = int(sys.argv[1])
for first in range(12400, 13400):
    try:
        reservations = [reserve(port) for port in range(first, first + count)]
    except OSError as error:
        if error.errno != errno.EADDRINUSE:
            raise
        continue
    print(first, flush=True)
    sys.stdin.read()
    sys.exit()
sys.exit(f"there are no {count} consecutive free ports from 12400 to 13400")
