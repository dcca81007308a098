"""The script of the packages' backup timer. The phase `package` runs it under systemd."""

import os
import socket
from pathlib import Path

import pytest
from harness import RELAXED, ROOT, TANDEM, TIMEOUT, Node, Sandbox, kill, wait_until
from secured import Secret

OLD_FILES = [f"tandem-2020010{day}T000000Z.backup" for day in (1, 2, 3)]


@pytest.fixture
def directory(sandbox: Sandbox) -> Path:
    path: Path = sandbox.directory / "backup files"
    path.mkdir()
    for name in [*OLD_FILES, "tandem-mine.backup"]:
        (path / name).touch()
    return path


def run_timer(sandbox: Sandbox, directory: Path, **settings: str) -> tuple[int, str]:
    program = sandbox.directory / "tandem"
    if not program.exists():
        program.symlink_to(TANDEM)
    environment = {"PATH": f"{sandbox.directory}:{os.environ['PATH']}", "BACKUP_DIRECTORY": str(directory)}
    result: tuple[int, str] = sandbox.attempt(ROOT / "deploy/debian/backup", env=environment | settings)
    return result


def test_it_keeps_the_newest_files_of_a_secured_node(sandbox: Sandbox, directory: Path) -> None:
    secret = Secret(sandbox)
    port = sandbox.port()
    Node(sandbox, TANDEM, f"127.0.0.1:{port}", "--secret", secret.path, *RELAXED)
    settings = {"TANDEM_LISTEN": f"0.0.0.0:{port}", "TANDEM_SECRET": str(secret.path), "BACKUP_KEEP": "3"}
    wait_until("a backup", lambda: run_timer(sandbox, directory, **settings)[0] == 0)

    *old, new, mine = sorted(file.name for file in directory.iterdir())
    assert (old, mine) == (OLD_FILES[1:], "tandem-mine.backup")
    sandbox.run(TANDEM, "restore", "--check", directory / new)


def test_it_uses_any_node_of_a_list(sandbox: Sandbox, directory: Path) -> None:
    nodes = sandbox.cluster(3)
    nodes[0].send("hello")
    kill(nodes[0].process)
    urls = ",".join(node.address for node in nodes)
    status, errors = run_timer(sandbox, directory, TANDEM_URL=urls, TANDEM_TIMEOUT=f"{TIMEOUT}s")
    assert status == 0, errors
    [new] = [file for file in directory.glob("*Z.backup") if file.name not in OLD_FILES]
    sandbox.run(TANDEM, "restore", "--check", new)


def test_it_deletes_nothing_after_a_failure(sandbox: Sandbox, directory: Path, node: Node) -> None:
    before = sorted(directory.iterdir())
    for keep in ("0", "-1", "many"):
        status, errors = run_timer(sandbox, directory, TANDEM_LISTEN=node.address, BACKUP_KEEP=keep)
        assert status == 2 and "BACKUP_KEEP" in errors
    status, errors = run_timer(sandbox, directory / "missing", TANDEM_LISTEN=node.address)
    assert status == 2 and "install -d" in errors
    kill(node.process)
    assert run_timer(sandbox, directory, TANDEM_LISTEN=node.address, TANDEM_TIMEOUT="200ms", BACKUP_KEEP="1")[0] != 0
    assert sorted(directory.iterdir()) == before


def test_it_removes_the_partial_file_of_a_killed_run(sandbox: Sandbox, directory: Path, node: Node) -> None:
    unrelated = {directory / "video.1234567890.part", directory / f"{OLD_FILES[0]}.1.part"}
    for file in unrelated:
        file.touch()
    silent = sandbox.enter_context(socket.create_server(("127.0.0.1", 0)))
    silent.settimeout(TIMEOUT)
    url = f"http://127.0.0.1:{silent.getsockname()[1]}"
    earlier = sandbox.start(TANDEM, "backup", "--url", url, "--timeout=5m", directory / OLD_FILES[0])
    sandbox.enter_context(silent.accept()[0])
    [partial] = set(directory.glob("*.part")) - unrelated

    def back_up() -> None:
        wait_until("a backup", lambda: run_timer(sandbox, directory, TANDEM_LISTEN=node.address)[0] == 0)

    back_up()
    assert partial.exists(), "its writer still runs"
    kill(earlier)
    assert partial.exists()
    back_up()
    assert set(directory.glob("*.part")) == unrelated


def test_it_keeps_the_files_of_another_cluster(sandbox: Sandbox, directory: Path, node: Node) -> None:
    earlier = directory / OLD_FILES[0]
    earlier.unlink()
    sandbox.run(TANDEM, "backup", "--url", node.url, earlier)
    empty = Node(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", "--data=empty", *RELAXED)
    wait_until("a backup", lambda: run_timer(sandbox, directory, TANDEM_LISTEN=empty.address, BACKUP_KEEP="1")[0] == 0)
    assert [name for name in OLD_FILES if (directory / name).exists()] == [earlier.name]
