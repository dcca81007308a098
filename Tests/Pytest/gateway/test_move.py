"""The move from a cluster to gateways."""

import base64
import json
import re
import subprocess
import time
from functools import partial

import pytest
from harness import RELAXED, TANDEM, TIMEOUT, Node, kill, recipe, wait_for_http, wait_until
from jetstream import Nats, Queue, documented_accounts
from secured import Secret
from tandem_client import Tandem

BACKLOG = 5000


def send(node, recipient, contents, **fields):
    for start in range(0, len(contents), 1000):
        batch = [{"sender": "a", "recipient": recipient, "content": each} | fields for each in contents[start:][:1000]]
        node.call("POST", "/messages", batch)


def leases(deliveries):
    return [each["lease"] for each in deliveries]


def drain(queue, count):
    contents: list[str] = []
    while len(contents) < count:
        jobs = wait_until("more jobs", lambda: queue.lease(wait="1s", max=1000))
        queue.post("ack", leases=leases(jobs))
        contents += [job["message"]["content"] for job in jobs]
    assert queue.is_empty()
    return contents


def original_of(copy):
    """The message that had no attributes of its own."""
    attributes = copy.pop("attributes")
    assert len(attributes) == 3
    return copy | {"id": int(attributes["tandem-id"]), "timestamp": attributes["tandem-timestamp"]}


def migrate(sandbox, node, gateway, *flags):
    command = [TANDEM, "migrate", "--url", node.address, "--gateway", gateway.address, *flags]
    process = sandbox.start(*command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    return process.communicate(timeout=TIMEOUT)[0], process.returncode


def test_the_documented_move_takes_every_job(sandbox, report):
    servers = Nats(sandbox)
    [node], gateway = sandbox.cluster(1), servers.gateway_for_move()
    cluster = node.request("GET", "/status", headers={"Tandem-Cluster": "?"}).headers["Tandem-Cluster"]
    assert gateway.request("GET", "/messages?recipient=bob", headers={"Tandem-Cluster": cluster}).status_code == 421
    node.send(*(f"text {number}" for number in range(150)), {"json": [1, None]})
    assert node.request("POST", "/messages?sender=a&recipient=carol&expires=1h", json={"raw": True}).ok
    jobs, mail = Queue([node], "jobs"), Queue([node], "mail")
    jobs.create(removeHandled="1d", attempts=3, backoff=["1h"], lease="1h")
    backlog = [f"job {number}" for number in range(BACKLOG)]
    send(node, "jobs", backlog)
    taken = jobs.lease(max=400)
    assert len(taken) == 400
    jobs.post("ack", leases=leases(taken[0::4]))
    jobs.post("nack", leases=leases(taken[1::4]))
    jobs.post("nack", leases=leases(taken[2::4]), dead=True, reason="no disk")
    mail.create(keep=True, deadTo="failed")
    send(node, "mail", ["retried", "read", "moved", "unread"], priority=4)
    retried, read, moved = mail.lease(max=3)
    mail.post("ack", leases=leases([read]))
    mail.post("nack", leases=leases([moved]), dead=True, reason="no mailbox")
    mail.post("release", leases=leases([retried]), delay="1h")
    # Some come due before the move, some during it, and some afterwards.
    timed = [f"timed {number}" for number in range(300)]
    batch = [{"sender": "a", "recipient": "jobs", "content": each} for each in timed]
    node.call("POST", "/messages", [each | {"deliver": f"{1 + 50 * n}ms"} for n, each in enumerate(batch)])
    send(node, "jobs", ["next year"], deliver="300d")

    addresses = {"old.example.com:12345": node.address, "new.example.com:12345": gateway.address}
    script = recipe("Move to gateways", addresses | {"export TANDEM_SECRET=tandem.secret": ""}, name="gateway")
    began = time.monotonic()
    output = sandbox.run("bash", "-ec", f'tandem() {{ "{TANDEM}" "$@"; }}\n{script}')
    report(f"{output}\nin {time.monotonic() - began:.1f} s")

    for recipient in ("bob", "carol"):
        originals = [each | {"hlc": 0} for each in node.messages(recipient)]
        assert [original_of(copy) | {"hlc": 0} for copy in gateway.messages(recipient)] == originals
    open_jobs = [job for number, job in enumerate(backlog) if number >= 400 or number % 2]
    arrived = drain(Queue([gateway], "jobs"), len(open_jobs) + len(timed))
    assert [job for job in arrived if job.startswith("job")] == open_jobs
    assert sorted(job for job in arrived if not job.startswith("job")) == sorted(timed)
    dead = list(gateway.messages("jobs.dead"))
    assert [copy["content"] for copy in dead] == backlog[2:400:4]
    for copy, queue in [(dead[0], "jobs"), (next(gateway.messages("failed")), "mail")]:
        origin = json.loads(copy["attributes"]["dead"])
        assert (origin["consumer"], origin["attempts"], origin.get("reason")) == (queue, 1, None)
    assert drain(Queue([gateway], "mail"), 2) == ["retried", "unread"] and gateway.contents("failed") == ["moved"]
    assert sorted(gateway.contents("mail")) == sorted(node.contents("mail"))
    settings = Queue([gateway], "jobs").show()
    assert (settings["removeHandled"], settings["attempts"], settings["deadTo"]) == ("1d", 3, "jobs.dead")
    stream = f"TANDEM_{next(gateway.messages('jobs'))['id'] % 256}"
    subjects = servers.request(f"$JS.API.STREAM.INFO.{stream}", {"subjects_filter": ">"})["state"]["subjects"]
    assert len([name for name in subjects if "@" in name and not name.endswith("@removals")]) == 1
    output, status = migrate(sandbox, node, gateway)
    assert status == 1 and "already began" in output


def test_what_cannot_move_is_named_before_anything_is_copied(sandbox):
    servers = Nats(sandbox)
    [node], gateway = sandbox.cluster(1), servers.gateway_for_move()
    Queue([node], "orders").create(ordered=True)
    behind, ahead = Queue([node], "shared"), Queue([node], "ahead")
    behind.create()
    ahead.create(recipient="shared", removeHandled="1d")
    send(node, "orders", ["order"], group="customer")
    send(node, "shared", ["first", "second"])
    ahead.post("ack", leases=leases(ahead.lease()))
    send(node, "later", ["later"], deliver="1h")
    node.call("PUT", "/recurring/report", {"every": "1h", "message": {"sender": "a", "recipient": "b", "content": "c"}})
    node.call("PUT", "/retention", {"maxAge": "7d"})
    output, status = migrate(sandbox, node, gateway)
    obstacles = [line for line in output.splitlines() if line.startswith("Can't move")]
    names = ["ordered", "report", "retention"]
    assert status == 1 and len(obstacles) == len(names) and all(name in str(obstacles) for name in names), output
    assert "Forecast: The queue ahead has neither keep" in output and "Forecast: Copied without their group" in output
    assert gateway.contents("orders") == [] and gateway.get("/consumers").json()["consumers"] == []
    assert "is not a gateway" in migrate(sandbox, node, node)[0]
    output, status = migrate(sandbox, node, gateway, "--force")
    assert status == 0 and "group or priority: 1" in output and "ahead has neither keep" in output, output
    assert gateway.contents("orders") == ["order"]
    assert drain(Queue([gateway], "shared"), 2) == ["first", "second"]
    assert drain(Queue([gateway], "ahead"), 1) == ["second"]


@pytest.mark.ci
def test_the_dry_run_names_what_the_settings_do_not_show(sandbox):
    servers = Nats(sandbox)
    [node], gateway = sandbox.cluster(1), servers.ready_gateway(*servers.flags(), "--hold=20s")
    Queue([node], "old").create(recipient="renamed")
    node.call("PUT", "/consumers/fast", {"recipients": ["mail", "sms"]})
    for recipient in ("renamed", "mail", "sms"):
        send(node, recipient, ["job"])
    setup = "{version: 2, removed: {queues: [old]}, queues: {new: {recipient: renamed, removeHandled: 1d}, "
    setup += "fast: {recipient: mail, removeHandled: 1d}, slow: {recipient: sms, removeHandled: 1d}}}"
    sandbox.run(TANDEM, "apply", "-f", sandbox.write("tandem.yaml", setup), f"--url={node.url}")
    creation = {"json": {"QueueName": "amazon"}, "headers": {"X-Amz-Target": "AmazonSQS.CreateQueue"}}
    assert node.request("POST", "/", **creation).ok
    send(node, "marked", ["full"], attributes={str(number): "" for number in range(32)})
    send(node, "timed", ["due"], deliver="1ms")
    node.wait_for(1, "timed")

    output, status = migrate(sandbox, node, gateway, "--dry-run")
    obstacles = [line for line in output.splitlines() if line.startswith("Can't move")]
    causes = ["it is draining", "fast for its former recipient sms", "SQS clients of amazon", "--ids-above 1000000000."]
    assert status == 1 and len(obstacles) == len(causes) and all(cause in str(obstacles) for cause in causes), output
    for change in ("too many attributes: 1", "scheduled or recurring: 1", "Idempotency keys"):
        assert change in output, output
    assert "start below --ids-above" in servers.failure(*servers.flags(), "--ids-above=1000000000")
    assert "must be from 1" in servers.failure(*servers.flags(), f"--ids-above={2**53}", status=2)
    for path in ("/", "/123456789012/amazon"):
        assert "Point SQS clients at" in gateway.request("POST", path, **creation).json()["message"]


@pytest.mark.ci
def test_neither_acknowledgement_turns_off_the_other_check(sandbox):
    secret, servers = Secret(sandbox), Nats(sandbox)
    flag = f"--secret={secret.path}"
    gateway, [node] = servers.gateway(*servers.flags(partitions=1), flag, "--hold=20s"), sandbox.cluster(1, flag)
    for server in (node, gateway):
        server.use_tls(secret.ca, secret.admin)
    node.send("old")
    node.call("POST", "/revocations", {"issuer": "tandem", "subject": "mallory"})
    gateway.wait_for_leaders()
    for acknowledgement, remedy in {"--force": "--secret-rotated", "--secret-rotated": "--ids-above"}.items():
        output, status = migrate(sandbox, node, gateway, flag, acknowledgement)
        assert status == 1 and remedy in output and gateway.contents("bob") == [], output
    output, status = migrate(sandbox, node, gateway, flag, "--force", "--secret-rotated")
    assert status == 0 and gateway.contents("bob") == ["old"], output


@pytest.mark.ci
def test_ids_above_names_the_stream_limit_that_stops_it(sandbox):
    servers = Nats(sandbox, settings=documented_accounts("max_streams: 1"))
    servers.retry("$JS.API.STREAM.CREATE.OTHER", {"name": "OTHER"})
    assert "raise the account's stream limit" in servers.failure(*servers.flags(), "--ids-above=1000000000")


def test_a_restored_cluster_moves_with_the_suggested_ids(sandbox):
    low = Nats(sandbox, name="low")
    [lost] = sandbox.cluster(1)
    lost.send("before")
    sandbox.run(TANDEM, "backup", f"--url={lost.url}", "tandem.backup")
    sandbox.run(TANDEM, "restore", "tandem.backup", "--id=r", "--data=restored")
    node = Node(sandbox, TANDEM, f"127.0.0.1:{sandbox.port()}", "--id=r", "--data=restored", *RELAXED)
    wait_for_http(f"{node.url}/readyz")
    node.send("after")
    positions = [message["id"] for message in node.messages("bob")]
    output, status = migrate(sandbox, node, low.ready_gateway(*low.flags(partitions=1), "--ids-above=1000000000"))
    assert status == 1, output
    [suggestion] = re.findall(r"--ids-above \d+", output)
    servers = Nats(sandbox, sync=True)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), *suggestion.split(), "--hold=20s")
    assert migrate(sandbox, node, gateway)[1] == 0

    # The IDs are the streams' own, so they outlast the servers' processes and the option.
    for name in servers.addresses:
        servers.restart(name)
    gateway = servers.ready_gateway(*servers.flags(partitions=1), "--hold=20s")
    gateway.send("new")
    messages = list(gateway.messages("bob"))
    assert [message["content"] for message in messages] == ["before", "after", "new"]
    assert all(positions[-1] < message["id"] < 2**53 for message in messages)
    assert {gateway.request("GET", f"/messages?recipient=bob&after={each}").status_code for each in positions} == {410}


def test_handled_jobs_of_groups_and_their_results_stay_behind(sandbox):
    [node], gateway = sandbox.cluster(1), Nats(sandbox).gateway_for_move()
    jobs = Queue([node], "jobs")
    jobs.create()
    unhandled = [f"low {number}" for number in range(40)]
    send(node, "jobs", unhandled, group="slow", priority=0)
    for group in "ab":
        send(node, "jobs", ["handled"] * 100, group=group, priority=9)
    jobs.post("ack", leases=leases(jobs.lease(max=200)))
    send(node, "jobs", ["last"], group="a", priority=9)
    emails = Tandem(node.url).queue("emails")
    emails.create()
    old = emails.enqueue("old", result=True)
    emails.work(lambda job: job.content, until_empty=True)
    emails.enqueue("later", result=True, delay="1h")
    output, status = migrate(sandbox, node, gateway, "--force")
    assert status == 0 and "(read them from the cluster): 1" in output, output
    assert ("request for a result: 1" in output) == gateway.status()["partitions"][0]["schedules"]
    assert gateway.contents(f"emails.results.{old.id}") == []
    assert drain(Queue([gateway], "jobs"), 41) == [*unhandled, "last"]


def test_a_killed_migration_can_be_repeated_without_a_second_copy(sandbox, report):
    servers = Nats(sandbox)
    [node], gateway = sandbox.cluster(1), servers.gateway_for_move(partitions=1)
    # Without batches, the copying is slow enough to interrupt.
    servers.configure(allow_atomic=False)
    wait_until("single messages", lambda: not gateway.status()["partitions"][0]["batches"])
    contents = [str(number) for number in range(400)]
    Queue([node], "jobs").create()
    for recipient in ("history", "jobs"):
        send(node, recipient, contents)

    def has_stored(count):
        return servers.request("$JS.API.STREAM.INFO.TANDEM_0", None)["state"]["messages"] >= count

    for point in (0, 1, 200, 500, 801):
        process = sandbox.start(TANDEM, "migrate", f"--url={node.url}", f"--gateway={gateway.url}")
        wait_until(f"{point} copies", partial(has_stored, point))
        kill(process)
        output, status = migrate(sandbox, node, gateway, "--force")
        copies = [gateway.contents(recipient) for recipient in ("history", "jobs")]
        report(f"killed at {point}: the repetition exits with {status}, leaving {[len(each) for each in copies]}")
        assert all(each == contents[: len(each)] for each in copies)
        assert copies == [contents, contents] if status == 0 else "already" in output, output
        servers.request("$JS.API.STREAM.PURGE.TANDEM_0", None)
        gateway.request("DELETE", "/consumers/jobs")
    output, status = migrate(sandbox, node, gateway)
    assert status == 0 and drain(Queue([gateway], "jobs"), len(contents)) == contents, output


@pytest.mark.ci
def test_a_move_that_does_not_fit_is_refused_with_the_size_that_it_needs(sandbox):
    servers = Nats(sandbox)
    [node], small = sandbox.cluster(1), servers.gateway_for_move("--server-size=3MiB")
    Queue([node], "jobs").create()
    # Half is content, and half is what NATS and the gateway add to small messages.
    contents = [f'"{number:05}"' + "x" * 200 for number in range(2400)]
    send(node, "jobs", contents)
    for flags in (["--dry-run"], ["--force"]):
        output, status = migrate(sandbox, node, small, *flags)
        assert status == 1 and "Doesn't fit: TANDEM_" in output, output
    assert sum(partition["messages"] for partition in small.status()["partitions"]) == 0
    [size] = re.findall(r"--server-size to at least (\d+)MiB", output)
    large = servers.ready_gateway(*servers.flags(), f"--server-size={size}MiB", "--hold=20s")
    output, status = migrate(sandbox, node, large)
    assert status == 0 and Queue([large], "jobs").show()["unread"] == len(contents), output

    def fullest_share():
        return max(partition["bytes"] / partition["maxBytes"] for partition in large.status()["partitions"])

    wait_until("a prediction that is not far too high", lambda: fullest_share() > 0.6)


def test_a_dry_run_finds_the_other_limits_of_nats(sandbox):
    servers = Nats(sandbox, settings=documented_accounts("max_file: 3MB, max_consumers: 1") + "max_payload: 100KB")
    [node], gateway = sandbox.cluster(1), servers.gateway_for_move(partitions=1)
    servers.configure(max_msgs=5, max_bytes=500_000, max_age=3600 * 10**9)
    wait_until("the limits", lambda: "messages" in gateway.status()["partitions"][0].get("limits", {}))
    node.send(*["x" * 150_000] * 7)
    send(node, "later", ["later"], deliver="2h")
    output, status = migrate(sandbox, node, gateway, "--dry-run")
    settings = ["max_file to", "max_payload", "max_bytes", "max_msgs", "max_age"]
    assert status == 1 and all(setting in output for setting in settings), output
    for name in ("first", "second"):
        Queue([node], name).create()
    output, status = migrate(sandbox, node, gateway, "--dry-run")
    assert status != 0 and "max_consumers" in output, output
    assert gateway.get("/consumers").json()["consumers"] == []


def test_a_move_sizes_its_batches_as_json(sandbox):
    servers = Nats(sandbox)
    [node], gateway = sandbox.cluster(1), servers.gateway_for_move(partitions=1)
    # JSON needs six bytes for each of these characters.
    for _ in range(2):
        send(node, "jobs", ["\x01" * 100_000])
    output, status = migrate(sandbox, node, gateway, "--timeout=60s")
    assert status == 0 and "Other messages copied: 2" in output, output
    last = servers.request("$JS.API.STREAM.MSG.GET.TANDEM_0", {"last_by_subj": "tandem.0.am9icw"})["message"]
    assert b"Nats-Batch" not in base64.b64decode(last["hdrs"])
