"""Serves the chat page, and signs its users' tokens. See docs/use/chat.md."""

import json
import os
import time
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import jwt

KEY = os.environ["CHAT_KEY"]
NODES = os.environ.get("TANDEM_URL", "http://127.0.0.1:12345")
TOKEN_SECONDS = int(os.environ.get("TOKEN_SECONDS", "600"))
USERS = ["alice", "bob", "carol"]
HERE = Path(__file__).resolve().parent
PACKAGE = HERE / "../../../Sources/Client/JavaScript/src"


def session(user: str) -> dict[str, object]:
    now = int(time.time())
    contacts = [other for other in USERS if other != user]
    scopes = [f"send:user:{user}", f"sent:user:{user}", f"read:user:{user}"]
    recipients = [name for other in contacts for name in (f"user:{other}", f"seen:{user}:{other}")]
    claims = {"iss": "chat", "sub": user, "iat": now, "exp": now + TOKEN_SECONDS, "scope": scopes, "to": recipients}
    return {"nodes": NODES, "contacts": contacts, "token": jwt.encode(claims, KEY)}


class Handler(SimpleHTTPRequestHandler):
    def do_GET(self) -> None:
        if not self.path.startswith("/session/"):
            self.directory = str(PACKAGE if self.path.startswith("/tandem-client/") else HERE)
            self.path = self.path.removeprefix("/tandem-client")
            return super().do_GET()
        # This example trusts the URL. A real application takes the user from its login session.
        user = self.path.removeprefix("/session/")
        if user not in USERS:
            return self.send_error(401)
        self.send_response(200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Cache-Control", "no-store")
        self.end_headers()
        self.wfile.write(json.dumps(session(user)).encode())


ThreadingHTTPServer(("127.0.0.1", int(os.environ.get("PORT", "8000"))), Handler).serve_forever()
