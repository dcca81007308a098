"""Runs the JavaScript package's own tests."""

from harness import TANDEM, TIMEOUT
from tandem_client import Tandem
from workers import HERE, NODE, start_worker


def test_javascript_package(sandbox, plain, secure, gateway):
    Tandem(plain.url).queue("python").create()
    start_worker(sandbox, "python", {"TANDEM_URL": plain.url}, "python")
    environment = {"TANDEM_URL": plain.url, "GATEWAY_URL": gateway.url, "TESTED_TANDEM": TANDEM}
    environment |= {f"SECURE_{name.upper()}": value for name, value in secure.items()}
    files = sorted(HERE.glob("javascript/*.test.mjs"))
    assert files
    assert sandbox.start(NODE, "--test", *files, env=environment).wait(3 * TIMEOUT) == 0
