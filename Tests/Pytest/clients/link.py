"""A TCP relay between a client and one node. It records the traffic, and has the faults of a phone's network."""

import contextlib
import re
import socket
import threading


class Link:
    def __init__(self, port, upstream):
        self.port = port
        self.url = f"http://127.0.0.1:{port}"
        self.upstream = upstream
        # It removes the header Prefer, as some proxies do.
        self.hides_keep_alive = False
        # It holds back the responses that are streams, as a proxy does that waits for their end.
        self.buffers_streams = False
        self.requests = []
        # How many streams have sent their first position.
        self.streams = 0
        self.keep_alives = 0
        self.is_passing = threading.Event()
        self.listener = None
        self.connections = []
        self.lock = threading.Lock()
        self.restore()

    def restore(self):
        self.is_passing.set()
        if not self.listener:
            self.listener = socket.create_server(("127.0.0.1", self.port))
            threading.Thread(target=self.accept, args=[self.listener], daemon=True).start()

    def silence(self):
        """Connections stay open, and their bytes wait."""
        self.is_passing.clear()

    def cut(self):
        """Ends the connections, and refuses new ones."""
        with self.lock:
            ended = [*filter(None, [self.listener]), *self.connections]
            self.listener = None
            self.connections = []
        for each in ended:
            shut_down(each)
            each.close()
        self.is_passing.set()

    def accept(self, listener):
        # Each of these threads ends with an error once its socket is closed.
        with contextlib.suppress(OSError):
            while True:
                client, _ = listener.accept()
                threading.Thread(target=self.relay, args=[listener, client], daemon=True).start()

    def relay(self, listener, client):
        with contextlib.suppress(OSError), client, socket.create_connection(self.upstream) as node:
            with self.lock:
                if listener is not self.listener:
                    return
                self.connections += [client, node]
            threading.Thread(target=self.pump, args=[client, node, self.edit_request], daemon=True).start()
            self.pump(node, client, self.edit_response)

    def pump(self, source, destination, edit):
        with contextlib.suppress(OSError):
            while data := source.recv(1 << 16):
                data = edit(data)
                if data is None:
                    return discard(source)
                self.is_passing.wait()
                destination.sendall(data)
        self.is_passing.wait()
        shut_down(destination)

    def edit_request(self, data):
        self.requests += re.findall(rb"(?m)^([A-Z]+ \S+) HTTP/", data)
        return re.sub(rb"(?im)^Prefer:", b"Hidden:", data) if self.hides_keep_alive else data

    def edit_response(self, data):
        if self.buffers_streams and b"text/event-stream" in data:
            return None
        self.streams += data.count(b"retry: 1000\nid: ")
        self.keep_alives += data.count(b"\r\n:\n\r\n")
        # Primary would lead a client past the link.
        return re.sub(rb"(?im)^Primary:", b"Hidden:", data)


def discard(source):
    while source.recv(1 << 16):
        pass


def shut_down(connection):
    """Unlike `close`, this wakes the threads that wait for the socket."""
    with contextlib.suppress(OSError):
        connection.shutdown(socket.SHUT_RDWR)
