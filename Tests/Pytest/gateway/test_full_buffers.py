"""A gateway responds to requests that fill their connection's buffer, and keeps nothing of them."""

import pytest
from full_buffers import check_large_cookies, check_overlong_chunk_lines
from harness import Sandbox
from jetstream import Gateway, Nats
from secured import Secret

pytestmark = pytest.mark.ci


@pytest.fixture(params=["plain", "tls"])
def server(request: pytest.FixtureRequest, sandbox: Sandbox) -> Gateway:
    servers = Nats(sandbox)
    # The checks repeat no send, so the gateway must outwait a server that stalls.
    flags = [*servers.flags(partitions=1), "--hold=20s"]
    if request.param == "plain":
        return servers.ready_gateway(*flags)
    secret = Secret(sandbox)
    gateway = servers.gateway(*flags, f"--secret={secret.path}")
    gateway.use_tls(secret.ca, secret.admin)
    gateway.wait_for_leaders()
    return gateway


def test_overlong_chunk_lines_are_refused(server: Gateway) -> None:
    check_overlong_chunk_lines(server)


def test_a_send_with_large_cookies_gets_a_response(server: Gateway) -> None:
    check_large_cookies(server)
