"""A web site whose pages each subscribe, in a Chromium with its back/forward cache."""

import shutil

import pytest
from harness import ROOT, TIMEOUT, launch_chromium, recipe
from playwright.sync_api import sync_playwright

# More than the browser's six connections to a node.
PAGE_COUNT = 9
PAGE = """<!doctype html>
<a href="{next}.html">Next</a>
<script type="module">
  import {{ Tandem }} from "/tandem-client/index.js";
  window.tandem = new Tandem("{url}");
  window.received = [];
  addEventListener("pageshow", (event) => (window.isRestored = event.persisted));
  {script}
</script>"""
SUBSCRIPTION = """
const onError = (error) => received.push(error.message);
for await (const { content } of tandem.subscribe({ recipient: "bob", onOpen() {}, onError })) received.push(content);
"""
LONG_POLLS = """
for (let path = "/messages?recipient=bob&wait=60s"; ; ) {
  const { messages, next } = await tandem.request("GET", path);
  received.push(...messages.map(({ content }) => content));
  path = next;
}
"""


@pytest.fixture
def tab():
    # The headless shell has no such cache.
    options = {"ignore_default_args": ["--disable-back-forward-cache"]}
    with sync_playwright() as playwright, launch_chromium(playwright, "chromium", **options) as browser:
        tab = browser.new_page()
        tab.set_default_timeout(TIMEOUT * 1000)
        yield tab


def expect_received(tab, contents):
    tab.wait_for_function("last => window.received?.includes(last)", arg=contents[-1])
    assert tab.evaluate("received") == contents


def event_source(node):
    replacements = {"localhost:12345": node.address, "console.log": "received.push"}
    return recipe("Server-sent events", replacements, name="streaming")


def test_the_documented_event_source_reopens_after_the_browser_has_closed_it(tab, sandbox, origin):
    [node] = sandbox.cluster(1, "--cors-origin", origin)
    sandbox.write("index.html", f"<script>window.received = []; {event_source(node)}</script>")
    tab.goto(origin)
    node.send("before")
    expect_received(tab, ["before"])
    # This closes the stream, as a download does in Firefox.
    tab.evaluate("window.stop()")
    node.send("after")
    expect_received(tab, ["before", "after"])


@pytest.mark.parametrize("reader", ["subscription", "long polls", "EventSource"])
def test_nine_pages_send_and_receive_and_back_delivers_a_missed_message_once(tab, sandbox, origin, reader):
    [node] = sandbox.cluster(1, "--cors-origin", origin)
    script = {"subscription": SUBSCRIPTION, "long polls": LONG_POLLS, "EventSource": event_source(node)}[reader]
    shutil.copytree(ROOT / "Sources/Client/JavaScript/src", sandbox.directory / "tandem-client")
    for number in range(PAGE_COUNT + 1):
        # With a recipient of its own, a page's long poll outlasts the sends of later pages.
        own_script = script.replace("bob", f"page-{number}")
        sandbox.write(f"{number}.html", PAGE.format(next=number + 1, url=node.url, script=own_script))

    def send(number, content):
        tab.evaluate("([to, content]) => tandem.send('alice', to, content)", [f"page-{number}", content])

    tab.goto(f"{origin}/0.html")
    for number in range(PAGE_COUNT):
        send(number, "hello")
        expect_received(tab, ["hello"])
        tab.click("a")
        tab.wait_for_url(f"**/{number + 1}.html")

    for number in (PAGE_COUNT - 1, PAGE_COUNT - 2):
        send(number, "missed")
        # A restored page has no load event.
        tab.go_back(wait_until="commit")
        expect_received(tab, ["hello", "missed"])
        assert tab.evaluate("isRestored")
        send(number, "last")
        expect_received(tab, ["hello", "missed", "last"])
