"""The live table of docs/use/patterns.md, in Chromium."""

import json
import shutil
from concurrent.futures import ThreadPoolExecutor
from threading import Event

from harness import ROOT, Node, Sandbox, find_primary, recipe, wait_until
from playwright.sync_api import Page
from tandem_client import Tandem
from test_browser import browser, page

__all__ = ["browser", "page"]
ROWS = "[...document.querySelectorAll('tr')].map((row) => [...row.cells].map((cell) => cell.textContent))"


def open_table(page: Page, sandbox: Sandbox, origin: str, nodes: list[Node], changes: dict[str, str]) -> None:
    shutil.copytree(ROOT / "Sources/Client/JavaScript/src", sandbox.directory / "tandem-client")
    changes |= {"http://127.0.0.1:12345": ",".join(node.url for node in nodes), "limit: 1000": "limit: 3"}
    sandbox.write("table.html", recipe("A live table of the latest states", changes, name="patterns"))
    page.goto(f"{origin}/table.html")


def expect_table_of(node: Node, page: Page) -> dict[str, str]:
    listed = node.pages("/recipients?prefix=status.", "recipients")
    expected = {each["name"]: json.dumps(each["latest"]["content"]) for each in listed}
    wait_until("the server's table", lambda: dict(page.evaluate(ROWS)) == expected)
    return expected


def test_the_table_equals_the_servers_after_deletions(page: Page, sandbox: Sandbox, origin: str) -> None:
    [node] = sandbox.cluster(1, "--cors-origin", origin)
    client = Tandem(node.url)
    ids = [client.send("device", f"status.{number % 5}", f"<b>{number}")["id"] for number in range(6)]
    open_table(page, sandbox, origin, [node], {"60_000": "200"})
    assert expect_table_of(node, page)["status.0"] == '"<b>5"'
    for deleted in ids[4:]:
        node.call("DELETE", f"/messages/{deleted}")
    assert expect_table_of(node, page) == {f"status.{number}": f'"<b>{number}"' for number in range(4)}
    page.evaluate("() => { const later = Date.now() + 301_000; Date.now = () => later }")
    wait_until("offline devices", lambda: [state for _, state in page.evaluate(ROWS)] == ["offline"] * 4)


def test_the_table_equals_the_servers_after_a_failover_under_writes(page: Page, sandbox: Sandbox, origin: str) -> None:
    nodes = sandbox.cluster(3, "--cors-origin", origin)
    primary = find_primary(nodes)
    survivors = [node for node in nodes if node is not primary]
    client = Tandem([node.url for node in nodes], timeout=60)
    stored: list[int] = []
    stop = Event()

    def report() -> None:
        # New devices keep appearing, so that no later report conceals one that the page has missed.
        while not stop.wait(0.01):
            stored.append(client.send("device", f"status.{len(stored) // 3}", f"report {len(stored)}")["id"])

    def wait_for_reports(count: int) -> None:
        goal = len(stored) + count
        wait_until("more reports", lambda: len(stored) >= goal)

    with ThreadPoolExecutor() as pool:
        reporting = pool.submit(report)
        try:
            wait_for_reports(30)
            # The page never reloads, so its subscription must deliver everything.
            open_table(page, sandbox, origin, [primary, *survivors], {"60_000": "3_600_000"})
            wait_until("the first rows", lambda: page.evaluate(ROWS))
            primary.process.kill()
            wait_for_reports(30)
        finally:
            stop.set()
        reporting.result()
    assert len(expect_table_of(survivors[0], page)) == (len(stored) + 2) // 3
