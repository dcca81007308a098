"""The streams, as operators and other NATS clients see and change them."""

import base64
import collections
import json
import re
from concurrent.futures import ThreadPoolExecutor

from harness import ROOT, wait_until
from jetstream import Nats


def send(gateway, recipient, content):
    return gateway.request("POST", "/messages", json={"sender": "alice", "recipient": recipient, "content": content})


def test_no_server_of_five_holds_all_messages(sandbox, report):
    servers = Nats(sandbox, size=5)
    servers.wait_for_all()
    gateway = servers.ready_gateway(*servers.flags(partitions=32))
    recipients = [f"user-{number}" for number in range(200)]
    for recipient in recipients:
        assert send(gateway, recipient, f"<{recipient}>").status_code == 201
    assert [gateway.contents(recipient) for recipient in recipients] == [[f"<{name}>"] for name in recipients]

    def on_disk():
        files = {name: (sandbox.directory / name).glob("**/TANDEM_*/msgs/*.blk") for name in servers.addresses}
        data = {name: b"".join(path.read_bytes() for path in paths) for name, paths in files.items()}
        held = collections.Counter(name for name in data for each in recipients if f"<{each}>".encode() in data[name])
        return held if held.total() == 3 * len(recipients) else None

    held = wait_until("three copies of each message", on_disk)
    assert len(held) == 5 and max(held.values()) < len(recipients)
    report(f"messages of {len(recipients)} on each server's disk: {sorted(held.values())}")


def test_the_limits_of_a_stream_are_reported(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1))
    ids = [send(gateway, "bob", str(number)).json()["id"] for number in range(5)]
    servers.configure(max_msgs=2)
    wait_until("the deletion", lambda: gateway.contents("bob") == ["3", "4"])
    assert gateway.request("GET", f"/messages/{ids[0]}").status_code == 410
    with gateway.request("GET", f"/messages?recipient=bob&follow=true&after={ids[0]}", stream=True) as response:
        assert json.loads(next(filter(None, response.iter_lines(1))))["gap"]["through"] == ids[2]
    too_large = send(gateway, "bob", "x" * (1 << 20))
    assert too_large.status_code == 413 and "max_payload" in too_large.text
    servers.configure(max_msgs_per_subject=5)
    assert "no max_msgs_per_subject" in servers.failure(*servers.flags(partitions=1))


def test_a_live_subscriber_is_told_of_messages_deleted_before_it_read_them(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(partitions=1))
    servers.configure(max_msgs=1)
    with gateway.request("GET", "/messages?recipient=bob&follow=true", stream=True) as response:
        events = (json.loads(line) for line in response.iter_lines(1) if line)
        send(gateway, "bob", "first")
        assert next(events)["content"] == "first"
        # No gateway announces this message, so the next one deletes it unread.
        servers.request("tandem.0.Ym9i", {"sender": "alice", "recipient": "bob", "content": "deleted"})
        send(gateway, "bob", "last")
        assert "gap" in next(events)
        assert next(events)["content"] == "last"


def test_many_large_reads_do_not_break_the_connection(sandbox):
    gateway = Nats(sandbox, settings="log_file: nats.log").ready_gateway()
    location = send(gateway, "bob", "x" * 900_000).headers["Location"]
    with ThreadPoolExecutor(300) as pool:
        reads = [pool.submit(lambda: gateway.request("GET", location).status_code) for _ in range(300)]
        while not all(read.done() for read in reads):
            assert send(gateway, "carol", "small").status_code == 201
    # On a slow machine, some reads are rejected or reach their deadline.
    assert {read.result() for read in reads} - {503, 504} == {200}
    assert "Slow Consumer" not in (sandbox.directory / "nats.log").read_text()


def test_a_gateway_survives_the_subscription_limit(sandbox):
    gateway = Nats(sandbox, settings="max_subscriptions: 20").ready_gateway()
    for number in range(60):
        path = f"/messages?recipient=user-{number}&wait=20ms"
        wait_until("a long poll", lambda path=path: gateway.request("GET", path).ok)
    with gateway.request("GET", "/messages?recipient=bob&follow=true", stream=True) as stream:
        assert send(gateway, "bob", "late").status_code == 201
        assert json.loads(next(filter(None, stream.iter_lines(1))))["content"] == "late"


def test_nats_clients_can_publish_to_a_recipient(sandbox):
    mapping = 'mappings { "inbox.*": "tandem.{{partition(7,1)}}.{{wildcard(1)}}" }'
    servers = Nats(sandbox, settings=mapping)
    gateway = servers.ready_gateway(*servers.flags(partitions=7))
    with gateway.request("GET", "/messages?recipient=z&follow=true", stream=True) as stream:
        for name in ["Zo\xeb", "a.b *", *"abcdefghz"]:
            subject = "inbox." + base64.urlsafe_b64encode(name.encode()).decode().rstrip("=")
            servers.request(subject, {"not": "a message"})
            servers.request(subject, {"sender": "alice", "recipient": "someone else", "content": "misplaced"})
            servers.request(subject, {"sender": "alice", "recipient": name, "content": "direct"})
            assert gateway.contents(name) == ["direct"]
        assert json.loads(next(filter(None, stream.iter_lines(1))))["content"] == "direct"


def test_configuration_errors_name_their_remedy(sandbox):
    servers = Nats(sandbox)
    servers.ready_gateway()
    single = Nats(sandbox, size=1, name="single")
    for flags, status, remedy in [
        (servers.flags(partitions=3), 1, "use --partitions 4"),
        (servers.flags(partitions=8), 1, "use --partitions 4"),
        (single.flags(), 1, "at least three NATS servers"),
        (servers.flags("tls://"), 1, "enable TLS in NATS"),
        (servers.flags(partitions=257), 2, "from 1 to 256"),
        (servers.flags("http://"), 2, "nats://HOST:PORT"),
        (["--nats=127.0.0.1:99999", "--partitions=4", "--hold=61s"], 2, "nats://HOST:PORT"),
        (["--partitions=4"], 2, "--nats"),
    ]:
        assert remedy in servers.failure(*flags, status=status)


def test_status_warns_about_a_version_that_the_page_does_not_name(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway()
    page = (ROOT / "docs/operate/gateway.md").read_text()
    [tested] = re.findall(r"tested with \*\*NATS (.*?)\*\*", page)
    is_tested = ".".join(map(str, servers.version)) in tested.split(" and ")

    def warnings():
        return [each for each in gateway.status()["warnings"] if "tested with" in each]

    if not is_tested:
        [warning] = wait_until("the warning", warnings)
        assert f"tested with {tested}" in warning
    assert is_tested != bool(warnings())
