"""Takes the screenshots in docs/ from real nodes, and plots the dashboard. Run it with `deploy/site screenshots`."""

import base64
import contextlib
import math
import random
import sys
import tempfile
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import dashboard
from harness import EXAMPLES, ROOT, TIMEOUT, Node, Sandbox, find_primary, kill, launch_chromium, wait_for_http
from playwright.sync_api import Browser, Page, expect, sync_playwright
from prometheus import Prometheus
from secured import Secret

DOCS = ROOT / "docs"
# The console's charts show five minutes.
SECONDS_BEFORE_FAILOVER = 300
SECONDS_AFTER_FAILOVER = 35
# The dashboard's rates are averages over a minute, so they take longer to settle.
SECONDS_UNTIL_RATES_SETTLE = 55
CONVERSATION = [
    ("bob", "The release is tagged. Can someone check the upgrade on staging?"),
    ("alice", "On it. Two of the three nodes are done."),
    ("carol", "Did the shop notice anything?"),
    ("alice", "No, every order arrived once."),
]
INBOX = [
    ("user:grace", "user:alice", "Thanks, that fixed it!"),
    ("user:alice", "user:frank", "See you on Monday"),
    ("user:carol", "room:random", "There is cake in the kitchen"),
    ("user:alice", "user:bob", "I left two comments on your patch"),
    ("user:carol", "user:alice", "Nice work on the upgrade"),
    ("user:carol", "user:alice", "Lunch afterwards?"),
]


class Shop:
    """An application that sends messages, and has one healthy and one failing queue."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.random = random.Random(1)
        self.began = time.monotonic()
        node.call("PUT", "/consumers/emails", {"recipient": "emails", "keep": True})
        node.call("PUT", "/consumers/thumbnails", {"recipient": "thumbnails", "keep": True, "attempts": 3})

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Uses a thread, so that taking a screenshot leaves no gap in the charts."""
        stop = threading.Event()
        with ThreadPoolExecutor(1) as pool:
            work = pool.submit(self.run, stop)
            try:
                yield
            finally:
                stop.set()
                work.result()

    def run(self, stop: threading.Event) -> None:
        while not stop.is_set():
            next_step = time.monotonic() + 0.5
            self.send()
            self.work("emails", 20)
            self.work("thumbnails", 4)
            stop.wait(next_step - time.monotonic())

    def send(self) -> None:
        demand = 4 + 1.5 * math.sin((time.monotonic() - self.began) / 25)
        messages = []
        for _ in range(round(demand + self.random.uniform(-1, 1))):
            number = self.random.randrange(1000, 10000)
            extension = "heic" if self.random.random() < 0.004 else "jpg"
            messages += [
                {"sender": "uploads", "recipient": "thumbnails", "content": {"photo": f"{number}.{extension}"}},
                {"sender": "shop", "recipient": "emails", "content": {"template": "receipt", "order": number}},
            ]
        self.node.call("POST", "/messages", messages)

    def work(self, queue: str, count: int) -> None:
        path = f"/consumers/{queue}"
        done = []
        for delivery in self.node.call("POST", f"{path}/lease", {"max": count}).json()["deliveries"]:
            if reason := self.failure(delivery["message"]["content"]):
                self.node.call("POST", f"{path}/nack", {"leases": [delivery["lease"]], "reason": reason})
            else:
                done.append(delivery["lease"])
        if done:
            self.node.call("POST", f"{path}/ack", {"leases": done})

    def failure(self, job: dict) -> str | None:
        if "photo" not in job:
            return None
        if job["photo"].endswith(".heic"):
            return "ValueError: no decoder for HEIC"
        return "TimeoutError: upload timed out" if self.random.random() < 0.03 else None


def open_page(browser: Browser, url: str, width: int, height: int) -> Page:
    page = browser.new_page(viewport={"width": width, "height": height}, reduced_motion="reduce")
    page.goto(url)
    return page


def save(page: Page, name: str, full_page: bool = False) -> None:
    page.screenshot(path=DOCS / name, full_page=full_page)
    print(f"Wrote docs/{name}", flush=True)


def capture_console_and_dashboard(sandbox: Sandbox, browser: Browser) -> None:
    nodes = sandbox.cluster(3)
    prometheus = Prometheus(sandbox, None, nodes)
    primary = find_primary(nodes)
    backup = next(node for node in nodes if node is not primary)
    shop = Shop(backup)
    queue = open_page(browser, f"{backup.url}/#consumers?name=thumbnails", 1240, 860)
    cluster = open_page(browser, backup.url, 1240, 600)
    with shop.running():
        cluster.wait_for_timeout(SECONDS_BEFORE_FAILOVER * 1000)
        expect(cluster.get_by_role("region", name="Needs attention")).to_contain_text("thumbnails")
        save(cluster, "operate/console-overview.png", full_page=True)
        queue.get_by_label("Message states").get_by_role("link", name="Dead").click()
        expect(queue.get_by_role("button", name="Redrive all")).to_be_visible()
        save(queue, "operate/console-queue.png")
        queue.close()
        cluster.get_by_role("link", name="Cluster", exact=True).first.click()

    kill(primary.process)
    find_primary([node for node in nodes if node is not primary])
    with shop.running():
        cluster.wait_for_timeout(SECONDS_AFTER_FAILOVER * 1000)
        expect(cluster.get_by_text("Unreachable", exact=True)).to_be_visible()
        save(cluster, "operate/console.png", full_page=True)
        cluster.close()
        time.sleep(SECONDS_UNTIL_RATES_SETTLE)
        dashboard.draw(prometheus, int(time.time()), DOCS / "operate/dashboard.png")
    print("Wrote docs/operate/dashboard.png", flush=True)


def say(page: Page, text: str) -> None:
    page.get_by_label("Message").fill(text)
    page.get_by_label("Message").press("Enter")
    expect(page.locator("#lines p").last).to_have_text(text)


def light_and_dark(page: Page) -> list[str]:
    """Two screenshots, as HTML."""
    page.emulate_media(color_scheme="light")
    light = page.screenshot()
    page.emulate_media(color_scheme="dark")
    return [f'<img src="data:image/png;base64,{base64.b64encode(png).decode()}">' for png in [light, page.screenshot()]]


def capture_chat(sandbox: Sandbox, browser: Browser) -> None:
    secret = Secret(sandbox)
    port = sandbox.port()
    origin = f"http://127.0.0.1:{port}"
    [node] = sandbox.cluster(1, "--secret", secret.path, "--proxy=127.0.0.1", f"--cors-origin={origin}")
    settings = {"TANDEM_URL": node.url, "PORT": str(port), "CHAT_KEY": secret.token("key", "chat")}
    sandbox.start(sys.executable, EXAMPLES / "chat/server.py", env=settings)
    wait_for_http(origin)

    node.options = {"auth": ("", secret.admin)}
    for sender, recipient, text in INBOX:
        draft = {"sender": sender, "recipient": recipient, "content": text, "attributes": {"kind": "text"}}
        node.call("POST", "/messages", draft)
    pages = {user: open_page(browser, f"{origin}/?user={user}", 360, 640) for user in ["alice", "bob", "carol"]}
    for page in pages.values():
        expect(page.get_by_role("status")).to_have_text("online")
        page.get_by_role("link", name="general").click()
    for user, text in CONVERSATION:
        say(pages[user], text)
    phone = pages["alice"]
    phone.get_by_label("Message").blur()
    pages["bob"].get_by_label("Message").fill("Great")
    expect(phone.locator("#typing")).to_have_text("bob is typing…")
    room = light_and_dark(phone)
    expect(phone.locator("nav a").first).to_have_attribute("data-unread", "0")
    phone.get_by_label("Back").click()
    expect(phone.locator("nav")).to_be_visible()
    inbox = light_and_dark(phone)
    pages["sheet"] = open_page(browser, "about:blank", 1540, 680)
    style = "body { display: flex; gap: 20px; margin: 20px; background: #dde1ea } img { border-radius: 18px }"
    pages["sheet"].set_content(f"<style>{style}</style>{inbox[0]}{room[0]}{inbox[1]}{room[1]}")
    save(pages["sheet"], "use/chat.png")
    for page in pages.values():
        page.close()


def main() -> None:
    expect.set_options(timeout=TIMEOUT * 1000)
    with sync_playwright() as playwright, launch_chromium(playwright, "chromium") as browser:
        for capture in [capture_chat, capture_console_and_dashboard]:
            with tempfile.TemporaryDirectory() as directory, Sandbox(Path(directory)) as sandbox:
                capture(sandbox, browser)


if __name__ == "__main__":
    main()
