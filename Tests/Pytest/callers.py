"""Makes one call with a library or the command.

Each library has a program that takes OPERATION NAME TIMEOUT, TANDEM_URL and TANDEM_TOKEN. `send` and `read` use NAME as
the recipient, and `queue` reads the status of that queue. `enqueue` sends it a job, from SENDER if that is set.
`result` awaits its job with the ID in JOB. `cancel` cancels that job, or else one that it enqueues, and prints `true`
or `false` to standard error. On a failure, the program prints `KIND: MESSAGE` and exits with 1.
"""

import os
import sys
from pathlib import Path
from typing import NamedTuple

from harness import ROOT, TANDEM, TIMEOUT

PROGRAMS: dict[str, list[str | Path]] = {
    "swift": [Path(TANDEM).with_name("queue-worker"), "call"],
    "python": [os.environ.get("TESTED_PYTHON", sys.executable), ROOT / "Tests/Pytest/clients/caller.py"],
    "javascript": [os.environ.get("TESTED_NODE", "node"), ROOT / "Tests/Pytest/clients/javascript/caller.mjs"],
}
CLIENTS = [*PROGRAMS, "command"]

# How each client reports a kind of result.
OK = dict.fromkeys(CLIENTS, "ok")
INTERCEPTED = {"swift": "invalidResponse", "python": "Intercepted", "javascript": "Rejected", "command": "exit 1"}
REJECTED = INTERCEPTED | {"swift": "rejected"}
UNAVAILABLE = {"swift": "unavailable", "python": "Unavailable", "javascript": "Unavailable", "command": "exit 75"}
UNKNOWN = {"swift": "outcomeUnknown", "python": "OutcomeUnknown", "javascript": "OutcomeUnknown", "command": "exit 3"}

# For a call that a client repeats until its time is up. It ends long after the start of an attempt.
BRIEF = 1.5


class Result(NamedTuple):
    kind: str
    text: str


def call(sandbox, client, operation, url, name="bob", timeout=TIMEOUT / 2, cas=None, **environment):
    """The file `cas` replaces the system's CAs. TANDEM_CA would make a client use HTTPS from the start."""
    environment["TANDEM_URL"] = url
    if client == "command":
        words = {
            "send": ["send", "--from", "alice", "--to", name, "hello"],
            "read": ["receive", "--to", name],
            "queue": ["queue", "show", name],
        }
        command = [TANDEM, *words[operation], f"--timeout={timeout * 1000:.0f}ms"]
    else:
        command = [*PROGRAMS[client], operation, name, str(timeout)]
    if cas:
        environment |= {"SSL_CERT_FILE": cas, "NODE_EXTRA_CA_CERTS": cas}
        # libcurl ignores those variables, so the process gets a private mount.
        script = 'mount -n --bind "$0" /etc/ssl/certs/ca-certificates.crt; exec "$@"'
        command = ["unshare", "--map-root-user", "--mount", "sh", "-ec", script, cas, *command]
    status, errors = sandbox.attempt(*command, env=environment)
    if status == 0:
        return Result("ok", errors)
    return Result(f"exit {status}" if client == "command" else errors.partition(":")[0], errors)
