"""A drive with one bad sector, below ext4 and the page cache.

strace and Btrfs fail exactly the bytes that were asked for, with EIO. On a drive, a cached read fails for its whole
folio, and a direct read fails with ENODATA.
"""

import ctypes
import fcntl
import os
import struct
import sys

import drive_server
import pytest
from volumes import drop_cache, mount

FS_IOC_FIEMAP = 0xC020660B
# The range, the number of extents found and the room for them; then one extent's offsets in the file and the device.
FIEMAP = struct.Struct("QQ4xII4xQQ40x")


class Drive:
    """ext4 on a loop device, whose image a FUSE server provides. It is mounted at `path`."""

    def __init__(self, sandbox, megabytes=256):
        self.sandbox = sandbox
        sandbox.run("truncate", f"--size={megabytes}M", "image")
        sandbox.run("mkfs.ext4", "-q", "-m0", "-b4096", "-Enodiscard,lazy_itable_init=0", "image")
        state_file = sandbox.directory / "drive-state"
        state_file.write_bytes(drive_server.State(bad_offset=drive_server.NO_SECTOR))
        self.state = drive_server.State.shared_through(state_file)
        served = self.serve_image(state_file)
        # Without direct I/O, the served file would have a page cache of its own.
        status, errors = sandbox.attempt("losetup", "--find", "--direct-io=on", served)
        if status != 0:
            pytest.skip(f"this machine has no loop device: {errors}")
        device = sandbox.run("losetup", "--noheadings", "--output=NAME", "--associated", served)
        sandbox.callback(sandbox.run, "losetup", "--detach", device)
        self.path = mount(sandbox, device)

    def serve_image(self, state_file):
        served = self.sandbox.write("served-image", "")
        try:
            fuse = os.open("/dev/fuse", os.O_RDWR)
        except OSError as error:
            pytest.skip(f"this machine has no FUSE: {error}")
        try:
            options = f"fd={fuse},rootmode=100000,user_id=0,group_id=0".encode()
            if ctypes.CDLL(None, use_errno=True).mount(b"drive", bytes(served), b"fuse", 0, options) != 0:
                pytest.skip(f"this machine can't mount FUSE: {os.strerror(ctypes.get_errno())}")
            self.sandbox.start(sys.executable, drive_server.__file__, str(fuse), "image", state_file, pass_fds=[fuse])
        finally:
            os.close(fuse)
        # The kernel may release the loop device's file a moment after the device.
        self.sandbox.callback(self.sandbox.run, "umount", "--lazy", served)
        return served

    @property
    def failed_reads(self):
        """The number of reads that have hit the sector since `spoil`."""
        return self.state.failed_reads

    def spoil(self, path, offset):
        """Makes the sector at this offset of a file the only bad one. The page cache may still have a good copy."""
        self.sandbox.run("sync", "--file-system", self.path)
        with path.open("rb") as file:
            reply = fcntl.ioctl(file, FS_IOC_FIEMAP, FIEMAP.pack(offset, 1, 0, 1, 0, 0))
        _, _, extents, _, in_file, on_device = FIEMAP.unpack(reply)
        assert extents == 1, f"{path} has a hole at {offset}"
        self.state.bad_offset = on_device + offset - in_file
        self.state.failed_reads = 0

    def drop_caches(self):
        """Has the effect of a reboot on the contents of all files."""
        for path in self.path.rglob("*"):
            if path.is_file():
                drop_cache(path)
