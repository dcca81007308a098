"""Serves the chat page, and signs its users' tokens. See docs/use/chat.md."""

import json
import os
import ssl
import time
from http.server import SimpleHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import unquote
from urllib.request import Request, urlopen

import jwt

KEY = os.environ["CHAT_KEY"]
NODES = os.environ.get("TANDEM_URL", "http://127.0.0.1:12345")
TOKEN_SECONDS = int(os.environ.get("TOKEN_SECONDS", "600"))
USERS = ["alice", "bob", "carol"]
MEMBERS = {room: set(USERS) for room in os.environ.get("CHAT_ROOMS", "general,random").split(",")}
HERE = Path(__file__).resolve().parent
PACKAGE = HERE / "../../../Sources/Client/JavaScript/src"


def sign(subject: str, scopes: list[str], recipients: list[object]) -> str:
    now = int(time.time())
    claims = {"iss": "chat", "sub": subject, "iat": now, "exp": now + TOKEN_SECONDS, "scope": scopes}
    if recipients:
        claims["to"] = recipients
    token: str = jwt.encode(claims, KEY)
    return token


def session(user: str) -> dict[str, object]:
    contacts = [other for other in USERS if other != user]
    rooms = [f"room:{room}" for room, members in MEMBERS.items() if user in members]
    readable = [f"user:{user}", *rooms, *(f"online:{other}" for other in contacts)]
    scopes = [f"post:user:{user}", f"sent:user:{user}", *(f"read:{name}" for name in readable)]
    token = sign(user, scopes, [{"prefix": "user:"}, {"prefix": f"seen:{user}:"}, f"online:{user}", *rooms])
    return {"nodes": NODES, "contacts": contacts, "rooms": rooms, "token": token}


def revoke(user: str) -> bool:
    """Ends the user's streams, so that her pages fetch a token with her current rooms."""
    headers = {"Authorization": f"Bearer {sign('server', ['revoke'], [])}", "Content-Type": "application/json"}
    body = json.dumps({"issuer": "chat", "subject": user}).encode()
    context = ssl.create_default_context(cafile=os.environ.get("TANDEM_CA"))
    for node in NODES.split(","):
        try:
            with urlopen(Request(f"{node}/revocations", body, headers), timeout=10, context=context):
                return True
        except OSError as error:
            print(f"can't revoke {user} on {node}: {error}")
    return False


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

    def do_DELETE(self) -> None:
        user, _, room = unquote(self.path).removeprefix("/session/").partition("/room:")
        if user not in USERS or room not in MEMBERS:
            return self.send_error(404)
        # Remove her first, or her next token would still have the room.
        MEMBERS[room].discard(user)
        self.send_response(204 if revoke(user) else 503)
        self.end_headers()


ThreadingHTTPServer(("127.0.0.1", int(os.environ.get("PORT", "8000"))), Handler).serve_forever()
