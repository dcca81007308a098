"""Tokens that PyJWT signs as an identity provider, whose keys a server on loopback publishes."""

import hashlib
import hmac
import http.server
import json
import ssl
import subprocess
import threading
import time

import jwt
import pytest
from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed25519, rsa
from harness import TANDEM, TIMEOUT, find_primary, wait_until
from secured import Secret

GENERATORS = {
    "RS256": lambda: rsa.generate_private_key(65537, 2048),
    "ES256": lambda: ec.generate_private_key(ec.SECP256R1()),
    "EdDSA": ed25519.Ed25519PrivateKey.generate,
}
GRANTS = [
    "--audience=tandem",
    "--grant=staff=send:user/{sub} to-any receive:user/{sub}",
    "--grant=staff:groups=ops=admin",
]
INBOX = "/messages?recipient=user/bob"


class Key:
    def __init__(self, algorithm, name):
        self.algorithm = algorithm
        self.name = name
        self.private = GENERATORS[algorithm]()
        public = jwt.get_algorithm_by_name(algorithm).to_jwk(self.private.public_key(), as_dict=True)
        self.jwk = public | {"kid": name}


def generate(generation):
    return [Key(algorithm, f"{algorithm}-{generation}") for algorithm in GENERATORS]


class Provider:
    def __init__(self, sandbox, keys, tls=None):
        self.port = sandbox.port()
        self.tls = tls
        self.issuer = f"{'https' if tls else 'http'}://127.0.0.1:{self.port}/realms/main"
        self.fetches = 0
        self.publish(keys)
        self.start()
        sandbox.callback(self.stop)

    def publish(self, keys):
        self.key_set = json.dumps({"keys": [key.jwk for key in keys]})

    def start(self):
        provider = self

        class Handler(http.server.BaseHTTPRequestHandler):
            def do_GET(self):
                provider.fetches += self.path == "/realms/main/keys"
                discovery = json.dumps({"issuer": provider.issuer, "jwks_uri": f"{provider.issuer}/keys"})
                pages = {"/keys": provider.key_set, "/.well-known/openid-configuration": discovery}
                body = pages.get(self.path.removeprefix("/realms/main"), "").encode()
                self.send_response(200 if body else 404)
                self.send_header("Content-Length", str(len(body)))
                self.end_headers()
                self.wfile.write(body)

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", self.port), Handler)
        if self.tls:
            self.server.socket = self.tls.wrap_socket(self.server.socket, server_side=True)
        threading.Thread(target=self.server.serve_forever).start()

    def stop(self):
        self.server.shutdown()
        self.server.server_close()

    def claims(self, **changes):
        now = int(time.time())
        claims = {"iss": self.issuer, "aud": "tandem", "sub": "bob", "iat": now, "exp": now + 600} | changes
        return {name: value for name, value in claims.items() if value is not None}

    def token(self, key, **changes):
        return jwt.encode(self.claims(**changes), key.private, key.algorithm, headers={"kid": key.name})


def ask(node, token, path=INBOX, method="GET", **options):
    return node.request(method, path, auth=None, headers={"Authorization": f"Bearer {token}"}, **options)


def accepts(node, token):
    status = ask(node, token).status_code
    assert status in (200, 401, 503)
    return status == 200


def problem(node):
    problems = node.status()["problems"]
    return "".join(item["detail"] for item in problems if item["name"] == "provider-unavailable")


def single_node(sandbox, provider, *flags):
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path, f"--issuer=staff={provider.issuer}", *GRANTS, *flags)
    node.use_tls(secret.ca, secret.admin)
    return node


def test_tokens_work_through_a_key_rotation_and_an_outage(sandbox):
    old, new = generate(1), generate(2)
    provider = Provider(sandbox, old)
    nodes = Secret(sandbox).cluster(f"--issuer=staff={provider.issuer}", "--issuer-refresh=1s", *GRANTS)
    old_tokens, new_tokens = ([provider.token(key) for key in keys] for keys in (old, new))

    def everywhere(tokens):
        return {accepts(node, token) for node in nodes for token in tokens}

    wait_until("the first keys", lambda: everywhere(old_tokens) == {True})
    backup = next(node for node in nodes if node is not find_primary(nodes))
    assert everywhere(new_tokens) == {False}
    stream = ask(backup, old_tokens[0], f"{INBOX}&follow=true", stream=True)
    for token in old_tokens:
        assert ask(backup, token, f"{INBOX}&sender=user/bob", "POST", data="hello").status_code == 201

    provider.publish(old + new)
    wait_until("the new keys", lambda: everywhere(new_tokens) == {True})
    assert everywhere(old_tokens) == {True}
    provider.publish(new)
    wait_until("the withdrawal", lambda: everywhere(old_tokens) == {False})
    assert "withdrawn" in stream.text, "withdrawing a key ends its streams"

    provider.key_set = "<html>Maintenance</html>"
    wait_until("a problem", lambda: all("not a JSON object" in problem(node) for node in nodes))
    assert everywhere(new_tokens) == {True}
    provider.stop()
    wait_until("a problem", lambda: all("request for" in problem(node) for node in nodes))
    backup.restart()
    assert everywhere([provider.token(key, jti="not cached") for key in new]) == {True}
    assert everywhere(old_tokens) == {False}

    provider.publish(new)
    provider.start()
    wait_until("the recovery", lambda: not any(problem(node) for node in nodes))


def test_wrong_audience_issuer_or_algorithm_gets_401(sandbox):
    keys = generate(1)
    provider = Provider(sandbox, keys)
    node = single_node(sandbox, provider)
    wait_until("the keys", lambda: accepts(node, provider.token(keys[0])))
    changes: list[dict[str, object]] = [{"aud": "billing"}, {"aud": None}, {"exp": None}]
    changes += [{"iss": f"{provider.issuer}/"}, {"iss": "staff"}]
    for key in keys:
        assert accepts(node, provider.token(key, aud=["billing", "tandem"]))
        times: list[dict[str, object]] = [{"exp": int(time.time()) - 1}, {"nbf": int(time.time()) + 300}]
        for change in changes + times:
            assert ask(node, provider.token(key, **change)).status_code == 401, change
        assert ask(node, provider.token(Key(key.algorithm, key.name))).status_code == 401

    key = keys[0]
    signers = [(key.private, "RS512"), (key.private, "PS256"), (keys[1].private, "ES256"), (None, "none")]
    tokens = [jwt.encode(provider.claims(), *signer, headers={"kid": key.name}) for signer in signers]
    # PyJWT refuses to use a public key for HS256.
    pem = key.private.public_key().public_bytes(
        serialization.Encoding.PEM, serialization.PublicFormat.SubjectPublicKeyInfo
    )
    content = jwt.encode(provider.claims(), "x" * 32, headers={"kid": key.name}).rpartition(".")[0]
    signature = jwt.utils.base64url_encode(hmac.digest(pem, content.encode(), hashlib.sha256))
    for token in [*tokens, f"{content}.{signature.decode()}"]:
        response = ask(node, token)
        assert response.status_code == 401 and "algorithm" in response.text


def test_grants_revocations_and_the_audit_log_use_the_short_name(sandbox, capfd):
    key = Key("ES256", "a")
    provider = Provider(sandbox, [key])
    node = single_node(sandbox, provider)
    bob = provider.token(key, scope="openid admin", groups=[f"group-{number}" for number in range(500)])
    assert len(bob) > 8000
    wait_until("the keys", lambda: accepts(node, bob))
    assert ask(node, bob, "/messages?recipient=user/alice").status_code == 403
    assert ask(node, bob, "/status").status_code == 403
    alice = provider.token(key, sub="alice", groups=["ops"])
    assert ask(node, alice, "/revocations", "POST", json={"issuer": "staff", "subject": "bob"}).ok
    assert ask(node, bob).json()["type"] == "/problems/token-revoked"
    line = (
        'audit action="POST /revocations" address=127.0.0.1 issuer=staff outcome=succeeded status=200 subject=alice'
        ' target="staff bob"'
    )
    assert line in capfd.readouterr().err


def test_unknown_keys_cause_a_refresh_at_a_bounded_rate(sandbox):
    old, new = Key("EdDSA", "old"), Key("EdDSA", "new")
    provider = Provider(sandbox, [old])
    began = time.monotonic()
    node = single_node(sandbox, provider, f"--issuer-keys=staff={provider.issuer}/keys", "--issuer-refresh=1h")
    wait_until("the keys", lambda: accepts(node, provider.token(old)))
    for number in range(100):
        assert not accepts(node, provider.token(Key("EdDSA", str(number))))
    provider.publish([old, new])
    wait_until("the new key", lambda: accepts(node, provider.token(new)))
    assert provider.fetches <= 1 + (time.monotonic() - began) / 5


def test_node_that_never_reached_the_provider_rejects_only_its_tokens(sandbox):
    key = Key("EdDSA", "a")
    provider = Provider(sandbox, [key])
    provider.stop()
    node = single_node(sandbox, provider)
    wait_until("a problem", lambda: "tokens are rejected" in problem(node))
    assert ask(node, provider.token(key)).status_code == 401
    node.send("the operator's token works")
    provider.start()
    wait_until("the keys", lambda: accepts(node, provider.token(key)))


@pytest.mark.parametrize("is_trusted", [True, False])
def test_certificate_of_the_provider_is_verified(sandbox, is_trusted):
    subject = ["-subj", "/CN=provider", "-addext", "subjectAltName=IP:127.0.0.1"]
    sandbox.run("openssl", "req", "-x509", "-nodes", "-keyout", "key.pem", "-out", "ca.pem", *subject)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(sandbox.directory / "ca.pem", sandbox.directory / "key.pem")
    key = Key("EdDSA", "a")
    provider = Provider(sandbox, [key], tls)
    node = single_node(sandbox, provider, *(["--issuer-ca=staff=ca.pem"] if is_trusted else []))
    wait_until("the first fetch", lambda: accepts(node, provider.token(key)) or "--issuer-ca" in problem(node))
    assert accepts(node, provider.token(key)) == is_trusted


def test_log_names_the_url_of_a_provider_with_its_own_scheme(sandbox, capfd):
    provider = Provider(sandbox, [])
    provider.stop()
    single_node(sandbox, provider, "--log-level=warning")
    log = []

    def is_logged():
        log.append(capfd.readouterr().err)
        return "provider-unavailable" in "".join(log)

    wait_until("the warning", is_logged)
    assert provider.issuer in "".join(log)
    provider.start()


def test_ca_file_must_have_a_certificate_at_startup(sandbox):
    sandbox.write("ca.pem", "not a certificate")
    flags = [f"--secret={Secret(sandbox).path}", "--issuer=staff=https://127.0.0.1:1", "--issuer-ca=staff=ca.pem"]
    process = sandbox.start(
        TANDEM, "serve", f"--listen=127.0.0.1:{sandbox.port()}", *flags, *GRANTS, stderr=subprocess.PIPE
    )
    assert "--issuer-ca needs" in process.communicate(timeout=TIMEOUT)[1] and process.returncode == 1


def test_key_file_is_reloaded_and_must_be_valid_at_startup(sandbox):
    old, new = Key("RS256", "old"), Key("RS256", "new")
    provider = Provider(sandbox, [old])
    sandbox.write("keys.json", provider.key_set)
    node = single_node(sandbox, provider, "--issuer-keys=staff=keys.json")
    assert accepts(node, provider.token(old))
    provider.publish([new])
    sandbox.write("keys.json", provider.key_set)
    wait_until("the new key", lambda: accepts(node, provider.token(new)))
    assert not accepts(node, provider.token(old)) and provider.fetches == 0

    node.process.terminate()
    assert node.process.wait(TIMEOUT) == 0
    sandbox.write("keys.json", "{}")
    process = sandbox.start(TANDEM, "serve", *node.flags, stderr=subprocess.PIPE)
    assert 'has no array "keys"' in process.communicate(timeout=TIMEOUT)[1] and process.returncode == 1
