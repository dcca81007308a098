"""The list of conversations, and the server of the chat example, without a browser."""

import random
import shutil

import pytest
import requests
from harness import EXAMPLES, ROOT, TIMEOUT, wait_for_http, wait_until
from tandem_client import Rejected, Tandem

TEXT = {"kind": "text"}
ROOMS = ["room:a", "room:b", "room:empty"]
INBOX = {"recipient": ROOMS, "attributes": TEXT, "partner_prefix": "user:", "marker_prefix": "seen:alice:"}


def text(sender, recipient, content="hello", **more):
    return {"sender": sender, "recipient": recipient, "content": content, "attributes": TEXT} | more


def marker(name, content, sender="user:alice"):
    return {"sender": sender, "recipient": f"seen:alice:{name.removeprefix('user:')}", "content": content}


def listed(client, limit):
    pages = [client.conversations("user:alice", limit=limit, **INBOX)]
    while pages[-1]["next"]:
        assert len(pages[-1]["conversations"]) == limit
        pages.append(client.conversations("user:alice", limit=limit, before=pages[-1]["next"], **INBOX))
    return [conversation for page in pages for conversation in page["conversations"]]


def derived(client):
    """What the list must be, according to the ordinary read with the same scopes."""
    messages = list(client.messages(participant="user:alice", recipient=ROOMS, limit=1000))
    markers = {each["recipient"]: each["content"] for each in messages if each["sender"] == "user:alice"}
    texts: dict[str, list[dict]] = {}
    for message in messages:
        name = message["sender"] if message["recipient"] == "user:alice" else message["recipient"]
        if message.get("attributes") == TEXT and (name in ROOMS or name.startswith("user:")):
            texts.setdefault(name, []).append(message)
    conversations = []
    for name, found in sorted(texts.items(), key=lambda item: -item[1][-1]["id"]):
        seen = markers.get(marker(name, 0)["recipient"], 0)
        unread = sum(each["id"] > seen and each["sender"] != "user:alice" for each in found)
        counts = {"seen": seen, "unread": min(unread, 99), "unreadIsLowerBound": unread > 99}
        conversations.append({"name": name, "latest": found[-1]} | counts)
    return conversations


def chat(client, generator):
    """Sends texts, and everything that must not look like one."""
    users = [f"user:{name}" for name in ["alice", "größe", *range(20)]]
    drafts = [text("user:busy", "user:alice") for _ in range(60)]
    for _ in range(200):
        user = generator.choice(users)
        room = generator.choice(["room:a", "room:b", "room:left"])
        routes = [(user, "user:alice"), ("user:alice", user), (user, room), (user, "user:0"), ("system", "user:alice")]
        other = generator.choice([{}, {}, {"attributes": {"kind": "edit"}}, {"attributes": None}, {"expires": "1ms"}])
        drafts.append(text(*generator.choice(routes), **other))
    ids = [each["id"] for each in client.send_batch(drafts) if "expires" not in each]
    names = generator.sample(users + ROOMS, 10)
    client.send_batch([marker(name, generator.choice(ids)) for name in names] + [marker("room:a", ids[-1], "user:0")])
    for deleted in ids[-5:]:
        client.request("DELETE", f"/messages/{deleted}")


def test_the_list_agrees_with_the_messages_through_restarts_and_compaction(sandbox):
    [node] = sandbox.cluster(1, "--data=data", tuning=["--segment-size=1MiB"])
    client = Tandem(node.url)
    generator = random.Random(127)

    def check():
        expected = derived(client)
        for limit in [7, 100]:
            assert listed(client, limit) == expected
        return expected

    assert check() == []
    for _ in range(2):
        chat(client, generator)
        check()
        # A node writes its index to the files when it stops.
        node.stop_and_restart()
        check()
    assert any(conversation["unreadIsLowerBound"] for conversation in check())

    node.call("PUT", "/retention/rules/noise", {"recipient": "noise", "maxMessages": 1})
    node.call("PUT", "/retention/rules/rooms", {"recipientPrefix": "room:", "maxMessages": 3})
    node.call("PUT", "/retention/rules/markers", {"recipientPrefix": "seen:", "maxMessages": 1})
    last = client.conversations("user:alice")["position"]
    for _ in range(30):
        client.send("a", "noise", "x" * 200_000)
    wait_until("compaction", lambda: node.status()["storage"]["oldestIndex"] > last)
    wait_until("the rooms' limit", lambda: len(list(client.messages(recipient=ROOMS))) == 6)
    check()
    node.stop_and_restart()
    wait_until("the same list", lambda: listed(client, 7) == derived(client))


def test_a_gap_is_reported_after_an_older_message_that_a_queue_has_protected(sandbox):
    [node] = sandbox.cluster(1, "--data=data", tuning=["--segment-size=1MiB"])
    client = Tandem(node.url)
    node.call("PUT", "/retention/rules/rooms", {"recipientPrefix": "room:", "maxMessages": 3})
    node.call("PUT", "/consumers/moderation", {"recipient": "room:a", "keep": True})
    ids = [each["id"] for each in client.send_batch([text("user:bob", "room:a")] * 21)]
    deliveries = node.call("POST", "/consumers/moderation/lease", {"max": 100, "for": "10m"}).json()["deliveries"]
    node.call("POST", "/consumers/moderation/ack", {"leases": [each["lease"] for each in deliveries[1:]]})

    def stored():
        return [each["id"] for each in node.get("/messages?recipient=room:a&order=desc&limit=100").json()["messages"]]

    def reports_gap(query):
        response = node.request("GET", f"/messages?{query}&after={ids[0]}")
        while response.ok and response.json()["more"]:
            response = node.request("GET", response.json()["next"])
        assert response.status_code in [200, 410]
        return response.status_code == 410

    def check():
        assert reports_gap("recipient=room:a")
        assert reports_gap("participant=user:alice&recipient=room:a")
        assert not reports_gap("participant=user:alice")

    wait_until("the room's limit", lambda: len(stored()) == 4)
    for _ in range(30):
        client.send("a", "room:busy", "x" * 200_000)
    wait_until("compaction", lambda: node.status()["storage"]["oldestIndex"] > ids[-1])
    check()
    # Each of these steps leaves less evidence that the oldest message has outlasted later ones.
    node.call("DELETE", f"/messages/{ids[-1]}")
    check()
    node.call("PUT", "/retention/rules/rooms", {"recipientPrefix": "room:", "maxMessages": 100})
    check()
    node.call("DELETE", "/consumers/moderation")
    node.stop_and_restart()
    assert stored()[-1] == ids[0]
    check()


def test_a_busy_room_causes_no_gap_for_the_readers_of_other_rooms(sandbox):
    nodes = sandbox.cluster(3, tuning=["--segment-size=1MiB"])
    client = Tandem([each.url for each in nodes])
    nodes[0].call("PUT", "/retention/rules/rooms", {"recipientPrefix": "room:", "maxMessages": 3})
    position = client.send("a", "user:alice", "read")["id"]
    client.send_batch([text("user:bob", "room:full")] * 4 + [text("user:bob", "room:quiet")])
    typing = client.send("user:bob", "room:quiet", "typing")["id"]
    nodes[0].call("DELETE", f"/messages/{typing}")
    for _ in range(30):
        client.send("a", "room:busy", "x" * 200_000)

    def status(node, room):
        query = f"participant=user:alice&recipient={room}&consistency=stale"
        response = node.request("GET", f"/messages?{query}&after={position}")
        while response.ok and response.json()["more"]:
            response = node.request("GET", response.json()["next"])
        return response.status_code

    def check(node):
        wait_until("compaction", lambda: node.status()["storage"]["oldestIndex"] > typing)
        wait_until("a read without a gap", lambda: status(node, "room:quiet") == 200)
        assert [status(node, room) for room in ["room:full", "room:busy"]] == [410, 410]

    for node in nodes:
        check(node)
    nodes[0].stop_and_restart()
    check(nodes[0])


def test_a_subscription_continues_after_the_position(client):
    client.send("a", "position", "listed")
    page = client.conversations("position", recipient=[], preview=3)
    assert [(each["name"], each["latest"]["content"], each["unread"]) for each in page["conversations"]] == [
        ("a", "lis", 1)
    ]
    later = client.send("position", "b", "streamed")
    assert next(client.subscribe(participant="position", recipient=[], after=page["position"])) == later


def test_large_messages_and_those_that_do_not_count_are_read_only_up_to_a_limit(client):
    for _ in range(10):
        client.send("large", "limits", "x" * 2**20, attributes=TEXT)
    client.send("edits", "limits", "old", attributes=TEXT)
    client.send_batch([{"sender": "edits", "recipient": "limits", "content": "edit"}] * 1000)
    [large] = client.conversations("limits", attributes=TEXT, preview=1)["conversations"]
    assert (large["name"], large["unread"], large["unreadIsLowerBound"]) == ("large", 8, True)


@pytest.mark.parametrize(
    ("query", "parameter"),
    [
        ("recipient=room", "participant"),
        ("participant=a&participant=b", "participant"),
        ("participant=a&recipientPrefix=room", "recipientPrefix"),
        ("participant=a&limit=101", "limit"),
        ("participant=a&markerPrefix=", "markerPrefix"),
    ],
)
def test_an_invalid_list_names_the_parameter(plain, query, parameter):
    response = plain.request("GET", f"/conversations?{query}")
    assert (response.status_code, response.json()["parameter"]) == (400, parameter)


def test_a_gateway_refuses_the_list(gateway):
    with pytest.raises(Rejected, match="/conversations") as refusal:
        Tandem(gateway.url).conversations("alice")
    assert refusal.value.type == "not-on-this-engine"


def test_a_copy_of_the_chat_server_runs_and_cancels_the_schedules_of_a_removed_member(sandbox, secure, secret):
    copy = shutil.copytree(EXAMPLES / "chat", sandbox.directory / "chat")
    port = sandbox.port()
    settings = {"TANDEM_URL": secure["url"], "TANDEM_CA": secure["ca"], "CHAT_KEY": secret.token("key", "chat")}
    settings["PORT"] = str(port)
    status, errors = sandbox.attempt("python", copy / "server.py", env=settings)
    assert status == 1 and f"Copy Sources/Client/JavaScript/src to {copy}/tandem-client" in errors
    shutil.copytree(ROOT / "Sources/Client/JavaScript/src", copy / "tandem-client")
    sandbox.start("python", copy / "server.py", env=settings)
    wait_for_http(f"http://127.0.0.1:{port}/tandem-client/index.js")

    session = f"http://127.0.0.1:{port}/session/carol"
    carol = Tandem(**secure | {"token": requests.get(session, timeout=TIMEOUT).json()["token"]})
    for room in ["room:general", "room:random"]:
        carol.send("user:carol", room, "later", delay="1h")
    assert requests.delete(f"{session}/room:general", timeout=TIMEOUT).status_code == 204
    pending = Tandem(**secure | {"token": secret.admin}).request("GET", "/scheduled?sender=user:carol")["scheduled"]
    assert [each["message"]["recipient"] for each in pending] == ["room:random"]
