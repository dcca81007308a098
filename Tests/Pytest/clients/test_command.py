"""The Python worker command in an existing application: its imports, its state, and tasks that hang or crash."""

import os
import re
import signal

import pytest
from harness import TIMEOUT, wait_until
from tandem_client import JobFailed
from worker_command import call, output_of
from workers import PYTHON, processes_in

PROCESSES = ["--processes=1", "--processes=1 --preload"]


@pytest.mark.parametrize("options", [*PROCESSES, "--threads=1"])
def test_each_job_of_a_package_gets_the_context_of_the_import_and_a_log_line(sandbox, queue, start, options):
    code = """
decimal.getcontext().rounding = decimal.ROUND_HALF_UP
assert current_job() is None

@queue.task
def price():
    rounded = round(decimal.Decimal("2.665"), 2)
    decimal.getcontext().rounding = decimal.ROUND_DOWN
    return [str(rounded), current_job().id]

@queue.task
async def async_price():
    return price()
"""
    (sandbox.directory / "tasks").mkdir()
    sandbox.write("tasks/legacy.py", "import missing_library")
    sandbox.write("tasks/test_prices.py", "import missing_test_tool")
    jobs = [call(queue, name) for name in ("price", "async_price", "price")]
    output = output_of(start(code, f"{options} --until-empty -v", "tasks/prices.py"))
    assert [job.result() for job in jobs] == [["2.67", job.id] for job in jobs]
    assert output.count("price): attempt 1 succeeded after") == 3
    assert output.count("Can't import") == 1 and "Can't import tasks.legacy" in output


@pytest.mark.parametrize("options", ["--processes=3", "--processes=3 --preload"])
def test_a_timeout_raises_in_the_task_and_every_failure_has_a_name_and_a_stack(plain, queue, start, options):
    code = """
@queue.around
def report(job):
    try:
        yield
    except Exception as error:
        say(f"{job.content['task']} raised {type(error).__name__}")
        raise

@queue.task(timeout=0.1)
def reads():
    ends = socket.socketpair()
    ends[0].recv(1)

@queue.task(timeout=0.1)
def computes():
    sum(range(10**15))

@queue.task(timeout=0.1)
async def awaits():
    await asyncio.sleep(600)

@queue.task
def crashes():
    resource.setrlimit(resource.RLIMIT_CORE, (0, 0))
    ctypes.string_at(0)
"""
    reasons = dict.fromkeys(["reads", "computes", "awaits"], "timed out") | {
        "crashes": "its process was killed by SIGS"
    }
    jobs = {name: call(queue, name) for name in reasons}
    output = output_of(start(code, f"{options} --until-empty"))
    assert "reads raised JobTimeout" in output and "awaits raised JobTimeout" in output
    for name, job in jobs.items():
        assert f"({name}): attempt 1 failed: {reasons[name]}" in output and f" in {name}\n" in output
        assert f" in {name}\n" in plain.get(f"{queue._queue._path}/messages/{job.id}").json()["detail"]


@pytest.mark.parametrize("options", ["--processes=1", "--threads=1"])
def test_the_timeout_of_a_queue_is_logged_with_the_stack(plain, queue, start, options):
    plain.call("PATCH", queue._queue._path, {"timeout": "1s"})
    call(queue, "hangs")
    output = output_of(start("@queue.task\ndef hangs(): time.sleep(600)", f"{options} --until-empty"))
    assert "(hangs): attempt 1 failed: timed out after 1 s" in output and " in hangs\n" in output


@pytest.mark.parametrize("options", PROCESSES)
def test_a_cancelled_jobs_child_runs_its_exit_handlers_before_the_report(sandbox, plain, queue, start, options):
    code = """
@queue.task(timeout=0.1)
async def waits():
    atexit.register(os.mkdir, "exited")
    await asyncio.to_thread(time.sleep, 600)
"""
    start(code, options)
    job = call(queue, "waits")
    with pytest.raises(JobFailed, match="timed out"):
        job.result(TIMEOUT)
    assert (sandbox.directory / "exited").exists()
    assert "JobTimeout" in plain.get(f"{queue._queue._path}/messages/{job.id}").json()["detail"]


def test_the_event_loop_of_a_child_runs_between_jobs(sandbox, queue, start):
    code = """
@queue.task
async def schedule(name):
    asyncio.get_running_loop().call_later(0.1, os.mkdir, name)
"""
    worker = start(code, "--processes=1")
    for name in "ab":
        call(queue, "schedule", name)
        wait_until("the timer", (sandbox.directory / name).exists)
    worker.terminate()
    assert "Traceback" not in output_of(worker)


@pytest.mark.parametrize("options", PROCESSES)
def test_the_pool_of_a_task_starts_as_it_does_outside_a_worker(sandbox, queue, start, options):
    code = """
import multiprocessing

@queue.task
def pooled():
    with multiprocessing.Pool(1) as pool:
        return pool.apply(multiprocessing.get_start_method)
"""
    job = call(queue, "pooled")
    output_of(start(code, f"{options} --until-empty"))
    assert job.result() == sandbox.run(PYTHON, "-c", "import multiprocessing as m; print(m.get_start_method())")


@pytest.mark.parametrize("options", ["--processes=1", "--threads=1"])
def test_a_hook_needs_no_variable_for_its_queue(queue, start, options):
    code = """
@Tandem().queue(queue.name).around
def hook(job):
    say("the hook ran")
    yield

@queue.task
def nothing(): pass
"""
    call(queue, "nothing")
    assert "the hook ran" in output_of(start(code, f"{options} --until-empty"))


def test_until_empty_follows_jobs_from_queue_to_queue(queue, start):
    code = """
other = Tandem().queue(queue.name + "-other")

@queue.task
def ping(left):
    time.sleep(0.2)
    pong.enqueue(left)

@other.task
def pong(left):
    ping.enqueue(left - 1) if left else say("the end")
"""
    call(queue, "ping", 2)
    assert "the end" in output_of(start(code, "--threads=1 --until-empty"))


def test_until_empty_ends_cleanly_while_one_worker_still_checks_the_queue_of_another(start):
    code = """
import contextvars, itertools
from tandem_client import _sessions, _worker
other = Tandem().queue(queue.name + "-other")

@queue.task
def ping(): pass

@other.task
def pong(): pass

is_slow = contextvars.ContextVar("is_slow", default=False)
checks = itertools.count()

async def exchange(session, *arguments, original=_sessions._exchange):
    while is_slow.get() and not session.closed:
        await asyncio.sleep(0.01)
    return await original(session, *arguments)

async def are_empty(consumers, original=_worker.are_empty):
    if next(checks) == 0:
        is_slow.set(True)
        await asyncio.gather(*(consumer.is_empty() for consumer in consumers))
    return await original(consumers)

_sessions._exchange, _worker.are_empty = exchange, are_empty
"""
    output = output_of(start(code, "--threads=1 --until-empty"))
    assert "Traceback" not in output and "Unclosed" not in output


PRELOADED = """
say("imported")
atexit.register(lambda: say(f"exit of {os.getpid()}"))

@queue.task
def family():
    return [os.getpid(), os.getppid()]

@queue.task
def freeze():
    os.mkdir("frozen")
    ctypes.PyDLL(None).sleep(600)
"""


def test_preloaded_children_come_from_one_template_and_end_with_the_worker(sandbox, queue, start):
    worker = start(PRELOADED, "--processes=1 --preload --max-jobs=1")
    first, template = call(queue, "family").result(TIMEOUT)
    # systemd signals every process of a service.
    os.kill(template, signal.SIGTERM)
    second, parent = call(queue, "family").result(TIMEOUT)
    assert first != second and parent == template != worker.pid
    assert len(os.listdir(f"/proc/{template}/task")) == 1
    call(queue, "freeze")
    wait_until("the job", (sandbox.directory / "frozen").exists)
    worker.kill()
    output = output_of(worker, -signal.SIGKILL)
    assert output.count("imported") == 1 and re.findall(r"exit of (\d+)", output) == [str(first), str(second)]
    wait_until("the end of its children", lambda: not processes_in(sandbox.directory))


def test_a_preloaded_child_removes_only_its_own_temporary_files(sandbox, queue, start):
    code = """
import tempfile
directories = [tempfile.TemporaryDirectory(prefix="scratch", dir=".")]

@queue.task
def exists():
    directories.append(tempfile.TemporaryDirectory(prefix="scratch", dir="."))
    return os.path.exists(directories[0].name)
"""
    jobs = [call(queue, "exists") for _ in range(2)]
    output_of(start(code, "--processes=1 --preload --max-jobs=1 --until-empty"))
    assert [job.result() for job in jobs] == [True, True]
    assert not list(sandbox.directory.glob("scratch*"))


def test_a_worker_without_its_template_exits_and_costs_no_attempt(queue, start):
    worker = start(PRELOADED, "--processes=1 --preload --max-jobs=2")
    os.kill(call(queue, "family").result(TIMEOUT)[1], signal.SIGKILL)
    queue.enqueue_many([{"task": "family"}] * 2)
    assert "The template process of --preload does not respond" in output_of(worker, 1)
    assert {"leased": 0, "dead": 0}.items() <= queue.status().items()


def test_a_crash_counts_toward_the_attempts_of_its_task(plain, queue, start):
    plain.call("PATCH", queue._queue._path, {"attempts": 5, "backoff": []})
    job = call(queue, "exits")
    code = "@queue.task(attempts=2)\ndef exits(): os._exit(3)"
    assert output_of(start(code, "--processes=1 --preload --until-empty")).count(" ERROR ") == 2
    with pytest.raises(JobFailed, match="exited with status 3") as failure:
        job.result()
    assert failure.value.attempt == 2


def test_preloaded_children_share_no_connection_and_no_position_in_a_file(sandbox, queue, start):
    code = """
import sqlite3
listener = socket.create_server(("127.0.0.1", 0))
connection = socket.create_connection(listener.getsockname())
metrics = socket.socket(type=socket.SOCK_DGRAM)
metrics.bind(("127.0.0.1", 0))
metrics.connect(metrics.getsockname())
table = open("table", "rb", buffering=0)
table.read(1)
database = sqlite3.connect("shop.db")
database.execute("CREATE TABLE users (name)")

@queue.task
def query():
    connection.sendall(b"query")

@queue.task
def read():
    metrics.send(b"count")
    return [table.read(1).decode(), metrics.recv(5).decode()]
"""
    sandbox.write("table", "abc")
    query, *reads = (call(queue, name) for name in ("query", "read", "read"))
    output = output_of(start(code, "--processes=1 --preload --max-jobs=1 --until-empty"))
    with pytest.raises(JobFailed, match="BrokenPipeError"):
        query.result()
    assert [job.result() for job in reads] == [["b", "count"]] * 2
    assert re.search(r"can't use the connections that the import has opened: 127.0.0.1:\d+\. Close them", output)
    assert re.search("SQLite databases .*shop.db", output)
