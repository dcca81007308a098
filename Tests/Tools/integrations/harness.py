"""Starts nodes and other programs for one test, and reads the recipes from the documentation."""

import contextlib
import os
import re
import signal
import socket
import subprocess
import time
from pathlib import Path

import requests

ROOT = Path(__file__).resolve().parents[3]
EXAMPLES = ROOT / "deploy/examples"
DEBIAN = Path(os.environ["INTEGRATIONS_DEBIAN"])
TIMEOUT = 60
# An idle connection would count toward --connections-max.
CLOSE = {"Connection": "close"}


def recipe(heading, replacements, index=0):
    """A code block of the page. Each replacement must apply, so that no test contacts a documented address."""
    page = (ROOT / "docs/integrations.md").read_text()
    block = re.findall(r"(?ms)^```\w+\n(.*?)^```", page.split(f"# {heading}\n")[1])[index]
    for old, new in replacements.items():
        assert old in block, f"the recipe {heading!r} no longer contains {old!r}"
        block = block.replace(old, new)
    return block


def wait_until(description, condition):
    deadline = time.monotonic() + TIMEOUT
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out waiting for {description}"
        time.sleep(0.05)
    return result


def wait_for_http(url, headers=None):
    def responds():
        try:
            return requests.get(url, headers=CLOSE | (headers or {}), timeout=TIMEOUT).ok
        except requests.ConnectionError:
            return False

    wait_until(url, responds)


def kill(process):
    if process.returncode is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait(TIMEOUT)


class Sandbox(contextlib.ExitStack):
    """Owns the files, ports and processes of one test. pytest shows the processes' output if the test fails."""

    def __init__(self, directory):
        super().__init__()
        self.directory = directory

    def port(self):
        # The socket stays bound, so the kernel gives the port to no other program. A server can still listen on it.
        reservation = self.enter_context(socket.socket())
        reservation.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        reservation.bind(("127.0.0.1", 0))
        return reservation.getsockname()[1]

    def write(self, name, text):
        path = self.directory / name
        path.write_text(text)
        return path

    def start(self, *command, env=None, **options):
        # An inherited TANDEM_ variable could point at a real cluster.
        environment = {name: value for name, value in os.environ.items() if not name.startswith(("TANDEM_", "XDG_"))}
        environment |= {"HOME": str(self.directory)} | (env or {})
        process = self.enter_context(
            subprocess.Popen(command, cwd=self.directory, env=environment, start_new_session=True, text=True, **options)
        )
        self.callback(kill, process)
        return process

    def daemon(self, *command):
        """Starts a program of the unpacked Debian packages."""
        libraries = [DEBIAN / "usr/lib/syslog-ng", *DEBIAN.glob("usr/lib/*-linux-*"), *DEBIAN.glob("lib/*-linux-*")]
        path = f"{DEBIAN}/usr/sbin:{DEBIAN}/usr/bin:{os.environ['PATH']}"
        return self.start(*command, env={"PATH": path, "LD_LIBRARY_PATH": ":".join(map(str, libraries))})

    def cluster(self, size, *flags):
        addresses = {name: f"127.0.0.1:{self.port()}" for name in "abc"[:size]}
        voters = [f"--voter={name}=http://{address}" for name, address in addresses.items()]
        nodes = [Node(self, address, "--id", name, *voters, *flags) for name, address in addresses.items()]
        for node in nodes:
            wait_for_http(f"{node.url}/readyz")
        return nodes

    def nginx(self, block):
        paths = "".join(f"{kind}_temp_path {kind};" for kind in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
        main = "daemon off; master_process off; pid nginx.pid; events {}"
        config = self.write("nginx.conf", f"{main} http {{ access_log off; {paths}\n{block} }}")
        self.daemon("nginx", "-p", self.directory, "-e", "stderr", "-c", config)

    def default_nginx(self, node):
        """The URL of an unconfigured nginx in front of one node. It uses HTTP/1.0 upstream."""
        address = f"127.0.0.1:{self.port()}"
        pages = f"location /examples/ {{ alias {EXAMPLES}/; }}"
        self.nginx(f"server {{ listen {address}; {pages} location / {{ proxy_pass {node.url}; }} }}")
        wait_for_http(f"http://{address}/readyz")
        return f"http://{address}"


class Node:
    def __init__(self, sandbox, address, *flags):
        self.sandbox = sandbox
        self.address = address
        self.url = f"http://{address}"
        self.flags = ["--listen", address, "--segment-size", "16MiB", "--election-timeout", "1s", *flags]
        self.launch()

    def launch(self):
        self.process = self.sandbox.start(os.environ["INTEGRATIONS_TANDEM"], "serve", *self.flags)

    def restart(self):
        kill(self.process)
        self.launch()
        wait_for_http(f"{self.url}/readyz")

    def recipe(self, heading, index=0):
        return recipe(heading, {"127.0.0.1:12345": self.address}, index)

    def send(self, *contents):
        batch = [{"sender": "alice", "recipient": "bob", "content": content} for content in contents]
        response = requests.post(f"{self.url}/messages", json=batch, headers=CLOSE, timeout=TIMEOUT)
        assert response.status_code == 201, response.text

    def contents(self, recipient):
        contents, path = [], f"/messages?recipient={recipient}&limit=1000"
        while path:
            response = requests.get(self.url + path, timeout=TIMEOUT)
            assert response.ok, response.text
            page = response.json()
            contents += [message["content"] for message in page["messages"]]
            path = page["next"] if page["more"] else ""
        return contents

    def wait_for(self, count, recipient):
        wait_until(f"{count} messages for {recipient}", lambda: len(self.contents(recipient)) >= count)
        return self.contents(recipient)
