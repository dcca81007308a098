"""A cluster with TLS and default timeouts, in which a test can slow down each link and each disk."""

import requests
from harness import ROOT, TANDEM, wait_until
from secured import Secret
from slow_disks import SlowDiskNode, replace_symlink


class SlowLinkNode(SlowDiskNode):
    def launcher(self):
        return (*super().launcher(), ROOT / "Tests/Tools/slow-link", self.sandbox.directory / f"links-{self.name}")


class Network:
    """Node w is a witness."""

    def __init__(self, sandbox, names, *flags, secret=None):
        self.sandbox = sandbox
        self.secret = secret or Secret(sandbox)
        self.flags = ("--secret", self.secret.path, "--segment-size=1MiB", *flags)
        self.ports = {name: sandbox.port() for name in names}
        self.nodes = []
        for name in names:
            (sandbox.directory / f"links-{name}").mkdir()
        self.link(names, names)

    def link(self, sources, targets, round_trip=0, bytes_per_second=0, generation=0, packet_bytes=0):
        """Sets the connections that the sources open to the targets. A new generation forgets the open ones."""
        for source in sources:
            for target in targets:
                path = self.sandbox.directory / f"links-{source}/link-{self.ports[target]}"
                replace_symlink(path, f"{round_trip},0,{bytes_per_second},{generation},{packet_bytes}")

    def move_away(self, name, **settings):
        self.link(name, self.ports, **settings)
        self.link(self.ports, name, **settings)

    def launch(self, name, *flags):
        address = f"127.0.0.1:{self.ports[name]}"
        node = SlowLinkNode(self.sandbox, TANDEM, address, "--id", name, "--min-copies=1", *self.flags, *flags)
        node.use_tls(self.secret.ca, self.secret.admin)
        self.nodes.append(node)
        return node

    def start(self, names=None):
        """Returns the nodes. The first one is the primary."""
        names = names or self.ports
        members = [f"--{self.kind(name)}={name}=https://127.0.0.1:{self.ports[name]}" for name in names]
        nodes = [self.launch(name, *members) for name in names]
        self.wait_until_whole()
        wait_until("the first primary", lambda: nodes[0].request("POST", "/leader", json={"to": nodes[0].name}).ok)
        self.wait_until_whole()
        return nodes

    @staticmethod
    def kind(name):
        return "witness" if name == "w" else "voter"

    def is_whole(self):
        """Whether every node is ready and has no problem, and every voter stores a new message."""
        copies = sum(self.kind(node.name) == "voter" for node in self.nodes)
        write = f"/messages?sender=probe&recipient=probe&copies={copies}"
        try:
            is_healthy = all(node.is_ready() and not node.problems() for node in self.nodes)
        except requests.ConnectionError:
            return False
        return is_healthy and self.nodes[0].request("POST", write, data="probe").ok

    def wait_until_whole(self):
        wait_until("a whole cluster", self.is_whole)
