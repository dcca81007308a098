"""Serves an image as a FUSE file, and fails the reads of one sector as a drive reports a medium error.

Usage: drive_server.py FUSE_DESCRIPTOR IMAGE STATE_FILE
"""

import ctypes
import errno
import mmap
import os
import struct
import sys

# The numbers and layouts are those of linux/fuse.h.
FORGET, GETATTR, OPEN, READ, WRITE, RELEASE, FSYNC, FLUSH, INIT = 2, 3, 14, 15, 16, 18, 20, 25, 26
INTERRUPT, BATCH_FORGET = 36, 42
REQUEST_HEADER = struct.Struct("IIQ24x")
REPLY_HEADER = struct.Struct("IiQ")
TRANSFER = struct.Struct("8xQI20x")
BIG_WRITES = 32
WRITE_BYTES_MAX = 128 << 10
NO_SECTOR = -1


class State(ctypes.Structure):
    """What the server shares with the test: the image offset of the bad sector, and the reads that have hit it."""

    _fields_ = [("bad_offset", ctypes.c_int64), ("failed_reads", ctypes.c_int64)]

    @classmethod
    def shared_through(cls, path):
        with open(path, "r+b") as file:
            return cls.from_buffer(mmap.mmap(file.fileno(), 0))


def transfer(operation, arguments, image, state):
    offset, count = TRANSFER.unpack_from(arguments)
    is_hit = offset <= state.bad_offset < offset + count
    if operation == WRITE:
        os.pwrite(image, arguments[TRANSFER.size :], offset)
        # A drive remaps a bad sector when it is written.
        if is_hit:
            state.bad_offset = NO_SECTOR
        return 0, struct.pack("I4x", count)
    if is_hit:
        state.failed_reads += 1
        return errno.ENODATA, b""
    return 0, os.pread(image, count, offset)


def answer(operation, arguments, image, state):
    """The error number and the body of the reply."""
    if operation in (READ, WRITE):
        return transfer(operation, arguments, image, state)
    if operation == INIT:
        major, minor = 7, 26
        return 0, struct.pack("II4xI4xI40x", major, minor, BIG_WRITES, WRITE_BYTES_MAX)
    if operation == GETATTR:
        valid_seconds, inode, links = 3600, 1, 1
        status = os.fstat(image)
        return 0, struct.pack("Q8xQQ44xII20x", valid_seconds, inode, status.st_size, status.st_mode, links)
    if operation == OPEN:
        return 0, bytes(16)
    return (0 if operation in (RELEASE, FSYNC, FLUSH) else errno.ENOSYS), b""


def serve(fuse, image, state):
    while True:
        try:
            request = os.read(fuse, 2 * WRITE_BYTES_MAX)
        except OSError as error:
            is_unmounted = error.errno in (errno.ENODEV, errno.ECONNABORTED)
            if is_unmounted:
                return
            raise
        _, operation, number = REQUEST_HEADER.unpack_from(request)
        if operation not in (FORGET, INTERRUPT, BATCH_FORGET):
            code, body = answer(operation, request[REQUEST_HEADER.size :], image, state)
            os.write(fuse, REPLY_HEADER.pack(REPLY_HEADER.size + len(body), -code, number) + body)


if __name__ == "__main__":
    serve(int(sys.argv[1]), os.open(sys.argv[2], os.O_RDWR), State.shared_through(sys.argv[3]))
