"""What an application declares in its code: attempts, periodic tasks and the settings of queues."""

import shlex

import pytest
from harness import TANDEM, recipe, wait_until
from tandem_client import JobFailed, Rejected, Retry, Tandem, current_job
from tandem_client._drift import warn_of_drift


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
    assert deploy(hourly)["next"] == deploy(hourly)["next"]
    client.request("PATCH", path, {"paused": True})
    client.request("POST", f"{path}/run")
    assert {"cron": "0 9 * * MON", "state": "paused"}.items() <= deploy(weekly).items()
    assert capsys.readouterr().out == "sending the digest\n"
    with pytest.raises(Rejected, match="periodic task digest"):
        deploy(weekly.replace("MON", "MOON"))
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


def test_wrong_options_are_explained(queue):
    cases: list = [
        ({"attempts": 0}, "whole number"),
        ({"retries": 1}, "no option 'retries'"),
        ({"cron": "@daily", "every": "1h"}, "either cron or every"),
        ({"every": "daily"}, "not a duration"),
        ({"every": 0}, "at least 1 second"),
        ({"time_zone": "UTC"}, "only to cron"),
        ({"cron": "@daily"}, "missing .* 'user'"),
    ]
    for options, text in cases:
        with pytest.raises((TypeError, ValueError), match=text):
            queue.task(lambda user: None, name="greet", **options)
            queue.work(queue.tasks, until_empty=True)


def test_the_printed_command_gives_a_queue_its_declared_settings(sandbox, plain, queue, caplog):
    changes: list = [
        {"attempts": 0, "lease": 60, "timeout": "90s", "backoff": [0.5, "60m"], "rate": "10/60s", "dead_to": "a b"},
        {"ordered": True, "max_leased": 5, "labels": {"team": "a"}, "match": {"kind": ["b", "a"]}, "recipients": ["x"]},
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
