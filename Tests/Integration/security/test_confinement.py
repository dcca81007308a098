"""An application signs its tokens with PyJWT and a key that is confined to a prefix."""

import time

import jwt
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
