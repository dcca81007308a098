"""What the console shows while a node joins."""

import re

from browsing import press, sign_in
from harness import TIMEOUT, wait_for_http, wait_until
from playwright.sync_api import expect
from slow_links import Network

PROGRESS = re.compile(r"Catching up: copying, (\d+%, )?about .+ left")


def test_every_node_shows_the_progress_of_a_node_that_does_not_know_the_primary_yet(page, secret, sandbox):
    network = Network(sandbox, "abc", "--election-timeout=1s", secret=secret)
    [founder] = network.start("a")
    for _ in range(100):
        founder.send(*["x" * 4000] * 250)
    primary = network.launch("b", "--join", founder.url)
    wait_until("the transfer", lambda: founder.request("POST", "/leader", json={"to": "b"}).ok)
    network.link("b", "c", bytes_per_second=2_000_000)
    joining = network.launch("c", "--join", primary.url, "--learner")
    wait_for_http(f"http://{joining.address}/livez")
    wait_until("the summary", lambda: "copying the log from the primary, b" in joining.status()["summary"])

    # Chromium logs the requests between b and c that it blocks, which `page` would count as errors.
    tab = page.context.browser.new_page()
    tab.set_default_timeout(TIMEOUT * 1000)
    for node in (primary, founder, joining):
        tab.goto(node.url)
        sign_in(tab, secret.admin)
        press(tab, "Cluster", "link")
        expect(tab.locator(".diagram")).to_contain_text(PROGRESS)
        expect(tab.get_by_label("Events")).not_to_contain_text("no primary")
