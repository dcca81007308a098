"""Changes on a cluster that --max-format holds at an older data format."""

from harness import TANDEM


def test_apply_changes_nothing_if_the_format_cannot_store_a_recurring_message(sandbox):
    [node] = sandbox.cluster(1, "--max-format=4")
    message = "{sender: a, recipient: a, content: c}"
    text = f"queues: {{a: {{recipient: a}}}}\nrecurring: {{r: {{cron: 0 0 L * *, message: {message}}}}}"
    file = sandbox.write("tandem.yaml", text)
    for options in (["--dry-run"], []):
        status, errors = sandbox.attempt(TANDEM, "apply", "-f", file, f"--url={node.url}", *options)
        assert status == 1 and "--max-format" in errors, errors
    assert node.get("/consumers").json()["consumers"] == []
