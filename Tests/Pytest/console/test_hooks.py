"""The console's view of incoming and outgoing webhooks."""

import hashlib
import hmac

from browsing import call, press
from playwright.sync_api import expect


def deliver(node, secret):
    body = b'{"ref":"main"}'
    signature = hmac.new(secret.encode(), body, hashlib.sha256).hexdigest()
    headers = {"X-Hub-Signature-256": f"sha256={signature}", "X-GitHub-Delivery": "1", "X-GitHub-Event": "push"}
    return node.request("POST", "/hooks/deploys", data=body, headers=headers)


def test_hook_can_be_created_watched_and_removed(page, node):
    secret = "a secret of the provider"
    page.goto(f"{node.url}/#hooks")
    press(page, "New hook")
    page.get_by_label("Name", exact=True).fill("deploys")
    page.get_by_label("Secret").fill(secret)
    press(page, "Create")
    incoming = page.get_by_role("region", name="Incoming")
    expect(incoming).to_contain_text("Messages to deploys")
    assert [deliver(node, key).ok for key in (secret, secret, "wrong")] == [True, True, False]

    press(page, "Overview", "link")
    press(page.get_by_role("region", name="Needs attention"), "deploys", "link")
    expect(incoming).to_contain_text("1 accepted, 1 duplicate, 1 rejected")
    expect(incoming.locator(".reason")).to_have_text(node.get("/hooks/deploys").json()["lastRejection"]["reason"])
    press(page, "Remove")
    press(page.get_by_role("dialog"), "Remove")
    expect(incoming).to_contain_text("No incoming hooks")


def test_outgoing_webhook_shows_its_last_failure(page, sandbox):
    origin = f"http://127.0.0.1:{sandbox.port()}"
    [node] = sandbox.cluster(1, f"--push-to={origin}")
    call(node, "PUT", "/consumers/crm", recipient="bob", push={"url": origin, "secrets": ["whsec_" + "A" * 32]})
    node.send("event")
    page.goto(f"{node.url}/#hooks")
    press(page.get_by_role("region", name="Outgoing"), "crm", "link")
    expect(page.get_by_role("region", name="Latest pushes")).to_contain_text("FailureNo response after")
