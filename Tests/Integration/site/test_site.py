"""The site that `deploy/site` has built, in Chromium."""

import json
import sys

import pytest
import yaml
from harness import ROOT, TIMEOUT, launch_chromium, wait_for_http
from playwright.sync_api import expect, sync_playwright

expect.set_options(timeout=TIMEOUT * 1000)
SITE = ROOT / ".build-site"
PHONE = {"width": 390, "height": 844}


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

    with sync_playwright() as playwright, launch_chromium(playwright) as browser:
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


def test_a_search_finds_the_right_page_first(page, site):
    expected = {"retry": "use/sending.html", "backup": "operate/backup.html", "XCTest": "use/libraries.html"}
    for word, path in expected.items():
        page.goto(site)
        page.get_by_role("textbox", name="Search").press_sequentially(word)
        first = page.locator(".md-search-result__item").first
        expect(first.locator(f'a[href*="/{path}?h={word.lower()}"]').first).to_be_visible()


def test_the_api_reference_shows_every_route(page, site):
    routes = yaml.safe_load((ROOT / "openapi.yaml").read_text())["paths"]
    page.goto(f"{site}reference/api.html")
    reference = page.frame_locator("iframe")
    reference.locator(".opblock-post", has=page.locator('[data-path="/messages"]')).get_by_role("button").first.click()
    expect(reference.locator(".parameter__name", has_text="Idempotency-Key")).to_be_visible()
    shown = reference.locator(".opblock-summary-path").evaluate_all("paths => paths.map(path => path.dataset.path)")
    assert set(shown) == set(routes)


def test_a_link_to_an_example_leads_to_its_source(page, site):
    page.goto(f"{site}use/chat.html")
    page.get_by_role("link", name="deploy/examples/chat").first.click()
    page.get_by_role("link", name="server.py").click()
    expect(page.locator("body")).to_contain_text("class Handler")


def test_copying_a_command_omits_its_prompt_and_output(page, site):
    page.context.grant_permissions(["clipboard-read"])
    page.goto(site)
    page.locator(".highlight", has_text="201 Created").first.get_by_title("Copy to clipboard").click()
    commands = page.evaluate("navigator.clipboard.readText()").split("\n")
    assert {command.split()[0] for command in commands if command} == {"curl"}


def test_a_code_block_does_not_end_its_list(page, site):
    page.goto(f"{site}operate/operating.html")
    expect(page.locator("article ol > li pre").first).to_be_visible()
