"""The archive's program in the root directory of another system. Tests/Tools/phases/archive sets the variables."""

import http.server
import os
import queue
import re
import shutil
import ssl
import subprocess
import threading
from pathlib import Path

import pytest
from harness import RELAXED, TIMEOUT, Node, find_primary, kill, recipe, wait_for_http, wait_until
from secured import Load, Secret

ARCHIVE = Path(os.environ["ARCHIVE"])
# Where each family of distributions keeps its bundle of CAs, and its directory of them.
TRUST_STORES = {
    "debian": ("etc/ssl/certs/ca-certificates.crt", "etc/ssl/certs"),
    "fedora": ("etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem", "etc/pki/ca-trust/extracted/pem/directory-hash"),
    "suse": ("etc/ssl/ca-bundle.pem", "etc/ssl/certs"),
}


class System:
    """A root directory with the archive. The test's own directory has the same path inside it."""

    def __init__(self, sandbox, name):
        self.root = sandbox.directory / "root"
        if name == "debian-13":
            sandbox.run("cp", "--archive", os.environ["DEBIAN_ROOT"], self.root)
        else:
            shutil.copytree(os.environ["GLIBC"], self.root / "lib64")
            (self.root / "lib").symlink_to("lib64")
        shutil.copytree(ARCHIVE, self.root / "opt/tandem")
        self.write("etc/hosts", "127.0.0.1 a.test b.test c.test hooks.test\n")
        for folder in ("proc", "dev", sandbox.directory.relative_to("/")):
            (self.root / folder).mkdir(parents=True, exist_ok=True)
        mounts = "".join(f"mount --bind {path} {self.root}{path}\n" for path in ("/proc", "/dev", sandbox.directory))
        enter = f'exec unshare --root {self.root} --wd {sandbox.directory} /opt/tandem/usr/bin/tandem "$@"\n'
        # These variables would override the search for the system's CAs.
        start = "#!/usr/bin/env -S unshare --mount sh -e\nunset SSL_CERT_FILE SSL_CERT_DIR\n"
        self.program = sandbox.write("tandem", start + mounts + enter)
        self.program.chmod(0o755)

    def write(self, name, text):
        path = self.root / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
        return path


def make_certificate(sandbox, name):
    """A self-signed certificate for hooks.test, and its key."""
    certificate, key = sandbox.directory / f"{name}.pem", sandbox.directory / f"{name}.key"
    subject = ["-subj", f"/CN={name}", "-addext", "subjectAltName=DNS:hooks.test"]
    command = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-out", certificate, "-keyout", key]
    subprocess.run(command + subject, check=True, capture_output=True)
    return certificate, key


def receive_webhooks(sandbox, certificate, key):
    """The origin of an HTTPS server, and a queue of the bodies that it receives."""
    bodies: queue.Queue[bytes] = queue.Queue()

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            bodies.put(self.rfile.read(int(self.headers["Content-Length"])))
            self.send_response(204)
            self.end_headers()

    server = sandbox.enter_context(http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate, key)
    server.socket = context.wrap_socket(server.socket, server_side=True)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    sandbox.callback(server.shutdown)
    return f"https://hooks.test:{server.server_port}", bodies


@pytest.mark.parametrize("name", ["glibc-only", "debian-13"])
def test_a_secured_cluster_with_host_names_survives_a_failover(sandbox, name):
    system = System(sandbox, name)
    secret = Secret(sandbox)
    ports = {member: sandbox.port() for member in "abc"}
    flags = [f"--voter={member}=https://{member}.test:{port}" for member, port in ports.items()]
    flags += ["--secret", secret.path, "--host=127.0.0.1", *RELAXED]
    nodes = [Node(sandbox, system.program, f"127.0.0.1:{ports[member]}", "--id", member, *flags) for member in ports]
    for node in nodes:
        node.use_tls(secret.ca, secret.admin)

    with Load(nodes, secret.ca, secret.admin) as load:
        load.advance()
        primary = find_primary(nodes)
        assert os.readlink(f"/proc/{primary.process.pid}/root") == str(system.root)
        kill(primary.process)
        load.advance()
        primary.restart()
        load.advance()
    load.verify()
    status = sandbox.run(system.program, "status", "--url", f"https://a.test:{ports['a']}", "--secret", secret.path)
    assert "is the primary" in status


@pytest.mark.parametrize("adds_a_ca", [False, True])
@pytest.mark.parametrize("family", TRUST_STORES)
def test_webhooks_trust_the_systems_cas_and_no_others(sandbox, family, adds_a_ca):
    system = System(sandbox, "glibc-only")
    trusted, unknown, added = (make_certificate(sandbox, name) for name in ("trusted", "unknown", "added"))
    bundle, directory = TRUST_STORES[family]
    system.write(bundle, trusted[0].read_text())
    sandbox.run("openssl", "rehash", system.write(f"{directory}/trusted.pem", trusted[0].read_text()).parent)
    receivers = {"trusted": trusted, "unknown": unknown} | ({"added": added} if adds_a_ca else {})
    servers = {name: receive_webhooks(sandbox, *files) for name, files in receivers.items()}
    flags = [f"--push-to={origin}" for origin, _ in servers.values()]
    flags += [f"--push-ca={added[0]}"] if adds_a_ca else []
    (node,) = sandbox.cluster(1, *flags, program=system.program)

    for name, (origin, _) in servers.items():
        push = {"url": origin, "headers": {"X-Key": "test"}}
        node.call("PUT", f"/consumers/{name}", {"recipient": "bob", "push": push})
    node.send("hello")

    _, refused = servers.pop("unknown")
    for _, bodies in servers.values():
        assert b"hello" in bodies.get(timeout=TIMEOUT)
    wait_until("a rejected certificate", lambda: "certificate" in node.get("/consumers/unknown").text)
    assert refused.empty()


def test_the_manual_starts_a_node(sandbox):
    """The suite has a network of its own, so the default port is free."""
    shutil.copy(os.environ["ARCHIVE_FILE"], sandbox.directory)
    sandbox.start("bash", "-ec", recipe("On any Linux", {}, name="deployment"))
    wait_for_http("http://127.0.0.1:12345/readyz")


def test_the_manual_installs_it_and_upgrades_it(sandbox):
    system = System(sandbox, "debian-13")
    shutil.copy(os.environ["ARCHIVE_FILE"], system.root)
    commands = recipe("On any Linux", {"sudo systemctl daemon-reload": "", "sudo ": ""}, index=1, name="deployment")
    # Hardened systems have this umask, and the service's user must still be able to run the program.
    commands = f"umask 027\n{commands}"
    inside = ["unshare", "--root", system.root, "--mount-proc", "env", "PATH=/usr/sbin:/usr/bin", "sh", "-ec"]
    sandbox.run(*inside, commands)
    settings = system.write("etc/default/tandem", "TANDEM_ID=mine\n")
    sandbox.run(*inside, commands)
    assert settings.read_text() == "TANDEM_ID=mine\n"
    assert (system.root / "etc/systemd/system/tandem.service").is_file()
    assert (system.root / "etc/systemd/system/tandem-backup.timer").is_file()
    assert sandbox.run(*inside, "chroot --userspec tandem / tandem --version") in os.environ["ARCHIVE_FILE"]


def test_every_library_has_its_license():
    licenses = ARCHIVE / "usr/share/doc/tandem/licenses"
    packages = [line.split()[0] for line in (licenses / "README").read_text().split("\n\n")[1].splitlines()]
    assert {"gnutls", "libcurl", "libmicrohttpd", "openssl"} <= set(packages)
    for package in packages:
        assert any(file.is_file() and file.stat().st_size for file in (licenses / package).rglob("*")), package
    assert re.search(r"contains GNU libunistring \d", (licenses.parent / "README.libunistring").read_text())
