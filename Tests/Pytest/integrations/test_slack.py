"""The manual's worker that forwards messages to Slack, against a mock of an incoming webhook."""

import http.server
import json
import threading
from pathlib import Path

from harness import TANDEM, recipe, wait_until


class Slack(http.server.HTTPServer):
    """Throttles the first request."""

    def __init__(self):
        super().__init__(("127.0.0.1", 0), Handler)
        self.posts = []


class Handler(http.server.BaseHTTPRequestHandler):
    server: Slack

    def do_POST(self):
        body = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        self.server.posts.append((self.headers["Content-Type"], body))
        self.send_response(429 if len(self.server.posts) == 1 else 200)
        self.end_headers()


def test_worker_posts_each_message_and_retries_a_refused_one(sandbox, node):
    slack = sandbox.enter_context(Slack())
    threading.Thread(target=slack.serve_forever).start()
    sandbox.callback(slack.shutdown)
    sandbox.write("slack.sh", recipe("Slack", {}))
    commands = recipe("Slack", {"https://hooks.slack.com": f"http://127.0.0.1:{slack.server_port}"}, 1)
    script = f'PATH="{Path(TANDEM).parent}:$PATH"\n{commands}'
    sandbox.start("sh", "-ec", script, env={"TANDEM_URL": node.url})
    wait_until("the queue", lambda: node.request("GET", "/consumers/ops").ok)

    node.call("POST", "/messages", {"sender": "cron", "recipient": "ops", "content": 'Disk "é" > 90%\n<!channel> & co'})

    wait_until("the retry", lambda: len(slack.posts) == 2)
    assert slack.posts == [("application/json", {"text": 'Disk "é" &gt; 90%\n&lt;!channel&gt; &amp; co'})] * 2
    wait_until("the ack", lambda: node.get("/consumers/ops").json()["backlog"] == 0)
