"""Empty jobs per second for one Python worker: Tandem's package on one node, and RQ and Celery on Redis.

The workers import this file for their handlers. Libraries are imported late, because other benchmarks lack them.
"""

import collections
import contextlib
import os
import pathlib
import re
import signal
import statistics
import subprocess
import sys
import time
from collections.abc import Callable, Iterator

from servers import Failure, Servers, Tandem, is_listening

REDIS_PORT = 14379
REDIS = f"redis://127.0.0.1:{REDIS_PORT}"


def nothing(*_):
    pass


async def nothing_async(_):
    pass


def pause(job):
    time.sleep(job.content)
    return os.getpid()


def celery_app():
    import celery

    app = celery.Celery(broker=REDIS)
    app.task(name="nothing", ignore_result=True)(nothing)
    return app


def work_tandem(url, handler, slots):
    import tandem_client

    tandem_client.Tandem(url).queue("jobs").work(handler, **slots)


def work_rq(forks):
    import redis
    import rq

    worker = rq.Worker if forks else rq.SimpleWorker
    worker(["jobs"], connection=redis.from_url(REDIS)).work(logging_level="WARNING")


def work_celery(*options):
    celery_app().worker_main(["worker", "--loglevel=WARNING", "--without-mingle", "--without-gossip", *options])


class Redis(Servers):
    def start(self):
        if is_listening(REDIS_PORT):
            raise Failure(f"port {REDIS_PORT} is in use; stop the program that listens there")
        self.run("redis", "redis-server", "--bind", "127.0.0.1", "--port", REDIS_PORT, "--dir", self.folder)
        self.wait(lambda: is_listening(REDIS_PORT))


def rate(servers: Servers, call: str, backlog: Callable[[], int], seconds: int) -> float:
    """Measures from the worker's first jobs, until the time is up or the backlog is nearly gone."""
    full = backlog()
    program = f"from workers import *; {call}"
    servers.run("worker", sys.executable, "-c", program, cwd=pathlib.Path(__file__).parent, process_group=0)
    try:
        servers.wait(lambda: backlog() < full - 50)
        first, began = backlog(), time.monotonic()
        servers.wait(lambda: time.monotonic() > began + seconds or backlog() < full * 0.2, seconds + 60, pause=0.25)
        return (first - backlog()) / (time.monotonic() - began)
    finally:
        # Some workers have child processes.
        with contextlib.suppress(ProcessLookupError):
            os.killpg(servers.processes["worker"].pid, signal.SIGKILL)


def tandem(handler: str, seconds: int, **slots: int) -> float:
    import tandem_client

    with Tandem(voters=1) as node:
        queue = tandem_client.Tandem(node.url).queue("jobs")
        queue.create(remove_handled=None)
        for _ in range(30):
            queue.enqueue_many([{}] * 1000)
        call = f"work_tandem({node.url!r}, {handler}, {slots})"
        return rate(node, call, lambda: queue.status()["unread"], seconds)


def mixed_jobs() -> str:
    """Shows whether jobs that are leased ahead wait behind a long one. The long ones come in bursts."""
    import tandem_client

    durations = ([0.001] * 400 + [2] * 4) * 3
    with Tandem(voters=1) as node:
        queue = tandem_client.Tandem(node.url).queue("jobs")
        queue.create()
        for number in range(4):
            program = f"from workers import *; work_tandem({node.url!r}, pause, {{}})"
            node.run(f"worker-{number}", sys.executable, "-c", program, cwd=pathlib.Path(__file__).parent)
        node.wait(lambda: len({job.result() for job in queue.enqueue_many([0.2] * 4, result=True)}) == 4)
        began = time.monotonic()
        jobs = [job for part in (durations[:1000], durations[1000:]) for job in queue.enqueue_many(part, result=True)]
        node.wait(lambda: not queue.status()["backlog"], 120, pause=0.1)
        elapsed = time.monotonic() - began
        shares = collections.Counter(job.result() for job, length in zip(jobs, durations, strict=True) if length == 2)
    return f"Four workers, 1,200 jobs of 1 ms and 12 of 2 s: {elapsed:.1f} s; long jobs each: {sorted(shares.values())}"


def rq(forks: bool, seconds: int) -> float:
    import redis
    from rq import Queue

    with Redis() as server, redis.from_url(REDIS) as connection:
        queue = Queue("jobs", connection=connection)
        queue.enqueue_many([Queue.prepare_data("workers.nothing", result_ttl=0) for _ in range(3000)])
        return rate(server, f"work_rq({forks})", lambda: len(queue), seconds)


def celery(options: list[str], seconds: int) -> float:
    import redis

    with Redis() as server, redis.from_url(REDIS) as connection, celery_app() as app:
        with app.connection_for_write() as broker:
            for _ in range(5000):
                app.send_task("nothing", connection=broker, ignore_result=True)
        return rate(server, f"work_celery(*{options})", lambda: connection.llen("celery"), seconds)


ROWS: dict[str, Callable[[int], float]] = {
    "Tandem, 1 thread": lambda seconds: tandem("nothing", seconds, concurrency=1),
    "Tandem, 8 threads": lambda seconds: tandem("nothing", seconds, concurrency=8),
    "Tandem, 32 threads": lambda seconds: tandem("nothing", seconds, concurrency=32),
    "Tandem, 32 asyncio tasks": lambda seconds: tandem("nothing_async", seconds, concurrency=32),
    "Tandem, 1 process": lambda seconds: tandem("nothing", seconds, processes=1),
    "Tandem, 2 processes": lambda seconds: tandem("nothing", seconds, processes=2),
    "Tandem, 8 processes": lambda seconds: tandem("nothing", seconds, processes=8),
    "RQ, a fork for each job": lambda seconds: rq(True, seconds),
    "RQ, `SimpleWorker`": lambda seconds: rq(False, seconds),
    "Celery, `solo`": lambda seconds: celery(["--pool=solo"], seconds),
    "Celery, 2 processes": lambda seconds: celery(["--concurrency=2"], seconds),
    "Celery, 8 processes": lambda seconds: celery(["--concurrency=8"], seconds),
}


def comparison(wanted: list[str], seconds: int, rounds: int) -> Iterator[str]:
    # CELERY_BROKER_URL would replace the Redis of this run.
    for name in [name for name in os.environ if name.startswith(("CELERY_", "RQ_"))]:
        del os.environ[name]
    yield subprocess.check_output(["redis-server", "--version"], text=True).split(" sha")[0]
    yield "Tandem syncs each ack to disk. Redis does not sync.\n"
    pattern = re.compile("|".join(wanted))
    names = [name for name in ROWS if pattern.search(name)]
    rates = [{name: ROWS[name](seconds) for name in names} for _ in range(rounds)]
    yield "| Worker | Jobs per second | Range |\n|---|--:|--:|"
    for name in names:
        own = [each[name] for each in rates]
        yield f"| {name} | {statistics.median(own):,.0f} | {min(own):,.0f} to {max(own):,.0f} |"
    if pattern.search("mixed"):
        yield f"\n{mixed_jobs()}"
