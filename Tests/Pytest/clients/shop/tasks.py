import asyncio
import concurrent.futures
import contextlib
import multiprocessing
import os
import signal
import threading
import time

import django
from asgiref.sync import sync_to_async
from django.contrib.auth.models import Group
from django.core.cache import caches
from django.db import connection, connections, transaction
from django.dispatch import receiver
from django.tasks import task
from django.tasks.signals import task_enqueued, task_finished, task_started

SIGNALS = {task_enqueued: "enqueued", task_started: "started", task_finished: "finished"}


class OutOfStock(Exception):
    pass


@task
def create_group(name):
    return Group.objects.get_or_create(name=name)[0].name


@task
async def has_group(name):
    return await Group.objects.filter(name=name).aexists()


@task(takes_context=True, priority=2, queue_name="emails")
def succeed_on_attempt(context, attempt):
    if context.attempt < attempt:
        raise OutOfStock("no chairs")
    return context.task_result.id


@task(takes_context=True)
def own_status(context):
    context.task_result.refresh()
    return context.task_result.status


@task
def open_connections():
    caches["default"].close = lambda: os.makedirs("cache-closed", exist_ok=True)
    return backend_pid.call()


@task
def backend_pid():
    return connection.cursor().execute("SELECT pg_backend_pid()").fetchone()[0]


@task
async def hang():
    try:
        await asyncio.sleep(600)
    finally:
        os.mkdir("cleaned-up")


@task
def sleep(is_stubborn):
    while is_stubborn:
        with contextlib.suppress(Exception):
            time.sleep(600)
    time.sleep(600)


LOOPS: set[asyncio.AbstractEventLoop] = set()


@task
async def count_loops():
    LOOPS.add(asyncio.get_running_loop())
    # The worker cleans up only the connections of its own thread.
    assert await sync_to_async(threading.current_thread)() is threading.main_thread()
    return len(LOOPS)


CACHE_CLIENTS: set[object] = set()


@task
def count_cache_clients():
    CACHE_CLIENTS.add(caches["default"])
    return len(CACHE_CLIENTS)


@task
def use_pool():
    with multiprocessing.Pool(1) as pool:
        return pool.apply(name_of_model)


def name_of_model():
    return Group.__name__


@task
def query_in_pool():
    """What the task sees before and after its pool, and what the pool's process sees."""
    connections["memory"].cursor().execute("CREATE TABLE IF NOT EXISTS kept AS SELECT 7")
    caches["default"].opened_by = os.getpid()
    with transaction.atomic():
        before = sessions()
        # The pool of connections now has the only one, and would hand it to both processes.
        connections["pooled"].close()
        with multiprocessing.get_context("fork").Pool(1, initializer=django.setup) as pool:
            forked = pool.apply(sessions)
        return [before, forked, sessions()]


def sessions():
    with transaction.atomic():
        pooled = connections["pooled"].cursor().execute("SELECT pg_backend_pid()").fetchone()[0]
        kept = connections["memory"].cursor().execute("SELECT * FROM kept").fetchone()[0]
        cache = getattr(caches["default"], "opened_by", None)
        return {"default": backend_pid.call(), "pooled": pooled, "cache": cache, "memory": kept}


@task
async def await_executor():
    await asyncio.to_thread(time.sleep, 600)


@task
def wait_in_executor():
    concurrent.futures.ThreadPoolExecutor().submit(time.sleep, 600).result()


@task
def crash():
    os.kill(os.getpid(), signal.SIGKILL)


@task
def return_a_model():
    return Group()


@task
def return_too_much():
    return "x" * 2_000_000


@receiver(list(SIGNALS))
def record(signal, task_result, **_):
    with open("signals", "a") as file:
        file.write(f"{task_result.id} {SIGNALS[signal]} {task_result.status}\n")
