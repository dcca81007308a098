"""Tokens and TLS in front of a gateway, and credentials and TLS behind it."""

import base64
import binascii
import json
import os
import time

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from harness import recipe, wait_until
from jetstream import Nats, Queue
from reasons import check_reasons
from secured import Secret


def assert_works(gateway):
    gateway.send("hello")
    assert gateway.contents("bob") == ["hello"]


def test_the_tokens_of_a_cluster_work(sandbox):
    secret, servers = Secret(sandbox), Nats(sandbox)
    gateway = servers.gateway(*servers.flags(), f"--secret={secret.path}")
    gateway.use_tls(secret.ca, secret.admin)
    gateway.wait_for_leaders()
    assert_works(gateway)
    [message] = gateway.messages("bob")
    bob, carol = ("", secret.user_token("bob")), ("", secret.user_token("carol"))
    for path in ("/messages?recipient=bob", f"/messages/{message['id']}"):
        assert "hello" in gateway.request("GET", path, auth=bob).text
        assert gateway.request("GET", path, auth=None).status_code == 401
        assert gateway.request("GET", path, auth=carol).status_code in (403, 404)
    for path in ("/status", "/metrics", "/messages?recipient=bob&follow=true", "/messages?recipient=bob&wait=1s"):
        assert gateway.request("GET", path, auth=carol).status_code == 403

    def send(sender, auth):
        body = {"sender": sender, "recipient": "dave", "content": sender}
        return gateway.request("POST", "/messages", json=body, auth=auth, headers={"Idempotency-Key": "1"}).status_code

    assert [send("bob", carol), send("bob", bob), send("carol", carol)] == [403, 201, 201]
    assert gateway.contents("dave") == ["bob", "carol"]

    def status(method, path, auth, body=None):
        return gateway.request(method, f"/consumers{path}", json=body, auth=auth).status_code

    assert status("PUT", "/bob", carol, {"recipient": "bob"}) == 403
    assert status("PUT", "/bob", bob, {"recipient": "bob", "deadTo": "carol"}) == 403
    assert status("PUT", "/bob", bob, {"recipient": "bob"}) == 201
    [delivery] = gateway.request("POST", "/consumers/bob/lease?wait=20s", auth=bob).json()["deliveries"]
    leases = {"leases": [delivery["lease"]]}
    for method, path in [("GET", ""), ("PATCH", ""), ("DELETE", ""), ("POST", "/lease")]:
        assert status(method, f"/bob{path}", carol, {} if method in ("PATCH", "POST") else None) == 404
    for action in ("ack", "nack", "release", "extend"):
        assert status("POST", f"/bob/{action}", carol, leases) == 404
    assert [status("GET", "", carol), status("PUT", "/bob", carol, {"recipient": "carol"})] == [403, 403]
    assert status("POST", "/bob/ack", bob, leases) == 204


@pytest.mark.ci
def test_the_sender_does_not_learn_why_a_job_failed(sandbox):
    secret, servers = Secret(sandbox), Nats(sandbox)
    gateway = servers.gateway(*servers.flags(), f"--secret={secret.path}", "--hold=20s")
    gateway.use_tls(secret.ca, secret.admin)
    gateway.wait_for_leaders()
    check_reasons(secret, gateway, [gateway])


def test_gateway_connects_with_a_password_and_mutual_tls(sandbox):
    for name in ("nats", "other"):
        sandbox.run(
            *f"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN={name} -keyout {name}.key -out {name}.pem".split(),
            *["-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1"],
        )
    tls = "tls { cert_file: nats.pem, key_file: nats.key, ca_file: nats.pem, verify: true, timeout: 20 }"
    servers = Nats(sandbox, settings=f"{tls}\nauthorization {{ user: tandem, password: right-pass, timeout: 20 }}")
    flags, client = servers.flags("tls://tandem:right-pass@"), ["--nats-cert=nats.pem", "--nats-key=nats.key"]
    assert_works(servers.ready_gateway(*flags, *client, "--nats-ca=nats.pem"))
    for wrong, remedy in [
        ([*servers.flags("tls://tandem:wrong-pass@"), *client, "--nats-ca=nats.pem"], "the credentials in --nats"),
        ([*flags, *client, "--nats-ca=other.pem"], "check --nats-ca"),
        ([*flags, *client, "--nats-ca=missing.pem"], "can't use --nats-ca"),
        ([*flags, *client], "check --nats-ca"),
    ]:
        error = servers.failure(*wrong)
        assert remedy in error and "-pass" not in error, error
    anonymous = servers.start_gateway(*flags, "--nats-ca=nats.pem")
    assert any("--nats-cert" in line for line in anonymous.stderr)


def test_a_certificate_for_another_host_is_rejected(sandbox):
    sandbox.run(
        *"openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=other.test -keyout nats.key -out nats.pem".split(),
        *["-addext", "subjectAltName=DNS:other.test"],
    )
    servers = Nats(sandbox, settings="tls { cert_file: nats.pem, key_file: nats.key, timeout: 20 }")
    assert "the host names in --nats" in servers.failure(*servers.flags("tls://"), "--nats-ca=nats.pem")


class NKey:
    """An operator, account or user of NATS. The tool that creates them, nsc, is not in Debian."""

    def __init__(self, letter):
        seed, prefix = os.urandom(32), (ord(letter) - ord("A")) << 3
        self.key = Ed25519PrivateKey.from_private_bytes(seed)
        self.public = self.encode(bytes([prefix]) + self.key.public_key().public_bytes_raw())
        self.seed = self.encode(bytes([18 << 3 | prefix >> 5, (prefix & 31) << 3]) + seed)

    @staticmethod
    def encode(data):
        return base64.b32encode(data + binascii.crc_hqx(data, 0).to_bytes(2, "little")).decode().rstrip("=")

    def issue(self, subject, **claims):
        def part(data):
            return base64.urlsafe_b64encode(data).decode().rstrip("=")

        body = {"iat": int(time.time()), "iss": self.public, "sub": subject.public, "nats": claims | {"version": 2}}
        signed = ".".join(part(json.dumps(each).encode()) for each in ({"typ": "JWT", "alg": "ed25519-nkey"}, body))
        return f"{signed}.{part(self.key.sign(signed.encode()))}"


def test_gateway_works_with_the_documented_nats_permissions(sandbox):
    operator, system, account, user = map(NKey, "OAAU")
    unlimited = dict.fromkeys(["subs", "data", "payload"], -1)
    tier = {"disk_storage": 1_000_000, "streams": -1, "consumer": -1}
    limits = unlimited | {"conn": -1, "tiered_limits": {"R3": tier}}
    accounts = {
        system.public: operator.issue(system, type="account"),
        account.public: operator.issue(account, type="account", limits=limits),
    }
    settings = f"""
        operator: {operator.issue(operator, type="operator")}, system_account: {system.public}
        resolver: MEMORY, resolver_preload: {json.dumps(accounts)}
        """
    servers = Nats(sandbox, settings=settings)
    permissions = json.loads(recipe("Secure the gateways", {}, index=1, name="gateway"))
    allowed = {"pub": {"allow": permissions["publish"]}, "sub": {"allow": permissions["subscribe"]}}
    for name, issuer in [("valid", account), ("invalid", NKey("A"))]:
        blocks = {"NATS USER JWT": issuer.issue(user, type="user", **unlimited, **allowed), "USER NKEY SEED": user.seed}
        sandbox.write(name, "".join(f"-----BEGIN {key}-----\n{blocks[key]}\n------END {key}------\n" for key in blocks))
    gateway = servers.ready_gateway(*servers.flags(), "--nats-creds=valid")
    with gateway.request("GET", "/messages?recipient=bob&follow=true", stream=True) as stream:
        assert_works(gateway)
        assert b"hello" in next(filter(None, stream.iter_lines(1)))
    wait_until("the account's report", lambda: "storage" not in str(gateway.status()["warnings"]))
    for size, status in [(800_000, 201), (150_000, 507)]:
        message = {"sender": "a", "recipient": "large", "content": "x" * size}
        assert gateway.request("POST", "/messages", json=message).status_code == status
    queue = Queue([gateway], "bob")
    queue.create()
    for action in ("release", "ack"):
        [delivery] = queue.lease(wait="20s")
        assert delivery["attempt"] == 1
        queue.post(action, leases=[delivery["lease"]])
    assert len(gateway.get("/consumers").json()["consumers"]) == 1 and queue.request("DELETE", "").ok
    for flags in [["--nats-creds=invalid"], ["--nats-creds=missing"], ["--nats-creds=nats-0.conf"], []]:
        assert "--nats-creds" in servers.failure(*servers.flags(), *flags)
