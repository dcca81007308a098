"""The chat example's list of conversations in Chromium."""

import time
from urllib.parse import urlsplit

import pytest
from harness import TIMEOUT, find_primary, kill
from playwright.sync_api import expect
from tandem_client import Tandem
from test_chat import chat, expect_status, expect_texts, link, say, text

__all__ = ["chat"]
ROWS = "links => links.map((link) => [link.dataset.key, link.lastChild.textContent, link.dataset.unread])"


class Inbox:
    """Sends messages to Alice, and knows what her list must show."""

    def __init__(self, client):
        self.client = client
        self.rows: dict[str, tuple[str, int]] = {}

    def record(self, name, latest, unread):
        self.rows[name] = (latest, self.rows.pop(name, ("", 0))[1] + unread)

    def send(self, name, count):
        sender, recipient = ("user:carol", name) if name.startswith("room:") else (name, "user:alice")
        contents = [f"Message {number + 1} of {count}" for number in range(count)]
        stored = self.client.send_batch(text(sender, recipient, content) for content in contents)
        self.record(name, contents[-1], count)
        return [message["id"] for message in stored]

    def mark(self, name, seen, unread):
        self.client.send("user:alice", f"seen:alice:{name.removeprefix('user:')}", seen)
        self.rows[name] = (self.rows[name][0], unread)

    def expect_on(self, tabs, count=30):
        rows = [[name, latest, "99+" if n > 99 else str(n)] for name, (latest, n) in reversed(self.rows.items())]
        for tab in tabs:
            for _ in range(10 * TIMEOUT):
                if tab.locator("nav a").evaluate_all(ROWS) == rows[:count]:
                    break
                tab.wait_for_timeout(100)
            assert tab.locator("nav a").evaluate_all(ROWS) == rows[:count]


@pytest.mark.slow
def test_200_conversations_load_with_two_requests_and_stay_correct_on_two_devices(chat, sandbox):
    nodes = chat.secret.cluster(*chat.flags)
    urls = [node.url for node in nodes]
    chat.serve(*urls, TOKEN_SECONDS="600")
    inbox = Inbox(Tandem(urls, token=chat.secret.admin, ca=chat.secret.ca, timeout=TIMEOUT))
    for number, name in enumerate([*(f"user:friend {n}" for n in range(198)), "room:random", "room:general"]):
        ids = inbox.send(name, 120 if number == 195 else 1 + number % 5)
        if number % 2 == 0:
            inbox.mark(name, ids[0], len(ids) - 1)
    # None of these is news.
    inbox.client.send("user:friend 0", "user:alice", {"signal": True}, expires="1h")
    inbox.client.send("user:friend 1", "user:alice", {"edit": 1, "text": "edited"})
    inbox.client.request("DELETE", f"/messages/{inbox.client.send_batch([text('user:x', 'user:alice', 'x')])[0]['id']}")

    # The list must appear while every later request is held back.
    laptop = chat.context.new_page()
    requests = []
    laptop.on("request", lambda request: requests.append(request))
    laptop.route("**/messages?*", lambda route: None)
    laptop.goto(f"http://app.test:{chat.port}/?user=alice#bob")
    inbox.expect_on([laptop])
    calls = [urlsplit(request.url).path for request in requests if request.resource_type == "fetch"]
    assert [path for path in calls if path not in ["/messages", "/livez"]] == ["/session/alice", "/conversations"]
    laptop.screenshot(path=sandbox.directory / "list-first.png")
    laptop.unroute_all()
    with chat.context.browser.new_context(viewport={"width": 360, "height": 600}) as device:
        phone = device.new_page()
        phone.goto(laptop.url.removesuffix("#bob"))
        tabs = [laptop, phone]
        for tab in tabs:
            expect_status(tab, "online")
        inbox.send("user:friend 197", 2)
        inbox.expect_on(tabs)

        primary = find_primary(nodes)
        kill(primary.process)
        # This conversation is on no page that the devices have loaded.
        inbox.send("user:friend 3", 2)
        inbox.send("user:stranger", 1)
        ids = inbox.send("room:general", 3)
        inbox.mark("room:general", ids[0], 2)
        inbox.expect_on(tabs)
        link(phone, "friend 3").click()
        expect(link(laptop, "friend 3")).to_have_attribute("data-unread", "0")
        primary.restart()
        kill(find_primary(nodes).process)
        say(phone, "Sorry, I was away")
        inbox.record("user:friend 3", "Sorry, I was away", -6)
        inbox.send("user:friend 194", 1)
        inbox.expect_on(tabs)
        laptop.screenshot(path=sandbox.directory / "list-laptop.png")
        phone.screenshot(path=sandbox.directory / "list-phone.png")
        laptop.get_by_text("More conversations").click()
        inbox.expect_on([laptop], 60)
        phone.reload()
        inbox.expect_on([phone])


def test_a_deleted_text_is_gone_at_the_next_load_of_the_list(chat):
    node = chat.start()[0]
    stored = node.call("POST", "/messages", [text("user:bob", "room:general", each) for each in ["hi", "spam"]]).json()
    tab = chat.open("alice", "room:general")
    expect_texts([tab], ["hi", "spam"])
    for preview, texts in [("hi", ["hi"]), ("No messages", [])]:
        node.call("DELETE", f"/messages/{stored.pop()['id']}")
        node.call("POST", "/messages", text("user:carol", "user:alice", "This loads the list."))
        expect(tab.locator('nav [data-key="room:general"] small')).to_have_text(preview)
        expect_texts([tab], texts)


def test_a_phone_shows_the_list_or_one_conversation(chat):
    node = chat.start()[0]
    node.call("POST", "/messages", [text("user:bob", "user:alice", each) for each in ["one", "two"]])
    phone = chat.open("alice", "")
    phone.set_viewport_size({"width": 360, "height": 640})
    expect(phone.locator("main")).to_be_hidden()
    phone.get_by_role("button", name="New chat").click()
    phone.get_by_role("link", name="carol").click()
    expect(phone.get_by_role("heading", name="carol")).to_be_visible()
    expect(phone.locator("nav")).to_be_hidden()
    say(phone, "Hello")
    phone.fill("input", "Only for Carol")
    phone.get_by_label("Back").click()
    expect(phone.locator("nav b")).to_have_text(["carol", "bob", "general", "random"])
    expect(link(phone, "bob")).to_have_attribute("data-unread", "2")
    link(phone, "bob").click()
    expect_texts([phone], ["one", "two"])
    expect(phone.locator("input")).to_have_value("")
    phone.clock.set_fixed_time(time.time() + 24 * 3600)
    expect(phone.locator("#lines h3")).to_have_text(["Yesterday", ""])
    phone.go_back()
    expect(link(phone, "bob").locator("time")).to_have_text("Yesterday")
    expect(link(phone, "bob")).to_have_attribute("data-unread", "0")


def test_a_user_without_rooms_and_contacts_gets_texts(chat):
    node = chat.start()[0]

    def new_user(route):
        session = route.fetch(url=f"http://127.0.0.1:{chat.port}/session/alice").json()
        route.fulfill(json=session | {"rooms": [], "contacts": []})

    chat.context.route("**/session/alice", new_user, times=1)
    tab = chat.open("alice", "")
    node.call("POST", "/messages", text("user:bob", "user:alice", "Welcome"))
    expect(link(tab, "bob").locator("small")).to_have_text("Welcome")


def test_scrolling_back_loads_the_history_in_pages(chat, sandbox):
    [node] = sandbox.cluster(1, "--secret", chat.secret.path, "--proxy", "127.0.0.1", *chat.flags)
    chat.serve(node.url, TOKEN_SECONDS="600")
    texts = [f"Message {number}" for number in range(70)]
    Tandem(node.url, token=chat.secret.admin).send_batch(text("user:bob", "user:alice", each) for each in texts)
    tab = chat.open("alice", "bob")
    for count in [30, 60, 70]:
        expect_texts([tab], texts[-count:])
        tab.locator("main").evaluate("main => main.scrollTop = -main.scrollHeight")
