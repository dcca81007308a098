"""What an application declares in its code: attempts, periodic tasks and the settings of queues."""

import re
import shlex
import threading

import pytest
from harness import TANDEM, TIMEOUT, recipe, wait_until
from tandem_client import JobFailed, Rejected, Retry, Tandem, current_job
from tandem_client._drift import warn_of_drift
from tandem_client._values import QueueSettings


def printed_command(caplog):
    [warning] = caplog.messages
    caplog.clear()
    return [TANDEM, *shlex.split(warning.partition("run: tandem ")[2])]


def test_a_task_can_have_fewer_attempts_than_its_queue(client, caplog):
    queue = client.queue("own-attempts")
    queue.create(attempts=3, backoff=[])
    runs = []

    def fail():
        job = current_job()
        assert job
        runs.append(job.content["task"])
        raise Retry(after=0)

    jobs = [queue.task(fail, name=str(limit), attempts=limit).using(result=True).enqueue() for limit in (1, 2, 9)]
    # The first job uses up its attempt in a worker that dies.
    client.request("POST", "/consumers/own-attempts/lease", {"for": "1s"})
    wait_until("the end of the lease", lambda: not queue.status()["leased"])
    queue.work(queue.tasks, until_empty=True)
    assert sorted(runs) == list("22999") and queue.status()["dead"] == 3
    assert "The task 9 gets only the 3 attempts" in caplog.text
    with pytest.raises(JobFailed, match="no attempt left"):
        jobs[0].result()
    runs.clear()
    client.request("POST", "/consumers/own-attempts/redrive", {})
    queue.work(queue.tasks, until_empty=True)
    assert sorted(runs) == list("122999")


def test_a_task_with_one_attempt_does_not_start_again_after_a_stop(client):
    queue = client.queue("one-attempt")
    queue.create(attempts=3)
    stop = threading.Event()

    @queue.task(attempts=1)
    def outlasts_grace():
        job = current_job()
        assert job
        stop.set()
        job.cancelled.wait(TIMEOUT)

    outlasts_grace.enqueue()
    queue.work(queue.tasks, grace=0, stop=stop)
    assert {"leased": 0, "waiting": 0, "dead": 1}.items() <= queue.status().items()


def test_periodic_tasks_follow_the_code_but_keep_a_pause(sandbox, secure, caplog, capsys):
    client = Tandem(**secure)
    path = "/recurring/shop%2Fmail.periodic.digest"

    def deploy(code):
        emails = client.queue("shop/mail")
        emails.create()
        exec(code, {"emails": emails, "__name__": "shop"})
        emails.work(emails.tasks, until_empty=True)
        return client.request("GET", path)

    weekly = recipe("Periodic tasks", {}, name="tasks")
    hourly = "emails.task(lambda: None, name='digest', every=3600)"
    assert deploy(weekly)["timeZone"] == "Europe/Berlin"
    assert not caplog.messages
    assert deploy(hourly)["next"] == deploy(hourly)["next"]
    [change] = caplog.messages
    assert re.search('Changed the periodic task shop/mail.periodic.digest from .*"0 9 .* to .*"1h"', change)
    client.request("PATCH", path, {"paused": True})
    client.request("POST", f"{path}/run")
    assert {"cron": "0 9 * * MON", "state": "paused"}.items() <= deploy(weekly).items()
    assert capsys.readouterr().out == "sending the digest\n"
    with pytest.raises(Rejected, match="periodic task digest"):
        deploy(weekly.replace("MON", "MOON"))
    caplog.clear()
    deploy("emails.task(lambda: None, name='digest')")
    sandbox.run(*printed_command(caplog), *(f"--{name}={value}" for name, value in secure.items()))
    assert client.request("GET", "/recurring")["recurring"] == []


def test_a_worker_without_periodic_tasks_needs_only_the_scope_of_its_queue(secure, secret, caplog):
    Tandem(**secure).queue("shop/plain").create()
    token = secret.token("new", "worker", "--scope", "receive:shop/plain")
    queue = Tandem(**{**secure, "token": token}).queue("shop/plain")
    queue.task(lambda: None, name="plain")
    queue.work(queue.tasks, until_empty=True)
    assert not caplog.messages


def test_the_jobs_of_a_periodic_task_expire_and_do_not_overlap(sandbox, plain, client, caplog):
    queue = client.queue("no-overlap")
    queue.create()
    has_started, may_end = threading.Event(), threading.Event()

    @queue.task(cron="0 0 29 2 *", expires=0.05, group="report")
    def report():
        has_started.set()
        may_end.wait(TIMEOUT)

    queue.work(queue.tasks, until_empty=True)
    sandbox.run(*printed_command(caplog), f"--url={plain.url}")
    client.request("POST", "/recurring/no-overlap.periodic.report/run")
    report.enqueue()
    wait_until("the expiry", lambda: not list(client.messages(recipient=queue.name)))

    queue.task(report._function, cron="0 0 29 2 *", group="report")
    queue.work(queue.tasks, until_empty=True)
    assert not has_started.is_set()
    client.request("POST", "/recurring/no-overlap.periodic.report/run")
    second = report.using(expires=None).enqueue()
    worker = threading.Thread(target=lambda: queue.work(queue.tasks, concurrency=2, until_empty=True), daemon=True)
    worker.start()
    assert has_started.wait(TIMEOUT)
    assert client.request("GET", f"/consumers/no-overlap/messages/{second.id}")["waitsFor"] == "group"
    may_end.set()
    worker.join(TIMEOUT)


@pytest.mark.parametrize("cause", ["gateway", "scope"])
def test_a_worker_serves_its_queue_although_it_cannot_schedule(request, secure, secret, caplog, cause):
    arguments = {"url": request.getfixturevalue("gateway").url} if cause == "gateway" else secure
    sender = Tandem(**arguments).queue("shop/unscheduled")
    sender.create()
    sender.enqueue({"task": "tick"})
    if cause == "scope":
        arguments = secure | {"token": secret.token("new", "worker", "--scope", "receive:shop/unscheduled")}
    queue = Tandem(**arguments).queue(sender.name)
    runs = []
    queue.task(lambda: runs.append(1), name="tick", every="1h")
    queue.work(queue.tasks, until_empty=True)
    assert runs == [1] and "Can't schedule the periodic task tick" in caplog.text


def test_wrong_options_are_explained(queue):
    cases: list = [
        ({"attempts": 0}, "whole number"),
        ({"retries": 1}, "no option 'retries'"),
        ({"cron": "@daily", "every": "1h"}, "either cron or every"),
        ({"every": "daily"}, "not a duration"),
        ({"every": 0}, "at least 1 second"),
        ({"time_zone": "UTC"}, "only to cron"),
        ({"expires": 0}, "longer than 0"),
        ({"group": 7}, "must be text"),
        ({"cron": "@daily"}, "missing .* 'user'"),
    ]
    for options, text in cases:
        with pytest.raises((TypeError, ValueError), match=text):
            queue.task(lambda user: None, name="greet", **options)
            queue.work(queue.tasks, until_empty=True)


def test_the_printed_command_for_other_recipients_has_only_a_declared_cleanup(sandbox, plain, queue, caplog):
    warn_of_drift(queue.name, {"recipients": ["x"]}, queue.status(), plain.url)
    status, errors = sandbox.attempt(*printed_command(caplog))
    assert status == 1 and "--remove-handled 1d" in errors
    settings: QueueSettings = {"recipients": ["x"], "remove_handled": "1d"}
    warn_of_drift(queue.name, settings, queue.status(), plain.url)
    assert caplog.text.count("instead of") == 1
    sandbox.run(*printed_command(caplog))
    warn_of_drift(queue.name, settings, queue.status(), plain.url)
    assert not caplog.messages


def test_the_printed_command_gives_a_queue_its_declared_settings(sandbox, plain, queue, caplog):
    changes: list = [
        {"attempts": 0, "lease": 60, "timeout": "90s", "backoff": [0.5, "60m"], "rate": "10/60s", "dead_to": "a b"},
        {"ordered": True, "max_leased": 5, "labels": {"team": "a"}, "match": {"kind": ["b", "a"]}},
        {"ordered": False, "timeout": None, "backoff": [], "rate": None, "dead_to": None, "remove_handled": None},
        {"max_messages": 5, "max_bytes": "1GiB"},
        {"max_messages": None, "max_bytes": None},
    ]
    for settings in changes:
        warn_of_drift(queue.name, settings, queue.status(), plain.url)
        assert caplog.text.count("instead of") == len(settings)
        sandbox.run(*printed_command(caplog))
        warn_of_drift(queue.name, settings, queue.status(), plain.url)
        assert not caplog.messages
