"""The state that an opened message has in its queues."""

import re

import pytest
from browsing import call, fail, lease, press, previews, sign_in
from playwright.sync_api import expect


def states(page):
    return page.locator("details p", has_text="Job in")


def toggle(page):
    page.locator("summary").first.press("Enter")


def record_queue_requests(page):
    urls = []
    page.on("request", lambda request: urls.append(request.url))
    return lambda: [url for url in urls if re.search(r"/(consumers|backlogs)[/?]", url)]


def test_an_opened_job_shows_its_current_state_in_each_queue(page, node, failed_requests):
    call(node, "PUT", "/consumers/emails", recipient="bob")
    call(node, "PUT", "/consumers/audit", recipientPrefix="b", attempts=1)
    call(node, "PUT", "/consumers/other-recipient", recipient="bo")
    call(node, "PUT", "/consumers/other-sender", recipient="bob", sender="carol")
    call(node, "PUT", "/consumers/other-kind", recipient="bob", match={"kind": "sms"})
    node.send("order 17")
    fail(node, "/consumers/audit", "no disk")
    requests = record_queue_requests(page)
    page.goto(f"{node.url}/#messages?contains=order")
    expect(previews(page)).to_have_count(1)
    assert requests() == []
    # On a busy machine, the page may have repeated its search.
    failed_requests.clear()
    toggle(page)
    expect(states(page)).to_contain_text(["auditDead", "emailsUnread"])
    call(node, "POST", "/consumers/emails/ack", leases=[lease(node, "/consumers/emails")[0]["lease"]])
    toggle(page)
    toggle(page)
    expect(states(page)).to_contain_text(["auditDead", "emailsDone"])
    assert failed_requests == []
    press(page, "emails", "link")
    expect(page.locator(".verdict")).to_contain_text("Done")


def test_a_few_requests_find_the_queues_among_many_mailboxes(page, node):
    for number in range(250):
        call(node, "PUT", f"/consumers/ann{number}", recipient=f"ann{number}")
    call(node, "PUT", "/consumers/sender", recipients=["bob", "carol"])
    call(node, "PUT", "/consumers/bob", recipient="bob")
    node.send("order 17")
    requests = record_queue_requests(page)
    page.goto(f"{node.url}/#messages")
    toggle(page)
    expect(states(page).get_by_role("link")).to_have_text(["bob", "sender"])
    assert len(requests()) == 4
    for number in range(5):
        call(node, "PUT", f"/consumers/copy{number}", recipient="bob")
    toggle(page)
    toggle(page)
    expect(page.get_by_text("More queues may have this job.")).to_be_visible()
    expect(states(page)).to_have_count(5)


@pytest.mark.parametrize(
    ("grant", "queues"),
    [
        (["--scope=read"], ["audit", "shop/emails", "shop/mail"]),
        (["--scope=read", "--prefix=shop/"], ["shop/emails", "shop/mail"]),
        (["--scope=read-prefix:shop/"], ["shop/emails", "shop/mail"]),
        (["--scope=read:shop/mail"], ["shop/mail"]),
        (["--scope=sent:shop/web"], []),
    ],
    ids=["all", "confined", "prefix", "recipient", "sender"],
)
def test_a_token_asks_only_about_the_queues_that_it_may_see(page, secret, failed_requests, grant, queues):
    node = secret.cluster()[0]
    for name in ["audit", "shop%2Femails", "shop%2Fmail"]:
        call(node, "PUT", f"/consumers/{name}", recipient="shop/mail")
    call(node, "POST", "/messages", sender="shop/web", recipient="shop/mail", content="order 17")
    page.goto(f"{node.url}/#messages")
    sign_in(page, secret.token("new", "dana", *grant))
    expect(previews(page)).to_have_count(1)
    failed_requests.clear()
    requests = record_queue_requests(page)
    toggle(page)
    expect(page.locator("details pre")).to_be_visible()
    expect(states(page).get_by_role("link")).to_have_text(queues)
    assert bool(requests()) == bool(queues)
    assert failed_requests == []


def test_a_failed_lookup_is_not_shown_as_no_job(page, node):
    node.send("order 17")
    page.route("**/consumers?*", lambda route: route.fulfill(status=502))
    page.goto(f"{node.url}/#messages")
    toggle(page)
    expect(page.get_by_text("Can't tell whether a queue has this message.")).to_be_visible()
    expect(page.locator("details pre")).to_have_text("order 17")
