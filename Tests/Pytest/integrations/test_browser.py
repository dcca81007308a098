"""Web pages in Chromium, served over plain HTTP from a host other than localhost."""

import pytest
import requests
from harness import TIMEOUT, Sandbox, launch_chromium
from outages import CutOffBackup
from playwright.sync_api import Page, expect, sync_playwright

expect.set_options(timeout=TIMEOUT * 1000)


@pytest.fixture(scope="module")
def browser():
    with sync_playwright() as playwright:
        yield launch_chromium(playwright)


@pytest.fixture
def page(browser):
    with browser.new_context() as context:
        context.set_default_timeout(TIMEOUT * 1000)
        yield context.new_page()


@pytest.fixture
def node(sandbox, origin):
    # With two allowed origins, every response depends on the request's Origin.
    return sandbox.cluster(1, "--cors-origin", origin, "--cors-origin", "http://second.test")[0]


def test_form_sends_only_from_allowed_origins(page, sandbox, origin, node):
    sandbox.write("form.html", node.recipe("Web pages"))
    for host, status in [("app", 201), ("foreign", 403)]:
        page.goto(f"{origin.replace('app', host)}/form.html")
        page.fill("textarea", "Grüße & 1+1=2")
        with page.expect_response(f"{node.url}/messages") as response:
            page.click("button")
        assert response.value.status == status
    assert node.contents("support") == ["Grüße & 1+1=2"]


@pytest.mark.parametrize("policy", ["same-origin", "no-referrer"])
def test_form_overrides_a_referrer_policy_that_hides_its_origin(page, origin, node, policy):
    form = node.recipe("Web pages")
    without_meta = form.split("\n", 1)[1]
    headers = {"Content-Type": "text/html", "Referrer-Policy": policy}
    page.route(f"{origin}/plain", lambda route: route.fulfill(body=without_meta, headers=headers))
    page.route(f"{origin}/form", lambda route: route.fulfill(body=form, headers=headers))
    for path, status, text in [("plain", 403, "referrer policy"), ("form", 201, "hello")]:
        page.goto(f"{origin}/{path}")
        page.fill("textarea", "hello")
        with page.expect_response(f"{node.url}/messages") as response:
            page.click("button")
        assert response.value.status == status and text in response.value.text()


def test_foreign_pages_cannot_send_without_a_preflight(page, origin, node):
    page.goto(origin.replace("app", "foreign"))
    url = f"{node.url}/messages?sender=alice&recipient=bob"
    for body in ["'hi'", "new Blob(['hi'])", "new URLSearchParams('a=b')", "new FormData()"]:
        page.evaluate(f"url => fetch(url, {{ method: 'POST', mode: 'no-cors', body: {body} }})", url)
    assert node.contents("bob") == []


def test_preflight_allows_common_headers(page, origin, node):
    page.goto(origin)
    headers = {"Cache-Control": "no-cache", "X-Requested-With": "XMLHttpRequest"}
    script = "async ([url, headers]) => (await fetch(url, { headers })).status"
    assert page.evaluate(script, [f"{node.url}/messages", headers]) == 200


def test_event_source_reconnects_to_a_full_node(page, sandbox, origin):
    [node] = sandbox.cluster(1, "--cors-origin", origin, "--connections-max", "4")
    node.send("hello")
    url = f"{node.url}/messages"
    streams = [requests.get(f"{url}?follow=true", stream=True, timeout=TIMEOUT) for _ in range(8)]
    assert streams[-1].status_code == 503
    page.goto(origin)
    script = """url => new Promise((resolve) => {
        const source = new EventSource(url)
        source.onmessage = (event) => resolve(document.title = JSON.parse(event.data).content)
        source.onerror = () => resolve(source.readyState === EventSource.CLOSED ? "closed" : "reconnecting")
    })"""
    assert page.evaluate(script, url) == "reconnecting"
    for stream in streams:
        stream.close()
    expect(page).to_have_title("hello")


def test_event_source_outlasts_the_loss_of_a_majority_and_gets_no_deleted_message(
    page: Page, sandbox: Sandbox, origin: str
) -> None:
    backup = CutOffBackup(sandbox, "--cors-origin", origin)
    sent = backup.node.call("POST", "/messages", {"sender": "alice", "recipient": "bob", "content": "gone"}).json()
    backup.miss_deletion(sent["id"])
    page.goto(origin)
    script = """url => {
        window.source = new EventSource(url)
        window.received = []
        source.onmessage = (event) => document.title = (received = [...received, JSON.parse(event.data).content]).join()
    }"""
    page.evaluate(script, f"{backup.node.url}/messages")
    for content, title in [("first", "first"), ("second", "first,second")]:
        page.evaluate("() => new Promise((resolve) => source.onerror = () => resolve())")
        backup.regain_majority()
        backup.node.send(content)
        expect(page).to_have_title(title)
        backup.lose_majority()
