"""The manual's recipes and other clients of a cluster, when they meet gateways."""

import asyncio
import collections
import contextlib
import json
import os
import re
import subprocess
import types

import boto3
import pytest
import requests
from harness import TANDEM, TIMEOUT, recipe, wait_until
from jetstream import Nats, Queue, documented_ids_above
from secured import Secret
from tandem_client import AsyncTandem
from test_move import drain, leases, migrate, original_of, send

USERS = ["alice", "bob", "carol"]
# More than a page.
OLD_MESSAGES = 120


class Chat:
    """The recipe, and what its users have posted and received."""

    def __init__(self, secret):
        self.recipe = types.ModuleType("chat")
        exec(recipe("Chats at scale", {}, name="chats-at-scale"), self.recipe.__dict__)
        self.secret = secret
        self.members = {"room:left": list(USERS), "room:all": list(USERS)}
        self.positions: dict[str, dict[str, int]] = {user: {} for user in USERS}
        self.posted = collections.defaultdict(list)
        self.received = collections.defaultdict(list)

    def client(self, server, token):
        return AsyncTandem(server.url, ca=self.secret.ca, token=token, timeout="60s")

    async def post(self, server, rooms):
        async with self.client(server, self.secret.admin) as tandem:
            for room in rooms:
                text = f"{room} {len(self.posted[room])}"
                await self.recipe.post(tandem, "alice", room, self.members[room], text, key=text)
                self.posted[room].append(text)

    async def read(self, server, user, count):
        """Reconnects after every 50 messages, with only its positions."""
        rooms = [room for room, members in self.members.items() if user in members]
        token = self.secret.token("new", user, *(f"--scope=read:{name}" for name in [f"inbox:{user}", *rooms]))
        async with self.client(server, token) as tandem:
            for start in range(0, count, 50):
                messages = self.recipe.receive(tandem, user, self.positions[user])
                for _ in range(min(count - start, 50)):
                    message = await asyncio.wait_for(anext(messages), TIMEOUT)
                    self.received[user, message["recipient"]].append(message["content"])
                await messages.aclose()

    def catch_up(self, server):
        for user in USERS:
            rooms = [room for room, members in self.members.items() if user in members]
            missing = sum(len(self.posted[room]) - len(self.received[user, room]) for room in rooms)
            asyncio.run(self.read(server, user, missing))
            assert [self.received[user, room] for room in rooms] == [self.posted[room] for room in rooms]


def status_with(server, token):
    try:
        return server.request("GET", "/messages?recipient=room:all", auth=("", token)).status_code
    except requests.ConnectionError:
        # The server has yet to load the secret that the CA file belongs to.
        return None


def rotate(secret, servers):
    old = secret.admin
    for step in ("add", "switch", "drop"):
        secret.run(step)
    secret.admin = secret.token("new", "admin", "--scope=admin")
    for server in servers:
        server.use_tls(secret.ca, secret.admin)
        wait_until("the new secret", lambda server=server: status_with(server, secret.admin) == 200)
        wait_until("the end of the old secret", lambda server=server: status_with(server, old) == 401)


def use_cluster(node, chat, jobs):
    """Leaves Alice up to date, Bob far behind, and Carol with a notice of a room that she has left."""
    chat.posted["room:all"] = [f"old {number}" for number in range(OLD_MESSAGES)]
    send(node, "room:all", chat.posted["room:all"])
    for _ in range(4):
        send(node, "online:alice", ["signal"] * 500, expires="1ms")
        send(node, "jobs", ["handled"] * 10)
        jobs.post("ack", leases=leases(jobs.lease(max=10)))
        asyncio.run(chat.post(node, ["room:left", "room:all"]))
    send(node, "jobs", ["open"])
    chat.members["room:left"].remove("carol")
    for user, count in {"alice": OLD_MESSAGES + 8, "bob": 3, "carol": 110}.items():
        asyncio.run(chat.read(node, user, count))


def assert_old_position_is_a_gap(gateway, position):
    response = gateway.request("GET", f"/messages?recipient=room:all&after={position}")
    assert response.status_code == 410, response.text
    resumed = gateway.get(f"/messages?recipient=room:all&after={response.json()['firstId'] - 1}").json()
    assert resumed["messages"][0]["content"] == "old 0"
    headers = {"Accept": "text/event-stream", "Last-Event-ID": str(position)}
    with gateway.request("GET", "/messages?recipient=room:all", headers=headers, stream=True) as stream:
        assert next(line for line in stream.iter_lines(1) if line.startswith(b"event:")) == b"event: gap"
    assert Queue([gateway], "late").request("PUT", "", {"recipient": "jobs", "after": position}).status_code == 422


@pytest.mark.ci
def test_a_secured_chat_continues_after_the_documented_move(sandbox):
    secret, servers = Secret(sandbox), Nats(sandbox)
    gateway = servers.gateway(*servers.flags(), documented_ids_above(), f"--secret={secret.path}", "--hold=20s")
    [node] = sandbox.cluster(1, f"--secret={secret.path}")
    for server in (node, gateway):
        server.use_tls(secret.ca, secret.admin)
    chat, jobs = Chat(secret), Queue([node], "jobs")
    jobs.create(removeHandled="1d")
    revoked = secret.token("new", "mallory", "--scope=read:room:all")
    node.call("POST", "/revocations", {"issuer": "tandem", "subject": "mallory"})
    use_cluster(node, chat, jobs)
    position = chat.positions["alice"]["room:all"]
    gateway.wait_for_leaders()
    # A partition without messages also tells a reader where to resume.
    assert gateway.request("GET", f"/messages?recipient=nobody&after={position}").json()["firstId"] > position

    assert (status_with(node, revoked), status_with(gateway, revoked)) == (401, 200)
    for flags in (["--dry-run"], []):
        output, status = migrate(sandbox, node, gateway, f"--secret={secret.path}", *flags)
        [obstacle] = [line for line in output.splitlines() if line.startswith("Can't move")]
        assert status == 1 and "mallory" in obstacle and "secret drop" in obstacle, output
    assert gateway.contents("room:all") == []
    rotate(secret, [node, gateway])
    addresses = {"old.example.com:12345": node.address, "new.example.com:12345": gateway.address}
    script = recipe("Move to gateways", addresses, name="gateway")
    sandbox.run("bash", "-ec", f'tandem() {{ "{TANDEM}" "$@" --secret-rotated; }}\n{script}')
    assert status_with(gateway, revoked) == 401

    history = [original_of(copy) | {"hlc": 0} for copy in gateway.messages("room:all")]
    assert history == [message | {"hlc": 0} for message in node.messages("room:all")]
    # Bob continues among the copies before any new message arrives.
    asyncio.run(chat.read(gateway, "bob", 60))
    asyncio.run(chat.post(gateway, ["room:left", "room:all"] * 10))
    assert_old_position_is_a_gap(gateway, position)
    chat.catch_up(gateway)
    # A repeated message would arrive before this one.
    asyncio.run(chat.post(gateway, ["room:all"]))
    chat.catch_up(gateway)
    assert chat.received["carol", "room:left"] == []
    moved = Queue([gateway], "jobs")
    assert not moved.show()["gap"] and drain(moved, 1) == ["open"]


@pytest.mark.ci
def test_the_recipe_loses_no_reordered_unmarked_or_forwarded_message(sandbox):
    servers = Nats(sandbox)
    [node], gateway = sandbox.cluster(1), servers.gateway_for_move(partitions=1)
    chat = types.ModuleType("chat")
    exec(recipe("Chats at scale", {}, name="chats-at-scale"), chat.__dict__)

    def post(server, text, attributes):
        message = {"sender": "a", "recipient": "room", "content": text, "attributes": attributes}
        send(server, "inbox:bob", [{"room": "room", "id": server.call("POST", "/messages", message).json()["id"]}])

    async def read(server, positions, count):
        """Reconnects after every message, with only its positions."""
        contents = []
        async with AsyncTandem(server.url, timeout="60s") as tandem:
            for _ in range(count):
                async with contextlib.aclosing(chat.receive(tandem, "bob", positions)) as messages:
                    contents.append((await asyncio.wait_for(anext(messages), TIMEOUT))["content"])
        return contents

    send(node, "other", ["elsewhere"])
    moderation = Queue([node], "room")
    moderation.create()
    for text in ("open 0", "open 1", "full", "handled 0", "handled 1"):
        post(node, text, {str(number): "" for number in range(31 if text == "full" else 1)})
    moderation.post("ack", leases=leases(moderation.lease(max=5)[2:]))
    readers: dict[int, dict[str, int]] = {count: {} for count in (0, 1, 5)}
    for count, positions in readers.items():
        asyncio.run(read(node, positions, count))
    output, status = migrate(sandbox, node, gateway)
    assert status == 0 and re.search(r"Forecast: Unhandled jobs that now follow newer.*: 2", output), output
    assert re.search(r"Forecast: .*readers may repeat them.*: 1", output), output

    for recipient in ("other", "room"):
        post(gateway, f"from {recipient}", list(gateway.messages(recipient))[-1]["attributes"])
    post(gateway, "last", {})
    copies = {0: ["handled 0", "handled 1", "open 0", "open 1"], 1: ["handled 0", "handled 1", "open 1"], 5: []}
    for count, positions in readers.items():
        expected = ["full", *copies[count], "from other", "from room", "last"]
        assert asyncio.run(read(gateway, positions, len(expected))) == expected


@pytest.mark.ci
def test_request_and_reply_works_for_callers_in_any_partition(sandbox):
    servers = Nats(sandbox)
    gateway = servers.ready_gateway(*servers.flags(), "--hold=20s")
    (sandbox.directory / "tandem").symlink_to(TANDEM)
    environment = {"TANDEM_URL": gateway.url, "PATH": f"{sandbox.directory}:{os.environ['PATH']}"}
    sandbox.start("sh", "-ec", recipe("Request and reply", {}, name="patterns"), env=environment)
    for caller in ("alice", "bob", "carol", "dave"):
        replacements = {"127.0.0.1:12345": gateway.address, "alice": caller, "hello": caller}
        script = recipe("Request and reply", replacements, 1, name="patterns")
        process = sandbox.start("sh", "-ec", script, env=environment, stdout=subprocess.PIPE)
        [reply] = json.loads(process.communicate(timeout=TIMEOUT)[0])["messages"]
        assert reply["content"] == caller.upper()


def test_boto3_shows_why_a_gateway_refuses_it(sandbox):
    keys = {"aws_access_key_id": "any", "aws_secret_access_key": "any", "region_name": "us-east-1"}
    sqs = boto3.client("sqs", endpoint_url=Nats(sandbox).ready_gateway().url, **keys)
    with pytest.raises(sqs.exceptions.ClientError, match="The SQS API is not supported.*Point SQS clients at"):
        sqs.create_queue(QueueName="jobs")
