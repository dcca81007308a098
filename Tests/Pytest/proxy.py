"""An HTTP proxy in front of one node, with the faults of real ones."""

import contextlib
import http.server
import threading
from collections.abc import Callable

import requests
from harness import TIMEOUT


class Proxy(http.server.ThreadingHTTPServer):
    request_queue_size = 128

    def __init__(self, upstream, losses=0):
        super().__init__(("127.0.0.1", 0), Connection)
        self.upstream = upstream
        self.url = f"http://127.0.0.1:{self.server_port}"
        # How many of the node's next responses are dropped.
        self.losses = losses
        # The statuses of the pages with which it responds to the next requests itself.
        self.pages = []
        # It refuses a body that has these bytes, as a firewall does.
        self.forbidden: bytes | None = None
        # If set, it passes only /messages, and responds to all other paths with this status.
        self.status_elsewhere: int | None = None
        self.drops_bodies = False
        # Gets each request. If it returns a status, headers and a body, the proxy responds with them.
        self.intercept: Callable[[Connection], tuple[int, dict[str, str], bytes] | None] = lambda _: None
        self.requests = []
        self.headers = []
        self.last_response = b""
        self.connections = set()
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, args=[0.05]).start()

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def forget_connections(self):
        """As with a NAT, they stay open, but get no more responses."""
        self.connections.clear()


class Connection(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    server: Proxy

    def handle(self):
        self.server.connections.add(self)
        with contextlib.suppress(ConnectionError, requests.ConnectionError):
            super().handle()

    def forward(self):
        proxy = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self not in proxy.connections:
            return
        with proxy.lock:
            proxy.requests.append((self.path, body))
            proxy.headers.append(self.headers)
            page = proxy.pages.pop(0) if proxy.pages else None
        if not self.path.startswith("/messages"):
            page = page or proxy.status_elsewhere
        if page or (proxy.forbidden and proxy.forbidden in body):
            return self.respond(page or 403, {"Content-Type": "text/html"}, b"<h1>A page of the proxy</h1>")
        if own_response := proxy.intercept(self):
            return self.respond(*own_response)
        headers = {name: value for name, value in self.headers.items() if name.lower() != "host"}
        url = proxy.upstream + self.path
        response = requests.request(self.command, url, data=body, headers=headers, timeout=TIMEOUT)
        proxy.last_response = response.content
        if proxy.losses:
            proxy.losses -= 1
            self.close_connection = True
        else:
            self.respond(response.status_code, response.headers, b"" if proxy.drops_bodies else response.content)

    do_DELETE = do_GET = do_PATCH = do_POST = do_PUT = forward

    def respond(self, status, headers, body):
        self.send_response_only(status)
        for name, value in headers.items():
            # Primary would lead a client past the proxy.
            if name.lower() not in ("content-length", "transfer-encoding", "connection", "primary"):
                self.send_header(name, value)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)
