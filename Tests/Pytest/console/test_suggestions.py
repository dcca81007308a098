"""The suggestions for the recipient in the Messages view."""

import re

from browsing import MARKUP
from harness import Node, wait_until
from playwright.sync_api import Page, expect


def expect_suggestions(page: Page, names: list[str]) -> None:
    script = "field => [...field.list.options].map((option) => option.value)"
    wait_until("the suggestions", lambda: page.get_by_label("Recipient").evaluate(script) == names)


def test_recipients_are_suggested_unless_the_node_refuses(page: Page, node: Node) -> None:
    names = [MARKUP, "bob", "bobby +1", "carol"]
    node.call("POST", "/messages", [{"sender": "bo", "recipient": name, "content": "hello"} for name in names])
    page.goto(f"{node.url}/#messages")
    field = page.get_by_label("Recipient")
    field.focus()
    expect_suggestions(page, sorted(names))
    for status in 403, 404, 503:
        field.fill("bo")
        expect_suggestions(page, ["bob", "bobby +1"])
        page.route(re.compile("/recipients"), lambda route, _, code=status: route.fulfill(status=code), times=1)
        field.fill("bob")
        expect_suggestions(page, [])
    expect(page.get_by_role("alert").filter(has_text="HTTP")).to_have_count(0)
    field.press("Enter")
    expect(page.locator("summary")).to_have_count(1)
