"""What `python -m tandem_client work` and Django's `tandem_worker` share."""

from __future__ import annotations

import argparse
import asyncio
import contextlib
import logging
import os
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from ._child import LOG_FORMAT
from ._connections import shared_connections
from ._drift import warn_of_drift
from ._errors import TandemError
from ._exit import CommandExit
from ._handlers import Handler
from ._queue import AsyncQueue
from ._runners import WorkOptions
from ._signals import Stop, stop_on_signals
from ._tasks import TaskQueue
from ._template import Template
from ._threads import WorkerLoop, run_inline
from ._transport import LAST_PAUSE, Transport, is_temporary, log
from ._values import QueueSettings, seconds
from ._worker import Worker

# A container often sees all cores of a large machine, but has the memory for only a few processes.
_DEFAULT_PROCESSES_MAX = 8


def add_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument("--queue", action="append", metavar="NAME", help="serve only this queue; repeatable")
    slots = parser.add_mutually_exclusive_group()
    default = f"one for each core, up to {_DEFAULT_PROCESSES_MAX}"
    slots.add_argument("--processes", type=_count, metavar="N", help=f"processes for each queue (default: {default})")
    slots.add_argument("--threads", type=_count, metavar="N", help="threads for each queue, instead of processes")
    parser.add_argument("--preload", action="store_true", help="load the application once, and fork the processes")
    parser.add_argument("--max-jobs", type=_count, metavar="N", help="replace a process after this many jobs")
    parser.add_argument("--timeout", type=_duration, metavar="TIME", help="fail an attempt after this time, such as 5m")
    parser.add_argument(
        "--grace", type=_duration, default=20, metavar="TIME", help="time for jobs to end after SIGTERM (default: 20s)"
    )
    parser.add_argument("--until-empty", action="store_true", help="exit once all queues are empty")


def _count(text: str) -> int:
    if not text.isdecimal() or int(text) < 1:
        raise argparse.ArgumentTypeError(f"{text!r} is not a whole number from 1")
    return int(text)


def _duration(text: str) -> float:
    try:
        return seconds(f"{text}s" if text[-1:].isdecimal() else text)
    except ValueError:
        raise argparse.ArgumentTypeError(f"{text!r} is not a duration such as 30s or 5m") from None


def select_queues(known: Collection[str], arguments: Mapping[str, Any]) -> list[str]:
    names = sorted(set(arguments["queue"] or known))
    for name in names:
        if name not in known:
            raise ValueError(f"There is no queue {name!r}. The queues are: {', '.join(sorted(known))}.")
    return names


async def create_if_allowed(queue: AsyncQueue, settings: QueueSettings) -> None:
    """A token that can only send or only work relies on an operator to create the queue."""
    try:
        await queue.create(**settings)
    except TandemError as error:
        if error.type != "scope-missing":
            raise


def serve(
    queues: Sequence[tuple[TaskQueue[Any], Handler]],
    arguments: Mapping[str, Any],
    settings: QueueSettings,
    command_exit: CommandExit,
) -> None:
    """Runs a worker for each queue until SIGTERM. Each has its own slots, so no queue can starve another."""
    threads = arguments["threads"]
    processes = None if threads else arguments["processes"] or min(os.cpu_count() or 1, _DEFAULT_PROCESSES_MAX)
    limits = [arguments[name] for name in ("max_jobs", "timeout", "grace", "until_empty")]
    options = WorkOptions(threads or 1, processes, *limits)
    if arguments["preload"] and threads:
        raise ValueError("--preload forks child processes. Omit it, or use --processes instead of --threads.")
    if arguments["verbose"]:
        options.is_verbose = True
        _show_info_log()
    with stop_on_signals(None) as stop, contextlib.ExitStack() as stack:
        if arguments["preload"]:
            options.template = Template([handler for _, handler in queues])
            stack.callback(options.template.close)
        for queue, _ in queues:
            run_inline(_ensure_exists(queue, settings, stop))
            log.info("Serving %s (%s: %d)", queue.name, "threads" if threads else "processes", threads or processes)
        WorkerLoop.run(_work(queues, options, stop, command_exit))


def _show_info_log() -> None:
    log.setLevel(min(log.getEffectiveLevel(), logging.INFO))
    if not log.hasHandlers():
        handler = logging.StreamHandler()
        handler.setFormatter(logging.Formatter(LOG_FORMAT))
        log.addHandler(handler)


async def _ensure_exists(queue: TaskQueue[Any], settings: QueueSettings, stop: Stop) -> None:
    blocking = AsyncQueue(Transport(queue._transport.settings, shared_connections), queue.name)
    is_missing = False
    while not stop.is_set():
        try:
            # Reading comes first, because a worker must also start when a full disk refuses every new queue.
            if is_missing:
                await create_if_allowed(blocking, settings)
            else:
                warn_of_drift(queue.name, settings, await blocking.status(), queue._transport.settings.nodes[0])
            return
        except TandemError as error:
            if error.type == "no-such-consumer" and not is_missing:
                is_missing = True
            elif is_temporary(error):
                log.warning("Can't open %s; retrying: %s", queue.name, error)
                await shared_connections.sleep(LAST_PAUSE)
            else:
                raise


async def _work(
    queues: Sequence[tuple[TaskQueue[Any], Handler]], options: WorkOptions, stop: Stop, command_exit: CommandExit
) -> None:
    workers = [Worker(queue._transport.settings, queue.name, handler, options, stop) for queue, handler in queues]
    for worker in workers:
        worker.team = workers
    tasks = [asyncio.ensure_future(worker.run()) for worker in workers]
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_EXCEPTION)
    finally:
        # If one worker fails, the others finish their jobs, and the process exits so that the failure is noticed.
        for worker in workers:
            worker.stop()
    await asyncio.wait(tasks)
    for worker in workers:
        await worker.close()
    command_exit.force_if(lambda: any(worker.delays_exit for worker in workers))
    await asyncio.gather(*tasks)
