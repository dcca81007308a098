"""The manual's script, in a page of another origin."""

from harness import recipe


def test_script_sends_and_receives(sandbox, origin, page):
    backup = sandbox.cluster(3, f"--cors-origin={origin}")[1]
    script = recipe("Web pages", {"localhost:12346": backup.address}, 1)
    sandbox.write("index.html", f'<script type="module">{script}</script>')
    with page.expect_console_message(lambda message: message.text == "hello from the web"):
        page.goto(origin)
    with page.expect_console_message(lambda message: message.text == "a reply"):
        backup.call("POST", "/messages", {"sender": "bob", "recipient": "carol", "content": "a reply"})
