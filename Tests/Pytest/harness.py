"""Starts nodes and other programs for one test, and reads the recipes from the documentation."""

import contextlib
import http.client
import os
import re
import shutil
import subprocess
import sys
import time
from pathlib import Path

import requests

sys.path.append(str(Path(__file__).resolve().parents[1] / "Support"))
from local_nodes import TIMEOUT, is_ready, kill, member_flags, reserve_port, start_process, terminate, wait_until

ROOT = Path(__file__).resolve().parents[2]
EXAMPLES = ROOT / "deploy/examples"
# The unpacked Debian packages of the suite integrations.
DEBIAN = Path(os.environ.get("DAEMONS_ROOT", "/"))
TANDEM = os.environ["TESTED_TANDEM"]
# An idle connection would count toward --connections-max.
CLOSE = {"Connection": "close"}
# For tests that are not about timing: less disk space, and no elections on a busy machine.
RELAXED = ("--segment-size=16MiB", "--election-timeout=1s")


def recipe(heading, replacements, index=0, name="integrations"):
    """A code block of the page. Each replacement must apply, so that no test contacts a documented address."""
    page = next(ROOT.glob(f"docs/*/{name}.md")).read_text()
    block = re.findall(r"(?ms)^```\w+\n(.*?)^```", page.split(f"# {heading}\n")[1])[index]
    for old, new in replacements.items():
        assert old in block, f"the recipe {heading!r} no longer contains {old!r}"
        block = block.replace(old, new)
    return block


def write_task_example(sandbox):
    """Writes the manual's tasks.py and app.py. The application does not wait for the worker to create the queue."""
    sandbox.write("tasks.py", recipe("Define and run a task", {}, name="tasks"))
    application = recipe("Define and run a task", {'delay="10s", ': ""}, 2, name="tasks")
    sandbox.write("app.py", f"import tasks\ntasks.emails.create()\n{application}")


def wait_for_http(url, headers=None):
    def responds():
        try:
            return requests.get(url, headers=CLOSE | (headers or {}), timeout=TIMEOUT).ok
        except requests.ConnectionError:
            return False

    wait_until(url, responds)


def find_primary(nodes):
    return wait_until("a primary", lambda: [node for node in nodes if node.status()["state"] == "leader"])[0]


def write_latencies(node, is_running):
    """The milliseconds that consecutive single writes take."""
    connection = http.client.HTTPConnection(node.address, timeout=TIMEOUT)
    connection.connect()
    times = []
    while is_running():
        began = time.monotonic()
        connection.request("POST", "/messages?sender=probe&recipient=probe", "hello")
        response = connection.getresponse()
        assert response.read() and response.status == 201
        times.append(1000 * (time.monotonic() - began))
    connection.close()
    return times


def launch_chromium(playwright, name="chromium-headless-shell", **options):
    """The headless shell needs a quarter of the CPU time of `chromium`, which renders its toolbar for each context."""
    rules = "--host-resolver-rules=MAP *.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"
    program = shutil.which(name)
    assert program, f"{name} is not installed"
    return playwright.chromium.launch(executable_path=program, args=[rules, "--no-proxy-server"], **options)


class Sandbox(contextlib.ExitStack):
    """Owns the files, ports and processes of one test. pytest shows the processes' output if the test fails."""

    def __init__(self, directory):
        super().__init__()
        self.directory = directory

    def port(self):
        return reserve_port(self)

    def write(self, name, text):
        path = self.directory / name
        path.write_text(text)
        return path

    def start(self, *command, env=None, **options):
        environment = {"HOME": str(self.directory)} | (env or {})
        # A new session would also get its own CPU share (autogroup), which starves an overloaded primary.
        process = self.enter_context(
            start_process(command, environment, cwd=self.directory, process_group=0, text=True, **options)
        )
        self.callback(kill, process)
        return process

    def run(self, *command):
        process = self.start(*command, stdout=subprocess.PIPE)
        output = process.communicate(timeout=TIMEOUT)[0]
        assert process.returncode == 0, output
        return output.strip()

    def attempt(self, *command, env=None):
        """The exit status and the standard error of a command that may fail."""
        process = self.start(*command, env=env, stdin=subprocess.DEVNULL, stderr=subprocess.PIPE)
        errors = process.communicate(timeout=TIMEOUT)[1]
        return process.returncode, errors

    def example(self, name):
        """The path of an example program, in a place where it finds its package."""
        if not name.endswith(".mjs"):
            return EXAMPLES / name
        package = self.directory / "node_modules/tandem-client"
        if not package.exists():
            shutil.copytree(ROOT / "Sources/Client/JavaScript", package)
            shutil.copy(EXAMPLES / name, self.directory)
        return self.directory / name

    def daemon(self, *command):
        """Starts a program of the unpacked Debian packages."""
        libraries = [DEBIAN / "usr/lib/syslog-ng", *DEBIAN.glob("usr/lib/*-linux-*"), *DEBIAN.glob("lib/*-linux-*")]
        path = f"{DEBIAN}/usr/sbin:{DEBIAN}/usr/bin:{os.environ['PATH']}"
        return self.start(*command, env={"PATH": path, "LD_LIBRARY_PATH": ":".join(map(str, libraries))})

    def cluster(self, size, *flags, tuning=RELAXED, program=TANDEM, node_type=None, witness=False):
        addresses = {name: f"127.0.0.1:{self.port()}" for name in "abcde"[:size] + "w" * witness}
        members = member_flags(addresses, witness="w") + ["--min-copies=1"] * witness
        nodes = [
            (node_type or Node)(self, program, address, "--id", name, *members, *tuning, *flags)
            for name, address in addresses.items()
        ]
        for node in nodes:
            node.wait_until_ready()
        return nodes

    def nginx(self, block):
        paths = "".join(f"{kind}_temp_path {kind};" for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
        main = "daemon off; master_process off; pid nginx.pid; events {}"
        config = self.write("nginx.conf", f"{main} http {{ access_log off; {paths}\n{block} }}")
        self.daemon("nginx", "-p", self.directory, "-e", "stderr", "-c", config)

    def default_nginx(self, node):
        """The URL of an unconfigured nginx in front of one node. It uses HTTP/1.0 upstream."""
        address = f"127.0.0.1:{self.port()}"
        self.nginx(f"server {{ listen {address}; location / {{ proxy_pass {node.url}; }} }}")
        wait_for_http(f"http://{address}/readyz")
        return f"http://{address}"


class Node:
    def __init__(self, sandbox, program, address, *flags):
        self.sandbox = sandbox
        self.program = program
        self.address = address
        self.endpoint = ("127.0.0.1", int(address.split(":")[1]))
        self.options = {}
        self.url = f"http://{address}"
        self.flags = ["--listen", address, *flags]
        self.launch()

    def launch(self):
        self.process = self.sandbox.start(self.program, "serve", *self.flags)

    def wait_until_ready(self):
        wait_until(f"{self.address} to be ready", lambda: is_ready(self.address))

    def restart(self):
        kill(self.process)
        self.launch()
        self.wait_until_ready()

    def stop_and_restart(self):
        assert terminate(self.process) == 0
        self.restart()

    def use_tls(self, ca, token):
        """Makes the test's own requests to this node use HTTPS and a token."""
        self.url = f"https://{self.address}"
        self.options = {"verify": str(ca), "auth": ("", token)}

    def request(self, method, path, **options):
        return requests.request(method, self.url + path, timeout=TIMEOUT, **{"headers": CLOSE} | self.options | options)

    def call(self, method, path, body=None):
        response = self.request(method, path, json=body)
        assert response.ok, response.text
        return response

    def get(self, path):
        return self.call("GET", path)

    def status(self):
        return self.get("/status").json()

    def expect_probes(self, *, health, strict, ready):
        """Waits until /health, /health?strict and /readyz return these statuses."""
        expected = {"/health": health, "/health?strict": strict, "/readyz": ready}
        wait_until(str(expected), lambda: expected == {p: self.request("GET", p).status_code for p in expected})

    def metric(self, name):
        return float(re.findall(rf"(?m)^{name} (.+)", self.get("/metrics").text)[0])

    def peak_bytes(self) -> int:
        """The most resident memory that the process has had."""
        return int(Path(f"/proc/{self.process.pid}/status").read_text().split("VmHWM:")[1].split()[0]) * 1024

    def recipe(self, heading, index=0):
        return recipe(heading, {"127.0.0.1:12345": self.address}, index)

    def send(self, *contents):
        batch = [{"sender": "alice", "recipient": "bob", "content": content} for content in contents]
        response = self.request("POST", "/messages", json=batch)
        assert response.status_code == 201, response.text

    def prevent_compaction(self) -> None:
        """Stores large messages. A log that begins with them has too small a share of garbage to be compacted."""
        self.call("POST", "/messages", [{"sender": "ballast", "recipient": "ballast", "content": "x" * 100_000}] * 20)

    def read(self, path):
        """Repeats a GET after a 503, which any election or change of members can cause."""
        deadline = time.monotonic() + TIMEOUT
        while (response := self.request("GET", path)).status_code == 503 and time.monotonic() < deadline:
            time.sleep(0.05)
        assert response.ok, response.text
        return response

    def pages(self, path, field):
        while path:
            page = self.read(path).json()
            yield from page[field]
            path = page["next"] if page["more"] else ""

    def messages(self, recipient):
        return self.pages(f"/messages?recipient={recipient}&limit=1000", "messages")

    def contents(self, recipient):
        return [message["content"] for message in self.messages(recipient)]

    def wait_for(self, count, recipient):
        wait_until(f"{count} messages for {recipient}", lambda: len(self.contents(recipient)) >= count)
        return self.contents(recipient)


class LoggedNode(Node):
    def launch(self) -> None:
        self.log = self.sandbox.directory / f"{self.endpoint[1]}.log"
        with self.log.open("a") as file:
            self.process = self.sandbox.start(self.program, "serve", *self.flags, stderr=file)
