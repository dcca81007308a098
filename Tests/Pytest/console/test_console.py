"""The web console in headless Chromium, against real clusters."""

import re
import signal

from browsing import LARGE_NUMBER, MARKUP, call, card, lease, name_of, press, previews, sign_in
from harness import find_primary, kill
from playwright.sync_api import expect
from slow_links import Network


def send(page, content):
    page.get_by_label("To", exact=True).fill("bob")
    page.get_by_label("Content").fill(content)
    press(page, "Send")


def test_user_can_sign_in_send_fail_over_and_redrive(page, secret, failed_requests):
    nodes = secret.cluster()
    old = find_primary(nodes)
    page.goto(old.url)
    sign_in(page, secret.admin)
    press(page, "Messages", "link")
    expect(page.get_by_text("No messages yet")).to_be_visible()
    send(page, MARKUP)
    expect(previews(page)).to_have_text([MARKUP])
    page.locator("summary").press("Enter")
    expect(page.locator("details pre")).to_have_text(MARKUP)
    press(page, "Cluster", "link")
    expect(card(page, old)).to_contain_text("Primary")
    assert failed_requests == []

    kill(old.process)
    new = find_primary([node for node in nodes if node is not old])
    expect(card(page, new)).to_contain_text("Primary")
    expect(card(page, old)).to_contain_text("Unreachable")
    expect(page.get_by_label("Events")).to_contain_text(f"Node {name_of(new)} became primary")
    expect(page.get_by_label("Problems")).to_contain_text("Start the member or fix the network")
    expect(page.locator("#banner")).to_contain_text(f"continues with node {name_of(new)}")
    expect(page.locator("#connection")).to_have_text(f"Connected to node {name_of(new)}")

    call(new, "PUT", "/consumers/jobs", recipient="bob", attempts=1)
    [delivery] = lease(new, "/consumers/jobs")
    call(new, "POST", "/consumers/jobs/nack", leases=[delivery["lease"]], reason=MARKUP)
    press(page, "Queues", "link")
    press(page, "jobs", "link")
    expect(page.locator(".attempt")).to_contain_text(MARKUP)
    press(page, "Redrive")
    expect(page.get_by_text("No dead letters")).to_be_visible()
    assert [again["message"] for again in lease(new, "/consumers/jobs")] == [delivery["message"]]
    press(page, "Leased", "link")
    expect(previews(page)).to_have_text([MARKUP])

    old.restart()
    expect(page.locator("#banner")).to_be_empty()
    assert all(url.startswith(old.url) for url in failed_requests), failed_requests


def test_console_shows_round_trips_and_warns_of_a_distant_member(page, sandbox, secret):
    network = Network(sandbox, "abw", secret=secret)
    network.move_away("w", round_trip=300)
    primary, _, witness = network.start()
    page.goto(primary.url)
    sign_in(page, secret.admin)
    press(page, "Cluster", "link")
    expect(card(page, witness)).to_contain_text(re.compile(r"Round trip\s*3\d\d ms"))
    expect(page.get_by_label("Problems")).to_contain_text("too far away for the election timeout")
    page.screenshot(path=sandbox.directory / "distant.png", full_page=True)


def test_console_transfers_leadership_and_survives_a_frozen_primary(page, sandbox):
    nodes = sandbox.cluster(3, "--not-primary=reject")
    backup = next(node for node in nodes if node is not find_primary(nodes))
    page.goto(f"{backup.url}/#cluster")
    expect(page.get_by_text("in sync")).to_have_count(2)
    press(card(page, backup), "Make primary")
    press(page, "Transfer leadership")
    expect(card(page, backup)).to_contain_text("Primary")
    press(page, "Messages", "link")
    backup.send("before")
    expect(previews(page)).to_have_text(["before"])
    backup.process.send_signal(signal.SIGSTOP)
    find_primary([node for node in nodes if node is not backup]).send("after")
    expect(previews(page)).to_have_text(["after", "before"])


def test_console_on_another_host_name_calls_only_its_own_origin(page, sandbox):
    nodes = sandbox.cluster(3, "--host=proxy.test")
    url = next(node for node in nodes if node is not find_primary(nodes)).url.replace("127.0.0.1", "proxy.test")
    requested = []
    page.on("request", lambda request: requested.append(request.url))
    page.goto(f"{url}/#cluster")
    expect(page.get_by_text("Partial view")).to_be_visible()
    press(page, "Messages", "link")
    send(page, "hello")
    expect(previews(page)).to_have_text(["hello"])
    assert all(address.startswith(url) for address in requested)


def test_console_is_read_only_for_support_staff(page, secret, failed_requests):
    node = secret.cluster()[0]
    node.send("for bob")
    call(node, "PUT", "/consumers/bob", recipient="bob")
    call(node, "POST", "/messages", sender="alice", recipient="bob", content="for later", deliver="1h")
    page.goto(node.url)
    sign_in(page, secret.token("new", "support", "--scope", "read", "status"))
    expect(page.locator("#tabs a")).to_have_text(["Overview", "Messages", "Cluster", "Queues", "Scheduled"])
    failed_requests.clear()
    changes = page.get_by_role("button", name=re.compile("New|Edit|Purge|Remove|Cancel|Delete|Send"))
    for link, text in [("Queues", "In 1 queue"), ("bob", "for bob"), ("Scheduled", "later"), ("Messages", "for bob")]:
        press(page, link, "link")
        expect(page.get_by_text(text).first).to_be_visible()
        expect(changes).to_have_count(0)
    assert failed_requests == []
    press(page, "Sign out")
    sign_in(page, secret.token("new", "team", "--scope", "read-prefix:b"))
    press(page, "Queues", "link")
    press(page, "bob", "link")
    expect(previews(page)).to_have_text(["for bob"])
    expect(changes).to_have_count(0)


def test_console_handles_limited_and_invalid_tokens(page, secret):
    node = secret.cluster()[0]
    node.send("for bob")
    call(node, "POST", "/messages", sender="alice", recipient="carol", content="for carol")
    page.goto(f"http://{node.address}")
    press(page, f"Continue to {node.url}", "link")
    for token, error in [("pässword", "not a token"), (secret.admin[:-4], "invalid")]:
        sign_in(page, token)
        expect(page.get_by_role("alert")).to_contain_text(error)
    sign_in(page, f' Bearer "{secret.user_token("bob")}" ')
    expect(page.locator("#tabs a")).to_have_text(["Messages", "Queues"])
    press(page, "Queues", "link")
    expect(page.get_by_text("No queues yet")).to_be_visible()
    call(node, "PUT", "/consumers/bob", recipient="bob")
    press(page, "bob", "link")
    expect(previews(page)).to_have_text(["for bob"])
    press(page, "Messages", "link")
    page.reload()
    send(page, "from bob")
    expect(previews(page)).to_have_text(["from bob", "for bob"])
    page.get_by_label("Recipient").fill("carol")
    press(page, "Filter")
    expect(page.get_by_text("may not read all messages to carol")).to_be_visible()
    call(node, "POST", "/revocations", issuer="shop", subject="bob")
    expect(page.locator(".sign-in")).to_contain_text("revoked")
    sign_in(page, secret.token("new", "viewer", "--scope", "status"))
    expect(page.get_by_role("article")).to_have_count(3)
    expect(page.locator("#tabs a")).to_have_text(["Cluster"])
    expect(page.get_by_text("Make primary")).to_have_count(0)
    press(page, "Sign out")
    page.reload()
    expect(page.get_by_label("Token")).to_be_focused()


def test_paging_json_and_curl_views_work_on_a_phone(page, sandbox, node):
    page.set_viewport_size({"width": 360, "height": 740})
    page.goto(f"{node.url}/#messages?since=1h")
    node.send("0")
    expect(previews(page)).to_have_text(["0"])
    node.send(*map(str, range(1, 70)))
    expect(previews(page)).to_have_text([str(number) for number in range(69, 19, -1)])
    press(page, "Older messages", "link")
    expect(previews(page)).to_have_text([str(number) for number in range(19, -1, -1)])
    press(page, "Back to the newest", "link")
    expect(previews(page)).to_have_count(50)
    content = f"""{{"n":{LARGE_NUMBER},"it's":["$HOME, \\"é\\"",{{}}]}}"""
    page.get_by_label("Send as a JSON value").check()
    send(page, content)
    page.locator("summary", has_text=content).press("Enter")
    formatted = f"""{{\n  "n": {LARGE_NUMBER},\n  "it's": [\n    "$HOME, \\"é\\"",\n    {{}}\n  ]\n}}"""
    assert page.locator("details pre").text_content() == formatted
    assert page.evaluate("document.documentElement.scrollWidth") == 360
    sandbox.run("sh", "-c", page.locator("form pre").text_content())
    assert node.contents("bob")[70:] == [content, content]


def test_reconnects_and_stores_a_repeated_send_once(page, node):
    def lose_response(route):
        route.fetch()
        route.abort()

    page.goto(f"{node.url}/#messages")
    page.route(re.compile("/messages$"), lose_response, times=1)
    send(page, "once")
    expect(page.get_by_text("send it again unchanged")).to_be_visible()
    kill(node.process)
    expect(page.locator("#banner")).to_contain_text("Lost the connection")
    node.restart()
    expect(page.locator("#banner")).to_be_empty()
    press(page, "Send")
    expect(page.get_by_text("Sent as")).to_be_visible()
    node.send("later")
    expect(previews(page)).to_have_text(["later", "once"])
