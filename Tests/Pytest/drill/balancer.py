"""A load balancer that passes each TCP connection to the next machine that accepts it."""

import contextlib
import itertools
import selectors
import socket
import socketserver
import threading

from harness import TIMEOUT


class Balancer(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, cluster):
        super().__init__(("127.0.0.1", 0), Connection)
        self.machines = list(cluster.machines)
        self.turns = itertools.count()
        self.url = f"{'https' if cluster.secret else 'http'}://127.0.0.1:{self.server_address[1]}"
        cluster.sandbox.enter_context(self)
        threading.Thread(target=self.serve_forever, daemon=True).start()
        cluster.sandbox.callback(self.shutdown)

    def connect(self):
        first = next(self.turns) % len(self.machines)
        for machine in self.machines[first:] + self.machines[:first]:
            with contextlib.suppress(ConnectionError):
                return socket.create_connection(machine.endpoint, TIMEOUT)
        return None


class Connection(socketserver.BaseRequestHandler):
    server: Balancer

    def handle(self):
        if not (node := self.server.connect()):
            return
        # Nodes are killed at any time.
        with node, selectors.DefaultSelector() as selector, contextlib.suppress(ConnectionError):
            selector.register(self.request, selectors.EVENT_READ, (self.request, node))
            selector.register(node, selectors.EVENT_READ, (node, self.request))
            while ready := selector.select(TIMEOUT):
                source, target = ready[0][0].data
                if not (data := source.recv(65536)):
                    return
                target.sendall(data)
