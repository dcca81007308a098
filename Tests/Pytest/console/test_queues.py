"""The console's views of queues, schedules and storage."""

import re
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
import requests
from browsing import LARGE_NUMBER, MARKUP, call, confirm, fail, lease, press, previews, sign_in
from harness import TIMEOUT, wait_until
from playwright.sync_api import expect


def queue_names(page):
    return page.locator("tbody a")


def stat(page, label):
    return page.locator(".stats > div", has=page.get_by_text(label, exact=True)).locator("strong")


def create_mailboxes(node, count):
    def create(numbers):
        with requests.Session() as session:
            for name in (f"inbox-{number:05}" for number in numbers):
                response = session.put(f"{node.url}/consumers/{name}", json={"recipient": name}, timeout=TIMEOUT)
                assert response.status_code == 201, response.text

    with ThreadPoolExecutor(16) as pool:
        list(pool.map(create, [range(first, count, 16) for first in range(16)]))


@pytest.mark.slow
def test_one_failing_queue_among_10_000_is_found_inspected_paused_and_redriven(page, node, report):
    create_mailboxes(node, 9_999)
    path = "/consumers/thumbnails"
    call(node, "PUT", path, recipient="bob", attempts=2, backoff=[])
    node.send(MARKUP)
    for reason in ("no disk", MARKUP):
        fail(node, path, reason)

    began = time.monotonic()
    page.goto(node.url, wait_until="commit")
    attention = page.get_by_role("region", name="Needs attention")
    attention.wait_for()
    report(f"the failing queue was on the front page after {time.monotonic() - began:.2f} s")
    expect(attention.get_by_role("link")).to_have_text(["thumbnails"])
    expect(attention).to_contain_text(MARKUP)
    expect(page.get_by_text("In 10,000 queues")).to_be_visible()

    press(page, "thumbnails", "link")
    page.locator(".attempts summary").press("Enter")
    expect(page.locator("details pre")).to_have_text(MARKUP)
    attempts = page.get_by_role("list", name="Failed attempts").get_by_role("listitem")
    expect(attempts).to_have_text([re.compile(r"Attempt 1.*\d\d:\d\d:\d\dno disk"), re.compile("Attempt 2.*<script>")])
    press(page, "Pause")
    expect(page.get_by_role("button", name="Resume")).to_be_visible()
    confirm(page, "Redrive all", "Redrive")
    expect(page.get_by_text("No dead letters")).to_be_visible()
    assert call(node, "POST", f"{path}/lease").json()["deliveries"] == []
    press(page, "Resume")
    assert [(job["attempt"], job["message"]["content"]) for job in lease(node, path)] == [(1, MARKUP)]
    press(page, "Overview", "link")
    expect(page.get_by_text("No queue needs attention")).to_be_visible()


def test_list_searches_sorts_and_sums_across_pages(page, node):
    create_mailboxes(node, 60)
    for recipient, count in {"inbox-00059": 3, "inbox-00030": 5}.items():
        for _ in range(count):
            call(node, "POST", "/messages", sender="alice", recipient=recipient, content="hello")
    page.goto(f"{node.url}/#consumers?sort=name")
    expect(queue_names(page)).to_have_text([f"inbox-{number:05}" for number in range(25)])
    expect(stat(page, "Backlog")).to_have_text("8")
    press(page, "Next", "link")
    expect(page.get_by_text("26–50 of 60 queues")).to_be_visible()
    press(page, "Backlog", "link")
    expect(queue_names(page).first).to_have_text("inbox-00030")
    page.get_by_label("Search queues").fill("X-0005")
    expected = ["inbox-00059", *(f"inbox-{number:05}" for number in range(50, 59))]
    expect(queue_names(page)).to_have_text(expected)
    expect(stat(page, "Backlog")).to_have_text("3")
    page.reload()
    expect(queue_names(page)).to_have_text(expected)
    press(page, "Needs attention", "link")
    expect(page.get_by_text("No matching queues")).to_be_visible()


def test_queue_can_be_created_edited_purged_and_removed(page, node):
    call(node, "PUT", "/consumers/taken", attempts=3)
    node.send(*map(str, range(25)))
    page.goto(f"{node.url}/#consumers")
    press(page, "New queue")
    dialog = page.get_by_role("dialog")
    dialog.get_by_label("Name", exact=True).fill("taken")
    press(dialog, "Create")
    expect(dialog).to_contain_text("already exists")
    dialog.get_by_label("Name", exact=True).fill("bob")
    dialog.get_by_label("Backoff").fill("1h, 2h")
    press(dialog, "Create")
    question = page.get_by_role("dialog", name="Make this change?")
    expect(question).to_contain_text("The new queue bob gets 25 stored messages")
    press(question, "Continue")
    expect(previews(page)).to_have_text([str(number) for number in range(20)])
    press(page, "Next page", "link")
    expect(previews(page)).to_have_text([str(number) for number in range(20, 25)])

    press(page, "Edit")
    dialog.get_by_label("Lease", exact=True).fill("soon")
    press(dialog, "Save")
    expect(dialog.get_by_role("alert")).to_contain_text("lease")
    call(node, "PATCH", "/consumers/bob", attempts=7)
    dialog.get_by_label("Lease", exact=True).fill("5m")
    press(dialog, "Save")
    expect(page.locator("#toast")).to_contain_text("Settings saved")
    settings = node.get("/consumers/bob").json()
    assert [settings[name] for name in ("recipient", "lease", "attempts", "backoff")] == ["bob", "5m", 7, ["1h", "2h"]]
    assert (settings["removeHandled"], settings["keep"]) == ("1d", True)
    assert node.get("/consumers/taken").json()["attempts"] == 3

    for command in ("Purge", "Remove"):
        press(page, command)
        expect(dialog).to_contain_text("deliver 25 unhandled jobs")
        press(dialog, "Cancel")
    assert node.get("/consumers/bob").json()["backlog"] == 25
    confirm(page, "Purge")
    expect(stat(page, "Backlog")).to_have_text("0")
    expect(page.get_by_role("region", name="Left without an ack")).to_contain_text("Purged or skipped25")
    confirm(page, "Remove")
    expect(queue_names(page)).to_have_text(["taken"])
    assert len(node.contents("bob")) == 25


def test_waiting_job_can_be_retried_or_deleted(page, node):
    call(node, "PUT", "/consumers/jobs", recipient="bob", backoff=["1h"])
    node.send("poison", "fine")
    fail(node, "/consumers/jobs", "no disk")
    page.goto(node.url)
    expect(page.get_by_role("region", name="Needs attention")).to_contain_text("2 jobs waiting for another attempt")
    press(page, "jobs", "link")
    expect(page.get_by_role("region", name="Why attempts fail")).to_contain_text("no disk2 attempts")
    page.locator("summary", has_text="poison").press("Enter")
    confirm(page, "Delete")
    expect(previews(page)).to_have_text(["fine"])
    press(page, "Retry now")
    assert [job["message"]["content"] for job in lease(node, "/consumers/jobs")] == ["fine"]
    assert node.contents("bob") == ["fine"]


def test_dead_letters_can_be_discarded_or_all_redriven(page, sandbox, node):
    page.goto(f"{node.url}/#consumers")
    sandbox.run("sh", "-c", page.locator(".empty pre").text_content())
    expect(page.get_by_role("link", name="jobs")).to_be_visible()
    assert node.get("/consumers/jobs").json()["removeHandled"] == "1d"
    name, path = "a/b ?#%é", "/consumers/a%2Fb%20%3F%23%25%C3%A9"
    call(node, "PUT", path, recipient="bob")
    node.send(*[{"n": LARGE_NUMBER}] * 21)
    call(node, "POST", f"{path}/nack", leases=[delivery["lease"] for delivery in lease(node, path)], dead=True)
    press(page, name, "link")
    press(page, "Next page", "link")
    expect(previews(page)).to_have_text([f'{{"n":{LARGE_NUMBER}}}'])
    press(page, "Redrive all")
    page.keyboard.press("Escape")
    press(page, "Discard")
    press(page.get_by_role("dialog"), "Discard")
    expect(page.locator("#toast")).to_contain_text("1 message discarded")
    press(page, "Redrive all")
    press(page.get_by_role("dialog"), "Redrive")
    expect(page.locator("#toast")).to_contain_text("20 messages queued")
    assert len(lease(node, path)) == 20


def test_moved_dead_letters_can_be_redriven(page, node):
    call(node, "PUT", "/consumers/jobs", recipient="bob", deadTo="failed")
    node.send("poison")
    fail(node, "/consumers/jobs", "no disk", dead=True)
    page.goto(f"{node.url}/#consumers?name=jobs&state=moved")
    expect(page.locator(".attempt")).to_contain_text("no disk")
    press(page, "Redrive")
    expect(page.get_by_text("No moved dead letters")).to_be_visible()
    assert [job["message"]["content"] for job in lease(node, "/consumers/jobs")] == ["poison"]


def test_unreachable_webhook_is_on_the_front_page(page, sandbox):
    origin = f"http://127.0.0.1:{sandbox.port()}"
    [node] = sandbox.cluster(1, f"--push-to={origin}")
    node.send("event")
    page.goto(f"{node.url}/#consumers")
    press(page, "New queue")
    values = {"Name": "bob", "Push to a webhook URL": origin, "Signing secrets": "whsec_" + "A" * 32}
    for label, value in values.items():
        page.get_by_label(label, exact=True).fill(value)
    press(page, "Create")
    press(page, "Continue")
    expect(page.get_by_role("region", name="Settings")).to_contain_text(origin)
    press(page, "Overview", "link")
    expect(page.get_by_role("region", name="Needs attention")).to_contain_text(re.compile("FailingWebhook.*held"))


def test_lists_load_previews_until_a_message_is_opened(page, node):
    content = "x" * 50_000 + "end"
    call(node, "PUT", "/consumers/jobs", recipient="bob")
    node.send(*[content] * 20)
    fail(node, "/consumers/jobs", "too large", dead=True)
    node.send(content)
    call(node, "POST", "/messages", sender="alice", recipient="bob", content=content, deliver="1h")
    largest = "Math.max(...performance.getEntriesByType('resource').map(entry => entry.decodedBodySize))"
    for view in ("consumers?name=jobs", "consumers?name=jobs&state=unread", "messages", "scheduled"):
        page.goto("about:blank")
        page.goto(f"{node.url}/#{view}")
        expect(previews(page).first).to_have_text("x" * 200)
        assert page.evaluate(largest) < 20_000, view
        page.locator("summary").first.press("Enter")
        expect(page.locator("details pre")).to_have_text(content)


def test_scheduled_message_can_be_cancelled(page, node):
    call(node, "POST", "/messages", sender="alice", recipient="bob", content=MARKUP, deliver="3h")
    page.goto(f"{node.url}/#scheduled")
    expect(previews(page)).to_have_text([MARKUP])
    expect(page.get_by_text(re.compile("Due in [23] h"))).to_be_visible()
    confirm(page, "Cancel", "Don't deliver")
    expect(page.get_by_text("No scheduled messages")).to_be_visible()
    assert node.get("/scheduled").json()["scheduled"] == []


def test_scheduled_messages_can_be_filtered_by_recipient(page, node):
    for name in ("bob", "carol"):
        call(node, "POST", "/messages", sender="alice", recipient=name, content=f"for {name}", deliver="3h")
    page.goto(f"{node.url}/#scheduled")
    expect(previews(page)).to_have_text(["for bob", "for carol"])
    page.get_by_label("Recipient").fill("carol")
    expect(previews(page)).to_have_text(["for carol"])


def test_pausing_and_running_a_recurring_message_keeps_its_content(page, node):
    message = {"sender": "cron", "recipient": "bob", "content": {"n": LARGE_NUMBER, "paused": False, "x": "x" * 300}}
    call(node, "PUT", "/recurring/report", cron="30 2 1 1 *", message=message)
    page.goto(f"{node.url}/#scheduled")
    expect(page.get_by_role("region", name="Recurring messages")).to_contain_text("30 2 1 1 * in UTC")
    for command, opposite, state in (("Pause", "Resume", "paused"), ("Resume", "Pause", "active")):
        press(page, command)
        expect(page.get_by_role("button", name=opposite)).to_be_visible()
        stored = node.get("/recurring/report").json()
        assert (stored["state"], stored["message"]["content"]) == (state, message["content"])
    confirm(page, "Run now")
    expect(page.get_by_text("Sent as #")).to_be_visible()
    assert [sent["recurring"]["name"] for sent in node.messages("bob")] == ["report"]
    confirm(page, "Remove")
    expect(page.get_by_text("No recurring messages")).to_be_visible()


def test_pausing_a_rule_keeps_its_limits(page, node):
    call(node, "PUT", "/retention/rules/audit", recipient="audit", maxAge="365d")
    before = node.get("/retention/rules/audit").json()
    page.goto(f"{node.url}/#storage")
    press(page, "Pause rule")
    expect(page.get_by_role("button", name="Resume")).to_be_visible()
    assert node.get("/retention/rules/audit").json() == before | {"paused": True, "state": "paused"}
    confirm(page, "Resume rule", "Resume")
    expect(page.get_by_role("button", name="Pause")).to_be_visible()
    assert node.get("/retention/rules/audit").json() == before


def test_queue_shows_its_busiest_groups(page, node):
    call(node, "PUT", "/consumers/jobs", recipient="bob", ordered=True)
    for group in ("small", MARKUP, MARKUP, MARKUP):
        call(node, "POST", "/messages", sender="alice", recipient="bob", content="job", group=group)
    assert len(lease(node, "/consumers/jobs")) == 2
    page.goto(f"{node.url}/#consumers?name=jobs")
    cells = page.get_by_role("region", name="Busiest groups").locator("td")
    expect(cells).to_have_text([MARKUP, "2", "1", "0", "small", "0", "1", "0"])


def test_confined_token_sees_only_its_own_queues_and_messages(page, secret, failed_requests):
    node, *_ = secret.cluster()
    for name in ("shop/jobs", "bank/jobs"):
        call(node, "PUT", f"/consumers/{name.replace('/', '%2F')}", recipient=name)
        call(node, "POST", "/messages", sender="alice", recipient=name, content=f"for {name}")
    page.goto(node.url)
    sign_in(page, secret.token("new", "dana", "--prefix=shop/", "--scope=receive"))
    expect(page.locator("#tabs a")).to_have_text(["Messages", "Queues"])
    press(page, "Queues", "link")
    expect(queue_names(page)).to_have_text(["shop/jobs"])
    for link in ("shop/jobs", "Messages"):
        press(page, link, "link")
        expect(page.get_by_role("heading", level=1)).to_contain_text(link)
        expect(previews(page)).to_have_text(["for shop/jobs"])
    # Signing in checks the token with this request.
    assert failed_requests == [f"{node.url}/status"]


def test_every_view_fits_a_phone_with_the_longest_names(page, node):
    name = "W" * 256
    path = f"/consumers/{name}"
    call(node, "PUT", path, recipient=name, keep=True, labels={name: name})
    call(node, "PUT", f"/retention/rules/{name}", recipient=name, untilHandled=True, maxAge="7d")
    for delay in (None, "1h"):
        call(node, "POST", "/messages", sender=name, recipient=name, content=name, group=name[:64], deliver=delay)
    call(node, "PUT", f"/recurring/{name}", every="1d", message={"sender": name, "recipient": name, "content": name})
    call(node, "PUT", f"/hooks/{name}", recipient=name, provider="github", secrets=[name[:32]])
    fail(node, path, name, delay="1h")
    wait_until("the usage", lambda: node.request("GET", "/retention/usage").json().get("recipients"))
    page.set_viewport_size({"width": 360, "height": 740})
    views = {
        "overview": "Needs attention",
        "consumers": "1–1 of 1 queue",
        f"consumers?name={name}": "Why attempts fail",
        "messages": "Live",
        "scheduled": "Due in",
        "hooks": "0 accepted",
        "storage": "Until handled",
    }
    for view, text in views.items():
        page.goto(f"{node.url}/#{view}")
        expect(page.locator("main")).to_contain_text(text)
        assert page.evaluate("document.documentElement.scrollWidth") == 360, view
    expect(page.get_by_role("region", name="Largest recipients").get_by_role("link")).to_have_text([name, name])


def test_queue_page_shows_whole_names_and_has_accessible_markup(page, node):
    name = "order-confirmation-emails"
    path = f"/consumers/{name}"
    call(node, "PUT", path, recipient=name, attempts=1)
    call(node, "POST", "/messages", sender="checkout-service", recipient=name, content="x" * 200)
    fail(node, path, "timeout")
    page.goto(f"{node.url}/#consumers?name={name}")
    names = page.locator("summary > span", has_text="checkout-service")
    for width in (1280, 360):
        page.set_viewport_size({"width": width, "height": 740})
        assert names.evaluate("e => e.scrollWidth <= e.clientWidth && e.scrollHeight <= e.clientHeight"), width
    # A screen reader can't tell unnamed landmarks of one kind apart, and colour alone does not mark a link.
    expect(page.get_by_role("search")).to_have_count(1)
    expect(page.locator("h1 a")).to_have_css("text-decoration-line", "underline")


def test_facts_of_a_node_are_not_broken_on_a_phone(page, sandbox):
    page.set_viewport_size({"width": 360, "height": 740})
    page.goto(f"{sandbox.cluster(2)[0].url}/#cluster")
    expect(page.get_by_text("Uptime")).to_have_count(2)
    assert len(set(page.locator(".node dt").evaluate_all("terms => terms.map(term => term.offsetHeight)"))) == 1
