"""The console's first page."""

import pytest
import requests
from browsing import MARKUP, call, card, name_of, press, previews, sign_in
from harness import TIMEOUT, find_primary, kill
from playwright.sync_api import expect


@pytest.mark.parametrize("width", [1280, 360])
def test_backup_names_itself_and_shows_the_cluster_and_messages_through_a_failover(page, sandbox, width):
    nodes = sandbox.cluster(3)
    old = find_primary(nodes)
    backups = [node for node in nodes if node is not old]
    page.set_viewport_size({"width": width, "height": 740})
    page.goto(backups[0].url)
    expect(page.get_by_text("in sync")).to_have_count(2)
    expect(page.locator("#connection")).to_contain_text(f"node {name_of(backups[0])}", use_inner_text=True)
    expect(card(page, backups[0])).to_contain_text("This node")
    expect(page.get_by_text("This node")).to_have_count(1)
    expect(card(page, old)).to_contain_text("Primary")
    expect(page.get_by_text("No messages yet")).to_be_visible()
    old.send(MARKUP)
    expect(previews(page)).to_have_text([MARKUP])
    expect(previews(page)).to_be_in_viewport()

    kill(old.process)
    new = find_primary(backups)
    new.send("after")
    expect(card(page, new)).to_contain_text("Primary")
    expect(card(page, old)).to_contain_text("Unreachable")
    expect(page.get_by_label("Problems")).to_contain_text("A member is unreachable")
    expect(previews(page)).to_have_text(["after", MARKUP])
    assert page.evaluate("document.documentElement.scrollWidth") == width


def test_backup_shows_new_messages_while_the_primary_refuses_connections(page, sandbox):
    nodes = sandbox.cluster(3, "--connections-max=40")
    primary = find_primary(nodes)
    backup = next(node for node in nodes if node is not primary)
    session = sandbox.enter_context(requests.Session())

    def send(content):
        message = {"sender": "alice", "recipient": "bob", "content": content}
        session.post(f"{primary.url}/messages", json=message, timeout=TIMEOUT).raise_for_status()

    send("hello")
    for _ in range(41):
        sandbox.enter_context(primary.request("GET", "/messages?follow=true", stream=True))
    page.goto(backup.url)
    expect(page.get_by_label("Problems")).to_contain_text("--connections-max")
    # A poll that began before the console chose a node can deliver the first one.
    for content in ("second", "third"):
        send(content)
        expect(previews(page).first).to_have_text(content)


def test_messages_are_shown_without_a_primary(page, sandbox):
    nodes = sandbox.cluster(2)
    survivor = find_primary(nodes)
    survivor.send("hello")
    kill(next(node for node in nodes if node is not survivor).process)
    page.goto(survivor.url)
    expect(page.get_by_role("region", name="Cluster")).to_contain_text("No primary")
    page.reload()
    expect(previews(page)).to_have_text(["hello"])
    # Both the status and the request for the queues report the outage, but the page shows it once.
    expect(page.locator(".notice.bad")).to_have_count(2)
    expect(page.locator(".notice.bad:visible")).to_have_count(1)


def test_queues_appear_once_they_exist(page, node):
    page.goto(node.url)
    call(node, "PUT", "/consumers/jobs", recipient="bob")
    expect(page.get_by_role("region", name="Busiest queues")).to_contain_text("jobs")
    node.call("DELETE", "/consumers/jobs")
    expect(page.locator("main")).not_to_contain_text("queue", ignore_case=True)
    press(page, "Send a message", "link")
    expect(page.get_by_label("Content")).to_be_visible()


def test_older_messages_continue_after_the_latest_six(page, node):
    node.send(*"12345678")
    page.goto(node.url)
    expect(previews(page)).to_have_text(list("876543"))
    press(page, "Older messages", "link")
    expect(previews(page)).to_have_text(list("21"))


def test_token_that_can_only_read_gets_only_the_messages(page, secret):
    node = secret.cluster()[0]
    node.send("hello")
    page.goto(node.url)
    sign_in(page, secret.token("new", "support", "--scope", "read"))
    expect(previews(page)).to_have_text(["hello"])
    expect(page.locator("main h2")).to_have_text(["Latest messages"])
    expect(page.get_by_text("Send a message")).to_have_count(0)


def test_tabs_keep_their_links(page, node):
    tabs = {
        "overview": "Overview",
        "messages": "Messages",
        "cluster": "Cluster",
        "consumers": "Queues",
        "scheduled": "Scheduled",
        "hooks": "Hooks",
        "storage": "Storage",
    }
    for fragment, title in tabs.items():
        page.goto(f"{node.url}/#{fragment}")
        expect(page.locator("#tabs [aria-current]")).to_have_text(title)
    expect(page.locator("#tabs a")).to_have_text(list(tabs.values()))
