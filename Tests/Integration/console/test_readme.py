"""The README's script, in a page of another origin."""

import re

from harness import ROOT


def test_readme_script_sends_and_receives(sandbox, origin, page):
    backup = sandbox.cluster(3, f"--cors-origin={origin}")[1]
    [script] = re.findall(r"(?ms)^```js\n(.*?)^```", (ROOT / "README.md").read_text())
    assert "localhost:12346" in script
    sandbox.write("index.html", f'<script type="module">{script.replace("localhost:12346", backup.address)}</script>')
    with page.expect_console_message(lambda message: message.text == "hello from the web"):
        page.goto(origin)
    with page.expect_console_message(lambda message: message.text == "a reply"):
        backup.call("POST", "/messages", {"sender": "bob", "recipient": "carol", "content": "a reply"})
