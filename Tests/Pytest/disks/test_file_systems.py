"""File systems that run out of space in their own ways."""

import errno
import itertools
import os

import pytest
from harness import TANDEM, kill, wait_for_http, wait_until
from volumes import mount, mount_image, problems, start_node

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounting a file system requires root")


def fill(disk, file_bytes):
    """Creates files of this size until one does not fit."""
    with pytest.raises(OSError, match=os.strerror(errno.ENOSPC)):
        for number in itertools.count(len(list(disk.iterdir()))):
            (disk / f"ballast-{number}").write_bytes(bytes(file_bytes))


def free(disk):
    for file in disk.glob("ballast-*"):
        file.unlink()


def post(node):
    return node.request("POST", "/messages?sender=a&recipient=b", data="x" * 50_000)


def test_a_node_restarts_on_a_full_btrfs_disk(sandbox):
    disk = mount_image(sandbox, "btrfs")
    node = start_node(sandbox, disk)
    node.send("kept")
    kill(node.process)
    for file_bytes in (1 << 20, 4096, 4096):
        fill(disk, file_bytes)
        sandbox.run("sync", "--file-system", disk)

    node.launch()
    wait_for_http(f"{node.url}/messages")
    assert node.contents("bob") == ["kept"]
    assert "no-reserve" in problems(node)

    free(disk)
    sandbox.run("sync", "--file-system", disk)
    wait_until("a write", lambda: post(node).ok)
    wait_until("a new reserve", lambda: "no-reserve" not in problems(node))


def test_a_lack_of_inodes_is_named(sandbox):
    disk = mount(sandbox, "-t", "tmpfs", "-o", "size=300M,nr_inodes=100", "tmpfs")
    node = start_node(sandbox, disk)

    def is_refused():
        fill(disk, 0)
        response = post(node)
        return response.status_code == 507 and "inodes" in response.text

    wait_until("a refusal", is_refused)
    wait_until("the cause", lambda: is_refused() and "no inodes left" in problems(node).get("disk-full", ""))
    node.expect_probes(health=503, strict=503, ready=200)
    status, errors = sandbox.attempt(TANDEM, "serve", f"--listen=127.0.0.1:{sandbox.port()}", "--data", disk / "new")
    assert status == 1 and "no inodes left" in errors, errors

    free(disk)
    wait_until("a write", lambda: post(node).ok)
    wait_until("a healthy node", lambda: not problems(node))
    node.expect_probes(health=200, strict=200, ready=200)
