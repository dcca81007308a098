"""The unread messages of a mailbox that has lost some."""

from harness import Node
from playwright.sync_api import Page, expect


def test_the_unread_list_names_its_gap(page: Page, node: Node) -> None:
    node.call("PUT", "/consumers/bob", {"recipient": "bob"})
    node.send(*map(str, range(10)))
    last_lost = list(node.messages("bob"))[7]["id"]
    node.call("PUT", "/retention/rules/bob", {"recipient": "bob", "maxMessages": 2})
    page.goto(f"{node.url}/#consumers?name=bob")
    expect(page.get_by_text(f"Retention may have removed unread messages up to #{last_lost}.")).to_be_visible()
