"""Streams behind Express's middleware `compression`, which webpack's development server uses."""

import json

import requests
from harness import TIMEOUT, wait_for_http

PROXY = """
const [port, upstream] = process.argv.slice(2);
function forward({ url, headers: { accept } }, outgoing) {
  require("http").get(upstream + url, { headers: { accept } }, (response) => {
    response.pipe(outgoing.writeHead(response.statusCode, response.headers));
  });
}
require("express")().use(require("compression")(), forward).listen(port, "127.0.0.1");
"""


def start_express(sandbox, node):
    port = sandbox.port()
    script = sandbox.write("proxy.cjs", PROXY)
    sandbox.start("node", script, str(port), node.url, env={"NODE_PATH": "/usr/share/nodejs"})
    wait_for_http(f"http://127.0.0.1:{port}/readyz")
    return f"http://127.0.0.1:{port}"


def test_events_of_each_node_pass_a_proxy_that_compresses(sandbox):
    for node in sandbox.cluster(2, witness=True):
        url = start_express(sandbox, node)
        node.send("large enough to compress " * 100)
        assert requests.get(f"{url}/messages", timeout=TIMEOUT).headers["Content-Encoding"] == "gzip"
        latest = list(node.messages("bob"))[-1]["id"]
        headers = {"Accept": "text/event-stream"}
        with requests.get(f"{url}/messages?after={latest}", headers=headers, stream=True, timeout=TIMEOUT) as stream:
            assert "Content-Encoding" not in stream.headers
            node.send("hello")
            data = next(line for line in stream.iter_lines() if line.startswith(b"data:"))
            assert json.loads(data.removeprefix(b"data:"))["content"] == "hello"
