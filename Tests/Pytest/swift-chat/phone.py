"""Runs ChatDriver.swift, behind links that have the faults of a phone's network."""

import json
import os
import subprocess
import time

import jwt
from clients.link import Link
from harness import wait_until

ROOM = "room:general"


class SniffingLink(Link):
    """Holds back an event stream until it has 512 bytes, as Apple's URLSession may."""

    def pump(self, source, destination, edit):
        held = b""

        def hold(data):
            nonlocal held
            held += edit(data)
            head, _, body = held.partition(b"\r\n\r\n")
            if b"content-type: text/event-stream" in head.lower() and len(body) < 512:
                return b""
            passed, held = held, b""
            return passed

        super().pump(source, destination, hold)


class Phone:
    """Alice's app, with a link to each node."""

    def __init__(self, sandbox, nodes, key):
        self.sandbox = sandbox
        self.key = key
        self.links = [SniffingLink(sandbox.port(), node.endpoint) for node in nodes]
        for link in self.links:
            sandbox.callback(link.cut)
        self.write_token()
        self.launch()

    def launch(self):
        self.sandbox.write("screen.json", "{}")
        urls = [link.url for link in self.links]
        self.app = self.sandbox.start(os.environ["TESTED_CHAT"], *urls, stdin=subprocess.PIPE)

    def write_token(self):
        now = int(time.time())
        scopes = ["post:user:alice", "sent:user:alice", "read:user:alice", f"read:{ROOM}"]
        recipients = [ROOM, {"prefix": "user:"}, {"prefix": "seen:alice:"}]
        claims = {"iss": "chat", "sub": "alice", "iat": now, "exp": now + 3600, "scope": scopes, "to": recipients}
        self.sandbox.write("token.new", jwt.encode(claims, self.key)).rename(self.sandbox.directory / "token")

    def perform(self, action, **arguments):
        print(json.dumps({action: arguments}), file=self.app.stdin, flush=True)

    def open(self, name):
        """Without a name, the app shows only the list."""
        self.perform("open", name=name)
        wait_until(f"the conversation {name}", lambda: self.screen().get("visible") == name)

    def send(self, text):
        self.perform("send", text=text)

    def screen(self):
        assert self.app.poll() is None
        return json.loads((self.sandbox.directory / "screen.json").read_text())

    def wait_for(self, **expected):
        began = time.monotonic()
        wait_until(expected, lambda: expected.items() <= self.screen().items())
        return time.monotonic() - began

    def set_links(self, change):
        for link in self.links:
            change(link)
