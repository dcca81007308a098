"""A 410 tells a script that a message is gone, so a message that is still stored must never get one."""

from harness import Sandbox, wait_until
from secured import Secret
from test_known_leaks import compact, send


def test_a_token_for_some_messages_gets_404_for_every_compacted_id(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path, tuning=("--segment-size=1MiB", "--election-timeout=1s"))
    node.use_tls(secret.ca, secret.admin)
    first, stored, own, removed = (send(node, "bank", name) for name in ("noise", "bob", "shop-alice", "noise"))
    compact(node)
    wait_until("the removal", lambda: f"Message {removed} is" in node.request("GET", f"/messages/{removed}").text)

    def statuses(*options: str) -> list[int]:
        auth = ("", secret.token("new", "shop-app", *options))
        return [node.request("GET", f"/messages/{id}", auth=auth).status_code for id in (first, stored, own, removed)]

    assert statuses("--scope", "read") == [410, 200, 200, 410]
    assert statuses("--scope", "read:shop-alice") == [404, 404, 200, 404]
    assert statuses("--prefix=shop-", "--scope", "read") == [404, 404, 200, 404]
