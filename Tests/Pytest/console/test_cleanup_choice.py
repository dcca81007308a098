"""The console asks before the default cleanup of a day reaches a history."""

import pytest
from browsing import call, press
from clocks import TravellingNode
from harness import Node, Sandbox
from playwright.sync_api import Page, expect
from test_jobs import JOBS, region, send, submit

AGE = "Remove handled jobs at the age of"


def test_a_queue_with_the_default_needs_a_choice_for_other_recipients(page: Page, node: Node) -> None:
    call(node, "PUT", JOBS, recipient="jobs", removeHandled="1d")
    page.goto(f"{node.url}/#consumers?name=jobs")
    press(page, "Edit")
    dialog = page.get_by_role("dialog")
    submit(page, "Save", {"Recipients, one per line": "jobs\nops"})
    expect(dialog).to_contain_text("would delete each message to jobs, ops a day after it was sent")
    expect(dialog.get_by_label(AGE)).to_be_empty()
    submit(page, "Save", {"Recipients, one per line": "", "Or a prefix of recipients": "job"})
    expect(dialog).to_contain_text("would delete each message to job* a day after it was sent")
    assert node.get(JOBS).json()["recipient"] == "jobs"
    submit(page, "Save", {AGE: "1d"})
    expect(dialog).to_have_count(0)
    settings = node.get(JOBS).json()
    assert (settings["recipientPrefix"], settings["removeHandled"]) == ("job", "1d")


def test_a_new_queue_with_old_messages_needs_a_choice(page: Page, sandbox: Sandbox) -> None:
    [node] = sandbox.cluster(1, node_type=TravellingNode)
    call(node, "PUT", "/retention", maxAge="90d")
    send(node, 2)
    node.restart()
    page.goto(f"{node.url}/#consumers")
    press(page, "New queue")
    submit(page, "Create", {"Name": "jobs"})
    expect(page.get_by_role("dialog", name="New queue")).to_contain_text("If others read them too, enter 90d")
    submit(page, "Create", {AGE: "90d"})
    press(page.get_by_role("dialog", name="Make this change?"), "Continue")
    expect(region(page, "Cleanup")).to_contain_text("Can be removed after 90d")


@pytest.mark.parametrize("has_preview", [True, False])
def test_a_corrected_filter_needs_a_choice(page: Page, sandbox: Sandbox, has_preview: bool) -> None:
    [node] = sandbox.cluster(1, node_type=TravellingNode)
    call(node, "POST", "/messages", sender="shop", recipient="jobs", content="job", attributes={"kind": "paid"})
    node.restart()
    call(node, "PUT", JOBS, recipient="jobs", removeHandled="1d", match={"kind": ["payed"]})
    if not has_preview:
        page.route("**/preview", lambda route: route.fulfill(status=403))
    page.goto(f"{node.url}/#consumers?name=jobs")
    press(page, "Edit")
    dialog = page.get_by_role("dialog")
    submit(page, "Save", {"Attributes, one name=value per line": "kind=paid"})
    expect(dialog).to_contain_text("would delete each message to jobs a day after it was sent")
    expect(dialog.get_by_label(AGE)).to_be_empty()
    assert node.get(JOBS).json()["match"] == {"kind": ["payed"]}
    submit(page, "Save", {"Attributes, one name=value per line": "kind=lost"})
    expect(dialog).to_have_count(0)
    settings = node.get(JOBS).json()
    assert (settings["match"], settings["removeHandled"]) == ({"kind": ["lost"]}, "1d")
