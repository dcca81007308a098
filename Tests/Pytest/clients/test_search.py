"""`contains` in the Python package and in `tandem receive`, which uses the Swift library."""

import asyncio
import contextlib
import http.server
import json
import os
import pty
import subprocess
import threading
import time
import traceback

import pytest
from harness import TANDEM, TIMEOUT
from tandem_client import AsyncTandem, Tandem, TandemError

CONTENTS = ["MÜLLER & Co+", "Muller & Co+", {"name": "Müller & co+"}, "müller & co+ again"]
TEXT = "müller & co+"
MATCH = {"id": 7, "sender": "a", "recipient": "b", "content": "secret", "timestamp": "2026-11-18T11:06:40.007Z"}
MATCH["hlc"] = f"{1_795_000_000_007 << 16:016x}"
# Longer than a command waits before it reports a silent node.
SEARCH_SECONDS = 1.4


def response(body, content_type="application/json"):
    return f"HTTP/1.0 200 OK\r\nContent-Type: {content_type}\r\n\r\n{body}"


def page(cursor, *messages, more=True):
    return response(json.dumps({"messages": messages, "next": f"/messages?contains=secret&{cursor}", "more": more}))


@contextlib.contextmanager
def scripted_node(*responses, first_delay=0.0):
    """Stands in for a node with a long history. It repeats its last response."""
    script = list(responses)
    delays = [first_delay]

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            if "after=latest" in self.path:
                self.wfile.write(page("after=9000", more=False).encode())
                return
            time.sleep(delays.pop() if delays else 0)
            self.wfile.write((script.pop(0) if len(script) > 1 else script[0]).encode())

    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=[0.05]).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}"
        finally:
            server.shutdown()


@pytest.fixture(scope="module")
def ids(plain):
    batch = [{"sender": "alice", "recipient": "searched", "content": content} for content in CONTENTS]
    return [message["id"] for message in plain.call("POST", "/messages", batch).json()]


def search(url, is_async, **options):
    async def collect():
        async with AsyncTandem(url, **options) as client:
            return [message async for message in client.messages(contains="secret")]

    return asyncio.run(collect()) if is_async else list(Tandem(url, **options).messages(contains="secret"))


def search_on_a_terminal(sandbox, url, option):
    """Returns the parts of the command's output. Each is erased by the next."""
    reader, terminal = pty.openpty()
    command = [TANDEM, "receive", "--url", url, "--contains=secret", option]
    assert sandbox.start(*command, stdout=terminal, stderr=terminal).wait(TIMEOUT) == 0
    os.close(terminal)
    shown = b""
    # A terminal without a writer ends with an error.
    with open(reader, "rb", buffering=0) as screen, contextlib.suppress(OSError):
        while chunk := screen.read(4096):
            shown += chunk
    return [part for part in shown.decode().split("\x1b[K") if part.strip()]


def test_python_searches_a_list_but_not_a_subscription(client, ids):
    found = client.messages(recipient="searched", contains=TEXT, limit=1, order="desc")
    assert [message["id"] for message in found] == [ids[3], ids[2], ids[0]]
    with pytest.raises(ValueError, match="by attributes"):
        next(client.subscribe(contains=TEXT))


@pytest.mark.parametrize("is_async", [False, True])
def test_python_continues_after_empty_pages(is_async):
    with scripted_node(page("after=3"), page("after=5"), page("after=7", MATCH), page("after=9", more=False)) as url:
        assert search(url, is_async) == [MATCH]


@pytest.mark.parametrize("is_async", [False, True])
@pytest.mark.parametrize("reply", [response("a page", "text/html"), "not HTTP\r\n\r\n"], ids=["page", "garbage"])
def test_pythons_errors_omit_the_text(is_async, reply):
    with scripted_node(reply) as url, pytest.raises(TandemError) as failure:
        search(url, is_async, timeout=0.2)
    assert "contains=secret" not in "".join(traceback.format_exception(failure.value))


def test_receive_searches_with_its_other_options(sandbox, plain, ids):
    command = [TANDEM, "receive", "--url", plain.url, "--to", "searched", "--json", "--contains", TEXT]
    cases = {"--since=1h": [0, 2, 3], "--last=2": [2, 3], "--limit=2": [0, 2], f"--after={ids[0]}": [2, 3]}
    for option, expected in cases.items():
        lines = sandbox.run(*command, option).splitlines()
        assert [json.loads(line)["id"] for line in lines] == [ids[index] for index in expected], option


@pytest.mark.parametrize(
    ("option", "status", "text"),
    [
        ("--follow", 2, "filter with --match"),
        ("--consumer=jobs", 2, "filter with --match"),
        ("--contains=other", 0, "only the last one is used"),
        ("--contains=" + "secret" * 50, 1, "256"),
    ],
    ids=["follow", "consumer", "repeated", "long"],
)
def test_receive_explains_what_it_cannot_search(sandbox, plain, option, status, text):
    actual, errors = sandbox.attempt(TANDEM, "receive", "--url", plain.url, "--contains=secret", option)
    assert (actual, text in errors, "secret" in errors) == (status, True, False), errors


@pytest.mark.parametrize(
    ("option", "cursor", "progress"),
    [("--limit=1", "after=5", "Searched up to id 5"), ("--last=1", "before=50", "Searched back to id 50, found 0")],
)
def test_receive_shows_its_progress_on_a_terminal_and_erases_it(sandbox, option, cursor, progress):
    with scripted_node(page(cursor), page("after=7&before=7", MATCH, more=False), first_delay=SEARCH_SECONDS) as url:
        parts = search_on_a_terminal(sandbox, url, option)
    assert parts == [f"{progress}\r", f"\r7  {MATCH['timestamp']}  a → b: secret\r\n"]


def test_receive_shows_no_progress_elsewhere(sandbox):
    with scripted_node(page("after=5"), page("after=7", MATCH, more=False), first_delay=SEARCH_SECONDS) as url:
        command = [TANDEM, "receive", "--url", url, "--contains=secret"]
        process = sandbox.start(*command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        assert process.communicate(timeout=TIMEOUT)[0] == f"7  {MATCH['timestamp']}  a → b: secret\n"


def rate_limit(seconds):
    head = f"HTTP/1.0 429 Too Many Requests\r\nContent-Type: application/problem+json\r\nRetry-After: {seconds}\r\n\r\n"
    return head + json.dumps({"type": "/problems/rate-limited", "title": "Limit exceeded", "status": 429})


# The first pause is longer than a command waits before it reports any other cause.
SLOWED_SEARCH = [rate_limit(2), page("after=5"), rate_limit(0), page("after=7", MATCH, more=False)]


def test_receive_shows_a_rate_limit_as_slowed_progress(sandbox):
    with scripted_node(*SLOWED_SEARCH) as url:
        *progress, match = search_on_a_terminal(sandbox, url, "--limit=1")
    texts = ["Searching", "Searched up to id 5", "Searched up to id 5"]
    assert progress == [f"{text} (slowed by the token's rate limit)\r" for text in texts]
    assert match.endswith("a → b: secret\r\n")


def test_receive_mentions_a_rate_limit_once_without_a_terminal(sandbox):
    with scripted_node(*SLOWED_SEARCH) as url:
        result = sandbox.attempt(TANDEM, "receive", "--url", url, "--contains=secret")
    assert result == (0, "tandem: the search is slowed by the token's rate limit\n")


def test_a_search_fails_if_a_rate_limit_outlasts_its_timeout(sandbox):
    with scripted_node(rate_limit(3600)) as url:
        status, errors = sandbox.attempt(TANDEM, "receive", "--url", url, "--contains=secret", "--timeout=200ms")
    assert (status, "Limit exceeded" in errors) == (75, True), errors


@pytest.mark.parametrize(("messages", "status"), [([], 75), ([MATCH], 3)])
def test_an_interrupted_search_is_retryable_until_it_has_printed_a_match(sandbox, messages, status):
    with scripted_node(page("after=7", *messages), "HTTP/1.0 503 Unavailable\r\n\r\n") as url:
        actual, errors = sandbox.attempt(TANDEM, "receive", "--url", url, "--contains=secret", "--timeout=200ms")
    assert (actual, "secret" in errors) == (status, False), errors


GAP = "HTTP/1.0 410 Gone\r\nContent-Type: application/problem+json\r\n\r\n" + json.dumps(
    {"type": "/problems/no-longer-kept", "title": "Gone", "status": 410, "firstId": 8}
)


@pytest.mark.parametrize(("reply", "status"), [(page("after=7"), 75), (GAP, 3)], ids=["empty page", "gap"])
def test_an_interrupted_list_keeps_its_released_exit_status(sandbox, reply, status):
    with scripted_node(reply, "HTTP/1.0 503 Unavailable\r\n\r\n") as url:
        actual, errors = sandbox.attempt(TANDEM, "receive", "--url", url, "--after=1", "--timeout=1s")
    assert actual == status, errors
