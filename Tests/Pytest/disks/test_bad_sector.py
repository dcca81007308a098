"""One sector of a drive goes bad. That costs a single node the messages of one block, and a cluster nothing."""

import json
import os
import re
import shlex
import shutil
import subprocess

import pytest
import requests
from drive import Drive
from harness import TIMEOUT, find_primary, kill, wait_for_http, wait_until
from volumes import problems, start_node

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="mounting a file system requires root")

POSITIONS = 60 if "TANDEM_LONG_TESTS" in os.environ else 3
SWEEP_SECONDS_MAX = 300 + 10 * POSITIONS
MESSAGES = [f"message {number} ".ljust(1000, "x") for number in range(2500)]
BATCH = 25
BLOCK_BYTES = 4096
LOST_MESSAGES_MAX = 10
FAILED_READS_MAX = 100
SCRUB = "--scrub-interval=1s"


@pytest.fixture
def drive(sandbox):
    return Drive(sandbox)


def send(node, messages):
    for start in range(0, len(messages), BATCH):
        node.send(*messages[start : start + BATCH])


def stop(node):
    node.process.terminate()
    assert node.process.wait(TIMEOUT) == 0


def name_of(node):
    return node.flags[node.flags.index("--id") + 1]


def used_bytes(segment):
    return len(segment.read_bytes().rstrip(b"\0"))


def used_segments(data):
    return [segment for segment in sorted(data.glob("log/*.log")) if used_bytes(segment) > 64]


def end_of_log(data):
    segment = used_segments(data)[-1]
    return segment, used_bytes(segment) - 1


def positions(data):
    """Evenly spaced sectors, and those in which one segment ends and the next begins. The log's end is not included."""
    first, second, *_ = segments = used_segments(data)
    sectors = [(segment, offset) for segment in segments for offset in range(0, used_bytes(segment), 512)]
    # The last batch is lost as a whole if its end is hidden.
    del sectors[-2 * BLOCK_BYTES // 512 :]
    spaced = [sectors[number * (len(sectors) - 1) // (POSITIONS - 1)] for number in range(POSITIONS)]
    return [*spaced, (first, used_bytes(first) - 1), (second, 0)]


def save(data, sandbox):
    """Returns a function that puts the current contents of the directory back."""
    copy = shutil.copytree(data, sandbox.directory / f"saved-{data.name}")

    def put_back():
        shutil.rmtree(data)
        shutil.copytree(copy, data)

    return put_back


def wait_for_scrub(node):
    """Waits until the node has scanned its whole log, or has given up a repair."""

    def is_done():
        assert node.process.poll() is None, "the node has exited"
        try:
            return node.status()["storage"]["scrubs"] > 0 or "No copies yet" in problems(node).get("repairing", "")
        except requests.ConnectionError:
            return False

    wait_until("the scrub", is_done)


def own_contents(node):
    pages = node.pages("/messages?recipient=bob&limit=1000&consistency=stale", "messages")
    return [message["content"] for message in pages]


def cluster_with_drive(sandbox, drive, size, **options):
    """Only the first node has its directory on the drive."""
    (drive.path / "data").mkdir()
    (sandbox.directory / "tandem-a").symlink_to(drive.path / "data")
    return sandbox.cluster(size, "--segment-size=1MiB", SCRUB, **options)


def rejoin(node, primary, *flags):
    name = name_of(node)
    node.flags = ["--listen", node.address, "--id", name, f"--data=empty-{name}", "--join", primary.url, "--rejoin"]
    node.flags += flags
    node.restart()


def refusal(node, *command):
    status, errors = node.sandbox.attempt(node.program, *(command or ("serve", *node.flags)))
    assert status == 1, errors
    return errors


def next_step(node, errors):
    """Runs the doctor's command that a node printed when it exited."""
    [command] = re.findall(r"(?m)^  tandem (doctor .*)$", errors)
    process = node.sandbox.start(node.program, *shlex.split(command), "--json", stdout=subprocess.PIPE)
    step = json.loads(process.communicate(timeout=TIMEOUT)[0])
    return step["action"], step["nodes"]


@pytest.mark.parametrize("place", ["behind the end", "in the next segment"])
def test_a_bad_sector_in_unused_space_needs_no_operator(sandbox, drive, place):
    node = start_node(sandbox, drive.path, SCRUB)
    send(node, MESSAGES[:600])
    prepared = drive.path / "data/log/0000000002.log"
    wait_until("the next segment", prepared.exists)
    kill(node.process)
    segment, end = end_of_log(drive.path / "data")
    drive.spoil(*((segment, end + 70_000) if place == "behind the end" else (prepared, 70_000)))
    drive.drop_caches()

    node.launch()
    wait_for_scrub(node)
    assert drive.failed_reads > 0
    # Single messages end in every block, and the write of a part of a block reads it first.
    send(node, MESSAGES[600:900])
    for message in MESSAGES[900:1100]:
        node.send(message)
    assert node.contents("bob") == MESSAGES[:1100]


def test_a_bad_sector_at_the_end_of_the_log_needs_consent(sandbox, drive):
    node = start_node(sandbox, drive.path)
    send(node, MESSAGES[:600])
    kill(node.process)
    drive.spoil(*end_of_log(drive.path / "data"))
    drive.drop_caches()

    assert "hides the end of the log" in refusal(node)
    sandbox.run(node.program, "salvage", "--data", drive.path / "data", "--accept-loss")
    node.restart()
    # The last block may have held only a seal.
    assert node.contents("bob") in (MESSAGES[: 600 - BATCH], MESSAGES[:600])


@pytest.mark.timeout(SWEEP_SECONDS_MAX)
def test_a_single_node_loses_only_the_messages_of_the_block(sandbox, drive, report):
    data = drive.path / "data"
    node = start_node(sandbox, drive.path, SCRUB)
    send(node, MESSAGES)
    stop(node)
    put_back = save(data, sandbox)
    losses, reads = [], []
    for position in positions(data):
        put_back()
        drive.spoil(*position)
        drive.drop_caches()
        node.launch()
        wait_for_scrub(node)
        kill(node.process)
        reads.append(drive.failed_reads)
        assert 0 < reads[-1] < FAILED_READS_MAX, position

        sandbox.run(node.program, "salvage", "--data", data, "--accept-loss")
        drive.drop_caches()
        node.restart()
        kept = node.contents("bob")
        kill(node.process)
        lost = set(MESSAGES) - set(kept)
        assert kept == [message for message in MESSAGES if message not in lost], position
        assert len(lost) <= LOST_MESSAGES_MAX, position
        losses.append(len(lost))
    report(f"{len(losses)} positions on one node: at most {max(losses)} lost messages and {max(reads)} failed reads")


@pytest.mark.timeout(SWEEP_SECONDS_MAX)
def test_one_of_three_nodes_loses_nothing(sandbox, drive, report):
    data = drive.path / "data"
    damaged, *others = nodes = cluster_with_drive(sandbox, drive, 3)
    send(damaged, MESSAGES)
    for node in nodes:
        wait_until("all copies", lambda node=node: own_contents(node) == MESSAGES)
    for node in nodes:
        stop(node)
    directories = [data, *(sandbox.directory / f"tandem-{name_of(node)}" for node in others)]
    put_backs = [save(directory, sandbox) for directory in directories]

    def start_others_and_spoil(position):
        for node, put_back in zip(nodes, put_backs, strict=True):
            kill(node.process)
            put_back()
        drive.spoil(*position)
        drive.drop_caches()
        for node in others:
            node.launch()
        for node in others:
            wait_for_http(f"{node.url}/readyz")

    end = end_of_log(data)
    reads = []
    for position in positions(data):
        start_others_and_spoil(position)
        damaged.restart()
        wait_for_scrub(damaged)
        wait_until(f"the repair of {position}", lambda: own_contents(damaged) == MESSAGES)
        reads.append(drive.failed_reads)
        assert 0 < reads[-1] < FAILED_READS_MAX, position

    start_others_and_spoil(end)
    errors = refusal(damaged)
    wait_until("the advice to replace it", lambda: next_step(damaged, errors) == ("replace", ["a"]))
    rejoin(damaged, find_primary(others))
    wait_until("all copies", lambda: own_contents(damaged) == MESSAGES)
    report(f"{len(reads) + 1} positions on one of three nodes: no lost message, and at most {max(reads)} failed reads")


def start_node_to_scrub(sandbox, drive):
    node = start_node(sandbox, drive.path, SCRUB)
    send(node, MESSAGES[:300])
    return node


def expect_repair(node, drive, capfd):
    wait_until("the repair", lambda: "repaired a corrupt log segment" in capfd.readouterr().err)
    kill(node.process)
    drive.drop_caches()
    node.restart()
    assert node.contents("bob") == MESSAGES[:300]


def test_the_scrub_repairs_a_bad_sector_from_the_page_cache(sandbox, drive, capfd):
    node = start_node_to_scrub(sandbox, drive)
    drive.spoil(drive.path / "data/log/0000000001.log", 100_000)
    expect_repair(node, drive, capfd)


def test_a_repair_on_a_full_disk_is_logged_and_retried(sandbox, drive, capfd):
    node = start_node_to_scrub(sandbox, drive)
    ballast = drive.path / "ballast"
    sandbox.run("sync", "--file-system", drive.path)
    sandbox.run("fallocate", f"--length={shutil.disk_usage(drive.path).free - (512 << 10)}", ballast)
    drive.spoil(drive.path / "data/log/0000000001.log", 100_000)

    failure = wait_until("the failure", lambda: re.search("can't repair .*", capfd.readouterr().err))[0]
    assert "log/0000000001.log" in failure and "Not enough disk space" in failure, failure
    assert node.contents("bob") == MESSAGES[:300]

    ballast.unlink()
    expect_repair(node, drive, capfd)


def test_the_advice_keeps_the_messages_of_a_degraded_pair(sandbox, drive, report):
    data = drive.path / "data"
    primary, backup, witness = nodes = cluster_with_drive(sandbox, drive, 2, witness=True)
    send(primary, MESSAGES[:100])
    wait_until("both copies", lambda: own_contents(primary) == own_contents(backup) == MESSAGES[:100])
    kill(backup.process)
    wait_until("a degraded pair", lambda: "degraded" in problems(primary))
    send(primary, MESSAGES[100:1100])
    kill(primary.process)
    drive.spoil(*end_of_log(data))
    drive.drop_caches()

    advice = refusal(primary)
    assert next_step(primary, advice) == ("start", ["b"])
    backup.launch()
    wait_for_http(f"{backup.url}/livez")
    wait_until("the advice to salvage it", lambda: next_step(primary, advice) == ("salvage", ["a", "b", "w"]))
    stop(backup)
    stop(witness)
    sandbox.run(primary.program, "salvage", "--data", data, "--accept-loss", "--alone")
    primary.restart()
    rejoin(backup, primary)
    rejoin(witness, primary, f"--witness=w={witness.url}")

    wait_until("a healthy pair", lambda: not any(problems(node) for node in nodes))
    kept = primary.contents("bob")
    # The last block may have held only a seal.
    assert kept in (MESSAGES[: 1100 - BATCH], MESSAGES[:1100])
    kill(primary.process)
    wait_until("a failover", lambda: backup.status()["state"] == "leader")
    assert backup.contents("bob") == kept
    report(f"The advice kept {len(kept) - 100} of the 1000 messages that only the primary had")


def test_an_unreadable_identity_names_the_remedies(sandbox, drive):
    node = start_node(sandbox, drive.path)
    kill(node.process)
    drive.spoil(drive.path / "data/identity", 0)
    drive.drop_caches()
    for errors in (refusal(node), refusal(node, "salvage", "--data", drive.path / "data", "--accept-loss")):
        assert "identity" in errors and "keep this directory" in errors and "tandem restore" in errors, errors
