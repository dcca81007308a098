"""A node responds to requests that fill their connection's buffer, and keeps nothing of them."""

import pytest
from full_buffers import check_large_cookies, check_overlong_chunk_lines
from harness import Node, Sandbox
from secured import Secret

pytestmark = pytest.mark.ci


@pytest.fixture(params=["plain", "tls"])
def server(request: pytest.FixtureRequest, sandbox: Sandbox) -> Node:
    if request.param == "plain":
        return sandbox.cluster(1)[0]
    secret = Secret(sandbox)
    [node] = sandbox.cluster(1, "--secret", secret.path)
    node.use_tls(secret.ca, secret.admin)
    return node


def test_overlong_chunk_lines_are_refused(server: Node) -> None:
    check_overlong_chunk_lines(server)


def test_a_send_with_large_cookies_gets_a_response(server: Node) -> None:
    check_large_cookies(server)
