"""Starts the scenario worker of each language."""

import contextlib
import os
import sys
from pathlib import Path

from harness import TANDEM

HERE = Path(__file__).parent
PYTHON = os.environ.get("TESTED_PYTHON", sys.executable)
NODE = os.environ.get("TESTED_NODE", "node")
COMMANDS: dict[str, list[str | Path]] = {
    "swift": [Path(TANDEM).with_name("queue-worker"), "scenario"],
    "python": [PYTHON, HERE / "worker.py"],
    "asyncio": [PYTHON, HERE / "worker.py", "--asyncio"],
    "processes": [PYTHON, HERE / "worker.py", "--processes"],
    "javascript": [NODE, HERE / "javascript/worker.mjs"],
    "command": [TANDEM, "work"],
}


def start_worker(sandbox, language, environment, queue, concurrency=1, grace=20, timeout=None):
    """Every worker of a sandbox appends to its files `output` and `errors`."""
    with open(sandbox.directory / "output", "a") as output, open(sandbox.directory / "errors", "a") as errors:
        arguments = [str(concurrency), str(grace), *([str(timeout)] if timeout else [])]
        if language == "command":
            arguments = [f"--jobs={concurrency}", f"--grace={grace * 1000:.0f}ms", "--", PYTHON, str(HERE / "job.py")]
        return sandbox.start(*COMMANDS[language], queue, *arguments, env=environment, stdout=output, stderr=errors)


def processes_in(directory):
    """The IDs of the processes that run in a sandbox's directory, apart from nodes. This includes orphans."""
    found = []
    for process in Path("/proc").glob("[0-9]*"):
        with contextlib.suppress(OSError):
            if (process / "cwd").readlink() == directory and (process / "exe").readlink() != Path(TANDEM):
                found.append(int(process.name))
    return found
