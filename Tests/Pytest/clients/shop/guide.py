"""Uses each feature in Django's guide to tasks. `manage.py shell` imports this module to run it."""

import asyncio
import contextlib
import datetime
import functools
import subprocess
import sys
import time
import unittest
from pathlib import Path

from django.contrib.auth.models import Group
from django.db import transaction
from django.tasks import default_task_backend as backend
from django.tasks.exceptions import InvalidTask, TaskResultDoesNotExist, TaskResultMismatch
from django.utils import timezone
from tandem_client import JobFailed

from .tasks import (
    OutOfStock,
    crash,
    create_group,
    has_group,
    own_status,
    return_a_model,
    return_too_much,
    succeed_on_attempt,
)

raises = unittest.TestCase().assertRaisesRegex


def finished(result):
    deadline = time.monotonic() + 60
    while not result.is_finished:
        assert time.monotonic() < deadline, result
        time.sleep(0.05)
        result.refresh()
    return result


def signals(result):
    lines = [line.split(" ", 1) for line in Path("signals").read_text().splitlines()]
    return [event for id, event in lines if id == result.id]


def check_mistakes(waiting):
    raises(TypeError, "'name' is not JSON", create_group.enqueue, timezone.now())
    raises(TypeError, "'attempt'", succeed_on_attempt.enqueue)
    raises(InvalidTask, "typo", create_group.using, queue_name="typo")
    raises(ValueError, "not finished", lambda: waiting.return_value)
    raises(TaskResultMismatch, "create_group", crash.get_result, waiting.id)
    for id in ["", "17", "default:0", "default:1", "default:999999", "other:5", "default:" + "9" * 5000]:
        raises(TaskResultDoesNotExist, ".", backend.get_result, id)


def check_results(retried):
    assert (finished(retried).status, retried.return_value, retried.attempts) == ("SUCCESSFUL", retried.id, 2)
    assert retried.enqueued_at < retried.started_at <= retried.finished_at
    first_attempt = ["started RUNNING", "finished READY"]
    assert signals(retried) == ["enqueued READY", *first_attempt, "started RUNNING", "finished SUCCESSFUL"]
    assert succeed_on_attempt.get_result(retried.id).kwargs == {"attempt": 2}
    assert asyncio.run(backend.aget_result(retried.id)).return_value == retried.id
    assert finished(own_status.enqueue()).return_value == "RUNNING"
    large = finished(asyncio.run(has_group.aenqueue("ü" * 20_000)))
    assert large.return_value is False and backend.get_result(large.id).args == ["ü" * 20_000]


def check_times():
    due = timezone.now() + datetime.timedelta(seconds=1)
    assert finished(create_group.using(run_after=due).enqueue("soon")).started_at.timestamp() > due.timestamp() - 0.001
    assert finished(create_group.using(run_after=due).enqueue("overdue")).return_value == "overdue"
    later = backend.get_result(create_group.using(run_after=due + datetime.timedelta(days=1)).enqueue("later").id)
    assert (later.status, later.args) == ("READY", ["later"]) and due < later.enqueued_at < timezone.now()


def check_transactions():
    results = []
    with transaction.atomic():
        Group.objects.create(name="committed")
        transaction.on_commit(lambda: results.append(has_group.enqueue("committed")))
    assert finished(results[0]).return_value is True
    with contextlib.suppress(OutOfStock), transaction.atomic():
        transaction.on_commit(functools.partial(create_group.enqueue, "rolled back"))
        raise OutOfStock
    assert finished(has_group.enqueue("rolled back")).return_value is False


def check_errors():
    [error] = finished(crash.enqueue()).errors
    assert error.exception_class is JobFailed and "SIGKILL" in error.traceback
    invalid = finished(return_a_model.enqueue())
    assert invalid.attempts == 1 and "not JSON" in invalid.errors[0].traceback
    oversized = finished(return_too_much.enqueue())
    assert oversized.status == "FAILED"
    deadline = time.monotonic() + 60
    while signals(oversized)[-1] != "finished FAILED":
        assert time.monotonic() < deadline, signals(oversized)
        time.sleep(0.05)
    Path("unlisted.py").write_text("open('imported', 'w')")
    for name in ["unlisted.run", "os.getpid", "shop.tasks.record"]:
        raises(JobFailed, "unknown task", backend.queue("default").enqueue({"task": name}, result=True).result)
    assert not Path("imported").exists()
    failed = finished(succeed_on_attempt.enqueue(3))
    assert (failed.status, failed.errors[0].exception_class) == ("FAILED", OutOfStock)
    assert signals(failed)[-1] == "finished FAILED"
    assert 'raise OutOfStock("no chairs")' in failed.errors[0].traceback


by_priority = [create_group.using(priority=level).enqueue(str(level)) for level in (-100, -1, 0, 1, 2, 10, 100)]
retried = succeed_on_attempt.enqueue(attempt=2)
check_mistakes(backend.get_result(by_priority[0].id))
worker = subprocess.Popen([sys.executable, "manage.py", "tandem_worker", "--processes=1"])
try:
    assert sorted(by_priority, key=lambda result: finished(result).started_at, reverse=True) == by_priority
    check_results(retried)
    check_times()
    check_transactions()
    check_errors()
finally:
    worker.terminate()
assert worker.wait(60) == 0
