"""The files of the message index: who can read them, and what happens if they can't be created."""

import os
from pathlib import Path

from harness import TIMEOUT, Node, Sandbox, wait_until


def shared_files(directory: Path) -> list[str]:
    return [path.name for path in directory.rglob("*") if path.stat().st_mode & 0o077]


def stop(node: Node) -> None:
    node.process.terminate()
    assert node.process.wait(TIMEOUT) == 0


def problems(node: Node) -> dict[str, str]:
    return {problem["name"]: problem["detail"] for problem in node.status()["problems"]}


def test_no_file_is_readable_by_others(sandbox: Sandbox) -> None:
    sandbox.callback(os.umask, os.umask(0o022))
    data = sandbox.directory / "data"
    data.mkdir()
    [node] = sandbox.cluster(1, "--data", str(data))
    node.send("hello")
    stop(node)
    assert shared_files(data) == []
    (data / "view.db").chmod(0o644)
    node.restart()
    stop(node)
    assert shared_files(data) == []


def test_a_directory_with_an_unexpanded_tilde_works(sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, "--data=~/x")
    node.send("hello")
    node.stop_and_restart()
    assert (sandbox.directory / "~/x/view.db").exists()
    assert len(node.read("/conversations?participant=bob").json()["conversations"]) == 1


def test_an_index_that_keeps_failing_is_a_problem_until_it_works(sandbox: Sandbox) -> None:
    obstacle = sandbox.directory / "data/view.db-incomplete"
    [node] = sandbox.cluster(1, "--data=data")
    stop(node)
    obstacle.unlink(missing_ok=True)
    obstacle.mkdir()
    node.restart()
    detail = wait_until("the problem", lambda: problems(node).get("indexing"), timeout=20)
    assert "view.db-incomplete" in detail and "Is a directory" in detail
    obstacle.rmdir()
    wait_until("the recovery", lambda: "indexing" not in problems(node))
