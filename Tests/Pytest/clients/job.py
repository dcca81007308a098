"""The command of `tandem work` for scenarios.yaml. It knows the actions `return` and `hold`."""

import json
import os
import signal
import sys
import time

content = json.load(sys.stdin)
name, actions = content["name"], content["do"]
attempt = int(os.environ["TANDEM_MESSAGE_ATTEMPT"])


def say(line: str) -> None:
    os.write(1, f"{line}\n".encode())


def cancel(*_: object) -> None:
    say(f"cancelled {name}")
    sys.exit(1)


signal.signal(signal.SIGTERM, cancel)
say(f"start {name} {attempt}")
while actions[min(attempt, len(actions)) - 1] == "hold" and not os.path.exists(name):
    time.sleep(0.02)
