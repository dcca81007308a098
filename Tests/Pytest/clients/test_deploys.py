"""Python senders and workers through rolling deploys, and through renames of their queues."""

import functools
import json
import threading

import pytest
from harness import TANDEM
from proxy import Proxy
from tandem_client import JobFailed, Rejected, Tandem, current_job


def run_once(queue):
    stop = threading.Event()

    @queue.around
    def stop_after_the_job(job):
        stop.set()
        yield

    queue.work(queue.tasks, stop=stop)


def passes_arguments(function):
    @functools.wraps(function)
    async def wrapper(*args, **kwargs):
        return function(*args, **kwargs)

    return wrapper


@pytest.mark.parametrize("attempts", [1, 2])
def test_only_an_attempt_that_started_counts_against_the_limit_of_a_task(client, attempts):
    name = f"deploy-{attempts}"
    client.queue(name).create(backoff=[])
    job = client.queue(name).enqueue({"task": "charge", "kwargs": {"currency": "EUR"}}, result=True)
    runs = []

    def charge(currency):
        runs.append(getattr(current_job(), "attempt", None))
        raise TypeError("charge() got a declined card")

    def deploy(function, task="charge"):
        queue = client.queue(name)
        queue.task(function, name=task, attempts=attempts)
        return queue

    run_once(deploy(charge, "other"))
    run_once(deploy(lambda: None))
    run_once(deploy(passes_arguments(lambda: None)))
    new = deploy(charge)
    new.work(new.tasks, until_empty=True)
    assert runs == [4, 5][:attempts]
    with pytest.raises(JobFailed, match="declined card$"):
        job.result()


def test_a_refusal_without_a_count_costs_a_task_no_attempt(client):
    queue = client.queue("uncounted")
    queue.create(backoff=[])
    job = queue.task(lambda: "ran", name="new", attempts=1).using(result=True).enqueue()
    [delivery] = client.request("POST", "/consumers/uncounted/lease", {})["deliveries"]
    reason = "unknown task 'new'; this worker has: old"
    client.request("POST", "/consumers/uncounted/nack", {"leases": [delivery["lease"]], "reason": reason})
    queue.work(queue.tasks, until_empty=True)
    assert job.result() == "ran"


def test_an_old_worker_on_a_gateway_costs_a_task_no_attempt(gateway):
    old, new = (Tandem(gateway.url).queue("rolling") for _ in range(2))
    old.create()
    old.task(lambda: None, name="old")
    job = new.task(lambda: "ran", name="new", attempts=1).using(result=True).enqueue()
    run_once(old)
    new.work(new.tasks, until_empty=True)
    assert job.result(timeout=5) == "ran"


def test_enqueue_sends_to_the_recipient_of_its_queue_and_reads_that_rarely(plain, client):
    client.queue("mailer").create(recipient="letters", remove_handled="1d")
    with Proxy(plain.url) as proxy:
        queue = Tandem(proxy.url).queue("mailer")
        jobs = [queue.enqueue(number, result=True) for number in range(3)]
        assert [path for path, _ in proxy.requests] == ["/consumers/mailer"] + ["/messages"] * 3
        client.queue("mailer").work(lambda job: job.content, until_empty=True)
        assert [job.result() for job in jobs] == [0, 1, 2]
        client.request("PATCH", "/consumers/mailer", {"recipient": "parcels"})
        queue._transport.settings.routes["mailer"].read_at -= 10
        assert [queue.enqueue(3).id] == [each["id"] for each in client.messages(recipient="parcels")]
    client.queue("several").create(recipients=["mail", "sms"], remove_handled="1d")
    with pytest.raises(Rejected, match="gets the messages to mail, sms"):
        client.queue("several").enqueue(1)


def test_a_token_that_can_only_send_enqueues_to_the_name(secure, secret):
    Tandem(**secure).queue("shop/blind").create()
    token = secret.token("new", "sender", "--scope", "send:shop/blind", "--to-any")
    Tandem(**secure | {"token": token}).queue("shop/blind").enqueue(1)
    assert Tandem(**secure).queue("shop/blind").status()["unread"] == 1


def test_results_and_periodic_tasks_follow_a_rename(sandbox, node):
    client = Tandem(node.url)

    def apply(queues):
        queues = {name: settings | {"removeHandled": "1d"} for name, settings in queues.items()}
        file = sandbox.write("tandem.json", json.dumps({"version": 2, "queues": queues}))
        sandbox.run(TANDEM, "apply", "-f", file, "--prune", f"--url={node.url}")

    def work(name):
        queue = client.queue(name)
        queue.task(lambda: name, name="tick", every="1h")
        queue.work(queue.tasks, until_empty=True)

    apply({"emails": {}})
    emails = client.queue("emails")
    jobs = [emails.enqueue({"task": "tick"}, result=True)]
    apply({"mailer": {"recipient": "emails"}})
    jobs += [client.queue(name).enqueue({"task": "tick"}, result=True) for name in ("emails", "mailer")]
    work("emails")
    work("mailer")
    assert [job.result() for job in jobs] == ["emails", "mailer", "mailer"]
    assert client.queue("mailer").job(jobs[0].id).result() == "emails"
    [timetable] = client.request("GET", "/recurring")["recurring"]
    assert timetable["message"]["recipient"] == "emails"
    client.request("DELETE", "/consumers/emails")
    assert Tandem(node.url).queue("emails").job(jobs[1].id).result() == "mailer"
    client.queue("audit").create(recipient="emails", remove_handled="1d")
    with pytest.raises(Rejected, match="each of audit, mailer"):
        Tandem(node.url).queue("emails").job(jobs[1].id).result()
