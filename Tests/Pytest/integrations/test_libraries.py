"""Client libraries that were not written for Tandem."""

import re
from subprocess import PIPE

import httpx
import pytest
from harness import TIMEOUT
from httpx_sse import connect_sse


@pytest.mark.slow
def test_generated_client_sends_and_lists(sandbox, node):
    assert sandbox.start("sh", "-ec", node.recipe("Generated Python client")).wait() == 0
    program = sandbox.start("python", "-c", node.recipe("Generated Python client", 1), stdout=PIPE)
    assert re.fullmatch(r"sent (\d+)\n\1 hello\n", program.communicate(timeout=TIMEOUT)[0])
    assert node.contents("bob") == ["hello"]


@pytest.mark.parametrize("library", ["httpx-sse", "sseclient-py"])
def test_sse_library_catches_up_and_follows(sandbox, node, library):
    contents = [f"{number} {'é' * 50}" for number in range(999)] + ["x" * 100_000]
    node.send(*contents)
    reader = sandbox.start("python", "-c", node.recipe(library), stdout=PIPE)
    assert [reader.stdout.readline().rstrip() for _ in contents] == contents
    node.send("live")
    assert reader.stdout.readline() == "live\n"


@pytest.mark.parametrize(("option", "name"), [("headers", "Last-Event-ID"), ("params", "lastEventId")])
def test_sse_library_resumes_its_stream(node, option, name):
    def first_event(**options):
        url = f"{node.url}/messages"
        with httpx.Client(timeout=TIMEOUT) as client, connect_sse(client, "GET", url, **options) as source:
            return next(event for event in source.iter_sse() if event.data)

    node.send("first", "second")
    assert first_event(**{option: {name: first_event().id}}).json()["content"] == "second"
