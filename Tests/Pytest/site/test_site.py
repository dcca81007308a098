"""The site that `deploy/site` has built, in Chromium."""

import json
import re
import sys

import pytest
import yaml
from harness import ROOT, TIMEOUT, launch_chromium, wait_for_http
from playwright.sync_api import expect, sync_playwright

expect.set_options(timeout=TIMEOUT * 1000)
SITE = ROOT / ".build-site"
PHONE = {"width": 390, "height": 844}
LAPTOP = {"width": 1280, "height": 800}


@pytest.fixture
def site(sandbox):
    """The site's URL. It has a path, as on GitHub Pages."""
    (sandbox.directory / "tandem").symlink_to(SITE)
    port = sandbox.port()
    sandbox.start(sys.executable, "-m", "http.server", "--bind", "127.0.0.1", str(port))
    url = f"http://127.0.0.1:{port}/tandem/"
    wait_for_http(url)
    return url


@pytest.fixture
def page(site):
    """Fails the test on an exception, a missing file, or a request to anything but the site."""
    problems = []

    def check(response):
        if response.status >= 400:
            problems.append(f"{response.status} for {response.url}")

    with sync_playwright() as playwright, launch_chromium(playwright, "chromium") as browser:
        page = browser.new_page(viewport={"width": 1360, "height": 900})
        page.set_default_timeout(TIMEOUT * 1000)
        requested = []
        page.context.on("request", lambda request: requested.append(request.url))
        page.on("response", check)
        page.on("pageerror", lambda error: problems.append(error.stack))
        yield page
    assert [url for url in requested if not url.startswith((site, "data:", "blob:"))] == []
    assert problems == []


def search_index():
    return json.loads((SITE / "search/search_index.json").read_text())


def pages():
    return sorted({entry["location"].partition("#")[0] for entry in search_index()["docs"]})


@pytest.mark.timeout(900)
def test_every_page_fits_a_phone_and_draws_its_diagrams(page, site):
    # The theme draws each diagram into a closed shadow root, which a test could not inspect.
    page.add_init_script(
        "const attach = Element.prototype.attachShadow;"
        "Element.prototype.attachShadow = function () { return attach.call(this, { mode: 'open' }); };"
    )
    # Each page would spend seconds on indexing the whole manual.
    index = search_index()
    page.route("**/search_index.json", lambda route: route.fulfill(json=index | {"docs": index["docs"][:1]}))
    page.set_viewport_size(PHONE)
    diagrams = 0
    for path in pages():
        count = (SITE / path).read_text().count('<pre class="mermaid">')
        page.goto(site + path)
        expect(page.locator("div.mermaid svg[aria-roledescription]:not([aria-roledescription=error])")).to_have_count(
            count
        )
        assert page.evaluate("document.documentElement.scrollWidth") == PHONE["width"], path
        diagrams += count
    assert diagrams > 0


def test_code_fits_the_column_without_wrapping(page, site):
    page.set_viewport_size(LAPTOP)
    page.goto(f"{site}use/sending.html")
    code = page.locator(".tabbed-block pre > code").first
    measure = "(code, text) => { code.textContent = text; return code.getBoundingClientRect().height }"
    assert code.evaluate(measure, "x" * 100) == code.evaluate(measure, "x")


def test_a_search_finds_the_right_place_first(page, site):
    expected = {
        "retry": "use/sending.html",
        "backup": "operate/backup.html",
        "XCTest": "use/libraries.html",
        "nack": "reference/api/consumers.html#post-consumers-name-nack",
        "Idempotency-Key": "use/sending.html#choose-an-idempotency-key",
        "lost all nodes": "operate/recovery.html#if-you-lost-all-nodes",
        "CORS error": "SECURITY.html#fix-a-cors-error",
        "how do I delete a message": "use/sending.html#delete-a-message",
        "acceptLoss": "reference/api/administration.html#post-promote",
        "authentication": "operate/authentication.html",
        "failover": "reference/guarantees.html#failover-and-outages",
        "broadcast": "use/faq.html#how-do-i-broadcast-to-all-subscribers-pubsub",
        "message order": "reference/guarantees.html#message-order",
        "troubleshooting": "use/troubleshooting.html",
        "--max-message": "reference/limits.html",
        "since": "use/reading.html",
        "lag_seconds": "reference/metrics.html#replication",
        "--scrub": "reference/options.html",
        "list topics": "use/faq.html#how-do-i-list-all-topics",
        "wildcards": "use/faq.html#can-i-subscribe-with-wildcards-or-to-multiple-topics",
        "WebSocket": "use/faq.html#does-tandem-support-websockets-mqtt-amqp-or-grpc",
        "replay": "use/consumers.html#replay-jobs",
        "emptying a queue": "use/faq.html#how-do-i-empty-clear-or-delete-a-queue",
        "queue length": "use/consumers.html#queue-length",
        "ports": "use/faq.html#which-ports-must-i-open-in-the-firewall",
        "load balancer": "use/faq.html#do-i-need-a-load-balancer-or-have-to-find-the-leader",
        "lost admin token": "use/faq.html#i-lost-the-admin-token-how-do-i-reset-it",
        "is it production ready?": "use/faq.html#how-mature-is-tandem-is-it-production-ready",
    }
    page.goto(site)
    search = page.get_by_role("textbox", name="Search")
    for words, place in expected.items():
        search.clear()
        search.press_sequentially(words)
        path, _, anchor = place.partition("#")
        # A result is a page, followed by its best section.
        link = page.locator(".md-search-result__item").first.locator("> a").nth(1 if anchor else 0)
        expect(link).to_have_attribute("href", re.compile(rf"/{path}\?h=.*{anchor}$"))


def test_the_api_reference_links_to_every_route_and_its_example(page, site):
    paths = yaml.safe_load((ROOT / "openapi.yaml").read_text())["paths"]
    routes = [f"{method.upper()} {path}" for path, operations in paths.items() for method in operations]
    page.goto(f"{site}reference/api.html")
    links = page.locator("article td:first-child a")
    assert sorted(links.all_inner_texts()) == sorted(routes)
    expect(page.locator("article td:first-child").first).to_have_text("POST /messages")
    expect(page.locator("article table").nth(1).get_by_role("link").first).to_have_text("GET /status")

    page.get_by_role("link", name="POST /consumers/{name}/nack").click()
    expect(page.locator("h2:target")).to_contain_text("POST /consumers/{name}/nack")
    expect(page.locator("h2:target + p + .highlight")).to_contain_text("/consumers/jobs/nack")
    expect(page.locator("h2:target ~ dl dt", has_text="leases").first).to_contain_text("required")


def test_a_chosen_language_applies_to_all_examples(page, site):
    page.goto(f"{site}use/sending.html")
    expect(page.locator(".tabbed-labels").first.locator("label")).to_have_text(
        ["curl", "Swift", "Python", "JavaScript"]
    )
    page.locator(".tabbed-labels").first.get_by_text("Python").click()
    expect(page.locator("pre:visible", has_text="send_batch")).to_be_visible()
    page.goto(f"{site}use/streaming.html")
    expect(page.locator("pre:visible").first).to_contain_text("from tandem_client")


def test_a_link_to_an_example_leads_to_its_source(page, site):
    page.goto(f"{site}use/chat.html")
    page.get_by_role("link", name="deploy/examples/chat").first.click()
    page.get_by_role("link", name="server.py").click()
    expect(page.locator("body")).to_contain_text("class Handler")


def test_copying_a_command_omits_its_prompt_and_output(page, site):
    page.context.grant_permissions(["clipboard-read"])
    page.goto(f"{site}use/sending.html")
    page.locator(".highlight", has_text="201 Created").first.get_by_title("Copy to clipboard").click()
    commands = page.evaluate("navigator.clipboard.readText()").split("\n")
    assert {command.split()[0] for command in commands if command} == {"curl", "-H", "-d"}


def test_a_code_block_does_not_end_its_list(page, site):
    page.goto(f"{site}operate/operating.html")
    expect(page.locator("article ol > li pre").first).to_be_visible()
