"""Nodes on file systems of their own."""

import mmap
import os

import pytest
from harness import TANDEM, Node, wait_for_http


def mount(sandbox, *arguments):
    path = sandbox.directory / "disk"
    path.mkdir()
    status, errors = sandbox.attempt("mount", *arguments, path)
    if status != 0:
        pytest.skip(f"this machine can't mount the file system: {errors}")
    sandbox.callback(sandbox.run, "umount", path)
    return path


def mount_image(sandbox, file_system, megabytes=128):
    sandbox.run("truncate", f"--size={megabytes}M", "image")
    sandbox.run(f"mkfs.{file_system}", "-q", "image")
    return mount(sandbox, "-o", "loop", "image")


def drop_cache(path):
    with path.open("rb") as file:
        os.fsync(file.fileno())
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def flip_bit(sandbox, content):
    """Corrupts each copy of these bytes in the image, below the page cache of the mounted file system."""
    with (sandbox.directory / "image").open("r+b") as file, mmap.mmap(file.fileno(), 0) as image:
        offset = image.find(content)
        assert offset >= 0, "the image does not have these bytes"
        while offset >= 0:
            image[offset] ^= 1
            offset = image.find(content, offset + len(content))


def start_node(sandbox, disk, *flags):
    node = Node(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", "--data", disk / "data", "--segment-size=1MiB", *flags)
    wait_for_http(f"{node.url}/readyz")
    return node


def problems(node):
    return {problem["name"]: problem["detail"] for problem in node.status()["problems"]}
