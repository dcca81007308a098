"""`POST /preview` refuses exactly the requests that the cluster refuses."""

import functools
from collections.abc import Callable

import requests
from harness import TIMEOUT, Sandbox
from random_changes import JSON, NAMES, TOKENS, RandomChanges
from secured import Secret
from test_changes import send

Ask = Callable[[str, str, object], requests.Response]


def run_jobs(ask: Ask, random: RandomChanges) -> None:
    """Leaves handled, leased and unread jobs, on which some refusals depend."""
    assert ask("POST", "/messages", random.messages()).ok
    path = f"/consumers/{random.choice(NAMES)}"
    response = ask("POST", f"{path}/lease", {"max": 3})
    assert response.status_code in (200, 404), response.text
    if response.ok and (leases := [each["lease"] for each in response.json()["deliveries"][1:]]):
        assert ask("POST", f"{path}/ack", {"leases": leases}).ok


def compare(ask: Ask, random: RandomChanges, mismatches: list[str]) -> tuple[str, int]:
    """Previews a request, and then makes it. Returns the start of its path, and its status."""
    if random.random() < 0.2:
        changes = random.changes()
        request: JSON = {"method": "POST", "path": "/changes", "body": {"changes": changes}}
        preview = ask("POST", "/preview", {"changes": changes, "atomic": True})
    else:
        request = random.change()
        preview = ask("POST", "/preview", {"changes": [request]})
    real = ask(request["method"], request["path"], request.get("body"))
    status = 200 if real.ok else real.status_code
    if status == 422 and "add ?skip=true" in real.text:
        # The preview counts the jobs instead, so that a user can decide whether to skip them.
        agrees = preview.ok and preview.json()["undelivered"] > 0
    else:
        agrees = preview.status_code == status
    if not agrees:
        mismatches.append(f"{request}\npreview: {preview.text}\nrequest: {real.text}")
    return request["path"].split("/")[1], status


def test_a_request_has_the_status_of_its_preview(sandbox: Sandbox) -> None:
    random = RandomChanges(1)
    random.push_url = f"http://127.0.0.1:{sandbox.port()}"
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path, "--push-to", random.push_url, "--log-level=warning")
    tokens = [secret.token("new", f"user{index}", *options) for index, options in enumerate(TOKENS)]
    session = sandbox.enter_context(requests.Session())

    def ask(token: str, method: str, path: str, body: object) -> requests.Response:
        url = f"https://{node.address}{path}"
        return session.request(method, url, json=body, auth=("", token), verify=secret.ca, timeout=TIMEOUT)

    seen = set()
    mismatches: list[str] = []
    for step in range(300):
        if step % 10 == 0:
            run_jobs(functools.partial(ask, tokens[0]), random)
        seen.add(compare(functools.partial(ask, random.token(tokens)), random, mismatches))
    assert not mismatches, "\n\n".join(mismatches)
    paths = ["consumers", "retention", "hooks", "recurring", "changes"]
    assert seen >= {(path, status) for path in paths for status in (200, 403, 404, 422)} | {("consumers", 409)}


def test_the_preview_of_a_seek_needs_the_scopes_of_earlier_filters(sandbox: Sandbox) -> None:
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    node.call("PUT", "/consumers/app.a", {"recipients": ["app.a", "other"]})
    send(node, "other")
    split = [
        {"method": "PATCH", "path": "/consumers/app.a", "body": {"recipient": "app.a"}},
        {"method": "PUT", "path": "/consumers/other", "body": {"recipient": "other"}},
    ]
    node.call("POST", "/changes", {"changes": split})
    auth = ("", secret.token("new", "app", "--scope", "receive", "--prefix", "app."))
    seek: JSON = {"method": "POST", "path": "/consumers/app.a/seek", "body": {"after": 0}}
    for path, body in ("/preview", {"changes": [seek]}), (seek["path"], seek["body"]):
        response = node.request("POST", path, json=body, auth=auth)
        assert response.status_code == 403 and "had before" in response.text, response.text
