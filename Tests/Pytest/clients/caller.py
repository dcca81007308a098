"""The Python caller for callers.py, which describes what it does."""

import os
import sys
from typing import Any

from tandem_client import Tandem, TandemError

operation, name, timeout = sys.argv[1:]
try:
    tandem = Tandem(timeout=float(timeout))
    if operation == "send":
        tandem.send("alice", name, "hello")
    elif operation == "read":
        list(tandem.messages(recipient=name))
    elif operation == "enqueue":
        options: dict[str, Any] = {"sender": os.environ["SENDER"]} if "SENDER" in os.environ else {}
        tandem.queue(name).enqueue("hello", **options)
    elif operation == "result":
        tandem.queue(name).job(int(os.environ["JOB"])).result(float(timeout))
    elif operation == "cancel":
        queue = tandem.queue(name)
        job = queue.job(int(os.environ["JOB"])) if "JOB" in os.environ else queue.enqueue("hello")
        print(str(job.cancel()).lower(), file=sys.stderr)
    else:
        tandem.queue(name).status()
except (TandemError, ValueError) as error:
    sys.exit(f"{type(error).__name__}: {error}")
