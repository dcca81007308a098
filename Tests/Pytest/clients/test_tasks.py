"""Python functions as tasks, and the command that runs them."""

import asyncio
import datetime
import functools
import json
import re
import sqlite3
import subprocess
import sys
import threading

import pytest
from harness import ROOT, TIMEOUT, recipe, wait_until
from opentelemetry import trace
from opentelemetry.sdk.trace import TracerProvider
from opentelemetry.sdk.trace.export import SimpleSpanProcessor
from opentelemetry.sdk.trace.export.in_memory_span_exporter import InMemorySpanExporter
from proxy import Proxy
from tandem_client import AsyncTandem, JobFailed, OutcomeUnknown, Rejected, Tandem
from workers import PYTHON, processes_in

MORE_TASKS = """
import asyncio, os, socket, time
from tandem_client import AsyncTandem, Tandem

socket.setdefaulttimeout(0.1)
reports = AsyncTandem().queue("reports")
emails = Tandem().queue("emails")

@reports.task
async def parent() -> int:
    await asyncio.sleep(0)
    return os.getppid()

@emails.task(name="slow", timeout=0.1)
def hang() -> None:
    time.sleep(600)

@emails.around
def record(job):
    yield
    with open("finished", "a") as file:
        print(job.message["sender"], file=file)
"""


@pytest.fixture
def project(sandbox):
    sandbox.write("tasks.py", recipe("Define and run a task", {}, name="tasks"))
    sandbox.write("more.py", MORE_TASKS)
    return sandbox


def test_the_command_serves_all_queues_for_python_curl_and_recurring_messages(project, node):
    environment = {"TANDEM_URL": node.url}
    node.call("PUT", "/consumers/emails", {"recipient": "emails", "attempts": 1})
    worker = project.start(PYTHON, "-m", "tandem_client", "work", "tasks", "more", "--processes=1", env=environment)
    wait_until("the missing queue", lambda: node.request("GET", "/consumers/reports").ok)
    sender = f"""
import asyncio, more, tasks
assert tasks.welcome.using(result=True).using(delay=0.1).enqueue(17).result({TIMEOUT}) == "welcomed user 17"
more.hang.enqueue()
async def main():
    job = await more.parent.using(result=True).enqueue()
    assert await job.result({TIMEOUT}) == {worker.pid}
asyncio.run(main())
"""
    assert project.start(PYTHON, "-c", sender, env=environment).wait(TIMEOUT) == 0
    project.run("bash", "-ec", recipe("Start a task without Python", {"127.0.0.1:12345": node.address}, name="tasks"))
    node.call("POST", "/recurring/welcome/run")
    finished = project.directory / "finished"
    wait_until("the jobs", lambda: set(finished.read_text().split()) == {"emails", "shop", "cron"})
    assert "timed out after 0.1 s" in node.get("/consumers/emails/open?state=dead").text
    worker.terminate()
    assert worker.wait(TIMEOUT) == 0
    wait_until("the end of its children", lambda: not processes_in(project.directory))


def test_the_command_explains_its_mistakes(project):
    for arguments, text in [
        (["app/tasks.py"], "Use a name such as app.tasks"),
        (["json"], "There are no tasks in json"),
        (["tasks", "--queue=emials"], "The queues are: emails"),
        (["tasks", "--timeout=soon"], "not a duration"),
        (["tasks", "--threads=1", "--preload"], "--preload forks child processes"),
    ]:
        command = [PYTHON, "-m", "tandem_client", "work", *arguments]
        process = project.start(*command, env={"TANDEM_URL": f"127.0.0.1:{project.port()}"}, stderr=subprocess.PIPE)
        assert text in process.communicate(timeout=TIMEOUT)[1] and process.returncode == 2


def test_enqueue_names_a_wrong_argument(queue):
    @queue.task
    def greet(user, *others, self=None, **extras):
        return [user, others, self, extras]

    @queue.task
    def strict(user):
        pass

    for call, text in [
        (lambda: strict.enqueue(), "missing .* 'user'"),
        (lambda: strict.enqueue(usr=1), "unexpected .* 'usr'"),
        (lambda: strict.enqueue(1, 2), "strict: too many"),
        (lambda: greet.enqueue(datetime.date.today()), "'user' is not JSON"),
        (lambda: greet.enqueue([{1: "a"}]), "'user' is not JSON: the key 1"),
        (lambda: greet.enqueue(1, float("nan")), "'others' is not JSON"),
        (lambda: greet.enqueue(1, tags={"a"}), "'tags' is not JSON"),
        (lambda: greet.using(dealy=1).enqueue(1), "dealy"),
        (lambda: queue.task(name="greet")(json.dumps), "both the task 'greet'"),
        (lambda: queue.around(asyncio.sleep), "plain def"),
    ]:
        with pytest.raises((TypeError, ValueError), match=text):
            call()
    assert queue.status()["unread"] == 0
    job = greet.using(result=True).enqueue("ü", 2, self=3, delay=4)
    queue.work(queue.tasks, until_empty=True)
    assert job.result() == ["ü", [2], 3, {"delay": 4}]
    assert greet(1) == [1, (), None, {}]


def test_two_functions_never_share_a_name_but_a_module_can_be_reloaded(client):
    def scaler(factor):
        def scale(number):
            return number * factor

        return scale

    for first, second in [
        (scaler(2), scaler(3)),
        (lambda: 1, lambda: 2),
        (json.JSONEncoder().encode, json.JSONEncoder(indent=1).encode),
        (functools.partial(pow, 2), functools.partial(pow, 3)),
    ]:
        queue = client.queue("names")
        queue.task(first, name="same")
        queue.task(first, name="same")
        with pytest.raises(ValueError, match="both the task 'same'"):
            queue.task(second, name="same")
    with pytest.raises(TypeError, match="no name"):
        queue.task(functools.partial(pow, 2))
    for version in (1, 2):
        exec(f"@queue.task\ndef reloaded(): return {version}", {"queue": queue, "__name__": "shop"})
    assert queue.tasks.tasks["reloaded"]() == 2


def test_a_hook_does_not_commit_the_work_of_a_cancelled_handler(queue):
    database = sqlite3.connect(":memory:", check_same_thread=False)
    database.execute("CREATE TABLE steps (step)")
    stop, has_ended = threading.Event(), threading.Event()

    @queue.around
    def transaction(job):
        try:
            with database:
                yield
        finally:
            has_ended.set()

    def stop_halfway(job):
        database.execute("INSERT INTO steps VALUES (1)")
        stop.set()
        job.cancelled.wait(TIMEOUT)

    queue.enqueue(1)
    queue.work(stop_halfway, grace=0, stop=stop)
    assert has_ended.wait(TIMEOUT) and not database.execute("SELECT * FROM steps").fetchall()
    database.close()


def test_a_malformed_job_is_dead_at_once_and_an_unknown_task_is_retried(client):
    queue = client.queue("malformed")
    queue.create(attempts=2, backoff=[])
    queue.task(name="known")(lambda: None)
    cases = [
        ("known", "must be a JSON object", 1),
        ({"task": ["known"]}, "must be a JSON object", 1),
        ({"task": "known", "args": "ab"}, "args must be an array", 1),
        ({"task": "known", "kwarg": {}}, "unknown field 'kwarg'", 1),
        ({"task": "known", "kwargs": {"newer": 1}}, "unexpected keyword argument 'newer'", 2),
        ({"task": "this.s"}, "unknown task 'this.s'; this worker has: known", 2),
        ({"task": "os.getpid"}, "unknown task", 2),
    ]
    jobs = queue.enqueue_many([content for content, *_ in cases], result=True)
    queue.work(queue.tasks, until_empty=True)
    for job, (_, reason, attempts) in zip(jobs, cases, strict=True):
        with pytest.raises(JobFailed, match=reason) as failure:
            job.result()
        assert failure.value.attempt == attempts
    assert "this" not in sys.modules


def test_a_hook_surrounds_an_async_task_and_sees_its_error(plain, queue):
    jobs = AsyncTandem(plain.url).queue(queue.name)
    events = []

    @jobs.around
    def transaction(job):
        events.append("begin")
        try:
            yield
        except ZeroDivisionError:
            events.append("rollback")
            raise
        events.append("commit")

    @jobs.task
    async def divide(divisor):
        await asyncio.sleep(0)
        events.append(str(1 // divisor))

    async def main():
        await divide.enqueue(1)
        await divide.enqueue(0)
        await jobs.work(jobs.tasks, until_empty=True)

    asyncio.run(main())
    assert events == ["begin", "1", "commit", "begin", "rollback"]


def test_the_sender_and_the_task_share_a_trace(queue):
    exporter, provider = InMemorySpanExporter(), TracerProvider()
    provider.add_span_processor(SimpleSpanProcessor(exporter))
    trace.set_tracer_provider(provider)
    tracer = trace.get_tracer("application")

    @queue.task
    async def traced():
        tracer.start_span("query").end()

    with tracer.start_as_current_span("request"):
        traced.enqueue()
    queue.work(queue.tasks, until_empty=True)
    request, query, run = exporter.get_finished_spans()
    assert run.name == "run traced"
    assert (run.parent.span_id, query.parent.span_id) == (request.context.span_id, run.context.span_id)
    assert query.context.trace_id == request.context.trace_id


def test_a_key_makes_one_job_whatever_the_trace(plain, queue):
    tracer = TracerProvider().get_tracer("application")

    @tracer.start_as_current_span("request")
    def enqueue(client, argument, key=None):
        return client.queue(queue.name).task(lambda _: None, name="keyed").using(key=key).enqueue(argument).id

    direct = Tandem(plain.url)
    assert enqueue(direct, 1, "order-1") == enqueue(direct, 1, "order-1")
    with pytest.raises(Rejected, match="already used"):
        enqueue(direct, 2, "order-1")
    with Proxy(plain.url) as proxy:
        lossy = Tandem(proxy.url, timeout=2)
        # This reads the queue's recipient, so that only the responses to the send are lost.
        enqueue(lossy, 1, "order-1")
        proxy.losses = 100
        with pytest.raises(OutcomeUnknown) as failure:
            enqueue(lossy, 3)
    enqueue(direct, 3, failure.value.key)
    assert queue.status()["unread"] == 2


def test_mypy_checks_the_arguments_of_enqueue_and_create(project):
    lines = [
        "import more, tasks",
        "tasks.welcome.using(delay='1h').enqueue(user_id=17).result()",
        "async def send() -> int: return (await more.parent.enqueue()).id",
        "tasks.welcome.enqueue('17')  # wrong",
        "tasks.welcome.using(result=True).enqueue(user=17)  # wrong",
        "tasks.emails.create(atempts=3)  # wrong",
    ]
    project.write("app.py", "\n".join(lines))
    command = [sys.executable, "-m", "mypy", "--no-site-packages", "--follow-imports=silent", "app.py"]
    mypy = project.start(*command, env={"MYPYPATH": str(ROOT / "Sources/Client/Python")}, stdout=subprocess.PIPE)
    output = mypy.communicate(timeout=3 * TIMEOUT)[0]
    rejected = {lines[int(number) - 1] for number in re.findall(r"app.py:(\d+): error", output)}
    assert rejected == {line for line in lines if line.endswith("# wrong")}, output
