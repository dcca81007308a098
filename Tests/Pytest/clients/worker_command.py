"""For tests of the Python worker command, which the fixture `start` runs."""

from harness import TIMEOUT

HEADER = """
import asyncio, atexit, ctypes, decimal, os, resource, socket, time
from tandem_client import Tandem, current_job
queue = Tandem().queue(os.environ["QUEUE"])
def say(text): os.write(1, f"{text}\\n".encode())
"""


def output_of(worker, status=0):
    output = worker.communicate(timeout=TIMEOUT)[0]
    assert worker.returncode == status, output
    return output


def call(queue, task, *args):
    return queue.enqueue({"task": task, "args": args}, result=True)
