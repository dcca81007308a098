"""The Python package inside an application: its event loops, its network, and handlers that misbehave."""

import asyncio
import concurrent.futures
import contextvars
import decimal
import logging
import pickle
import subprocess
import sys
import threading

import pytest
from harness import TIMEOUT, wait_until
from proxy import Proxy
from tandem_client import AsyncTandem, JobFailed, Rejected, Tandem, Unavailable
from workers import PYTHON


def run_program(sandbox, plain, program, *arguments):
    """Returns the exit status and the error output, which includes warnings."""
    command = [PYTHON, "-W", "always::ResourceWarning", sandbox.write("program.py", program), *arguments]
    process = sandbox.start(*command, env={"TANDEM_URL": plain.url}, stderr=subprocess.PIPE)
    errors = process.communicate(timeout=TIMEOUT)[1]
    return process.returncode, errors


def test_the_blocking_client_uses_no_thread_event_loop_or_proxy_variable(sandbox, plain):
    program = f"""
import asyncio, gc, os, threading, tandem_client
os.environ.update(http_proxy="http://127.0.0.1:{sandbox.port()}", no_proxy="", NO_PROXY="")
client = tandem_client.Tandem()
sent = client.send("a", "blocking", 1)
assert list(client.messages(recipient="blocking")) == [sent]
assert threading.active_count() == 1
assert not any(isinstance(each, asyncio.AbstractEventLoop) for each in gc.get_objects())
"""
    assert run_program(sandbox, plain, program) == (0, "")


def test_a_client_with_open_connections_can_be_pickled(queue):
    pickle.loads(pickle.dumps(queue)).enqueue(1)
    assert queue.status()["unread"] == 1


def test_event_loops_in_many_threads_share_a_client_and_leak_nothing(sandbox, plain, queue):
    program = """
import asyncio, concurrent.futures, os, sys, tandem_client
queue = tandem_client.AsyncTandem().queue(sys.argv[1])
with concurrent.futures.ThreadPoolExecutor(8) as pool:
    list(pool.map(lambda number: asyncio.run(queue.enqueue(number)), range(100)))
assert len(os.listdir("/proc/self/fd")) < 10
"""
    assert run_program(sandbox, plain, program, queue.name) == (0, "")
    assert queue.status()["unread"] == 100


@pytest.mark.parametrize("kind", [Tandem, AsyncTandem])
def test_one_silent_connection_discards_all_idle_ones(plain, kind, monkeypatch):
    monkeypatch.setattr("tandem_client._transport.ATTEMPT_SECONDS", 0)

    async def main(proxy):
        client = kind(proxy.url, timeout=4)

        def call(method, *arguments):
            return asyncio.to_thread(method, *arguments) if kind is Tandem else method(*arguments)

        while len(proxy.connections) < 4:
            await asyncio.gather(*(call(client.request, "GET", "/messages?sender=none&wait=0.1s") for _ in range(4)))
        proxy.forget_connections()
        assert (await call(client.send, "a", "nat", "through"))["content"] == "through"

    with Proxy(plain.url) as proxy:
        asyncio.run(main(proxy))


def test_a_send_outlasts_the_pages_of_a_proxy(plain, queue):
    with Proxy(plain.url) as proxy:
        proxy.pages = [404, 200, 502]
        Tandem(proxy.url).queue(queue.name).enqueue(1)
        proxy.pages = [404] * 100
        with pytest.raises(Unavailable, match="not Tandem's response") as failure:
            Tandem(proxy.url, timeout=1).queue(queue.name).enqueue(2)
    # A program that catches `Rejected` for a 404 still gets it.
    assert isinstance(failure.value, Rejected) and failure.value.status == 404
    assert queue.status()["unread"] == 1


def test_a_result_that_a_firewall_refuses_does_not_stall_the_worker(plain, queue):
    refused, other = queue.enqueue_many(["<script>", "harmless"], result=True)
    with Proxy(plain.url) as proxy:
        proxy.forbidden = b"<script>"
        Tandem(proxy.url, timeout=4).queue(queue.name).work(lambda job: job.content, until_empty=True)
    assert other.result() == "harmless"
    with pytest.raises(JobFailed, match="403"):
        refused.result()


def test_a_body_that_is_too_large_is_rejected(client, secure):
    for each in (client, Tandem(**secure)):
        with pytest.raises(Rejected) as rejection:
            each.queue("shop/large").enqueue("x" * 2**25)
        assert rejection.value.status == 413


def test_a_worker_outlasts_a_failure_to_get_a_token(secure):
    failures: list[Exception] = []

    def token():
        if failures:
            raise failures.pop()
        return secure["token"]

    queue = Tandem(**secure | {"token": token}).queue("shop/tokens")
    queue.create(attempts=1, lease=15)
    job = queue.enqueue(1, result=True)
    # If the ack waited for the backoff, these failures would outlast the lease.
    queue.work(lambda job: failures.extend([OSError("the provider is down")] * 7), until_empty=True)
    assert job.result() is None


def test_a_worker_needs_neither_the_default_executor_nor_its_client(plain, queue):
    async def main():
        executor = concurrent.futures.ThreadPoolExecutor()
        executor.shutdown()
        asyncio.get_running_loop().set_default_executor(executor)
        client = AsyncTandem(plain.url.replace("127.0.0.1", "localhost"))
        await client.queue(queue.name).work(lambda job: client.close(), until_empty=True)

    job = queue.enqueue(1, result=True)
    asyncio.run(main())
    assert job.result() is None


def test_a_job_does_not_see_the_context_of_the_previous_one(queue):
    tenant = contextvars.ContextVar("tenant", default="none")

    def handle(job):
        previous = tenant.get()
        tenant.set(job.content)
        return previous

    async def handle_async(job):
        return handle(job)

    for handler in (handle, handle_async):
        jobs = queue.enqueue_many(["a", "b"], result=True)
        queue.work(handler, until_empty=True)
        assert [job.result() for job in jobs] == ["none", "none"]


def test_whatever_a_handler_raises_is_its_reason(queue):
    class Proxying(Exception):
        def __getattr__(self, name):
            raise KeyError(name)

    kinds = [KeyboardInterrupt, GeneratorExit, StopIteration, asyncio.CancelledError, SystemExit, Proxying]
    errors = {kind.__name__: kind for kind in kinds}

    def handle(job):
        raise errors[job.content]("\ud800" * 10**5)

    async def handle_async(job):
        handle(job)

    async def exit_in_a_task(job):
        async def exit():
            sys.exit()

        await (asyncio.create_task(exit()) if job.content == "SystemExit" else handle_async(job))

    for handler in (handle, handle_async, lambda job: exit_in_a_task(job)):
        jobs = queue.enqueue_many(list(errors), result=True)
        queue.work(handler, until_empty=True)
        for job, name in zip(jobs, errors, strict=True):
            with pytest.raises(JobFailed, match=name):
                job.result()


def test_the_death_of_a_job_is_logged_as_an_error_with_its_traceback(client, caplog):
    queue = client.queue("logged")
    queue.create(attempts=2, backoff=[])
    queue.enqueue(0)
    queue.work(lambda job: 1 / job.content, until_empty=True)
    logged = [(record.levelno, record.exc_info[0]) for record in caplog.records if "of logged" in record.message]
    assert logged == [(logging.WARNING, ZeroDivisionError), (logging.ERROR, ZeroDivisionError)]


def test_a_worker_learns_of_a_new_limit_on_attempts(client, caplog):
    queue = client.queue("limited")
    queue.create(backoff=[])
    stop = threading.Event()

    def handle(job):
        client.request("PATCH", "/consumers/limited", {"attempts": 3})
        if job.attempt == 3:
            stop.set()
        raise ValueError

    queue.enqueue(0)
    queue.work(handle, stop=stop)
    assert [record.levelname for record in caplog.records] == ["WARNING", "WARNING", "ERROR"]


def test_a_long_integer_can_be_listed_and_fails_its_job(plain, client, queue):
    body = f'{{"sender":"a","recipient":"{queue.name}","content":[[{"7" * 4400}]]}}'
    sent = plain.request("POST", "/messages", data=body.encode(), headers={"Content-Type": "application/json"}).json()
    assert [each["content"] for each in client.messages(recipient=queue.name)] == [[[decimal.Decimal("7" * 4400)]]]
    queue.work(lambda job: None, until_empty=True)
    with pytest.raises(JobFailed, match="more digits"):
        queue.job(sent["id"]).result()


def test_too_many_abandoned_threads_stop_the_worker(queue):
    end = threading.Event()
    queue.enqueue_many(range(101))
    with pytest.raises(RuntimeError, match="ignored their cancellation"):
        queue.work(lambda job: end.wait(TIMEOUT), concurrency=100, timeout=0.01)
    end.set()
    assert {"leased": 0, "dead": 101}.items() <= queue.status().items()


def test_a_delayed_job_is_found_by_its_id_alone(queue):
    ids = [queue.enqueue(divisor, delay=0.1, result=True).id for divisor in (1, 0)]
    wait_until("the delivery", lambda: queue.status()["unread"] == 2)
    queue.work(lambda job: 1 / job.content, until_empty=True)
    assert queue.job(ids[0]).result() == 1
    with pytest.raises(JobFailed, match="ZeroDivisionError"):
        queue.job(ids[1]).result()


def test_children_ignore_sigterm_have_a_fresh_context_and_loop_and_retire(sandbox, plain, queue):
    program = """
import asyncio, contextvars, os, signal, sys, tandem_client
tenant = contextvars.ContextVar("tenant", default=None)

def handle(job):
    assert tenant.get() is None
    tenant.set(job.content)
    asyncio.get_event_loop().run_until_complete(asyncio.sleep(0))
    asyncio.get_event_loop().close()
    signal.raise_signal(signal.SIGTERM)
    return os.getpid()

if __name__ == "__main__":
    tandem_client.Tandem().queue(sys.argv[1]).work(handle, processes=1, max_jobs=2, until_empty=True)
"""
    jobs = queue.enqueue_many(range(4), result=True)
    assert run_program(sandbox, plain, program, queue.name) == (0, "")
    first, second, third, fourth = (job.result() for job in jobs)
    assert first == second != third == fourth


def test_a_childs_output_and_log_survive_its_crash(sandbox, plain, queue):
    program = """
import logging, os, sys, tandem_client
os.environ.pop("PYTHONUNBUFFERED", None)
os.dup2(2, 1)

def handle(job):
    print("printed")
    logging.getLogger("shop").info("logged")
    os._exit(1)

if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO)
    tandem_client.Tandem().queue(sys.argv[1]).work(handle, processes=1, until_empty=True)
"""
    queue.enqueue(1)
    status, output = run_program(sandbox, plain, program, queue.name)
    assert status == 0 and "printed" in output and "logged" in output


def test_the_workers_terminal_does_not_suspend_a_handlers_program(sandbox, plain, queue):
    program = """
import os, pty, subprocess, sys, tandem_client

def handle(job):
    # Like ffmpeg, this changes the terminal's settings and reads its input.
    return subprocess.call("stty -echo <&2 && cat", shell=True)

if __name__ == "__main__":
    if pty.fork()[0]:
        os.wait()
    else:
        tandem_client.Tandem().queue(sys.argv[1]).work(handle, processes=1, timeout=20, until_empty=True)
"""
    job = queue.enqueue(1, result=True)
    run_program(sandbox, plain, program, queue.name)
    assert job.result() == 0


def test_a_replacement_that_is_killed_while_it_starts_costs_no_attempt(sandbox, plain, queue):
    program = """
import os, signal, sys, tandem_client
if os.path.exists("short-of-memory"):
    os.rmdir("short-of-memory")
    signal.raise_signal(signal.SIGKILL)

def handle(job):
    os.mkdir(job.content)

if __name__ == "__main__":
    tandem_client.Tandem().queue(sys.argv[1]).work(handle, processes=1, max_jobs=1, until_empty=True)
"""
    jobs = queue.enqueue_many(["short-of-memory", "next"], result=True)
    status, errors = run_program(sandbox, plain, program, queue.name)
    assert status == 0 and "killed by SIGKILL" in errors
    assert [job.result() for job in jobs] == [None, None]


@pytest.mark.parametrize("condition", ["True", "__name__ == '__main__'"])
def test_a_handler_that_a_child_cannot_load_leases_no_job(sandbox, plain, queue, condition):
    program = f"""
import sys, tandem_client
if {condition}:
    def handle(job): pass
    tandem_client.Tandem().queue(sys.argv[1]).work(handle, processes=1)
"""
    queue.enqueue(1)
    status, errors = run_program(sandbox, plain, program, queue.name)
    assert status == 1 and "A child process can't load the handler. Define the handler at the top level" in errors
    assert queue.status()["unread"] == 1
