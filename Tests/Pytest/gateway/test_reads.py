"""What an operator does to the streams gives right results or a clear error, and never a wrong list."""

import shutil

import pytest
from harness import TIMEOUT, wait_until
from jetstream import Nats

BOB = "tandem.0.Ym9i"


@pytest.fixture
def servers(sandbox):
    return Nats(sandbox)


@pytest.fixture
def gateway(servers):
    # Without schedules, as an older NATS has created it. They rule out some of the unsafe settings.
    servers.wait_for_all()
    stream = {"name": "TANDEM_0", "description": "Tandem partition 0 of 1", "subjects": ["tandem.0.*"]}
    servers.request("$JS.API.STREAM.CREATE.TANDEM_0", stream | {"num_replicas": 3, "allow_direct": True})
    return servers.ready_gateway(*servers.flags(partitions=1))


def post(gateway, content, key=None):
    return gateway.request(
        "POST", "/messages?sender=alice&recipient=bob", data=content, headers={"Idempotency-Key": key}
    )


def overflow(servers, content, headers=None):
    """A send that reaches a full stream before a gateway has noticed `discard: new`."""
    reply = servers.reply(BOB, {"sender": "alice", "recipient": "bob", "content": content}, headers)
    assert "maximum messages" in reply["error"]["description"]


def followers_are_current(servers):
    followers = servers.request("$JS.API.STREAM.INFO.TANDEM_0", None)["cluster"]["replicas"]
    return all(each["current"] and each["active"] < 1e9 for each in followers)


def test_lists_are_complete_with_a_mirror(servers, gateway):
    contents = [f"m{number}" for number in range(20)]
    for content in contents:
        assert post(gateway, content).ok
    mirror = {"name": "BACKUP", "mirror": {"name": "TANDEM_0"}, "max_msgs": 5, "num_replicas": 3}
    assert servers.request("$JS.API.STREAM.CREATE.BACKUP", mirror)["config"]["mirror_direct"]
    probe = {"seq": 1, "next_by_subj": BOB}
    wait_until("the mirror", lambda: servers.reply("$JS.API.DIRECT.GET.TANDEM_0", probe)["content"] == "m15")
    assert [gateway.contents("bob") for _ in range(20)] == [contents] * 20


def test_pages_are_complete_however_a_recipient_shares_its_partition(gateway):
    recipients = ["bob"] * 40 + ["bob", "carol"] * 20 + (["carol"] * 9 + ["bob"]) * 5 + ["bob"] * 30 + ["carol"] * 20
    for number, recipient in enumerate(recipients):
        gateway.call("POST", "/messages", {"sender": "alice", "recipient": recipient, "content": number})
    for name in ("bob", "carol"):
        expected = [str(number) for number, recipient in enumerate(recipients) if recipient == name]
        for limit in (3, 22, 1000):
            pages = gateway.pages(f"/messages?recipient={name}&limit={limit}", "messages")
            assert [message["content"] for message in pages] == expected


@pytest.mark.parametrize(
    "setting, unsafe, safe",
    [("discard", "new", "old"), ("max_msgs_per_subject", 5, -1), ("allow_rollup_hdrs", True, False)],
)
def test_a_stream_is_refused_while_it_has_an_unsafe_setting(servers, gateway, setting, unsafe, safe):
    assert post(gateway, "before").ok
    servers.configure(**{setting: unsafe})
    for response in (gateway.request("GET", "/messages?recipient=bob"), post(gateway, "refused")):
        assert response.status_code == 503 and setting in response.text, response.text
    assert setting in gateway.status()["problems"][0]
    assert setting in servers.failure(*servers.flags(partitions=1))
    servers.configure(**{setting: safe})
    gateway.wait_for_leaders()
    assert post(gateway, "after").ok
    assert gateway.contents("bob") == ["before", "after"]


def test_diverged_replicas_are_reported_and_never_mixed(sandbox, servers, gateway):
    assert post(gateway, "m1").ok
    wait_until("the followers", lambda: followers_are_current(servers))
    [partition] = gateway.status()["partitions"]
    # A follower gets the files of a stream with another message.
    other = Nats(sandbox, size=1, name="other")
    other.retry("$JS.API.STREAM.CREATE.TANDEM_0", {"name": "TANDEM_0", "subjects": [BOB]})
    other.request(BOB, {"sender": "alice", "recipient": "bob", "content": "other"})
    follower = min(set(partition["replicas"]) - {partition["leader"]})
    for process in (other.processes["other-0"], servers.processes[follower]):
        process.terminate()
        process.wait(TIMEOUT)
    source, target = (sandbox.directory / name / "jetstream/$G/streams/TANDEM_0/msgs" for name in ("other-0", follower))
    shutil.rmtree(target)
    shutil.copytree(source, target)
    servers.launch(follower)
    wait_until("the report", lambda: "diverged" in str(gateway.status()["problems"]))
    assert [gateway.contents("bob") for _ in range(20)] == [["m1"]] * 20

    servers.request("$JS.API.STREAM.LEADER.STEPDOWN.TANDEM_0", None)
    wait_until("the refusal", lambda: "diverged" in gateway.request("GET", "/messages?recipient=bob").text)


def test_a_key_of_a_rejected_send_names_its_remedy_and_works_again(servers, gateway):
    assert post(gateway, "first").ok
    servers.configure(discard="new", max_msgs=1)
    overflow(servers, "second", {"Nats-Msg-Id": ".a2V5"})
    servers.configure(discard="old", max_msgs=-1)
    gateway.wait_for_leaders()
    retry = post(gateway, "second", key="key")
    # NATS may remember the key of a rejected message.
    if not retry.ok:
        assert retry.status_code == 504 and "duplicate_window" in retry.text, retry.text
        servers.configure(duplicate_window=10**9)
        wait_until("the end of the window", lambda: post(gateway, "second", key="key").ok)
    assert gateway.contents("bob") == ["first", "second"]


def test_deleted_messages_are_reported(servers, gateway):
    for content in "abc":
        assert post(gateway, content).ok
    servers.request("$JS.API.STREAM.MSG.DELETE.TANDEM_0", {"seq": 2})
    assert gateway.contents("bob") == ["a", "c"]
    assert "deleted from the middle" in str(gateway.status()["warnings"])


@pytest.mark.ci
def test_until_ends_a_list_at_a_time(gateway):
    sent = [post(gateway, f"m{number}").json() for number in range(20)]
    until = sent[12]["timestamp"]
    earlier = [message["id"] for message in sent if message["timestamp"] < until]
    for order, expected in (("asc", earlier), ("desc", earlier[::-1])):
        pages = gateway.pages(f"/messages?recipient=bob&limit=5&order={order}&until={until}", "messages")
        assert [message["id"] for message in pages] == expected
    assert list(gateway.pages(f"/messages?recipient=bob&after={sent[-1]['id']}&until={until}", "messages")) == []
    assert "until=2099" in gateway.call("GET", "/messages?recipient=bob&until=2099-01-01").json()["next"]
