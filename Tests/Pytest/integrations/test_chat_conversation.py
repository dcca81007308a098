"""An open conversation of the chat example in Chromium."""

from playwright.sync_api import expect
from test_chat import chat, expect_texts, link, say, submit, text

__all__ = ["chat"]
COUNT_REDRAWS = """() => {
    window.redrawsByFrame = [0];
    const count = () => (redrawsByFrame[redrawsByFrame.length - 1] += 1);
    new MutationObserver(count).observe(document.querySelector("#lines"), { childList: true });
    function startFrame() {
        redrawsByFrame.push(0);
        requestAnimationFrame(startFrame);
    }
    startFrame();
}"""


def send_from_bob(node, texts):
    return node.call("POST", "/messages", [text("user:bob", "user:alice", each) for each in texts]).json()


def test_a_burst_of_texts_is_drawn_once_for_each_frame(chat):
    node = chat.start()[0]
    tab = chat.open("alice", "bob")
    tab.evaluate(COUNT_REDRAWS)
    texts = [f"Message {number}" for number in range(1000)]
    send_from_bob(node, texts)
    expect_texts([tab], texts)
    assert max(tab.evaluate("redrawsByFrame")) == 1


def test_a_text_of_only_spaces_is_not_sent(chat):
    chat.start()
    tab = chat.open("alice", "bob")
    submit(tab, " \u00a0 ")
    say(tab, "hello")
    expect_texts([tab], ["hello"])


def test_a_text_stays_unread_until_the_reader_scrolls_down(chat):
    node = chat.start()[0]
    texts = [f"Message {number}" for number in range(25)]
    seen = send_from_bob(node, texts)[-1]["id"]
    tab = chat.open("alice", "bob")
    expect_texts([tab], texts)
    expect(link(tab, "bob")).to_have_attribute("data-unread", "0")
    tab.locator("main").evaluate("main => main.scrollTop = -300")
    # The page would send a marker for the first text before it loads the count of the second.
    for unread in ["1", "2"]:
        send_from_bob(node, ["new"])
        expect(link(tab, "bob")).to_have_attribute("data-unread", unread)
    assert set(node.contents("seen:alice:bob")) == {str(seen)}
    tab.locator("main").evaluate("main => main.scrollTop = 0")
    expect(link(tab, "bob")).to_have_attribute("data-unread", "0")
