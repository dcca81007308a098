"""The manual's recipe for chats at scale, on a cluster and on gateways."""

import asyncio
import collections
import os
import types

import pytest
from harness import find_primary, kill, recipe
from jetstream import Nats
from tandem_client import AsyncTandem

ROUNDS = 2
SENDERS = 16
DELIVERY_SECONDS = 240


class Chats:
    """Conversations of two users each. Every user is in many."""

    def __init__(self, servers, count):
        self.recipe = types.ModuleType("chat")
        exec(recipe("Chats at scale", {}, name="chats-at-scale"), self.recipe.__dict__)
        self.servers = servers
        self.users = [f"José 李 {number}" for number in range(max(count // 20, 10))]
        self.members = {}
        for number in range(count):
            first = number % len(self.users)
            second = (first + 1 + number // len(self.users)) % len(self.users)
            self.members[f"room:{number}"] = [self.users[first], self.users[second]]
        self.received = collections.defaultdict(list)
        self.missing = 2 * ROUNDS * count

    async def read(self, tandem, user, complete):
        """Reconnects after every few messages, with only its positions."""
        positions: dict[str, int] = {}
        while True:
            messages = self.recipe.receive(tandem, user, positions)
            for _ in range(7):
                message = await anext(messages)
                self.received[user, message["recipient"]].append((message["id"], message["content"]))
                self.missing -= 1
                if self.missing == 0:
                    complete.set()
            await messages.aclose()

    async def write(self, tandem, posts, fail):
        for number, (turn, room) in posts:
            if number == len(self.members) * ROUNDS // 2:
                fail()
            members, text = self.members[room], f"{room} {turn}"
            await self.recipe.post(tandem, members[turn % 2], room, members, text, key=text)

    async def verify(self, tandem, rooms):
        for room in rooms:
            newest = await self.recipe.history(tandem, room, count=1)
            older = await self.recipe.history(tandem, room, before=newest[-1]["id"], count=2000)
            history = [(message["id"], message["content"]) for message in reversed(newest + older)]
            assert sorted(text for _, text in history) == [f"{room} {turn}" for turn in range(ROUNDS)]
            assert [self.received[user, room] for user in self.members[room]] == [history, history]

    async def run(self, fail):
        urls = [server.url for server in self.servers]
        async with AsyncTandem(urls, timeout="60s") as first, AsyncTandem(urls[::-1], timeout="60s") as second:
            clients = [first, second]
            complete = asyncio.Event()
            posts = enumerate((turn, room) for turn in range(ROUNDS) for room in self.members)
            async with asyncio.TaskGroup() as tasks:
                readers = [
                    tasks.create_task(self.read(clients[number % 2], user, complete))
                    for number, user in enumerate(self.users)
                ]
                await asyncio.gather(*(self.write(clients[number % 2], posts, fail) for number in range(SENDERS)))
                await asyncio.wait_for(complete.wait(), DELIVERY_SECONDS)
                rooms = iter(self.members)
                await asyncio.gather(*(self.verify(clients[number % 2], rooms) for number in range(SENDERS)))
                for reader in readers:
                    reader.cancel()
        assert self.missing == 0


@pytest.mark.ci
def test_the_chat_recipe_survives_the_loss_of_a_primary(sandbox):
    nodes = sandbox.cluster(3)
    primary = find_primary(nodes)
    asyncio.run(Chats(nodes, 50).run(lambda: kill(primary.process)))


@pytest.mark.timeout(900)
def test_the_chat_recipe_survives_the_loss_of_a_nats_server(sandbox, report):
    count = int(os.environ.get("CHAT_CONVERSATIONS", 1000))
    servers = Nats(sandbox, 6)
    servers.wait_for_all()
    gateways = [servers.ready_gateway(*servers.flags(partitions=12)) for _ in range(2)]
    leaders = collections.Counter(partition["leader"] for partition in gateways[0].status()["partitions"])
    [(lost, led)] = leaders.most_common(1)
    asyncio.run(Chats(gateways, count).run(lambda: kill(servers.processes[lost])))
    assert servers.processes[lost].returncode is not None
    report(f"{count} conversations, {2 * ROUNDS * count} deliveries; the lost server led {led} of 12 partitions")
