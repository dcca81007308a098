"""The Swift model and the web example in Chromium talk to each other."""

import pytest
import test_chat
from clients.link import Link
from harness import find_primary, kill, wait_until
from phone import ROOM, Phone
from tandem_client import Tandem
from test_chat import expect_status, expect_texts, say, submit

chat = test_chat.chat
TEXT = {"kind": "text"}
UNREAD = "links => links.map(({ dataset }) => [dataset.key, Number(dataset.unread)]).filter(([, count]) => count)"


class Devices:
    """Alice has the app, and a tab with her list. Bob has a tab with their conversation. All use the same links."""

    def __init__(self, chat, nodes):
        self.phone = Phone(chat.sandbox, nodes, chat.secret.token("key", "chat"))
        chat.serve(*(link.url for link in self.phone.links))
        self.alice = chat.open("alice", "")
        self.bob = chat.open("bob", "alice")
        self.phone.wait_for(isOnline=True)
        self.phone.open("user:bob")

    def expect_texts(self, texts):
        expect_texts([self.bob], texts)
        self.phone.wait_for(messages=texts, unsent=0)

    def expect_unread(self, counts):
        wait_until(counts, lambda: dict(self.alice.locator("nav a[data-key]").evaluate_all(UNREAD)) == counts)
        self.phone.wait_for(unread=counts)

    def talk(self, texts, topic):
        say(self.bob, f"web: {topic}")
        self.phone.send(f"app: {topic}")
        texts += [f"web: {topic}", f"app: {topic}"]
        self.expect_texts(texts)


@pytest.mark.timeout(600)
def test_both_show_the_same_after_a_failover_an_outage_and_a_relaunch(chat):
    # With --proxy, tokens need no TLS.
    nodes = chat.secret.cluster(*chat.flags, "--proxy=127.0.0.1")
    cluster = Tandem([f"http://{node.address}" for node in nodes], token=chat.secret.admin, timeout=60)
    devices = Devices(chat, nodes)
    phone, bob = devices.phone, devices.bob

    devices.talk([], "a mistake")
    bob.locator("#lines .own .retract").dispatch_event("click")
    phone.perform("retract", text="app: a mistake")
    texts = ["it expires"]
    cluster.send("user:bob", "user:alice", "not a text")
    cluster.send("user:bob", "user:alice", texts[0], attributes=TEXT, expires="1h")
    devices.talk(texts, '{"retract": 3} <b>ü</b> 👋')

    kill(find_primary(nodes).process)
    devices.talk(texts, "the primary is gone")
    devices.expect_unread({})

    phone.set_links(Link.silence)
    expect_status(bob, "offline")
    phone.wait_for(isOnline=False)
    submit(bob, "web: offline")
    phone.send("app: offline")
    cluster.send("user:carol", ROOM, "anyone?", attributes=TEXT)
    bob.wait_for_timeout(60_000)
    phone.wait_for(isOnline=False, unsent=1)
    phone.set_links(Link.cut)
    phone.set_links(Link.restore)
    wait_until("both texts", lambda: sorted(phone.screen()["messages"][-2:]) == ["app: offline", "web: offline"])
    texts += phone.screen()["messages"][-2:]
    devices.expect_texts(texts)
    devices.expect_unread({ROOM: 1})

    phone.set_links(Link.cut)
    phone.send("app: before the relaunch")
    phone.wait_for(unsent=1)
    kill(phone.app)
    phone.set_links(Link.restore)
    say(bob, "web: the app is closed")
    for content in ["hello", "call me"]:
        cluster.send("user:carol", "user:alice", content, attributes=TEXT)
    phone.launch()
    phone.wait_for(isOnline=True)
    devices.expect_unread({ROOM: 1, "user:bob": 1, "user:carol": 2})
    phone.open("user:bob")
    devices.expect_texts([*texts, "web: the app is closed", "app: before the relaunch"])
    devices.expect_unread({ROOM: 1, "user:carol": 2})
    expect_texts([chat.open("alice", "carol")], ["hello", "call me"])
    devices.expect_unread({ROOM: 1})
