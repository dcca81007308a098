"""Reads and leases that are open during a change of the set-up, a deletion or a failover."""

import itertools
import json
import re
from concurrent.futures import ThreadPoolExecutor

import pytest
from harness import TANDEM, find_primary, kill, wait_until
from secured import Secret


def send(node, recipient):
    return node.call("POST", "/messages", {"sender": "a", "recipient": recipient, "content": "x"}).json()["id"]


def ids(messages):
    return [each["id"] for each in messages]


def start_poll(pool, node, path, server):
    """Returns once the poll waits on the server."""

    def parked():
        text = server.get("/metrics").text
        return sum(map(int, re.findall(r'(?m)^tandem_http_parked_requests\{loop="(?!peers).*\} (\d+)', text)))

    before = parked()
    poll = pool.submit(node.get, path)
    # A request that only waits for its page does not outlast a later one.
    wait_until("the poll", lambda: parked() > before and node.get("/messages").ok and parked() > before)
    return poll


@pytest.mark.parametrize("change", ["filter", "push", "cutover"])
def test_a_waiting_lease_gets_no_job_under_new_settings(sandbox, change):
    secret = sandbox.directory / "tandem.secret"
    admin = sandbox.run(TANDEM, "secret", "new", secret)
    worker = sandbox.run(TANDEM, "token", "new", "worker", "--scope=receive:jobs", "--valid=1h", "--secret", secret)
    origin = f"http://127.0.0.1:{sandbox.port()}"
    (node,) = sandbox.cluster(1, "--secret", secret, "--push-to", origin)
    node.use_tls(f"{secret}.ca.pem", admin)
    node.call("PUT", "/consumers/jobs", {"recipient": "jobs", "keep": True})
    node.call("PUT", "/consumers/payroll", {"recipient": "payroll", "keep": True})
    wider = {"recipients": ["jobs", "payroll"]}

    def lease():
        return node.request("POST", "/consumers/jobs/lease?wait=40s", auth=("", worker))

    with ThreadPoolExecutor() as pool:
        waiting = pool.submit(lease)
        wait_until("the lease", lambda: node.get("/consumers/jobs/activity").json()["workers"]["waiting"])
        if change == "cutover":
            queues = {"jobs": wider, "payroll": {"recipient": "other", "removeHandled": "1d"}}
            file = sandbox.write("tandem.json", json.dumps({"version": 2, "queues": queues}))
            sandbox.run(TANDEM, "apply", "-f", file, "--secret", secret, f"--url={node.url}")
        elif change == "push":
            node.call("PATCH", "/consumers/jobs", {"push": {"url": origin, "secrets": ["whsec_" + "A" * 32]}})
        else:
            node.call("PATCH", "/consumers/jobs", wider | {"recipient": None})
        send(node, "jobs" if change == "push" else "payroll")
        assert waiting.result().json()["deliveries"] == []
    assert lease().status_code == (403 if change == "push" else 404)


def test_every_kind_of_reader_gets_the_messages_of_an_added_recipient(sandbox):
    nodes = sandbox.cluster(2)
    primary = find_primary(nodes)
    for name, node in zip("xy", nodes, strict=True):
        primary.call("PUT", f"/consumers/{name}", {"recipient": name})
        link = node.get(f"/messages?consumer={name}").json()["next"]
        with ThreadPoolExecutor() as pool:
            poll = start_poll(pool, node, f"{link}&wait=40s", node)
            with node.request("GET", f"/messages?consumer={name}&follow=true", stream=True) as stream:
                primary.call("PATCH", f"/consumers/{name}", {"recipient": None, "recipients": [name, f"{name}.room"]})
                sent = [send(primary, f"{name}.room"), send(primary, name)]
                assert ids(node.pages(link, "messages")) == sent
                assert not any(stream.iter_lines())
            page = poll.result().json()
        assert ids([*page["messages"], *node.pages(page["next"].replace("&wait=40s", ""), "messages")]) == sent


def test_a_stream_passes_no_message_of_a_recreated_consumer(node):
    # A node also publishes its consumers periodically, which can hide the fault in one round.
    for name in "vwxyz":
        node.call("PUT", f"/consumers/{name}", {"recipient": name})
        with node.request("GET", f"/messages?consumer={name}&follow=true", stream=True) as stream:
            node.call("DELETE", f"/consumers/{name}")
            node.call("PUT", f"/consumers/{name}", {"recipients": [name, f"{name}.room"]})
            sent = [send(node, f"{name}.room"), send(node, name)]
            assert not any(stream.iter_lines())
        assert ids(node.pages(f"/messages?consumer={name}", "messages")) == sent


def test_an_idle_poll_ends_when_its_consumer_is_recreated(node):
    node.call("PUT", "/consumers/bob", {"recipient": "bob"})
    with ThreadPoolExecutor() as pool:
        poll = start_poll(pool, node, "/messages?consumer=bob&wait=40s", node)
        node.call("DELETE", "/consumers/bob")
        node.call("PUT", "/consumers/bob", {"recipient": "room"})
        # Without a message, nothing else wakes the reader for 15 s.
        assert poll.result(timeout=10).json()["messages"] == []


def test_every_node_refuses_the_stream_of_a_consumer_that_has_outgrown_the_token(sandbox):
    secret = Secret(sandbox)
    nodes = sandbox.cluster(2, "--secret", secret.path, witness=True)
    for node in nodes:
        node.use_tls(secret.ca, secret.admin)
    primary = find_primary(nodes)
    narrow = secret.token("new", "bob", "--scope", "read:bob")
    wide = secret.token("new", "bob", "--scope", "read:bob", "read:room")
    wait_until("the consumer", lambda: primary.request("PUT", "/consumers/bob", json={"recipient": "bob"}).ok)
    link = primary.get("/messages?consumer=bob").json()["next"]
    primary.call("PATCH", "/consumers/bob", {"recipient": None, "recipients": ["bob", "room"]})
    sent = send(primary, "room")
    for node in nodes:
        node.read(f"/messages?min_id={sent}")
        for target, resumed in itertools.product([link, "/messages?consumer=bob"], [{}, {"Last-Event-ID": "1"}]):
            options = {"headers": resumed, "stream": True}
            with node.request("GET", f"{target}&follow=true", auth=("", narrow), **options) as stream:
                assert stream.status_code == 403, (node.url, target)
                assert stream.json()["type"].endswith("scope-missing")
            with node.request("GET", f"{target}&follow=true", auth=("", wide), **options) as stream:
                assert json.loads(next(filter(None, stream.iter_lines())))["id"] == sent


def test_a_reader_gets_one_gap_for_hidden_messages_that_alternate_with_visible_ones(node):
    position = send(node, "quiet")
    # With this much live data, the hidden messages are not worth a compaction.
    node.send(*["x" * 100_000] * 5)
    batch = [{"sender": "a", "recipient": room, "content": "x"} for room in ["busy", "quiet"] * 100]
    sent = ids(node.call("POST", "/messages", batch).json())
    node.call("PUT", "/retention/rules/busy", {"recipient": "busy", "maxMessages": 1, "whenFull": "drop"})
    wait_until("the limit", lambda: ids(node.messages("busy")) == [sent[-2]])
    events: list[dict] = []
    target = f"/messages?recipient=busy&recipient=quiet&after={position}&follow=true"
    with node.request("GET", target, stream=True) as stream:
        lines = filter(None, stream.iter_lines())
        while not events or events[-1].get("id") != sent[-1]:
            events.append(json.loads(next(lines)))
    assert [event["gap"] for event in events if "gap" in event] == [{"through": sent[-4]}]
    assert [event["id"] for event in events if "id" in event] == sorted([*sent[1::2], sent[-2]])


def test_the_link_of_a_draining_consumer_reports_a_gap(sandbox, node):
    node.call("PUT", "/consumers/old", {"recipient": "room", "keep": True})
    sent = [send(node, "room") for _ in range(4)]
    queues = {"new": {"recipient": "room", "removeHandled": "1d"}}
    file = sandbox.write("tandem.json", json.dumps({"version": 2, "queues": queues}))
    sandbox.run(TANDEM, "apply", "-f", file, "--prune", f"--url={node.url}")
    link = node.get("/messages?consumer=old&limit=1").json()["next"]
    assert "consumer=old" in link
    node.call("PUT", "/retention/rules/room", {"recipient": "room", "maxMessages": 1, "whenFull": "drop"})
    wait_until("the limit", lambda: ids(node.messages("room")) == sent[-1:])
    assert node.request("GET", link).status_code == 410


def test_a_poll_on_a_witness_keeps_its_position_and_its_wait_through_a_failover(sandbox):
    *voters, witness = sandbox.cluster(2, "--hold=20s", "--request-timeout=30s", witness=True)
    primary = find_primary(voters)
    voters.remove(primary)
    wait_until("two copies", lambda: primary.request("POST", "/messages?sender=a&recipient=b&copies=2", data="x").ok)
    with ThreadPoolExecutor() as pool:
        poll = start_poll(pool, witness, "/messages?recipient=room&after=latest&wait=50s", primary)
        kill(primary.process)
        write = {"data": "x", "headers": {"Idempotency-Key": "key"}}
        sent = wait_until("a write", lambda: voters[0].request("POST", "/messages?sender=a&recipient=room", **write))
        page = poll.result().json()
    assert ids(page["messages"]) == [sent.json()["id"]]
    assert page["next"].endswith("&wait=50s")


def test_a_stream_on_a_witness_has_every_message_that_follows_its_response(sandbox):
    *voters, witness = sandbox.cluster(2, witness=True)
    primary = find_primary(voters)
    for _ in range(10):
        with witness.request("GET", "/messages?after=latest&follow=true", stream=True) as stream:
            sent = send(primary, "room")
            assert int(stream.headers["Last-Event-ID"]) < sent
            assert json.loads(next(filter(None, stream.iter_lines())))["id"] == sent


def test_a_list_behind_scans_has_the_old_value_or_the_new_one(sandbox):
    nodes = sandbox.cluster(2, "--request-timeout=30s")
    node = find_primary(nodes)
    # On the primary, a deletion would wait behind the scans too.
    (backup,) = set(nodes) - {node}
    for _ in range(10):
        node.send(*["noise"] * 1000)
    old = send(node, "value")
    targets = ["/messages?attribute=no=match"] * 4 + ["/messages?recipient=value", "/conversations?participant=value"]
    wait_until("the index", lambda: backup.request("GET", targets[-1]).ok)
    with ThreadPoolExecutor(len(targets)) as pool:
        reads = [pool.submit(backup.read, target) for target in targets * 4]
        while not reads[-1].done():
            new = send(node, "value")
            node.call("DELETE", f"/messages/{old}")
            old = new
    pages = [each.result().json() for each in reads]
    assert all(page["messages"] for page in pages[4::6])
    assert all(page["conversations"][0]["latest"]["id"] <= page["position"] for page in pages[5::6])


def test_the_gap_of_an_emptied_log_says_where_to_resume(node):
    first = send(node, "bob")
    node.send(*["x" * 50_000] * 4)
    last = send(node, "bob")
    node.call("PUT", "/retention", {"maxAge": "1s"})
    wait_until("an empty log", lambda: node.status()["firstId"] is None)
    problem = node.request("GET", f"/messages?after={first}").json()
    assert (problem["status"], problem["firstId"]) == (410, last + 1)
    assert node.get(f"/messages?after={last}").json()["messages"] == []
