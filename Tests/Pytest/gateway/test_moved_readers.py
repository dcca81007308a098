"""How the recipe for chats at scale finds a reader's old positions after a move."""

import asyncio
import contextlib
import types

import pytest
from harness import TIMEOUT, recipe
from jetstream import Nats, Queue
from tandem_client import AsyncTandem
from test_move import leases, migrate, send

chat = types.ModuleType("chat")
exec(recipe("Chats at scale", {}, name="chats-at-scale"), chat.__dict__)


@pytest.fixture
def servers(sandbox):
    servers = Nats(sandbox)
    return servers


def post(server, user, contents):
    """Posts to the user's own room, and returns her positions after each message."""
    room, inbox = f"room:{user}", f"inbox:{user}"
    drafts = [{"sender": "a", "recipient": room, "content": content} for content in contents]
    ids = [message["id"] for message in server.call("POST", "/messages", drafts).json()]
    drafts = [{"sender": "a", "recipient": inbox, "content": {"room": room, "id": each}} for each in ids]
    notices = server.call("POST", "/messages", drafts).json()
    return [{room: each, inbox: notice["id"]} for each, notice in zip(ids, notices, strict=True)]


async def read(server, user, positions):
    """The contents before "last". Reconnects after every message."""
    positions, contents = dict(positions), []
    async with AsyncTandem(server.url, timeout="60s") as tandem:
        while "last" not in contents:
            async with contextlib.aclosing(chat.receive(tandem, user, positions)) as messages:
                contents.append((await asyncio.wait_for(anext(messages), TIMEOUT))["content"])
    return contents[:-1]


def move(sandbox, node, gateway):
    output, status = migrate(sandbox, node, gateway)
    assert status == 0, output


@pytest.mark.ci
def test_a_reader_skips_nothing_if_queues_read_her_inbox_or_room(sandbox, node, servers):
    gateway = servers.gateway_for_move(partitions=1)
    texts = ["handled 0", "open 1", "open 2", "handled 3", "open 4"]
    saved = {}
    for user, kinds in {"alice": ["inbox", "room"], "bob": ["inbox"], "carol": ["room"]}.items():
        saved[user] = [post(node, user, [text])[0] for text in texts]
        for kind in kinds:
            queue = Queue([node], f"{kind}:{user}")
            queue.create()
            jobs = queue.lease(max=5)
            queue.post("ack", leases=leases([jobs[0], jobs[3]]))
    move(sandbox, node, gateway)
    for user in saved:
        copies = gateway.contents(f"room:{user}")
        post(gateway, user, ["last"])
        for count, positions in enumerate(saved[user], 1):
            expected = sorted(texts[count:], key=copies.index)
            assert asyncio.run(read(gateway, user, positions)) == expected


@pytest.mark.ci
def test_a_reader_skips_nothing_if_a_copy_is_posted_again(sandbox, node, servers):
    gateway = servers.gateway_for_move(partitions=1)
    texts = ["one", "two", "three"]
    saved = [post(node, "bob", [text])[0] for text in texts]
    move(sandbox, node, gateway)
    attributes = list(gateway.messages("room:bob"))[-1]["attributes"]
    send(gateway, "room:bob", ["without a notice"])
    send(gateway, "room:bob", ["forwarded"], attributes=attributes)
    post(gateway, "bob", ["last"])
    for count, positions in enumerate(saved, 1):
        assert asyncio.run(read(gateway, "bob", positions)) == [*texts[count:], "without a notice", "forwarded"]


@pytest.mark.ci
def test_a_reader_skips_nothing_that_was_posted_before_the_move(sandbox, node, servers):
    gateway = servers.gateway_for_move(partitions=1)
    send(node, "room:bob", [f"old {number}" for number in range(100)])
    positions = post(node, "bob", ["read"])[0]
    send(gateway, "room:bob", ["early"])
    move(sandbox, node, gateway)
    post(gateway, "bob", ["last"])
    assert asyncio.run(read(gateway, "bob", positions)) == ["early"]


@pytest.mark.ci
def test_receive_and_history_yield_the_same_content(node):
    async def history():
        async with AsyncTandem(node.url) as tandem:
            return [message["content"] for message in await chat.history(tandem, "room:bob")]

    contents = [{"photo": 7}, '{"text": 7}']
    post(node, "bob", [*contents, "last"])
    assert asyncio.run(read(node, "bob", {})) == asyncio.run(history())[1:][::-1] == contents
