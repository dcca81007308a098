"""An application signs its tokens with PyJWT and a key that is confined to a prefix."""

import hmac
import time

import jwt
from harness import TANDEM, find_primary, wait_until
from secured import Secret


def test_confined_key_signs_only_for_its_prefix(sandbox):
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path, "--quota-per-subject=stored=1KiB")
    node.use_tls(secret.ca, secret.admin)
    key = secret.token("key", "shop", "--prefix=shop/")

    def send(recipient, content="hello", **claims):
        now = int(time.time())
        claims |= {"iss": "shop", "sub": "server", "iat": now, "exp": now + 600, "scope": ["send"]}
        headers = {"Authorization": f"Bearer {jwt.encode(claims, key)}"}
        message = {"sender": "shop/server", "recipient": recipient, "content": content}
        return node.request("POST", "/messages", auth=None, headers=headers, json=message).status_code

    assert send("shop/jobs", tandem_prefix="shop/") == 201
    assert send("blog/jobs", tandem_prefix="shop/") == 403
    assert send("blog/jobs", tandem_prefix="blog/") == 401
    assert send("blog/jobs") == 401
    assert send("shop/jobs", "x" * 1000, tandem_prefix="shop/") == 429
    assert send("shop/jobs", "x" * 1000, tandem_prefix="shop/", tandem_quota={"storedPerDay": 10_000}) == 201


def test_hook_uses_the_allowance_of_its_token_through_any_node_and_ends_with_it(sandbox):
    secret = Secret(sandbox)
    nodes = secret.cluster()
    primary = find_primary(nodes)
    token = secret.token("new", "worker", "--prefix=shop.", "--quota=stored=3KiB", "--scope", "send", "receive")
    hook = {"recipient": "shop.jobs", "provider": "github", "secrets": ["key"]}
    headers = {"Authorization": f"Bearer {token}"}
    assert primary.request("PUT", "/hooks/shop.in", auth=None, headers=headers, json=hook).status_code == 201

    def deliver(node):
        body = b"x" * 1000
        signature = {"X-Hub-Signature-256": "sha256=" + hmac.digest(b"key", body, "sha256").hex()}
        return node.request("POST", "/hooks/shop.in", auth=None, headers=signature, data=body).status_code

    assert [deliver(node) for node in nodes] == [200, 200, 429]
    sandbox.run(TANDEM, "token", "revoke", "worker", "--url", primary.url, "--secret", secret.path)
    wait_until("the revocation", lambda: {deliver(node) for node in nodes} == {401})
    assert primary.get("/hooks/shop.in").json()["revoked"]


def test_primary_limits_the_keys_that_an_application_sends_through_all_nodes(sandbox):
    secret = Secret(sandbox)
    nodes = secret.cluster("--quota-per-issuer=keys=6")
    now = int(time.time())

    def send(node, name, key):
        claims = {"iss": name, "sub": key, "iat": now, "exp": now + 600, "scope": ["send"], "tandem_prefix": name}
        token = jwt.encode(claims, secret.token("key", name, f"--prefix={name}"))
        headers = {"Authorization": f"Bearer {token}", "Idempotency-Key": key}
        message = {"sender": name, "recipient": name, "content": "hello"}
        return node.request("POST", "/messages", auth=None, headers=headers, json=message).status_code

    assert [send(node, "shop", str(number)) for number, node in enumerate(nodes * 3)] == [201] * 6 + [429] * 3
    assert send(nodes[0], "blog", "1") == 201
