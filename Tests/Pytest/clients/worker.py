"""The Python worker for scenarios.yaml. A first argument --asyncio or --processes replaces the threads."""

import asyncio
import ctypes
import fcntl
import os
import resource
import subprocess
import sys
import time

from tandem_client import AsyncTandem, Fail, Retry, Tandem, TandemError


class Odd(BaseException):
    def __str__(self):
        raise ValueError("not printable")


def say(line):
    os.write(1, f"{line}\n".encode())


def begin(job):
    """Returns the action, unless it raises."""
    name, actions = job.content["name"], job.content["do"]
    say(f"start {name} {job.attempt}")
    action = actions[min(job.attempt, len(actions)) - 1]
    if action == "raise":
        raise RuntimeError(f"broken {name}")
    if action == "fail":
        raise Fail(f"hopeless {name}")
    if action == "retry":
        raise Retry(f"later {name}", after=0.2)
    if action == "odd":
        raise Odd
    if action == "echo":
        say(f"number {job.content['number']}")
    if action == "exit":
        sys.exit(3)
    if action == "crash":
        resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
        ctypes.string_at(0)
    if action == "block":
        time.sleep(600)
    if action == "freeze":
        seconds = job.content.get("seconds", 600)
        with subprocess.Popen(["sleep", str(seconds)]):
            # Unlike CDLL, PyDLL keeps the GIL during a call.
            ctypes.PyDLL(None).sleep(seconds)
    return action


def is_held(job, action):
    return action in ("hold", "quit") and not os.path.exists(job.content["name"])


async def hold_lock(job, action):
    """Fails if an earlier attempt still runs. A cancellation ends neither the program nor the thread."""
    lock = os.open(f"{job.content['name']}.lock", os.O_CREAT)
    fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    if action == "lock in a program":
        program = await asyncio.create_subprocess_exec("sleep", "600", pass_fds=[lock])
        await program.wait()
    if action == "lock in a thread":
        await asyncio.to_thread(time.sleep, 600)


def handle(job):
    action = begin(job)
    if action.startswith("lock"):
        return hold_lock(job, action)
    if action == "hang":
        time.sleep(600)
    while is_held(job, action):
        if job.cancelled.wait(0.02):
            say(f"cancelled {job.content['name']}")
            if action == "quit":
                return "unfinished"
            raise RuntimeError("cancelled")
    return job.content.get("value")


async def handle_async(job):
    action = begin(job)
    while action == "hang" or is_held(job, action):
        try:
            await asyncio.sleep(0.02)
        except asyncio.CancelledError:
            say(f"cancelled {job.content['name']}")
            if action == "quit":
                return "unfinished"
            if action == "hold":
                raise
    return job.content.get("value")


async def work_async(queue, **options):
    async with AsyncTandem() as tandem:
        await tandem.queue(queue).work(handle_async, **options)


def main(queue, slots, grace, timeout=None):
    options: dict = {"processes" if "--processes" in sys.argv else "concurrency": int(slots), "grace": float(grace)}
    if timeout:
        options["timeout"] = float(timeout)
    if "--asyncio" in sys.argv:
        asyncio.run(work_async(queue, **options))
    else:
        Tandem().queue(queue).work(handle, **options)


if __name__ == "__main__":
    try:
        main(*(argument for argument in sys.argv[1:] if not argument.startswith("--")))
    except TandemError as error:
        sys.exit(str(error))
