"""The chat example in Chromium, served over plain HTTP from a host other than localhost."""

import re
import signal
import time
from urllib.parse import urlsplit

import pytest
import requests
from harness import EXAMPLES, TIMEOUT, find_primary, kill, launch_chromium, recipe, wait_for_http
from playwright.sync_api import expect, sync_playwright
from secured import Secret
from test_proxies import HOST, issue_certificate, start_proxy

expect.set_options(timeout=TIMEOUT * 1000)
MARKUP = '<img src=x onerror="window.injected=1"> & <b>bold</b>'
OPEN_STREAMS = """async (url) => {
    const { token } = await (await fetch("/session/bob")).json();
    const path = `${url}/messages?recipient=user:bob&access_token=${token}`;
    window.streams = [1, 2, 3, 4, 5].map(() => new EventSource(path));
}"""


class Chat:
    def __init__(self, sandbox, secret, context):
        self.sandbox = sandbox
        self.secret = secret
        self.context = context
        self.port = sandbox.port()
        self.flags = ["--cors-origin", f"http://app.test:{self.port}"]

    def serve(self, *urls, **more):
        settings = {"TANDEM_URL": ",".join(urls), "PORT": str(self.port), "TOKEN_SECONDS": "8"}
        settings["CHAT_KEY"] = self.secret.token("key", "chat")
        self.sandbox.start("python", EXAMPLES / "chat/server.py", env=settings | {"TANDEM_CA": self.secret.ca} | more)
        wait_for_http(f"http://127.0.0.1:{self.port}")

    def start(self):
        nodes = self.secret.cluster(*self.flags)
        self.serve(*(node.url for node in nodes))
        return nodes

    def open(self, user, contact, status="online", host="app"):
        tab = self.context.new_page()
        tab.goto(f"http://{host}.test:{self.port}/?user={user}#{contact}")
        expect_status(tab, status)
        return tab


@pytest.fixture
def chat(sandbox):
    secret = Secret(sandbox)
    secret.trust_in_chromium()
    secret.trust_in_chromium(issue_certificate(sandbox))
    with sync_playwright() as playwright, launch_chromium(playwright, env={"HOME": str(sandbox.directory)}) as browser:
        # The tabs of one context share the six connections to each node.
        context = browser.new_context(viewport={"width": 960, "height": 600})
        context.set_default_timeout(TIMEOUT * 1000)
        yield Chat(sandbox, secret, context)


def expect_status(tab, status):
    expect(tab.get_by_role("status")).to_have_text(status)


def expect_texts(tabs, texts):
    for tab in tabs:
        expect(tab.locator("#lines p")).to_have_text(texts)
        assert not tab.evaluate("window.injected")


def track_streams(context):
    """The requests of the streams that are open."""
    streams = set()

    def on_request(request):
        if request.headers.get("accept") == "text/event-stream":
            streams.add(request)

    context.on("request", on_request)
    for event in ["requestfinished", "requestfailed"]:
        context.on(event, lambda request: streams.discard(request))
    return streams


def submit(tab, content):
    tab.fill("input", content)
    tab.press("input", "Enter")
    # The draft appears with the next frame.
    tab.evaluate("new Promise(requestAnimationFrame)")


def say(tab, content):
    submit(tab, content)
    expect(tab.locator("#drafts li")).to_have_count(0)


def link(tab, user):
    return tab.locator(f'nav a[data-key="user:{user}"]')


def text(sender, recipient, content):
    return {"sender": sender, "recipient": recipient, "content": content, "attributes": {"kind": "text"}}


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_five_tabs_show_each_message_once_through_failures(chat, report):
    nodes = chat.start()
    tabs = [chat.open(*names) for names in [("alice", "bob"), ("bob", "alice")] * 2 + [("alice", "bob")]]
    assert not tabs[0].evaluate("isSecureContext")
    texts: list[str] = []

    def talk():
        for number in range(len(texts), len(texts) + 50):
            texts.append(f"{number} {MARKUP}")
            say(tabs[number % len(tabs)], texts[-1])

    for _ in range(2):
        primary = find_primary(nodes)
        kill(primary.process)
        talk()
        primary.restart()
    # An expiring token makes the tab reconnect, which shows the node that it uses.
    stream = tabs[0].wait_for_event("response", lambda response: response.ok and "lastEventId" in response.url)
    expect_status(tabs[0], "online")
    [hung] = [node for node in nodes if stream.url.startswith(node.url)]
    hung.process.send_signal(signal.SIGSTOP)
    began = time.monotonic()
    tabs[0].wait_for_event("response", lambda response: response.ok and "lastEventId" in response.url)
    report(f"a new stream {time.monotonic() - began:.1f} s after a node hung")
    talk()
    hung.process.send_signal(signal.SIGCONT)
    talk()
    expect_texts(tabs, texts)
    for tab in tabs:
        expect_status(tab, "online")

    tabs[0].reload()
    for count in range(30, 230, 30):
        expect_texts(tabs[:1], texts[-count:])
        tabs[0].locator("main").evaluate("main => main.scrollTop = -main.scrollHeight")


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_eight_tabs_with_30_rooms_behind_nginx(chat, sandbox):
    nodes = chat.secret.cluster("--proxy", "127.0.0.1", "--host", HOST, *chat.flags)
    url = str(start_proxy("nginx", sandbox, nodes, tls=True).base_url)
    rooms = [f"team-{number}" for number in range(30)]
    chat.serve(url, CHAT_ROOMS=",".join(rooms), TOKEN_SECONDS="600", TANDEM_CA=str(issue_certificate(sandbox)))
    streams = track_streams(chat.context)
    users = ["alice", "bob", "carol"]
    team = [chat.open(user, "room:team-0") for user in users]
    other = [chat.open(user, "room:team-29") for user in users]
    direct = [chat.open("alice", "carol"), chat.open("carol", "alice")]
    groups: list[tuple[list, list[str]]] = [(team, []), (other, []), (direct, [])]

    def talk():
        for tabs, texts in groups:
            for tab in tabs:
                texts.append(f"Message {sum(len(said) for _, said in groups)}")
                say(tab, texts[-1])

    talk()
    for node in nodes:
        node.stop_and_restart()
        talk()
    primary = find_primary(nodes)
    kill(primary.process)
    talk()
    primary.restart()

    removed = team.pop()
    token = requests.get(f"http://127.0.0.1:{chat.port}/session/carol", timeout=TIMEOUT).json()["token"]
    with removed.expect_response("**/session/carol/*") as leaving:
        removed.get_by_text("Leave room").click()
    assert leaving.value.status == 204
    talk()
    for tabs, texts in groups:
        expect_texts(tabs, texts)
    # The tab returns to the list, which has her other 29 rooms and Alice.
    expect(removed.locator("main")).to_be_hidden()
    expect(removed.locator("nav a")).to_have_count(30)
    renewed = requests.get(f"http://127.0.0.1:{chat.port}/session/carol", timeout=TIMEOUT).json()["token"]
    for bearer, status in [(token, 401), (renewed, 403)]:
        assert primary.request("GET", "/messages?recipient=room:team-0", auth=("", bearer)).status_code == status
    assert len({request.frame for request in streams}) == len(streams) == 8
    assert sum("team-0&" in urlsplit(request.url).query for request in streams) == 5

    team[1].fill("input", "Shall we")
    expect(team[0].locator("#typing")).to_have_text("bob is typing…")
    expect(team[0].locator("#contacts .online + b")).to_have_text(["bob", "carol"])
    for width in [960, 360]:
        team[0].set_viewport_size({"width": width, "height": 600})
        team[0].screenshot(path=sandbox.directory / f"rooms-{width}.png")
        assert team[0].evaluate("document.documentElement.scrollWidth") == width
    expect(team[0].locator("#typing")).to_be_empty()


def test_a_tab_without_a_connection_names_the_browsers_limit(chat, sandbox):
    [node] = sandbox.cluster(1, "--secret", chat.secret.path, "--proxy", "127.0.0.1", *chat.flags)
    chat.serve(node.url, TOKEN_SECONDS="600")
    tab = chat.open("alice", "bob")
    # These streams occupy the other five connections, as five more tabs would.
    tab.evaluate(OPEN_STREAMS, node.url)
    late = chat.open("bob", "alice", "offline")
    expect(late.get_by_role("status")).to_have_attribute("title", re.compile("browser may have no connection left"))


def test_unread_counts_and_retractions_agree_across_tabs(chat, sandbox):
    node = chat.start()[0]
    alice, bob = chat.open("alice", "bob"), chat.open("bob", "carol")
    for content in ["Dinner at eight?", MARKUP, "Wrong window"]:
        say(alice, content)
    expect(link(bob, "alice")).to_have_attribute("data-unread", "3")
    alice.locator(".retract").nth(2).click()
    expect_texts([alice], ["Dinner at eight?", MARKUP])
    later = chat.open("bob", "carol")
    for tab in [bob, later]:
        expect(link(tab, "alice")).to_have_attribute("data-unread", "2")
        expect(link(tab, "alice").locator("small")).to_have_text(MARKUP)
    link(bob, "alice").click()
    expect(link(later, "alice")).to_have_attribute("data-unread", "0")

    first = int(alice.locator("li").first.get_attribute("data-key"))
    for forged in [{"edit": first, "text": "forged"}, {"retract": first}, [], 7]:
        node.call("POST", "/messages", {"sender": "user:bob", "recipient": "user:alice", "content": forged})
    say(bob, "Eight is fine.")
    carol = chat.open("carol", "bob")
    say(carol, "Hello")
    expect_texts([carol], ["Hello"])
    later.reload()
    expect_texts([later], ["Hello"])
    expect(link(later, "alice")).to_have_attribute("data-unread", "0")
    link(later, "alice").click()
    expect_texts([alice, bob, later], ["Dinner at eight?", MARKUP, "Eight is fine."])
    node.call("POST", "/messages", text("user:carol", "user:alice", "Hi"))
    expect(link(alice, "carol")).to_have_attribute("data-unread", "1")
    for width in [960, 360]:
        alice.set_viewport_size({"width": width, "height": 600})
        alice.screenshot(path=sandbox.directory / f"chat-{width}.png")
        assert alice.evaluate("document.documentElement.scrollWidth") == width


def test_page_is_offline_without_a_majority_and_ends_after_a_logout(chat):
    nodes = chat.start()
    early = chat.open("alice", "bob")
    for node in nodes[1:]:
        kill(node.process)
    expect_status(early, "offline")
    late = chat.open("bob", "alice", "offline")
    nodes[1].restart()
    say(early, "back")
    expect_texts([early, late], ["back"])
    expect_status(late, "online")
    late.route("**/session/*", lambda route: route.fulfill(status=401))
    expect_status(late, "disconnected")
    expect(late.get_by_role("alert")).to_have_text("You are signed out.")
    with late.expect_console_message(lambda message: "signed out" in message.text):
        submit(late, "after the next login")
    late.close()
    expect_texts([chat.open("bob", "alice")], ["back", "after the next login"])


def test_a_failed_send_keeps_the_text_and_names_the_cause(chat):
    node = chat.start()[0]
    foreign = chat.open("alice", "bob", "offline", host="foreign")
    submit(foreign, "hello")
    expect(foreign.get_by_role("status")).to_have_attribute("title", re.compile("--cors-origin"))
    expect(foreign.locator("#drafts li")).to_contain_text("hellopending")
    tab = chat.open("alice", "bob")
    # Laying out megabytes of text is slow, so hide the field.
    tab.locator("input").evaluate("field => { field.hidden = true; field.value = 'x'.repeat(2 << 20) }")
    tab.get_by_text("Send").click()
    expect(tab.locator("#drafts small")).to_contain_text("Not sent")
    assert node.contents("user:bob") == []
    tab.reload()
    tab.get_by_text("Discard").click()
    expect(tab.locator("#drafts li")).to_have_count(0)


def test_texts_that_are_sent_offline_are_pending_and_then_stored_once(chat, sandbox):
    nodes = chat.start()
    tab = chat.open("alice", "bob")

    def lose_response(route):
        if route.request.method == "POST":
            headers = route.request.headers
            requests.post(route.request.url, route.request.post_data, headers=headers, verify=chat.secret.ca, timeout=9)
        route.abort()

    tab.route("**/messages", lose_response)
    tab.route("**/messages?*", lambda route: route.abort())
    expect_status(tab, "offline")
    for content in ["stored without a response", "unsent"]:
        submit(tab, content)
    expect(tab.locator("#drafts small")).to_have_text(["pending"] * 2)
    expect(tab.locator("#error")).to_be_empty()
    tab.screenshot(path=sandbox.directory / "offline.png")
    tab.reload()
    expect(tab.locator("#drafts p").last).to_have_text("unsent")
    tab.close()
    expect(chat.open("carol", "bob").locator("#drafts li")).to_have_count(0)
    # Both of her next tabs find the drafts.
    chat.context.route("**/messages", lambda route: route.abort())
    tab, other = chat.open("alice", "bob"), chat.open("alice", "bob")
    chat.context.unroute_all(behavior="wait")
    expect_texts([tab, other], ["stored without a response", "unsent"])
    expect(tab.locator("#drafts li")).to_have_count(0)
    assert [each["content"] for each in nodes[0].messages("user:bob") if "attributes" in each] == [
        "stored without a response",
        "unsent",
    ]


def test_the_documented_page_outlasts_a_failing_token_endpoint(chat):
    [node, *_] = chat.start()
    token = requests.get(f"http://127.0.0.1:{chat.port}/session/alice", timeout=TIMEOUT).json()["token"]
    responses = [{"status": 503, "json": {"error": "down"}}, {"status": 500, "body": "Unavailable"}, {"body": token}]
    page = recipe("Connect a page", {"http://127.0.0.1:12345": node.url}, name="chat")
    tab = chat.context.new_page()
    tab.route("**/token", lambda route: route.fulfill(**responses.pop(0)))
    # This index of files gives the page its origin.
    tab.goto(f"http://app.test:{chat.port}/tandem-client/")
    with tab.expect_response(lambda response: response.status == 201):
        tab.set_content(page)
    assert node.contents("room:general") == ["hello"]


def test_history_appears_although_the_read_marker_cannot_be_stored(chat):
    node = chat.start()[0]
    node.call("POST", "/messages", text("user:bob", "user:alice", "unread"))
    # Only sends have no query.
    chat.context.route("**/messages", lambda route: route.abort())
    expect_texts([chat.open("alice", "bob")], ["unread"])


def test_only_texts_appear_and_a_retracted_one_is_marked_as_read(chat):
    node = chat.start()[0]
    node.call("POST", "/messages", {"sender": "user:bob", "recipient": "user:alice", "content": "plain"})
    kept = node.call("POST", "/messages", text("user:bob", "user:alice", "expiring") | {"expires": "1h"}).json()["id"]
    edit = {"edit": kept, "text": "edited"}
    node.call("POST", "/messages", {"sender": "user:bob", "recipient": "user:alice", "content": edit})
    retracted = node.call("POST", "/messages", text("user:bob", "user:alice", "not deleted")).json()["id"]
    node.call("POST", "/messages", {"sender": "user:bob", "recipient": "user:alice", "content": {"retract": retracted}})
    tab = chat.open("alice", "bob")
    expect_texts([tab], ["expiring"])
    expect(link(tab, "bob")).to_have_attribute("data-unread", "0")
    assert set(node.contents("seen:alice:bob")) == {str(retracted)}


def test_page_outlasts_a_proxys_errors(chat, sandbox):
    [node] = sandbox.cluster(1, "--secret", chat.secret.path, "--proxy", "127.0.0.1", *chat.flags)
    chat.serve(sandbox.default_nginx(node))
    tab = chat.open("alice", "bob")
    say(tab, "before")
    kill(node.process)
    expect_status(tab, "offline")
    node.restart()
    say(tab, "after")
    expect_texts([tab], ["before", "after"])
