"""A disk fails reads, for a moment or for good."""

import os
import signal

import pytest
from harness import TIMEOUT, find_primary, kill, wait_until
from volumes import drop_cache, flip_bit, mount_image, problems, start_node

needs_root = pytest.mark.skipif(os.geteuid() != 0, reason="mounting a file system requires root")
# Each spans more than two blocks, so one block is only in that message's batch.
MESSAGES = [f"{'<' * 4200} message {number} {'>' * 4200}" for number in range(13)]


def unreadable(paths, fault="error=EIO"):
    """The start of a command line, whose program can't read these files."""
    selection = [f"--trace-path={path}" for path in paths]
    return ["strace", "--follow-forks", "--output=/dev/null", f"--inject=pread64:{fault}", *selection]


def expect_refusal(sandbox, *command):
    status, errors = sandbox.attempt(*command)
    assert status == 1 and "Nothing was changed. Check the disk, and start the node again" in errors, errors
    return errors


def break_last_block(sandbox, data):
    """Btrfs fails the read of a block whose checksum is wrong."""
    segment = data / "log/0000000001.log"
    content = segment.read_bytes()
    start = (len(content.rstrip(b"\0")) - 1) // 4096 * 4096
    sandbox.run("sync", "--file-system", data)
    flip_bit(sandbox, content[start : start + 4096])
    drop_cache(segment)
    with pytest.raises(OSError, match="Input/output error"):
        segment.read_bytes()


def test_unreadable_segments_survive_a_start_and_a_salvage_report(sandbox):
    node = start_node(sandbox, sandbox.directory)
    node.call("PUT", "/consumers/jobs", {"recipient": "bob"})
    for _ in range(12):
        node.send(*MESSAGES)
    ids = [message["id"] for message in node.messages("bob")]
    node.call("POST", "/consumers/jobs/ack", {"through": ids[19]})
    kill(node.process)
    data = sandbox.directory / "data"
    segments = {path: path.read_bytes() for path in data.glob("log/*.log")}
    assert len(segments) > 1

    errors = expect_refusal(sandbox, *unreadable(segments), node.program, "serve", *node.flags)
    assert f"in {len(segments)} segments (the last is log/{max(segments).name})" in errors, errors
    expect_refusal(sandbox, *unreadable(segments), node.program, "salvage", "--data", data)
    expect_refusal(sandbox, *unreadable(segments, "retval=0"), node.program, "serve", *node.flags)
    assert all(path.read_bytes() == content for path, content in segments.items())
    node.restart()
    assert node.contents("bob") == 12 * MESSAGES
    assert [message["id"] for message in node.pages("/messages?consumer=jobs", "messages")] == ids[20:]


def test_a_salvage_discards_nothing_for_a_few_temporary_errors(sandbox):
    node = start_node(sandbox, sandbox.directory)
    for _ in range(12):
        node.send(*MESSAGES)
    kill(node.process)
    data = sandbox.directory / "data"
    # With a checkpoint, the node would read the segment a second time.
    (data / "checkpoint").unlink(missing_ok=True)
    flaky = unreadable([data / "log/0000000002.log"], "error=EIO:when=1..3")
    sandbox.run(*flaky, node.program, "salvage", "--data", data, "--accept-loss")
    node.restart()
    assert node.contents("bob") == 12 * MESSAGES


def test_an_interrupted_salvage_reports_the_loss_and_can_be_repeated(sandbox):
    node = start_node(sandbox, sandbox.directory)
    node.send("lost")
    kill(node.process)
    salvage = [node.program, "salvage", "--data", sandbox.directory / "data", "--accept-loss"]
    # The new segment has the same path, so it is unreadable too.
    status, errors = sandbox.attempt(*unreadable([sandbox.directory / "data/log/0000000001.log"]), *salvage)
    assert status == 1 and "The end of the log is missing" in errors and "run this command again" in errors, errors
    sandbox.run(*salvage)
    node.restart()
    node.send("after")
    assert node.contents("bob") == ["after"]


@needs_root
def test_a_single_node_with_a_bad_last_block_is_salvaged(sandbox):
    disk = mount_image(sandbox, "btrfs")
    node = start_node(sandbox, disk)
    for message in MESSAGES:
        node.send(message)
    last_index = node.status()["lastIndex"]
    kill(node.process)
    break_last_block(sandbox, disk / "data")

    assert "tandem salvage --accept-loss" in expect_refusal(sandbox, node.program, "serve", *node.flags)
    sandbox.run(node.program, "salvage", "--data", disk / "data", "--accept-loss")
    node.restart()
    # The last block may have held only a seal.
    assert node.contents("bob") in (MESSAGES[:-1], MESSAGES)
    node.send("after")
    assert list(node.messages("bob"))[-1]["id"] > last_index + 10**9


@needs_root
def test_a_backup_with_a_bad_last_block_is_replaced(sandbox):
    disk = mount_image(sandbox, "btrfs", megabytes=512)
    for name in "abc":
        (disk / name).mkdir()
        (sandbox.directory / f"tandem-{name}").symlink_to(disk / name)
    nodes = sandbox.cluster(3, "--segment-size=1MiB")
    primary = find_primary(nodes)
    damaged, behind = (node for node in nodes if node is not primary)
    name = damaged.flags[damaged.flags.index("--id") + 1]
    kill(behind.process)
    primary.send(*MESSAGES)
    kill(damaged.process)
    kill(primary.process)
    break_last_block(sandbox, disk / name)

    behind.launch()
    assert "fault=truncated" in expect_refusal(sandbox, damaged.program, "serve", *damaged.flags)
    errors = expect_refusal(sandbox, damaged.program, "salvage", "--data", disk / name, "--accept-loss")
    assert "fault=truncated" in errors
    primary.restart()
    damaged.flags = ["--listen", damaged.address, "--id", name, "--data=empty", "--join", primary.url, "--rejoin"]
    damaged.restart()
    for node in nodes:
        assert node.contents("bob") == MESSAGES


@needs_root
def test_a_node_with_a_bad_vote_block_is_salvaged(sandbox):
    disk = mount_image(sandbox, "btrfs")
    node = start_node(sandbox, disk)
    node.send("kept")
    kill(node.process)
    vote = disk / "data/vote"
    # Both slots have the same bytes, so mark the padding of the first.
    with vote.open("r+b") as file:
        file.seek(1000)
        file.write(b"the first block")
    drop_cache(vote)
    flip_bit(sandbox, b"the first block")

    expect_refusal(sandbox, node.program, "serve", *node.flags)
    assert "Repaired the file vote" in sandbox.run(node.program, "salvage", "--data", disk / "data", "--accept-loss")
    node.restart()
    assert node.contents("bob") == ["kept"]


@needs_root
@pytest.mark.parametrize("file_system", ["ext4", "btrfs"])
def test_the_scrub_repairs_the_device_from_the_page_cache(sandbox, capfd, file_system):
    disk = mount_image(sandbox, file_system)
    node = start_node(sandbox, disk, "--scrub-interval=1s")
    node.send("rot " * 3000)
    node.send(*MESSAGES)
    flip_bit(sandbox, b"rot " * 1000)
    wait_until("the repair", lambda: "repaired a corrupt log segment" in capfd.readouterr().err)
    kill(node.process)
    drop_cache(disk / "data/log/0000000001.log")
    node.restart()
    assert node.contents("bob") == ["rot " * 3000, *MESSAGES]


@pytest.mark.skipif(os.geteuid() != 0, reason="tracing a running process requires root")
def test_a_restart_heals_temporary_read_errors(sandbox):
    node = start_node(sandbox, sandbox.directory, "--scrub-interval=1s")
    node.send(*MESSAGES)
    tracer = sandbox.start(*unreadable(sandbox.directory.glob("data/log/*.log")), f"--attach={node.process.pid}")
    wait_until("the advice", lambda: "Check the disk and restart this node" in problems(node).get("repairing", ""))
    assert "check the disk and restart the node" in node.get("/problems/repairing").text
    tracer.send_signal(signal.SIGINT)
    tracer.wait(TIMEOUT)
    node.restart()
    assert node.contents("bob") == MESSAGES
