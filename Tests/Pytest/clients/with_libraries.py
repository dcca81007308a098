"""Python tasks beside libraries with global state. `Tests/Tools/phases/clients PATH --django` runs these tests."""

import gzip
import json

import pytest
from harness import TIMEOUT, recipe
from proxy import Proxy
from tandem_client import Tandem
from workers import PYTHON

TASKS = recipe("Define and run a task", {}, name="tasks")


@pytest.fixture(params=[[], ["--preload"]], ids=["spawned", "preloaded"])
def work(sandbox, node, request):
    def work(code, names, **environment):
        sandbox.write("tasks.py", code)
        queue = Tandem(node.url).queue("emails")
        queue.create(backoff=[])
        jobs = queue.enqueue_many([{"task": name, "args": [17]} for name in names], result=True)
        command = ["-m", "tandem_client", "work", "tasks", "--processes=1", "--until-empty", *request.param]
        assert sandbox.start(PYTHON, *command, env={"TANDEM_URL": node.url, **environment}).wait(TIMEOUT) == 0
        return [job.result() for job in jobs]

    return work


def test_a_module_of_tasks_can_apply_gevents_patches(work):
    code = f"from gevent import monkey\nmonkey.patch_all()\n{TASKS}\n@emails.task\nasync def echo(value): return value"
    assert work(code, ["welcome", "echo"] * 2) == ["welcomed user 17", 17] * 2


def test_a_task_sees_the_context_of_flask(work):
    code = """
import flask
flask.Flask("shop").app_context().push()
emails.task(lambda _: flask.current_app.name, name="app")
"""
    assert work(TASKS + code, ["app"] * 2) == ["shop"] * 2


def test_an_annotation_can_name_an_import_for_type_checkers(work):
    code = """
import typing
if typing.TYPE_CHECKING:
    from models import UserId

@emails.task
def typed(user: UserId) -> UserId:
    return user

@emails.task
def relay(user):
    return typed.using(delay="1h").enqueue(user).id > 0
"""
    assert work(TASKS + code, ["relay", "typed"]) == [True, 17]


def test_sentry_gets_one_event_for_an_error_a_timeout_and_a_crash(node, work):
    code = """
import os, time, tandem_client

def first_attempt(action):
    return lambda _: tandem_client.current_job().attempt > 1 or action()

emails.task(first_attempt(lambda: sentry_sdk.set_tag("user", "a") or 1 / 0), name="raises")
emails.task(first_attempt(lambda: time.sleep(600)), name="hangs", timeout=4)
emails.task(first_attempt(lambda: os._exit(3)), name="exits")
"""
    with Proxy(node.url) as sentry:
        sentry.pages = [200] * 100
        code = TASKS + recipe("Wrap each job", {}, name="tasks") + code
        work(code, ["raises", "hangs", "exits"], SENTRY_DSN=sentry.url.replace("//", "//key@") + "/1")
    envelopes = [[json.loads(line) for line in gzip.decompress(body).splitlines()] for _, body in sentry.requests]
    raised, timed_out, crashed = (each[2] for each in envelopes if each[1]["type"] == "event")
    assert raised["exception"]["values"][0]["type"] == "ZeroDivisionError" and "user" in raised["tags"]
    assert timed_out["exception"]["values"][0]["type"] == "JobTimeout" and "user" not in timed_out.get("tags", {})
    assert "(exits): attempt 1 failed" in crashed["logentry"]["formatted"]
